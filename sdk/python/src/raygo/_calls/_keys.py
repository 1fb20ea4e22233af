"""The walks for the key of a cached call.

A function is walked once, and arguments in each call. What workers import is the same in all calls, so it is followed
only in the first call that leads to it. A script's class is followed again if its pickle has changed.
"""

from __future__ import annotations

import functools
import sys
import types
import weakref
from collections.abc import Callable, Hashable, Mapping
from typing import Any, TypeVar

from raygo._calls import _own_code
from raygo._calls._data import Data
from raygo._calls._definitions import Hinted, Reach
from raygo._calls._fingerprint import IncomparableError
from raygo._calls._own_code import ABSENT
from raygo._calls._sent import Sent
from raygo._calls._surroundings import LISTS_SUBCLASSES, Reads, with_surroundings
from raygo._env import _edits
from raygo._objects import _class_names, _reducers, _store, _values
from raygo._objects._cached import is_of_script
from raygo._objects._refs import ObjectRef
from raygo._objects._session import Session

_MAX_KNOWN = 1024  # entries of each table of a Context. A full one is emptied.

_T = TypeVar("_T")
_W = TypeVar("_W", bound=Reach)
_Known = tuple[bytes, Reads]  # the result of a walk

# The values that this process has put, each by whether subclasses count. They belong to no one function.
_puts: weakref.WeakKeyDictionary[ObjectRef[Any], dict[bool, _Known]] = weakref.WeakKeyDictionary()


class Context:
    """What the walks over one function's arguments share, during one epoch."""

    def __init__(self, variables: tuple[str, ...], reads: Reads, pickled: bytes = b"") -> None:
        """`variables` are the names of the workers' env_vars. `reads` and `pickled` are those of the function."""
        self.variables = variables
        self.reads = reads
        self.pickled = pickled
        self.walks: dict[Hashable, _Known] = {}
        self.data: dict[int, Data] = {}  # of the variables of imported modules, by the id() of their values

    @property
    def lists_subclasses(self) -> bool:
        return LISTS_SUBCLASSES in self.reads.words

    @functools.cached_property
    def with_subclasses(self) -> Context:
        """The context of calls in which subclasses count, though the function itself lists none."""
        return Context(self.variables, self.reads._replace(words=self.reads.words | {LISTS_SUBCLASSES}))


def of_arguments(session: Session, context: Context, arguments: Any) -> tuple[bytes, list[ObjectRef[Any]]]:
    """Return the digest of a call's arguments, and the refs that it does not cover. Raises IncomparableError."""
    walk = _Arguments(session, context)
    digest = with_surroundings(walk, arguments, context.variables)
    if LISTS_SUBCLASSES in walk.words and not context.lists_subclasses:
        # The walk may have passed a class before it met that word, and so has the function's.
        walk = _Arguments(session, context.with_subclasses)
        of_function = walk.remembered("the function", _Pickled, lambda each: each.unpickle_root(context.pickled))
        digest = of_function + with_surroundings(walk, arguments, context.variables)
    return digest, list(walk.refs)


class Key(Reach):
    """A walk for the key of a call, whose result may have the name of each class that travels by value."""

    def __init__(self, session: Session) -> None:
        super().__init__(lambda _ref: None)
        self._session = session
        self._members_sent: dict[type, dict[str, Any]] = {}
        self._querying: list[types.FunctionType] = []  # the script's methods whose globals are yet to count whole

    def unpickle(self, load: Callable[[], _T]) -> _T:
        """Load a value to walk over. The script's classes count as its pickle has them, even if they have changed."""
        token = _reducers.members_sent.set(self._members_sent)
        try:
            return load()
        finally:
            _reducers.members_sent.reset(token)

    def unpickle_root(self, pickled: bytes) -> Any:
        """The same for a cached function, which counts as the user's even if it is installed."""
        self._root = self.unpickle(lambda: _values.unpickled(pickled)[0])
        return self._root

    def _members(self, cls: type) -> Mapping[str, Any]:
        return self._members_sent.get(cls, vars(cls))

    def _attribute(self, holder: Any, name: str) -> Any:
        live = super()._attribute(holder, name)
        is_class = issubclass(type(holder), type)
        bases = (holder if is_class else type(holder)).__mro__
        if live is ABSENT or self._members_sent.keys().isdisjoint(bases):
            return live
        if not is_class and name in _own_code.fields_of(holder):
            return live
        sent = next((members[name] for members in map(self._members, bases) if name in members), ABSENT)
        return ABSENT if hasattr(type(sent), "__get__") else sent

    def _function(self, function: types.FunctionType) -> Any:
        is_method = function.__globals__.get("__name__") == "__main__" and "." in function.__qualname__
        if is_method and _own_code.uses(function.__code__).evaluates_variable:
            self._querying.append(function)
        return super()._function(function)

    def _globals_in_texts(self) -> None:
        """A result may take a method of the script along with its globals, and a later call may give it any query."""
        super()._globals_in_texts()
        while self._querying and ("pandas" in sys.modules or "pandas" in self.words):
            method = self._querying.pop()
            scope = method.__globals__
            for name in sorted(_own_code.uses(method.__code__).globals):
                if type(scope.get(name)) is not types.ModuleType:  # A worker imports those anew, and compares them.
                    self._global(scope, (name,))

    def _of_compound(self, value: Any) -> bytes:
        if not issubclass(type(value), ObjectRef) or not value._entry.is_put:  # The peer compares other refs.
            return super()._of_compound(value)
        digest, reads = _of_put(self._session, value, LISTS_SUBCLASSES in self.words)
        reads.add_to(self)
        return digest

    def _of_class(self, cls: type) -> bytes:
        digest = super()._of_class(cls)
        name = _class_names.for_key(cls) if is_of_script(cls) else ""
        return self._ordered("named", [digest, name.encode(errors="backslashreplace")]) if name else digest


class _Imported(Key):
    """Follows what workers import. Several helpers may read one large table, which is hashed only once."""

    def __init__(self, session: Session, context: Context) -> None:
        super().__init__(session)
        self._data = context.data

    def _variable(self, value: Any) -> Any:
        if type(value) in _values.SCALARS or issubclass(type(value), (type, types.FunctionType, types.ModuleType)):
            return value
        return _kept(self._data, id(value), lambda: Data(value)).in_walk(self)


class _Pickled(Key):
    """Follows what travels in a pickle, and leaves what workers import to walks that are remembered."""

    def __init__(self, session: Session, context: Context) -> None:
        super().__init__(session)
        self._context = context
        context.reads.add_to(self)

    def remembered(self, key: Hashable, kind: Callable[[Session, Context], _W], begin: Callable[[_W], Any]) -> bytes:
        """Return the digest of a new walk, or of an earlier one with that key. `begin` returns what it goes over."""

        def run() -> _Known:
            walk = kind(self._session, self._context)
            self._context.reads.add_to(walk)
            return with_surroundings(walk, begin(walk), self._context.variables), Reads.of(walk)

        digest, reads = _kept(self._context.walks, key, run)
        reads.add_to(self)
        return digest

    def _of_compound(self, value: Any) -> bytes:
        if self._is_imported(value):
            return self.remembered(value, _Imported, lambda _: value)
        return super()._of_compound(value)

    def _global(self, scope: Mapping[str, Any], chain: tuple[str, ...]) -> None:
        holder = scope.get(chain[0])
        if len(chain) > 1 and self._is_imported(holder):
            self._add_import((holder, scope.get("__name__"), chain), lambda walk: walk._global(scope, chain))
        else:
            super()._global(scope, chain)

    def _function(self, function: types.FunctionType) -> Any:
        names = _own_code.uses(function.__code__).globals
        self.sent_globals.update((id(function.__globals__), name) for name in names)
        return super()._function(function)

    def _global_in_text(self, scope: Mapping[str, Any], name: str) -> None:
        """A global is the same in all calls, unless a function among the arguments brings its present value."""

        def follow(walk: Reach) -> None:
            walk.evaluating[id(scope)] = scope  # so that no other gets its id() while the walk is remembered
            walk._global(scope, (name,))

        if (id(scope), name) in self.sent_globals:
            super()._global_in_text(scope, name)
        elif name in scope:
            self._add_import((id(scope), name), follow)

    def _import(self, statement: _own_code.Import, package: str | None) -> None:
        self._add_import((statement, package), lambda walk: walk._import(statement, package))

    def _setup(self, module: str) -> None:
        if module != "__main__":
            self._add_import(module, lambda walk: walk._setup(module))

    def _is_imported(self, value: Any) -> bool:
        kind = type(value)
        if kind is types.ModuleType:
            return self._is_followed_module(value) and _reducers.is_imported(value)
        if issubclass(kind, type):
            return not is_of_script(value)
        return kind in (types.FunctionType, _reducers.CACHED) and _reducers.has_name(value)

    def _add_import(self, key: Hashable, follow: Callable[[Reach], None]) -> None:
        """Make one part of all the parts that `follow` adds to a walk."""
        if self._is_first(key):
            self._add("an import", lambda: self.remembered(key, _Imported, follow))


class _Given(_Pickled):
    """Follows a value that a call is given. A `Formatter` there is an input, while in a global it serves a logger."""

    def _of_instance(self, value: Any) -> bytes:
        if issubclass(type(value), getattr(sys.modules.get("logging"), "Formatter", ())):
            fields = _own_code.fields_of(value)
            return self._ordered("formatter", [type(value), fields, _own_code.fields_of(fields.get("_style"))])
        return super()._of_instance(value)


class _Put(_Given):
    """Follows a value that was put. The globals of its functions are copies, and may be large."""

    def __init__(self, session: Session, context: Context) -> None:
        super().__init__(session, context)
        self._counted_whole: set[tuple[int, str]] = set()

    def _global(self, scope: Mapping[str, Any], chain: tuple[str, ...]) -> None:
        super()._global(scope, chain)
        if len(chain) == 1 or self._attribute(scope.get(chain[0]), chain[1]) is ABSENT:
            self._counted_whole.add((id(scope), chain[0]))

    def reads(self) -> Reads:
        """Return what the walk of a call needs. A text of the call may make a copy count whole."""
        scopes = []
        for key, scope in self.evaluating.items():
            is_of_inner_put = "__name__" not in scope
            if is_of_inner_put or getattr(sys.modules.get(scope["__name__"]), "__dict__", None) is scope:
                scopes.append(scope)
            elif rest := {name for of, name in self.sent_globals - self._counted_whole if of == key and name in scope}:
                scopes.append({name: self._as_it_was_put(scope[name]) for name in rest})
        evaluating = {id(scope): scope for scope in scopes}
        return Reads.of(self)._replace(evaluating=evaluating, script_globals=set(), sent_globals=set())

    def _as_it_was_put(self, value: Any) -> Any:
        """Return a value's digest, since its classes may change. Leave it to the call to refuse one that has none."""
        if self._is_imported(value):
            return value
        walk = _Pickled(self._session, self._context)
        walk._members_sent = self._members_sent
        try:
            digest = with_surroundings(walk, value, self._context.variables)
        except IncomparableError:
            return value
        return value if walk.refs else digest


class _Arguments(_Given):
    """Follows the arguments of one call. A script's class is remembered together with the hash of its pickle."""

    def __init__(self, session: Session, context: Context) -> None:
        super().__init__(session, context)
        self.sent = Sent()

    def _of_compound(self, value: Any) -> bytes:
        is_definition = issubclass(type(value), (type, types.FunctionType))
        if is_definition and not self._is_imported(value) and (state := self.sent.add(value)):
            return self.remembered((value, state), _Pickled, lambda _: value)
        return super()._of_compound(value)

    def _new_hinted(self) -> Hinted:
        return _HintedArguments(self)


class _HintedArguments(Hinted):
    """Follows the hints of the functions among a call's arguments."""

    def __init__(self, arguments: _Arguments) -> None:
        super().__init__(lambda _ref: b"ref")
        self._arguments = arguments
        self._has_all_arguments = False

    def whole(self, value: Any) -> bytes:
        """This follows the names in quotes, after all arguments have been walked."""
        self._has_all_arguments = True
        return super().whole(value)

    def _of_class(self, cls: type) -> bytes:
        sent = self._arguments.sent
        if self._has_all_arguments and cls.__module__ == "__main__" and not sent.has(cls):
            return self._ordered("not sent", [])  # A name in quotes sends no class, so the call cannot read it.
        state = sent.add(cls) if is_of_script(cls) else b"imported"
        if not state:
            return super()._of_class(cls)
        return self._arguments.remembered(("hinted", cls, state), lambda *_: Hinted(lambda _ref: b"ref"), lambda _: cls)


def _kept(table: dict[Any, _T], key: Hashable, make: Callable[[], _T]) -> _T:
    found = table.get(key)
    if found is None:
        found = make()
        if len(table) >= _MAX_KNOWN:
            table.clear()
        table[key] = found
    return found


@functools.lru_cache(1)
def _context_of_puts(_epoch: object) -> Context:
    return Context(tuple(_edits.given_variables({})), Reads(set(), set(), {}, {}, set(), set()))


def _of_put(session: Session, ref: ObjectRef[Any], lists_subclasses: bool) -> _Known:
    known = _puts.setdefault(ref, {})
    if lists_subclasses not in known:
        context = _context_of_puts(session.epoch)
        walk = _Put(session, context.with_subclasses if lists_subclasses else context)
        (value,) = walk.unpickle(lambda: _store.get(session, [ref], None))
        digest = with_surroundings(walk, ["put", value], context.variables)
        if walk.refs:
            raise IncomparableError("a value that was put has the ref of a task inside it, or one that was dropped")
        known[lists_subclasses] = digest, walk.reads()
    return known[lists_subclasses]
