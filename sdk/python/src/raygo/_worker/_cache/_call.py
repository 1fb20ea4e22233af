"""Confirms a cached result, or describes what a new one depends on. sdk/ipc/memo.go has the protocol."""

from __future__ import annotations

import contextlib
import glob
import hashlib
import itertools
import os
import sys
import time
from collections.abc import Callable, Iterable
from typing import Any, TypeVar

from raygo._calls import _paths
from raygo._calls._fingerprint import IncomparableError
from raygo._env import _search
from raygo._objects._values import SCALARS
from raygo._protocol import _wire
from raygo._worker._cache import _audit, _conditions
from raygo._worker._cache._conditions import CODE, FILE, MATCHES, MAX_FILES, NAMES, PLACE, TREE, WORKING_DIR, Condition
from raygo._worker._cache._retained import IMPORTING

_T = TypeVar("_T")
_JOB_ID, _DIGEST = 8, 32  # bytes
_SMALL_FOLDER = 64  # files
_NO_PATHS = SCALARS - {str}


class Call:
    """A call in a job that caches results. Others than the cached ones are watched too, for what they leave behind."""

    def __init__(self, memo_class: dict[int, Any] | None) -> None:
        self._class = memo_class
        self.use = _audit.Use()
        self._conditions = b""
        self._refusal = self._changed = ""

    def confirm(self, description: bytes) -> bytes:
        """Return the digest of an offer whose conditions hold, or no bytes."""
        for offer in _offers(description):
            self._changed = _conditions.changed(offer)
            if not self._changed:
                return hashlib.sha256(offer).digest()
        return b""

    def load(self, loader: Callable[[], _T]) -> _T:
        """Load the function and its arguments. A module may call a lazy loader of its own while it is imported."""
        use = _audit.Use()
        use.function = IMPORTING
        try:
            with use:
                return loader()
        finally:
            use.note_retained(set())

    def run(self, function: Callable[..., Any], args: Any, kwargs: Any, finish: Callable[[Any], None]) -> None:
        """Call a function, give its result to `finish`, and note what it has used."""
        use, is_cached = self.use, self._class is not None
        use.function = function
        named = _named_in([*args, *kwargs.values()]) if is_cached else {}
        began, folder = time.time_ns(), _working_dir()
        try:
            with use:
                result = function(*args, **kwargs)
                finish(result)
        finally:
            paths: set[str] = set()
            if use.read:
                given = named if is_cached else _named_in([*args, *kwargs.values()])
                paths = {os.path.normpath(os.path.join(folder, name)) for name in given}
                use.note_retained(paths)
            _audit.note_hits()
        if is_cached:
            try:
                use.note_skipped(paths)
                self._conditions = self._describe(named, _named_in([result]), began, folder)
            except Exception as error:  # the call has succeeded all the same
                self._refusal = str(error) or repr(error)

    def note(self, task: bytes) -> bytes:
        """Return the MemoNote frame."""
        texts = [text.encode(errors="backslashreplace") for text in (self._refusal, self._changed)]
        fields = [_wire.U32.pack(len(field)) + field for field in (self._conditions, *texts)]
        return _wire.frame(_wire.MEMO_NOTE, task + b"".join(fields))

    def _describe(self, named: dict[str, bool], returned: Iterable[str], began: int, folder: str) -> bytes:
        use, of_class = self.use, self._class or {}
        if use.problem:
            raise IncomparableError(use.problem)
        markers = {path for path in use.written if _is_marker(path, folder)}
        wanted = self._opened() - {(FILE, path) for path in markers}
        has_relative = use.has_relative
        settings = [os.fsdecode(path) for path in of_class.get(_wire.MEMO_PATHS, ())]
        settings = [name for name in settings if os.path.normpath(os.path.join(folder, name)) not in markers]
        for name in {*named, *returned, *settings}:
            path = os.path.normpath(os.path.join(folder, name))
            # What an earlier call has appended to may be the input of this one.
            is_log = path in (use.appended if name in named else _audit.logs)
            if is_log or _search.is_installed(path):
                continue
            if name in named and os.path.isdir(path):
                wanted |= self._of_folder(path, began)
            elif named.get(name) or os.path.isfile(path):
                wanted.add((FILE, path))
            else:
                continue
            has_relative |= not os.path.isabs(name)
        if of_class.get(_wire.MEMO_IMPORTS):
            wanted |= {(FILE, file) for file in _search.own_modules(sys.modules.copy()).values()}
        if any(map(_conditions.is_in_job, returned)):
            wanted.add((PLACE, "the job's folder, which its result names,"))
        if not wanted:
            return b""
        if len(wanted) > MAX_FILES:
            raise IncomparableError(f"it uses over {MAX_FILES:,} files")
        stamps = {condition: _conditions.stamp(*condition) for condition in wanted}
        if has_relative or _audit.has_relative:
            stamps[WORKING_DIR, "the working directory"] = _conditions.stamp_of_working_dir(folder)
        return _conditions.encode(stamps)

    def _opened(self) -> set[Condition]:
        use = self.use
        wanted = {(CODE, name) for name in use.code}
        wanted |= {(FILE, path) for path in use.written if os.path.isfile(path)}
        wanted |= {(FILE, path) for path, was in use.may_have_read.items() if was == _conditions.version(path)}
        for path, version in itertools.chain(use.read.items(), _audit.retained.items()):
            if path in use.written:
                continue
            now = _conditions.version(path)
            if now is not None and now != version:
                raise IncomparableError(f"{path} has changed since its worker has read it")
            may_be_listed = now is None and (path in use.listed or path in _audit.retained)
            if may_be_listed and os.path.isdir(path):
                wanted.add((NAMES, path))
            else:
                wanted.add((MATCHES if may_be_listed and glob.has_magic(path) else FILE, path))
        return wanted

    def _of_folder(self, folder: str, began: int) -> set[Condition]:
        """A folder counts with all its files, except for the outputs of other calls."""
        inside = os.path.join(folder, "")
        if any(path.startswith(inside) for path in (*self.use.written, *self.use.appended)):
            return set()
        if any(path.startswith(inside) for path in self.use.read.keys() - self.use.listed) and _is_large(folder):
            return set()  # It is a data set, of which the call was seen to read its share.
        files = list(_conditions.files_in(folder))
        new = [path for path in files if began < _modified(path) <= time.time_ns()]
        if not new:
            return {(TREE, folder)}
        of_outputs = {os.path.splitext(path)[1] for path in new}
        inputs = [path for path in files if os.path.splitext(path)[1] not in of_outputs]
        return {(FILE, path) for path in new + inputs}


def _is_large(folder: str) -> bool:
    with os.scandir(folder) as entries:
        listings = entries, _conditions.files_in(folder)  # the second reads and sorts a whole directory
        return any(next(itertools.islice(listing, _SMALL_FOLDER, None), None) for listing in listings)


def _is_marker(path: str, working_dir: str) -> bool:
    """Say whether a written file is empty and away from the program's output, as a lock or a sign of life is."""
    version = _conditions.version(path)
    return version is not None and version[0] == 0 and not path.startswith(os.path.join(working_dir, ""))


def _modified(path: str) -> int:
    version = _conditions.version(path)
    return version[1] if version else 0


def _working_dir() -> str:
    with contextlib.suppress(FileNotFoundError):
        return os.getcwd()
    return "/"


def _named_in(values: list[Any]) -> dict[str, bool]:
    return {} if _NO_PATHS.issuperset(map(type, values)) else _paths.named_in(values)


def _offers(description: bytes) -> list[bytes]:
    at = _JOB_ID
    for _text in range(3):
        at += 4 + _wire.U32.unpack_from(description, at)[0]
    _refs, at = _wire.read_ids(description, at + _DIGEST + 1)
    at += _DIGEST + 1
    offers = []
    while at < len(description):
        end = at + 4 + _wire.U32.unpack_from(description, at)[0]
        offers.append(description[at + 4 : end])
        at = end
    return offers
