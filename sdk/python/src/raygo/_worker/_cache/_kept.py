"""Knows the files whose content this worker may have kept, such as a model's. All its later calls depend on them.

There are two signs that a place in the code keeps what it reads. The call that reads there changes the worker's
memory. Or a later call could come there and does not, which also shows what a library keeps.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import sys
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field
from types import CodeType, FrameType, FunctionType
from typing import Any, NamedTuple

from raygo._calls import _own_code
from raygo._objects._reducers import CACHED
from raygo._worker._cache import _conditions
from raygo._worker._cache._conditions import MANY, MAX_FILES, Condition, Version
from raygo._worker._cache._memory import Change, Memory

_FEW = 32  # files. A place that reads more reads inputs, unless memory shows otherwise.
_LOOKS = 16  # calls, after which a place is known and memory is no longer compared for it
_MAX_PLACES = 1024

IMPORTING = object()  # stands for a task's function while that is being loaded

Site = tuple[object, ...]  # a line that opens a file, with the way to it


class Read(NamedTuple):
    """Some files and folders that a call has read."""

    files: dict[str, Version]  # as they were then
    code: frozenset[str] = frozenset()  # the user's classes and functions in its pickles, as "module:name"
    has_relative: bool = False  # whether it has used a relative path


@dataclass(eq=False)
class _Place:
    """What the calls of this worker have done at a site."""

    helpers: set[str]  # the user's functions on the way, apart from the task's, by their names among a key's parts
    task: int = 0  # the id() of the function whose call has last read here
    calls: int = 0
    changes: int = 0  # how many of the first _LOOKS calls have changed memory
    first_count: int | None = None  # of the files of its first call, while those are `_doubtful`
    read: Read = field(default_factory=lambda: Read({}))  # the first _FEW files that no argument has named


# The kept files and folders, as they were when they were read. Beyond MAX_FILES, no further result is cached.
files: dict[str, Version] = {}
# The user's classes and functions in the pickles among them, as "module:name". Up to MAX_FILES.
code: set[str] = set()
# Whether one of them has had a relative path.
has_relative = False

_places: dict[Site, _Place] = {}
# Those of `files` that only the first call at a place speaks for. A first call changes much, as it loads other things.
_doubtful: dict[str, _Place] = {}


class Reading:
    """What one call reads at one site."""

    def __init__(self, site: Site, frames: list[FrameType], function: object, memory: Callable[[], Memory]) -> None:
        """`function` is the task's, or IMPORTING. `memory` gives the user's, as it was at the call's first read."""
        self.paths: set[str] = set()
        self.threads: set[int] = set()  # those that have read here, apart from the call's own
        self.importer = ""  # the user's module whose import this is. The call's key has the globals that it has made.
        if function is IMPORTING:
            modules = [str(frame.f_globals.get("__name__")) for frame in frames if frame.f_code.co_name == "<module>"]
            self.importer = next(filter(_own_code.is_own, modules), "")
            frames = list(itertools.takewhile(lambda frame: frame.f_code.co_name != "<module>", frames))
        if site not in _places:
            if len(_places) >= _MAX_PLACES:
                _places.clear()
            _places[site] = _Place(_helpers_among(frames, function))
        self._place = _places[site]
        self._memories: list[Memory] = []
        self._is_plainly_kept = False
        if self._place.calls < _LOOKS:
            try:
                self._look(frames, memory)
            except Exception:  # A thread is changing a container, or a class cannot be compared.
                self._is_plainly_kept = True

    def _look(self, frames: list[FrameType], memory: Callable[[], Memory]) -> None:
        own = [frame for frame in frames if _is_own(frame)]
        self._memories = [Memory([table for frame in frames if frame not in own for table in _tables_of(frame)])]
        if own or not self.importer:
            self._memories.append(memory())
        codes = {frame.f_code for frame in frames}
        is_import = any(frame.f_code.co_name == "<module>" for frame in own)
        self._is_plainly_kept = is_import or any(each.has_cache_around(codes) for each in self._memories)

    @functools.cached_property
    def has_changed_memory(self) -> bool:
        """Whether the call has, or most of the first calls at its place have. Ask once the call has ended."""
        if self.threads and not self.threads.isdisjoint(sys._current_frames()):
            return True  # A thread that outlasts the call may hand its file to a later one.
        if not self._memories and not self._is_plainly_kept:
            return 2 * self._place.changes > _LOOKS
        least = Change.CONTENT if self._place.calls else Change.AMOUNT  # A counter changes in every call.
        with contextlib.suppress(Exception):  # as above
            return self._is_plainly_kept or any(each.change >= least for each in self._memories)
        return True

    def keep(self, read: Read, named: Callable[[], set[str]]) -> None:
        """Have later calls depend on its files. If many are kept that arguments have `named`, each needs its own."""
        first = dict(itertools.islice(read.files.items(), max(_FEW - len(files), 0)))
        unnamed = {path: version for path, version in read.files.items() if path in first or path not in named()}
        keep(read._replace(files=unnamed), doubted_at=None if self._place.calls else self._place)

    def end(self, read: Read) -> None:
        """Count the call. A place whose next call reads as many files, and changes nothing, has kept no others."""
        place = self._place
        count = sum(map(bool, read.files.values()))
        if not place.calls and self.has_changed_memory:
            place.first_count = count
        elif place.first_count is not None and self.has_changed_memory:
            place.first_count = None
        elif place.first_count is not None and count >= place.first_count:
            place.first_count = None
            _forget([path for path, reason in _doubtful.items() if reason is place and path not in read.files])
        place.changes += self.has_changed_memory and place.calls < _LOOKS
        place.calls += 1

    def remember(self, read: Read, named: Callable[[], set[str]], function: object) -> None:
        """Note the files that a later call may skip."""
        place = self._place
        place.task = id(function)
        known = place.read.files
        for path, version in read.files.items():
            if len(known) < _FEW and path not in known and path not in named():
                known[path] = version
                place.read = Read(known, place.read.code | read.code, place.read.has_relative or read.has_relative)


def keep_skipped(readings: Iterable[Reading], function: object, parts: Collection[str]) -> None:
    """Keep the files of each place that a call could have come to, and has not.

    Those are the places of its own function, and of each helper among the `parts` of its key in which it read nothing.
    """
    visited = {reading._place for reading in readings}
    helpers = {helper for place in visited for helper in place.helpers}
    for place in _places.values():
        if place in visited or not 0 < len(place.read.files) < _FEW:
            continue
        if place.task == id(function) or any(helper in parts for helper in place.helpers - helpers):
            keep(place.read)
            place.read = Read({})


def keep(read: Read, doubted_at: _Place | None = None) -> None:
    """Have later calls depend on files, and on the classes in their pickles."""
    global has_relative
    has_relative |= read.has_relative
    code.update(itertools.islice(read.code, max(MAX_FILES + 1 - len(code), 0)))
    for path, version in read.files.items():
        if path in files:
            _doubtful.pop(path, None)
        elif len(files) <= MAX_FILES:
            files[path] = version
            if doubted_at:
                _doubtful[path] = doubted_at


def _forget(paths: list[str]) -> None:
    for path in paths:
        del files[path], _doubtful[path]
    _block.cache_clear()


def blocks() -> bytes:
    """Describe the files, apart from the `latest`."""
    return b"".join(map(_block, range(len(files) // MANY)))


def latest() -> dict[str, Version]:
    """Return the files that do not fill a block yet."""
    return dict(itertools.islice(reversed(files.items()), len(files) % MANY))


@functools.cache
def _block(number: int) -> bytes:
    """Describe MANY files once, for all later calls. MAX_FILES bounds the number of blocks."""
    wanted: list[Condition] = [
        _conditions.of_read(path, version, may_be_listed=True)
        for path, version in itertools.islice(files.items(), number * MANY, (number + 1) * MANY)
    ]
    return _conditions.encode({condition: _conditions.stamp(*condition) for condition in wanted}, is_shared=True)


def _is_own(frame: FrameType) -> bool:
    return _own_code.is_own(frame.f_globals.get("__name__"))


def _tables_of(frame: FrameType) -> list[Any]:
    """List the tables that a library's running function names, such as that of linecache."""
    if frame.f_globals.get("__name__") == "threading":  # Its table has the running threads.
        return []
    named = map(frame.f_globals.get, (frame.f_code.co_name, *frame.f_code.co_names))
    return [value for value in named if type(value) in (dict, CACHED)]


def _helpers_among(frames: list[FrameType], function: object) -> set[str]:
    """A lambda's name would stand for many."""
    return {
        f"{frame.f_globals.get('__name__')}.{name}".removeprefix("__main__.")
        for frame in frames
        if _is_own(frame) and frame.f_code is not getattr(function, "__code__", None) and frame.f_code.co_name[0] != "<"
        for name in _qualified_names(frame.f_code, frame.f_globals)
    }


def _qualified_names(of: CodeType, scope: dict[str, Any]) -> list[str]:
    if sys.version_info >= (3, 11):
        return [of.co_qualname]
    classes = [value for value in list(scope.values()) if issubclass(type(value), type)]
    return [of.co_name, *(f"{cls.__qualname__}.{of.co_name}" for cls in classes if _may_define(cls, of))]


def _may_define(cls: type, code: CodeType) -> bool:
    """A decorator may hide the code, so only a plain method of the same name and other code rules that out."""
    member = vars(cls).get(code.co_name, vars(cls).get(f"_{cls.__name__}{code.co_name}"))
    if type(member) is FunctionType and member.__code__.co_name == code.co_name:
        return member.__code__ is code
    return member is not None
