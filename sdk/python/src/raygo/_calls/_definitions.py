"""Hashes values together with all of the user's code and settings that they can reach.

A function, a class or a module of the user's is a *definition*. Inside a value it counts by its name. Its content, and
each global that it reads, become *parts* with digests of their own, so a message can say which has changed. The walk
stops at installed packages.
"""

from __future__ import annotations

import contextlib
import enum
import functools
import hashlib
import importlib.util
import inspect
import re
import sys
import types
from collections import Counter, deque
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from raygo._calls import _enums, _hints, _own_code, _top_level
from raygo._calls._fingerprint import IncomparableError, Walk, at_names
from raygo._calls._own_code import ABSENT
from raygo._env import _search
from raygo._objects import _lazy_imports, _reducers, _values
from raygo._objects._refs import ObjectRef
from raygo._protocol import _wire
from raygo._protocol._dicts import DICTS

# Python keeps these in a class. They differ between runs, or between a class and its pickled copy.
_BOOKKEEPING = frozenset(
    "__module__ __qualname__ __firstlineno__ __static_attributes__ __slotnames__ __slots__ _abc_impl "
    "__annotate_func__ __annotations__ __annotations_cache__".split()
)
_OF_VALUES = ("collections", "datetime", "decimal", "fractions", "numpy", "pathlib", "re", "uuid")  # packages
_MAX_LITERAL = 10_000  # parts of a special member of a class. This also ends a cycle.
# With these, code can read any global of its module.
_REFLECTION = (("globals",), ("eval",), ("exec",), ("sys", "modules"))


class Reach(Walk):
    """A walk that follows definitions."""

    def __init__(self, content_of: Callable[[ObjectRef[Any]], bytes | None], root: object = None) -> None:
        """`root` is a function or a class that counts as the user's even if it is installed."""
        super().__init__(content_of)
        self._root = root
        self.parts: dict[str, bytes] = {}
        self.modules: dict[str, str] = {}  # the files of those that the walk has entered, by name
        # Whether the code imports a module that this process cannot find, but a worker may.
        self.has_unknown_import = False
        self._waiting: deque[tuple[str, Callable[[], Any]]] = deque()
        self._namesakes: Counter[str] = Counter()
        self._by_names = Walk(lambda _ref: b"ref")  # follows no definitions, and so numbers none
        self._is_walking_again = False  # see `_unordered`
        self._followed: set[object] = set()
        self._bases: list[type] = []  # the classes whose subclasses were not followed yet
        self._hinted: Hinted | None = None  # follows the hints of functions
        self.evaluating: dict[int, Mapping[str, Any]] = {}  # the globals of code that `Uses.evaluates`, by id()
        # The `at_names` of other walks, by id(). Lists of tweets have thousands, so they are never copied.
        self.others_at_names: dict[int, frozenset[str]] = {}
        # Globals by the id() of their scope and their name: those that the script's functions take along, and those
        # that travel with a call's arguments.
        self.script_globals: set[tuple[int, str]] = set()
        self.sent_globals: set[tuple[int, str]] = set()

    def whole(self, value: Any) -> bytes:
        """Return the digest of a value with all its parts. Raises IncomparableError."""
        digest = self.digest(value)
        self._globals_in_texts()
        while self._waiting:
            name, content = self._waiting.popleft()
            try:
                self.parts[name] = self.digest(content())
            except Exception as error:
                raise IncomparableError(f"{name} cannot be compared: {error}") from None
            while self._bases and "__subclasses__" in self.words:
                base = self._bases.pop()
                self._add(f"the subclasses of {base.__qualname__}", functools.partial(type.__subclasses__, base))
            if not self._waiting:
                self._globals_in_texts()
        if self._hinted:
            self._hinted.whole(None)
            self.parts |= {f"the hinted {name}": part for name, part in self._hinted.parts.items()}
        # The names count too, since code may look a setting up by a text.
        return digest + b"".join(ascii(name).encode() + part for name, part in self.parts.items())

    def at_names(self) -> frozenset[str]:
        """Return the names that follow `@` in the texts that this walk has met."""
        return at_names(self.texts)

    def _globals_in_texts(self) -> None:
        named = [self.at_names(), *self.others_at_names.values()] if self.evaluating else []
        for scope in self.evaluating.values():
            for name in sorted({name for names in named for name in names.intersection(scope)}):
                # Workers lack the script's other globals, such as a loop's variable with the name of a parameter.
                if scope.get("__name__") != "__main__" or (id(scope), name) in self.script_globals:
                    self._global_in_text(scope, name)

    def _global_in_text(self, scope: Mapping[str, Any], name: str) -> None:
        self._global(scope, (name,))

    def _add(self, name: str, content: Callable[[], Any]) -> bytes:
        """Make a part, and return the digest of its name."""
        name = name.removeprefix("__main__.")
        self._namesakes[name] += 1
        if self._namesakes[name] > 1:
            name += f" ({self._namesakes[name]})"
        self._waiting.append((name, content))
        return self._ordered("definition", [name.encode(errors="backslashreplace")])

    def _unordered(self, kind: str, parts: Iterable[Any]) -> bytes:
        """Namesakes are numbered in the order of the walk, and that of a set differs between runs."""
        if self._is_walking_again:
            return super()._unordered(kind, sorted(parts, key=self._by_names.digest))
        done, waiting = len(self._done), len(self._waiting)
        digest = super()._unordered(kind, parts)
        met = [self._waiting.pop() for _ in range(len(self._waiting) - waiting)]
        names = [re.sub(r" \(\d+\)$", "", name) for name, _ in met]
        if len(set(names)) == len(names):
            self._waiting += sorted(met, key=lambda part: part[0])
            return digest
        # The set has numbered some itself, such as lambdas. Undo that, and walk it again in the order of its content.
        self._namesakes.subtract(names)
        while len(self._done) > done:
            self._done.popitem()
        self._is_walking_again = True
        try:
            return self._unordered(kind, parts)
        finally:
            self._is_walking_again = False

    def _is_first(self, key: object) -> bool:
        is_first = key not in self._followed
        self._followed.add(key)
        return is_first

    def _is_followed(self, module: object) -> bool:
        return _own_code.is_own(module)

    def _setting(self, value: Any) -> Any:
        """Return what counts of a variable's value."""
        return value

    def _variable(self, value: Any) -> Any:
        """The same for the value of a global, a class's member or a closure's cell, which outlives the walk."""
        return self._setting(value)

    def _of_function(self, function: types.FunctionType) -> bytes:
        if function is not self._root and not self._is_followed(function.__globals__.get("__name__")):
            return super()._of_function(function)
        return self._add(f"{function.__module__}.{function.__qualname__}", lambda: self._function(function))

    def _of_class(self, cls: type) -> bytes:
        if cls is not self._root and not self._is_followed(cls.__module__) and not _is_made_for_user(cls):
            return super()._of_class(cls)
        return self._add(f"{cls.__module__}.{cls.__qualname__}", lambda: self._class(cls))

    def _of_module(self, module: types.ModuleType) -> bytes:
        """A module that is passed on, or searched with getattr, counts with all that is in it."""
        if not self._is_followed_module(module):
            return super()._of_module(module)
        return self._add(module.__name__, lambda: self._all_globals(vars(module)))

    def _of_lazy_import(self, statement: _own_code.Import) -> bytes:
        """One that this process has not used yet counts as an import inside a function does."""
        self._import(statement, None)
        for name in statement.names:  # After `lazy from . import b`, the package has only this import under `b`.
            self._import(_own_code.Import(f"{statement.module}.{name}", ()), None)
        if not statement.names:  # A later `lazy import a.c` takes the name `a` from `lazy import a.b`.
            top = statement.module.partition(".")[0]
            self._import(_own_code.Import(top, ()), None)
            self._pending_in(top)
        return super()._of_lazy_import(statement)

    def _pending_in(self, package: str) -> None:
        for module in _lazy_imports.pending_in(package):
            self._import(_own_code.Import(module, ()), None)

    def _is_followed_module(self, module: types.ModuleType) -> bool:
        if vars(module).get("__file__") is None and "__path__" in vars(module):  # a folder without __init__.py
            return _own_code.find_own(module.__name__) is not None
        return self._is_followed(module.__name__)

    def _function(self, function: types.FunctionType) -> Any:
        scope, uses = function.__globals__, _own_code.uses(function.__code__)
        self._setup(str(scope.get("__name__")))
        if uses.evaluates:
            self.evaluating[id(scope)] = scope
        if scope.get("__name__") == "__main__":
            self.script_globals.update((id(scope), name) for name in uses.globals)
        for chain in uses.chains:
            if chain[:1] in _REFLECTION or (chain[:2] in _REFLECTION and ("__name__",) in uses.chains):
                self._all_globals(scope)
            elif not (chain[0] in uses.assigned and _is_loaded_lazily(scope, chain[0])):
                self._global(scope, chain)
        for statement in uses.imports:
            self._import(statement, scope.get("__package__"))
        cells = [self._variable(_own_code.contents(cell)) for cell in function.__closure__ or ()]
        values = [function.__defaults__, function.__kwdefaults__, *cells, *vars(function).values()]
        values += [function.__name__, function.__doc__]
        values.append(self._hints_of(function))
        return function.__code__, list(vars(function)), list(map(self._setting, values))

    def _hints_of(self, function: types.FunctionType) -> bytes | None:
        hints = self._setting(_hints.of_function(function))
        if not hints or not any(hints):
            return None
        self._hinted = self._hinted or self._new_hinted()
        return self._hinted.of_hints(function.__globals__, hints)

    def _new_hinted(self) -> Hinted:
        return Hinted(lambda _ref: b"ref")

    def _with_quoted(self, scope: Mapping[str, Any], hints: Any) -> Any:
        """Return what counts of some type hints, and make parts of the globals that they name in quotes."""
        hints = self._setting(hints)
        for home, chain in _hints.quoted_globals(hints, scope):
            self._global(home, chain)
        return hints

    def _setup(self, module: str) -> None:
        """Make parts of what importing a module does to a worker. The top level of the script does not run there."""
        if module == "__main__" or module not in sys.modules or not self._is_first(("setup", module)):
            return
        if not self._is_followed(module):
            return
        self.modules |= _search.own_modules([module])
        version = _top_level.version(module)
        if effects := _top_level.effects(module, version):
            self._add(f"the top level of {module}", lambda: self._effects(effects, vars(sys.modules[module])))
        for imported in _top_level.imports(module, version):
            self._setup(imported)

    def _enum_members(self, cls: type) -> None:
        self._add(f"the members of {cls.__qualname__}", lambda: _enums.state(cls))

    def _effects(self, effects: list[types.CodeType], scope: Mapping[str, Any]) -> Any:
        """A value that cannot be compared, such as a connection, matters only to the functions that use it."""
        for code in effects:
            for chain in _own_code.uses(code).chains:
                with contextlib.suppress(IncomparableError):
                    trial = _WithoutSetup(self._content_of)
                    trial._global(scope, chain)
                    trial.whole(None)
                    self._global(scope, chain)
        return effects

    def _all_globals(self, scope: Mapping[str, Any]) -> list[str]:
        """Their order is taken from the source. That of `scope` differs between runs after `from numpy import *`."""
        module = str(scope.get("__name__"))
        bound = [] if module == "__main__" else _top_level.bound_names(module, _top_level.version(module))
        if bound and self._is_first(("order", module)):
            self._add(f"the order of {module}'s globals", lambda: ascii(bound).encode())
        special = {"__getattr__"} if module == "__main__" else {"__getattr__", "__doc__", *bound}
        if module != "__main__" and scope.get("__annotations__"):  # Looking at a module's makes an empty dict.
            special.add("__annotations__")
        names = sorted(name for name in scope if not name.endswith("__") or name in special)
        for name in names:
            self._global(scope, (name,))
        self._pending_in(module)
        return names

    def _global(self, scope: Mapping[str, Any], chain: tuple[str, ...]) -> None:
        """Make a part of a global. Of `config.RATE` only that attribute counts, so other settings may change."""
        if chain[0] not in scope:
            return
        name, value, home = f"{scope.get('__name__')}.{chain[0]}", scope[chain[0]], scope
        for attribute in chain[1:]:
            if type(value) is types.ModuleType:
                self._setup(value.__name__)
                home = vars(value)
            inner = self._attribute(value, attribute)
            if inner is ABSENT:
                break
            name = f"{value.__name__ if type(value) is types.ModuleType else name}.{attribute}"
            value = inner
        if self._is_first((id(scope), chain, name)):
            self._add(name, lambda: self._with_quoted(home, value) if _hints.is_hint(value) else self._variable(value))

    def _attribute(self, holder: Any, name: str) -> Any:
        """Return an attribute that is read without running any code, or else ABSENT."""
        kind = type(holder)
        if kind is types.ModuleType:
            return vars(holder).get(name, ABSENT) if self._is_followed_module(holder) else ABSENT
        if isinstance(kind.__getattribute__, types.FunctionType):
            return ABSENT
        value = inspect.getattr_static(holder, name, ABSENT)
        return ABSENT if hasattr(type(value), "__get__") else value

    def _import(self, statement: _own_code.Import, package: str | None) -> None:
        """Follow an import inside a function. A module that this process has not loaded counts by its source."""
        if statement.module.startswith(".") and not package:
            return
        name = importlib.util.resolve_name(statement.module, package)
        spec = _own_code.find_own(name)
        self.has_unknown_import |= spec is None and _own_code.is_missing(name.partition(".")[0])
        if spec is None or not self._is_first((name, statement.names)):
            return
        if "." in name and (not statement.names or name.rpartition(".")[0] not in sys.modules):
            self._import(_own_code.Import(name.rpartition(".")[0], ()), None)
        self._setup(name)
        scope = vars(sys.modules[name]) if name in sys.modules else {}
        if not scope:
            self._add(name, functools.partial(self._source, spec))
        elif not statement.names or "*" in statement.names or "__getattr__" in scope:
            self._all_globals(scope)
        for member in statement.names:
            if member in scope:
                self._global(scope, (member,))
            else:
                self._import(_own_code.Import(f"{name}.{member}", ()), None)

    def _source(self, spec: Any) -> types.CodeType | None:
        code = _own_code.compiled(spec)
        if code:
            self.modules[spec.name] = spec.origin
        for statement in _own_code.uses(code).imports if code else ():
            self._import(statement, spec.parent)
        return code

    def _members(self, cls: type) -> Mapping[str, Any]:
        return vars(cls)

    def _class(self, cls: type) -> Any:
        self._bases.append(cls)
        counted = (member for member in self._members(cls).items() if _counts(cls, *member))
        members = {name: self._variable(value) for name, value in counted}
        if isinstance(cls, enum.EnumMeta):  # Even in one that travels by value, a base class may set attributes.
            self._enum_members(cls)
        # A class that travels by value has neither the order of its members nor its module's globals in a worker.
        is_imported = cls.__module__ != "__main__" and _reducers.has_name(cls)
        order = [name for name in members if is_imported and not _is_special(name)]
        slots = vars(cls).get("__slots__") if is_imported else None
        scope = {} if cls.__module__ == "__main__" else getattr(sys.modules.get(cls.__module__), "__dict__", {})
        declared = self._setting([order, slots, _fields(cls)]), self._with_quoted(scope, _hints.of_class(cls))
        return type(cls), cls.__bases__, sorted(members.items()), declared


class _WithoutSetup(Reach):
    def _setup(self, module: str) -> None:
        """The top levels of modules do not count."""


class _WithoutMembers(_WithoutSetup):
    def _enum_members(self, cls: type) -> None:
        """An enum counts only by its code and its values."""


class Hinted(_WithoutMembers):
    """A walk over what describes the types in a function's hints: fields, defaults and texts, but no code.

    A hint does not run a class's methods, and those may reach what no task does, such as the driver's connection.
    """

    def of_hints(self, scope: Mapping[str, Any], hints: Any) -> bytes:
        """Return the digest of a function's hints. The definitions in them count by name, until `whole`."""
        return self.digest(self._with_quoted(scope, hints))

    def _of_function(self, function: types.FunctionType) -> bytes:
        return self._ordered("function", [function.__qualname__])

    def _of_module(self, module: types.ModuleType) -> bytes:
        return Walk._of_module(self, module)

    def _of_instance(self, value: Any) -> bytes:
        try:
            return super()._of_instance(value)
        except Exception:
            return self._ordered("incomparable", [])


class ScriptOnly(_WithoutMembers):
    """A walk that stays in the script, and in the module of its root. The definitions of others count by name."""

    def _is_followed(self, module: object) -> bool:
        return module in ("__main__", getattr(self._root, "__module__", None))

    def _of_class(self, cls: type) -> bytes:
        if "<locals>" in cls.__qualname__ and _own_code.is_own(cls.__module__):  # Its name may stand for many.
            return self._add(f"{cls.__module__}.{cls.__qualname__}", lambda: self._class(cls))
        return super()._of_class(cls)

    def _import(self, statement: _own_code.Import, package: str | None) -> None:
        """Other modules do not count."""


def digest_of(cls: type) -> str:
    """Hash a class alike in each run. Return "" if it is a library's, leads to a ref, or cannot be compared."""
    if not _own_code.is_own(cls.__module__) and not _is_made_for_user(cls):
        return ""
    walk = ScriptOnly(lambda _ref: None, cls)
    try:
        whole = walk.whole(cls)
    except IncomparableError:
        return ""
    return "" if walk.refs else hashlib.sha256(whole).hexdigest()[:24]


class CodeOnly(_WithoutMembers):
    """A walk over the code of a class, and of what it uses in its own module. Values do not count."""

    def _is_followed(self, module: object) -> bool:
        bases = getattr(self._root, "__mro__", ())
        return module == self._root.__module__ or any(
            base.__module__ == module and _own_code.is_own(module) for base in bases
        )

    def _setting(self, value: Any) -> Any:
        kinds = (type, types.FunctionType, staticmethod, classmethod, property)
        return value if issubclass(type(value), kinds) else None

    def _of_function(self, function: types.FunctionType) -> bytes:
        if self._is_followed(function.__globals__.get("__name__")):
            return super()._of_function(function)
        return self._ordered("function", [function.__qualname__, self._setting(vars(function).get("__wrapped__"))])

    def _import(self, statement: _own_code.Import, package: str | None) -> None:
        """Other modules do not count."""


def shown(parts: dict[str, bytes]) -> dict[str, str]:
    """Join the parts that have one name, and those beyond the bound, and shorten their digests."""
    joined: dict[str, set[bytes]] = {}
    for name, digest in parts.items():
        short = name.partition(" (")[0][-100:].encode(errors="replace").decode()
        is_beyond = short not in joined and len(joined) >= _wire.MAX_MEMO_PARTS - 1
        joined.setdefault("other code or settings" if is_beyond else short, set()).add(digest)
    return {name: hashlib.sha256(b"".join(sorted(digests))).hexdigest()[:8] for name, digests in joined.items()}


def _is_made_for_user(cls: type) -> bool:
    """Say whether a function such as `make_dataclass` has made a class, and left its own module in it."""
    return cls.__module__ in ("types", "abc") and not _reducers.has_name(cls)


def _is_loaded_lazily(scope: Mapping[str, Any], name: str) -> bool:
    """Say whether a global that a function assigns is like `_model = None`. Each worker then makes its own value."""
    module = str(scope.get("__name__"))
    is_imported = module != "__main__" and getattr(sys.modules.get(module), "__dict__", None) is scope
    return is_imported and _own_code.begins_as_none(module, name)


def _counts(cls: type, name: str, value: Any) -> bool:
    """Say whether a member of a class counts. Libraries add much under special names that differs between runs."""
    kind = type(value)
    if name in _BOOKKEEPING or kind in (types.MemberDescriptorType, types.GetSetDescriptorType):
        return False
    if name == "__doc__":
        return not str(value).startswith(f"{cls.__name__}(")  # not the one that a dataclass makes of its defaults
    if name == "__hash__" and hasattr(cls, "__attrs_attrs__"):  # its code has the hash of a string
        return False
    if _is_special(name):
        is_data = not name.startswith(("__pydantic_", "_member_map_", "_value2member_map_")) and _is_literal(value)
        return is_data or kind in _values.SCALARS or kind is types.FunctionType or kind in _own_code.WRAPPED
    return not (isinstance(cls, enum.EnumMeta) and name in cls.__members__)


def _is_special(name: str) -> bool:
    return name.startswith("_") and name.endswith("_")


def _is_literal(value: Any) -> bool:
    """Say whether a value has only what a class's author writes, as in `__columns__ = ["a", "b"]`."""
    parts = [value]
    for part in parts:
        if type(part) in (*DICTS, frozenset, list, set, tuple) and len(parts) < _MAX_LITERAL:
            parts += [*part, *(part.values() if type(part) in DICTS else ())]
        elif not (_is_simple(type(part)) or _hints.is_hint(part)):
            return False
    return True


def _is_simple(kind: type) -> bool:
    if kind in _values.SCALARS or issubclass(kind, (type, types.FunctionType, range, complex)):
        return True
    return str(kind.__module__).partition(".")[0] in _OF_VALUES or _own_code.is_own(kind.__module__)


def _fields(cls: Any) -> list[Any]:
    """List the fields of a class, which libraries keep under special names."""
    names = vars(cls)
    declared: list[Any] = [names.get("__pydantic_config__")]
    if isinstance(cls, enum.EnumMeta):
        members: Any = cls.__members__
        declared += [(name, member.value) for name, member in members.items()]
    for field in names.get("__dataclass_fields__", {}).values():
        declared.append((field.name, field.default, field.default_factory, field.metadata))
    for field in names.get("__attrs_attrs__", ()):
        declared.append((field.name, field.default, field.converter, field.validator, field.metadata, field.type))
    if decorators := names.get("__pydantic_decorators__"):
        tables = _own_code.fields_of(decorators).values()
        declared += [(name, each.info) for table in tables for name, each in table.items()]
    return [*declared, names.get("__pydantic_fields__"), names.get("__private_attributes__")]
