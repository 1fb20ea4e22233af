"""Describes the calls of a function with `memoize="VERSION"` to the peer: see MemoCall of sdk/ipc."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import inspect
import os
import re
import sys
import types
import weakref
from collections.abc import Callable, Hashable, Mapping
from typing import Any, NamedTuple

from raygo._calls import _call, _fingerprint, _notices, _own_code, _paths
from raygo._calls._definitions import Hinted, Reach, shown
from raygo._calls._fingerprint import IncomparableError
from raygo._calls._sent import Sent
from raygo._calls._source import Code
from raygo._env import _edits, _runtime_env
from raygo._objects import _class_names, _reducers, _repeatable, _store, _values
from raygo._objects._cached import UNSTEADY_VARIABLES, is_of_script
from raygo._objects._refs import ObjectRef, ids_in
from raygo._objects._session import Session
from raygo._protocol import _wire

_MAX_TEXT = 1000  # characters of a function's name or file; a longer one loses its beginning
_READS_VARIABLES = ("environ", "getenv", "expandvars")
_VARIABLE_IN_TEXT = re.compile(r"\$\{?(\w+)")
_IMPORTS_BY_NAME = ("import_module", "__import__", "resolve_name")
_FIELDS_OF_JOB = ("pip", "uv", "conda", "preload_modules", "shared_modules", "worker_process_setup_hook")
_MAX_PATHS = 256  # among a function's settings that workers try
_MAX_KNOWN = 1024  # definitions in arguments whose digests are kept

# The digests of the values that this process has put.
_puts: weakref.WeakKeyDictionary[ObjectRef[Any], bytes] = weakref.WeakKeyDictionary()


class Memo:
    """One version of a function, as it was pickled."""

    def __init__(self, session: Session, name: str, code: Code, options: Mapping[str, Any]) -> None:
        self._name = name
        self._warned = False
        # Workers get the function with the globals that it had when it was pickled, so those are compared.
        function = _values.unpickled(code.pickled[0])[0]
        texts = [options["memoize"], name[-_MAX_TEXT:], _source_of(session, function)[-_MAX_TEXT:]]
        encoded = [text.encode(errors="backslashreplace") for text in texts]
        self._head = session.job_id + b"".join(_wire.U32.pack(len(text)) + text for text in encoded)
        flags = getattr(getattr(function, "__code__", None), "co_flags", inspect.CO_VARKEYWORDS)
        self._sees_order_of_keywords = bool(flags & inspect.CO_VARKEYWORDS)
        self._known: _Known = {}
        self._variables = tuple(_edits.given_variables(options.get("runtime_env") or {}))
        # This is None if the function cannot be compared.
        self._digest: bytes | None = None
        self._refs: list[ObjectRef[Any]] = []
        # The MemoClass of sdk/ipc.
        self.definition: dict[int, Any] = {}
        try:
            self._compare(session, function, options)
        except IncomparableError as error:
            self._warn(str(error))

    def _compare(self, session: Session, function: Any, options: Mapping[str, Any]) -> None:
        if not session.reads_memo_notes:
            raise IncomparableError("its peer does not compare files: upgrade it to raygo 0.7.0 or later")
        walk = _Key(functools.partial(_content_of, session), root=function)
        whole = walk.whole(function)
        own_env = options.get("runtime_env") or {}
        around = _surroundings(walk, self._variables) | _environment(own_env)
        around["Python's version"] = sys.implementation.cache_tag
        self._digest = hashlib.sha256(whole + walk.whole(sorted(around.items()))).digest()
        self._refs = list(walk.refs)
        self._reads = _Reads.of(walk)
        self._reads_by_text = bool(walk.evaluating) or not walk.words.isdisjoint(_READS_VARIABLES)
        paths = sorted(text for text in walk.texts if _paths.is_likely(text) and not text.endswith(".py"))
        if len(paths) > _MAX_PATHS:
            paths = list(filter(os.path.isfile, paths))
        if len(paths) > _MAX_PATHS:
            self._digest = None
            raise IncomparableError(f"its settings name over {_MAX_PATHS} files: pass each call its own")
        paths += [file for file in walk.modules.values() if file.endswith(".py")]
        has_unknown_import = walk.has_unknown_import or not walk.words.isdisjoint(_IMPORTS_BY_NAME)
        self.definition = {
            _wire.MEMO_PARTS: shown(walk.parts | {name: walk.digest(value) for name, value in around.items()}),
            _wire.MEMO_PATHS: [_repeatable.path(path).encode(errors="replace") for path in paths],
            _wire.MEMO_IMPORTS: has_unknown_import or any(map(_edits.may_be_outdated, walk.modules.values())),
        }

    def _warn(self, why: str) -> None:
        if not self._warned:
            self._warned = True
            _notices.warn(f"a call of {self._name} is not cached, because {why}")

    def describe(self, session: Session, args: tuple[Any, ...], kwargs: dict[str, Any]) -> _call.Description | None:
        """Describe a call. Return None, with a warning, if a later run could not recognize it."""
        if self._digest is None:
            return None
        refs = self._refs
        if not kwargs and not self._reads_by_text and _values.SCALARS.issuperset(map(type, args)):
            arguments = _fingerprint.of_scalars(args)
        else:
            walk = _Arguments(session, self._known, self._variables, self._reads)
            keywords = kwargs if self._sees_order_of_keywords else dict(sorted(kwargs.items()))
            try:
                arguments = b"?" + _with_surroundings(walk, (args, keywords), self._variables)
            except IncomparableError as error:
                self._warn(f"of an argument: {error}")
                return None
            refs = [*refs, *walk.refs]
        digest = hashlib.sha256(self._digest + arguments).digest()
        for_older_peers = hashlib.sha256(session.job_id + digest).digest()
        ids = _wire.id_list(ids_in(session, refs)) if refs else _wire.NO_IDS
        data = b"".join((self._head, for_older_peers, b"\0", ids, digest, b"\0"))
        return _call.Description(_wire.SIZED.pack(_wire.ARG_INLINE, _wire.FORMAT_MEMO, len(data)) + data, refs)


class _Key(Reach):
    """A walk for the key of a call, whose result may have the name of each class that travels by value."""

    def _of_class(self, cls: type) -> bytes:
        digest = super()._of_class(cls)
        name = _class_names.for_key(cls) if is_of_script(cls) else ""
        return self._ordered("named", [digest, name.encode(errors="backslashreplace")]) if name else digest


class _Reads(NamedTuple):
    """What the code of one walk finds by a text, and the texts that it has. Another walk may have the other half."""

    words: set[str]
    texts: set[str]
    evaluating: dict[int, Mapping[str, Any]]

    @classmethod
    def of(cls, walk: Reach) -> _Reads:
        texts = {text for text in walk.texts if "$" in text or "@" in text} | walk.texts.intersection(os.environ)
        return cls(walk.words.intersection((*_READS_VARIABLES, "__subclasses__")), texts, walk.evaluating)

    def add_to(self, walk: Reach) -> None:
        walk.words |= self.words
        walk.texts |= self.texts
        walk.evaluating |= self.evaluating


# The walks over what earlier calls' arguments have led to: see `_Arguments._remembered`.
_Known = dict[tuple[Hashable, type, bool], tuple[bytes, _Reads]]


class _Arguments(_Key):
    """Follows a definition only in the first call that has it, and again if workers would get another.

    Workers import a module only once, so all that is reached through one is followed only once.
    """

    def __init__(self, session: Session, known: _Known, variables: tuple[str, ...], reads: _Reads) -> None:
        """`reads` is that of the function."""
        super().__init__(functools.partial(_content_of, session))
        self._known = known
        self._variables = variables
        self._reads = reads
        reads.add_to(self)
        self.sent = Sent()

    def _of_compound(self, value: Any) -> bytes:
        is_definition = issubclass(type(value), (type, types.FunctionType, _reducers.CACHED))
        return (is_definition and self.of_definition(value, _Key)) or super()._of_compound(value)

    def _of_module(self, module: types.ModuleType) -> bytes:
        if not self._is_own_import(module):
            return super()._of_module(module)
        return self._remembered(module, _Key, lambda _walk: module)

    def _global(self, scope: Mapping[str, Any], chain: tuple[str, ...]) -> None:
        holder = scope.get(chain[0])
        is_imported_class = issubclass(type(holder), type) and _reducers.has_name(holder)
        if self._is_own_import(holder) or (is_imported_class and len(chain) > 1):
            self._add_once((holder, scope.get("__name__"), chain), lambda walk: walk._global(scope, chain))
        else:
            super()._global(scope, chain)

    def _import(self, statement: _own_code.Import, package: str | None) -> None:
        self._add_once((statement, package), lambda walk: walk._import(statement, package))

    def _setup(self, module: str) -> None:
        if module != "__main__":
            self._add_once(module, lambda walk: walk._setup(module))

    def _is_own_import(self, value: Any) -> bool:
        return type(value) is types.ModuleType and self._is_followed_module(value) and _reducers.is_imported(value)

    def _add_once(self, key: Hashable, follow: Callable[[Reach], None]) -> None:
        """Make one part of all the parts that `follow` adds to a walk."""
        if self._is_first(key):
            self._add("an import", lambda: self._remembered(key, _Key, follow))

    def _new_hinted(self) -> Hinted:
        return _HintedArguments(self)

    def of_definition(self, definition: Any, kind: type[Reach]) -> bytes | None:
        """Return the digest that a kind of walk gives to a class or a function, or None if it is not remembered."""
        state = self._state_of(definition)
        if state is None:
            return None
        return self._remembered((definition, state), kind, lambda _walk: definition)

    def _remembered(self, key: Hashable, kind: type[Reach], begin: Callable[[Reach], Any]) -> bytes:
        """Return the digest of a walk of its own. `begin` gets that walk, and returns the value that it goes over."""
        lists_subclasses = "__subclasses__" in self.words
        known = self._known.get((key, kind, lists_subclasses))
        if known is None:
            if len(self._known) >= _MAX_KNOWN:
                self._known.clear()
            walk = kind(self._content_of)
            self._reads.add_to(walk)
            if lists_subclasses:
                walk.words.add("__subclasses__")
            known = _with_surroundings(walk, begin(walk), self._variables), _Reads.of(walk)
            self._known[key, kind, lists_subclasses] = known
        digest, reads = known
        reads.add_to(self)
        return digest

    def _state_of(self, definition: Any) -> bytes | None:
        """Return what changes if workers get another definition, or None if it is to be followed in each call."""
        is_imported = not is_of_script(definition) if isinstance(definition, type) else _reducers.has_name(definition)
        return b"" if is_imported else self.sent.add(definition)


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
        if self._has_all_arguments and cls.__module__ == "__main__" and not self._arguments.sent.has(cls):
            return self._ordered("not sent", [])  # A name in quotes sends no class, so the call cannot read it.
        return self._arguments.of_definition(cls, Hinted) or super()._of_class(cls)


def _with_surroundings(walk: Reach, value: Any, variables: tuple[str, ...]) -> bytes:
    whole = walk.whole(value)
    around = _surroundings(walk, variables)
    return hashlib.sha256(whole + walk.digest(around) if around else whole).digest()


def _surroundings(walk: Reach, variables: tuple[str, ...]) -> dict[str, Any]:
    """Return what the code of a walk may read from its process. Workers inherit that, and have `variables` too."""
    found: dict[str, Any] = {}
    if variables and _edits.names_any(walk.modules.values(), variables):  # Such results depend on all modules.
        found["whether its modules name env_vars"] = True
    if not walk.words.isdisjoint(_READS_VARIABLES):
        spelled = walk.texts.union(*(_VARIABLE_IN_TEXT.findall(text) for text in walk.texts if "$" in text))
        names = sorted(spelled.intersection(os.environ))
        found |= {f"${name}": os.environ[name] for name in names if not name.startswith(UNSTEADY_VARIABLES)}
    if not walk.words.isdisjoint(("argv", "parse_args", "parse_known_args")):
        found["the command line"] = sys.argv[1:]
    if not walk.words.isdisjoint(("getcwd", "cwd")):
        found["the working directory"] = os.getcwd()
    return found | _edited_modules(walk.modules)


def _edited_modules(files: Mapping[str, str]) -> dict[str, bytes]:
    """Hash the modules that are newer than this program. It may have imported one version, and its workers another.

    Raises IncomparableError for one that is newer than the job, since its workers may differ among themselves.
    """
    if complaint := _edits.complaint(files.values()):
        raise IncomparableError(complaint)
    found = {}
    for name, file in sorted(files.items()):
        if _edits.may_be_outdated(file):
            with contextlib.suppress(OSError), open(file, "rb") as source:
                found[f"the file of {name}, edited during a run"] = hashlib.sha256(source.read()).digest()
    return found


def _environment(own: Mapping[str, Any]) -> dict[str, Any]:
    """Return what counts of the job's runtime_env and of a function's `own`. Modules and files count by their use."""
    of_job = _runtime_env.current()
    found = {f"env_vars[{name!r}]": value for name, value in _edits.given_variables(own).items()}
    fields = {name: of_job[name] for name in _FIELDS_OF_JOB if name in of_job} | dict(own)
    return found | {f"runtime_env[{name!r}]": value for name, value in fields.items() if name != "env_vars"}


def _content_of(session: Session, ref: ObjectRef[Any]) -> bytes | None:
    """Return the digest of a value that this process has put. The peer compares any other by its bytes."""
    if not ref._entry.is_put:
        return None
    if ref not in _puts:
        walk = _Key(functools.partial(_content_of, session))
        value = _store.get(session, [ref], None)[0]
        digest = _with_surroundings(walk, ["put", value], tuple(_edits.given_variables({})))
        if walk.refs:
            raise IncomparableError("a value that was put has the ref of a task inside it")
        _puts[ref] = digest
    return _puts[ref]


def _source_of(session: Session, function: Any) -> str:
    """Return the file that defines a function, or a name that the peer joins to the job's working directory."""
    function = inspect.unwrap(function.func if type(function) is functools.partial else function)
    if not isinstance(function, types.FunctionType):
        return _repeatable.at_home(getattr(function, "__module__", None) or "")
    file, module = function.__code__.co_filename, str(function.__module__)
    if "__file__" not in function.__globals__:  # a notebook has another file for each cell and each start
        return _repeatable.at_home("(interactive)")
    if session.is_worker or _repeatable.is_submitted():
        file = _repeatable.path(file)
        if os.path.isabs(file) and module != "__main__" and getattr(sys.modules.get(module), "__file__", "") == file:
            file = module.replace(".", "/") + ".py"  # this is a copy in the job's own directory
    return _repeatable.at_home(file)
