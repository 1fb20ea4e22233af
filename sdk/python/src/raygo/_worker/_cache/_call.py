"""Confirms a cached result, or describes what a new one depends on. sdk/ipc/memo.go has the protocol."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import itertools
import operator
import os
import sys
from collections.abc import Callable, Iterable
from typing import Any, TypeVar

from raygo._calls import _paths
from raygo._calls._fingerprint import IncomparableError
from raygo._env import _edits, _search
from raygo._objects import _cached, _class_names, _session
from raygo._objects._values import SCALARS
from raygo._protocol import _wire
from raygo._worker._cache import _audit, _conditions, _folders, _kept, _listing, _overrides, _setup
from raygo._worker._cache._conditions import (
    CODE,
    FILE,
    IMPORTED,
    MAX_FILES,
    PLACE,
    WORKING_DIR,
    Condition,
)
from raygo._worker._cache._queries import Queries

_T = TypeVar("_T")
_JOB_ID, _DIGEST = 8, 32  # bytes
_MAX_MISSING = 256  # More names of missing files are data, such as the keys of a bucket.
_NO_PATHS = SCALARS - {str}
_FUNCTION = -1  # the key under which a worker keeps its _Function in a MemoClass

_described: tuple[list[object], bytes] = [], b""  # all modules, and `_modules_block` for them


class _Function:
    """What a worker knows of a cached function, from the MemoClass of sdk/ipc."""

    def __init__(self, memo_class: dict[int, Any]) -> None:
        paths = [os.fsdecode(path) for path in memo_class.get(_wire.MEMO_PATHS, ())]
        self.modules = [path for path in paths if path.endswith(".py")]
        self.settings = [path for path in paths if not path.endswith(".py")]
        self.needs_all_modules = bool(memo_class.get(_wire.MEMO_IMPORTS))
        self.parts: dict[str, str] = memo_class.get(_wire.MEMO_PARTS, {})
        self._was_loaded = False
        # `Queries.of_script` of one of its calls. Later ones may find that query's result in the function's globals.
        self.unseen_global = ""

    def note_loaded(self) -> None:
        """Compare its settings with the driver's, unless an earlier call may have changed them."""
        if not self._was_loaded and self.modules:
            self.needs_all_modules |= _overrides.any_in(self.parts)
        self._was_loaded = True


_UNCACHED = _Function({})


class Call:
    """A call in a job that caches results. Others than the cached ones are watched too, for what they leave behind."""

    def __init__(self, memo_class: dict[int, Any] | None) -> None:
        if memo_class is not None and _FUNCTION not in memo_class:
            memo_class[_FUNCTION] = _Function(memo_class)
        self._function: _Function = _UNCACHED if memo_class is None else memo_class[_FUNCTION]
        _conditions.note_variables()
        self.use = _audit.Use()
        self._conditions = b""
        self._refusal = self._changed = ""
        self._has_refs = False  # whether it gets the result of a task, at any depth

    def confirm(self, description: bytes) -> bytes:
        """Return the digest of an offer whose conditions hold, or no bytes."""
        identity, self._has_refs, offers = _parse(description)
        _conditions.recent.begin_call(identity)
        for offer in offers:
            self._changed = _conditions.changed(offer)
            if not self._changed:
                return hashlib.sha256(offer).digest()
        return b""

    def load(self, loader: Callable[[], _T], is_new_function: bool) -> _T:
        """Load the function and its arguments. A module may call a lazy loader of its own while it is imported.

        An uncached call needs the files of its unpickling only if its function is new, for `files_so_far`.
        """
        use = _audit.Use(self.use if is_new_function or self._function is not _UNCACHED else None)
        use.function = _kept.IMPORTING
        try:
            with use:
                return loader()
        finally:
            use.note_kept(set)

    def files_so_far(self) -> _audit.Use | None:
        """Return what a function's globals have opened while they were unpickled. Each of its calls depends on that."""
        if not (self.use.read or self.use.written or self.use.code):
            return None
        files = _audit.Use()
        files.add_files(self.use)
        return files

    def run(
        self, function: Callable[..., Any], args: Any, kwargs: Any, by_value: list[Any], finish: Callable[[Any], None]
    ) -> None:
        """Call a function, give its result to `finish`, and note what it has used.

        `by_value` has a list of a cached call's positional arguments, and one of the others. None stands for a ref.
        """
        use, is_cached = self.use, self._function is not _UNCACHED
        self._function.note_loaded()
        _cached.unnamed.clear()
        _class_names.of_this_call.clear()
        use.function = function
        queries = Queries(use, self._function.parts, by_value, self._has_refs)
        use.on_query = queries.note if is_cached else None
        sure, others = _paths_in([*args, *kwargs.values()] if is_cached else [])
        session = _session.current()
        folder, mark = _working_dir(), session.mark()
        named = _named(sure, others, folder)
        for name in use.code if is_cached else ():  # A later run's worker looks before a call has filled in any global.
            with contextlib.suppress(Exception):  # `_describe` reports that.
                _conditions.stamp(CODE, name)
        before = {name: _folders.before_call(os.path.normpath(os.path.join(folder, name)), use) for name in named}
        try:
            with use:
                result = function(*args, **kwargs)
                finish(result)
        finally:
            use.on_query = None  # That ends a cycle.
            if queries.of_script:
                self._function.unseen_global = queries.of_script
            if others:  # The call may have made some.
                named |= _named(sure, others, folder)
            paths = _in_folder(folder, named) if use.read else set()
            if use.read:  # Few uncached tasks need the search of their arguments.
                values = [*args, *kwargs.values()]
                given = functools.cache(lambda: paths if is_cached else _in_folder(folder, _paths.named_in(values)))
                use.note_kept(given)
            _audit.note_edits(use, self._function.modules, session.mark() != mark)
        if is_cached:
            try:
                _kept.keep_skipped(list(use.readings.values()), function, self._function.parts)
                use.code |= queries.to_compare()
                self._conditions = self._describe(named, result, before, folder)
            except Exception as error:  # the call has succeeded all the same
                self._refusal = str(error) or repr(error)

    def note(self, task: bytes) -> bytes:
        """Return the MemoNote frame."""
        texts = [text.encode(errors="backslashreplace") for text in (self._refusal, self._changed)]
        fields = [_wire.U32.pack(len(field)) + field for field in (self._conditions, *texts)]
        return _wire.frame(_wire.MEMO_NOTE, task + b"".join(fields))

    def _describe(self, named: dict[str, bool], result: Any, before: dict[str, _folders.Before], folder: str) -> bytes:
        use, function = self.use, self._function
        if use.problem:
            raise IncomparableError(use.problem)
        if function.unseen_global:
            raise IncomparableError(
                f"a query of its function names the script's global @{function.unseen_global} in a text that raygo "
                "cannot see beforehand: assign the value to a local variable, and name that"
            )
        if _cached.unnamed:
            raise IncomparableError(
                f"its result has a {_cached.unnamed[0]}, whose class came from another task, or equals an earlier one: "
                "define that once, at the top level and under its own name"
            )
        returned = _named(*_paths_in([result]), folder)
        is_one_path = isinstance(result, (str, os.PathLike))
        markers = {path for path in use.written if _is_marker(path, folder)}
        wanted = self._opened() - {(FILE, path) for path in markers}
        blocks = _kept.blocks() + _imported_block(len(_audit.imported)) + _setup.describe()
        has_relative = use.has_relative
        settings = _listing.that_may_exist(function.settings, folder)
        settings = [name for name in settings if os.path.normpath(os.path.join(folder, name)) not in markers]
        missing: dict[str, str] = {}  # each such argument with its whole path
        for name in sorted({*named, *returned, *settings}):
            path = os.path.normpath(os.path.join(folder, name))
            # What an earlier call has appended to may be the input of this one.
            is_log = path in (use.appended if name in named else _audit.logs)
            is_punctuation = not name.strip(".") and not named.get(name) and not use.has_subprocess
            if is_log or is_punctuation or _search.is_installed(path):
                continue
            if name in named and os.path.isdir(path):
                blocks += _folders.describe(path, before.get(name) or _folders.missing(path), use)
            elif is_one_path and returned.get(name) and os.path.isdir(path):
                blocks += _folders.describe(path, _folders.Before(os.stat(path).st_mtime_ns, None), use)
            elif named.get(name) or os.path.isfile(path):
                wanted.add((FILE, path))
            else:
                if name in named and len(missing) <= _MAX_MISSING and _is_in_a_folder(name, path):
                    missing[name] = path
                continue
            has_relative |= not os.path.isabs(name)
        if len(missing) <= _MAX_MISSING:
            wanted |= {(FILE, path) for path in missing.values()}
            has_relative |= not all(map(os.path.isabs, missing))
        if function.needs_all_modules or _names_variable(len(sys.modules)):
            blocks += _modules_block()
        if any(map(_conditions.is_in_job, returned)):
            wanted.add((PLACE, "the job's folder, which its result names,"))
        if not wanted and not blocks:
            return b""
        if max(len(wanted), len(_kept.files), len(_audit.imported)) > MAX_FILES:
            raise IncomparableError(f"it uses over {MAX_FILES:,} files")
        stamps = {condition: _conditions.stamp(*condition) for condition in wanted}
        if has_relative or _kept.has_relative:
            stamps[WORKING_DIR, "the working directory"] = _conditions.stamp_of_working_dir(folder)
        return _conditions.encode(stamps) + blocks

    def _opened(self) -> set[Condition]:
        use = self.use
        wanted = {(CODE, name) for name in use.code | _kept.code}
        wanted |= {(FILE, path) for path in use.missing}
        wanted |= {(FILE, path) for path in use.written if os.path.isfile(path)}
        wanted |= {(FILE, path) for path, was in use.may_have_read.items() if was == _conditions.version(path)}
        for path, version in itertools.chain(use.read.items(), _kept.latest().items()):
            if path not in use.written:
                wanted.add(_conditions.of_read(path, version, path in use.listed or path in _kept.files))
        return wanted


def _modules_block() -> bytes:
    """Describe all the user's modules, and the files that they have read.

    That takes milliseconds, so the answer holds while the modules are the same objects.
    """
    global _described
    modules = sys.modules.copy()
    earlier, block = _described
    if len(earlier) != len(modules) or not all(map(operator.is_, earlier, modules.values())):
        wanted = {(FILE, file) for file in _search.own_modules(modules).values()}
        wanted |= {_conditions.of_read(path, version, may_be_listed=False) for path, version in _audit.imported.items()}
        block = _conditions.encode({condition: _conditions.stamp(*condition) for condition in wanted}, is_shared=True)
        _described = list(modules.values()), block
    return block


@functools.lru_cache(1)
def _names_variable(_module_count: int) -> bool:
    """Say whether a module of this worker may have other settings and imports than the driver's, by the env_vars."""
    names = tuple(_edits.given_variables({}))
    return bool(names) and _edits.names_any(_search.own_modules(sys.modules.copy()).values(), names)


@functools.lru_cache(1)
def _imported_block(_count: int) -> bytes:
    """Describe the files that the user's modules have read at their import."""
    stamps = {(IMPORTED, path): _conditions.stamp_of_imported(path, was) for path, was in _audit.imported.items()}
    return _conditions.encode(stamps, is_shared=True)


def _is_marker(path: str, working_dir: str) -> bool:
    """Say whether a written file is empty and away from the program's output, as a lock or a sign of life is."""
    version = _conditions.version(path)
    return version is not None and version[0] == 0 and not path.startswith(os.path.join(working_dir, ""))


def _in_folder(folder: str, names: Iterable[str]) -> set[str]:
    return {os.path.normpath(os.path.join(folder, name)) for name in names}


def _is_in_a_folder(name: str, path: str) -> bool:
    """Say whether a text begins with a folder that exists, and so names a file even if that is missing."""
    return bool(os.path.dirname(name).strip("/")) and os.path.isdir(os.path.dirname(path))


def _working_dir() -> str:
    with contextlib.suppress(FileNotFoundError):
        return os.getcwd()
    return "/"


def _paths_in(values: list[Any]) -> tuple[set[str], set[str]]:
    return (set(), set()) if _NO_PATHS.issuperset(map(type, values)) else _paths.sure_and_others(values)


def _named(sure: set[str], others: set[str], folder: str) -> dict[str, bool]:
    """Return the texts that may be paths now, and say of each whether it is surely meant as one."""
    return dict.fromkeys(_listing.that_may_exist(others, folder) if others else (), False) | dict.fromkeys(sure, True)


def _parse(description: bytes) -> tuple[bytes, bool, list[bytes]]:
    """Return what equal calls have in common, whether the peer has compared refs, and the offers."""
    at = _JOB_ID
    for _text in range(3):
        at += 4 + _wire.U32.unpack_from(description, at)[0]
    refs, at = _wire.read_ids(description, at + _DIGEST + 1)
    identity = bytes(description[: at + _DIGEST])
    at += _DIGEST + 1
    offers = []
    while at < len(description):
        end = at + 4 + _wire.U32.unpack_from(description, at)[0]
        offers.append(description[at + 4 : end])
        at = end
    return identity, bool(refs), offers
