"""Describes one input of a cached call: a file, a folder or a glob.

A look at many files takes milliseconds, so calls share one where that cannot give a wrong result:

- A look confirms the offers of all calls that were ready to run when it began.
- A burst of quick calls stores its results with one look. They get the stamp `untouched`, which no input has again
  once it has changed. So if that look is out of date, those results are never reused.
"""

from __future__ import annotations

import functools
import glob
import hashlib
import json
import marshal
import os
import stat
import time
from collections.abc import Container

from raygo._calls._fingerprint import IncomparableError
from raygo._env import _digests, _parent
from raygo._worker._cache import _reads
from raygo._worker._cache._reads import MAX_FILES, Version

_MAX_READ = 16 << 20  # bytes of an input that counts by content. A larger one counts by its files' sizes and times.
_SETTLED = 2e9  # nanoseconds after its last change from which another change surely gives a file another time
_MANY = 64  # files, from which calls share a look
_BURST = 20  # A look serves quick calls for so many times as long as it has taken.
# Two clocks differ by less than _DRIFT after _HORIZON, both in seconds. A job takes longer to change its owner.
_HORIZON, _DRIFT = 3.0, 0.001
_MAX_SHARED, _MAX_CONTENTS = 16, 10_000  # A full table is emptied.
_MARSHAL = 2  # the last version of the format that does not note which objects are shared

# The owner's clock is at least so many seconds ahead of monotonic(), since a call arrives after it was ready.
_owner_ahead = 0.0
_owner_ahead_expires = 0.0  # by monotonic()
# The latest looks at many files.
_shared: dict[str, Look] = {}
# The digests of contents by those of sizes and times, so that unchanged files are read only once.
_contents: dict[str, str] = {}
# The inputs that were found to have too many files.
_too_large: set[str] = set()


class Look:
    """An input as it is at one moment. Raises IncomparableError or OSError."""

    def __init__(self, path: str) -> None:
        self.began, now = time.monotonic(), time.time_ns()
        self.path = path
        self.files: dict[str, tuple[int, int, int, int]] = {}
        self._others: dict[str, int] = {}  # folders and devices, with the times of their last changes
        self._list()

        names = _without_job("\0".join([path, *self.files, "", *self._others]))
        versions = marshal.dumps(list(self.files.values()), _MARSHAL)
        by_times = _digests.short(names + versions)
        # The two stamps. `content` is equal for equal copies of a small input.
        self.content = by_times
        if sum(version[0] for version in self.files.values()) <= _MAX_READ:
            is_settled = all(now - version[2] > _SETTLED for version in self.files.values())
            self.content = _content(by_times, names, self.files, is_settled)
        self.untouched = _digests.short(f"{by_times} {self.content} {[*self._others.values()]}".encode())

        # The files that have changed since this worker read them.
        self.outdated = [file for file, version in self.files.items() if _reads.versions.get(file, version) != version]
        self._is_used = False
        self.took = time.monotonic() - self.began
        self.burst_ends = 0.0  # by monotonic()
        if len(self.files) >= _MANY:
            if len(_shared) >= _MAX_SHARED:
                _shared.clear()
            _shared[path] = self

    def note_use(self, is_declared: bool) -> None:
        """Note that a call gets these files. Shared modules may have read a declared one before its last change."""
        if self._is_used:
            return
        self._is_used = True
        began, now = _reads.shared_import_began, time.time_ns()
        for file, version in self.files.items():
            if is_declared and 0 < began < version[2] <= now and file not in _reads.versions:
                _reads.may_keep(file, None)
                self.outdated.append(file)
            else:
                _reads.may_keep(file, version)

    def _list(self) -> None:
        waiting, entered = _matches(self.path), set()
        for path in waiting:
            if len(waiting) > MAX_FILES or self.path in _too_large:
                if len(_too_large) < _MAX_SHARED:
                    _too_large.add(self.path)
                raise IncomparableError(f"its input {self.path} has over {MAX_FILES:,} files")
            try:
                info = os.stat(path)
            except (FileNotFoundError, NotADirectoryError):
                continue
            if version := _reads.version_in(info):
                self.files[path] = version
                continue
            self._others[path] = info.st_ctime_ns
            if stat.S_ISDIR(info.st_mode) and (info.st_dev, info.st_ino) not in entered:  # links may form a cycle
                entered.add((info.st_dev, info.st_ino))
                waiting += [f"{path}/{name}" for name in sorted(os.listdir(path)) if name != "__pycache__"]

    @functools.cached_property
    def versions(self) -> Container[Version]:
        """These tell its files under other paths too."""
        return set(self.files.values())


def for_offer(path: str, ready: float) -> Look:
    """Look at an input to confirm the offer of a call that was ready to run at that second of its owner's clock."""
    global _owner_ahead, _owner_ahead_expires
    now = time.monotonic()
    if now > _owner_ahead_expires:
        _owner_ahead, _owner_ahead_expires = ready - now, now + _HORIZON
    _owner_ahead = max(_owner_ahead, ready - now)
    look = _shared.get(path)
    return look if look and now - look.began < _HORIZON and look.began + _owner_ahead > ready + _DRIFT else Look(path)


def before_call(path: str) -> Look:
    """Look at an input before its call runs."""
    look = _shared.get(path)
    return look if look and time.monotonic() < look.burst_ends else Look(path)


def after_call(before: Look) -> Look:
    """Look at it again. The answer is `before` if the call is part of a burst."""
    if time.monotonic() < before.burst_ends:
        return before
    look = Look(before.path)
    look.burst_ends = time.monotonic() + _BURST * look.took if len(look.files) >= _MANY else 0
    return look


def _matches(path: str) -> list[str]:
    if not glob.has_magic(path) or os.path.lexists(path):
        return [path]
    folder = os.path.dirname(path)
    while not os.path.lexists(folder):  # The name of one that exists is no pattern.
        folder = os.path.dirname(folder)
    matches = glob.glob(path[len(folder) :].lstrip("/"), root_dir=folder, recursive=True)
    return sorted(os.path.join(folder, match.rstrip("/")) for match in matches if "__pycache__" not in match)


def _content(key: str, names: bytes, files: dict[str, tuple[int, int, int, int]], is_settled: bool) -> str:
    if key in _contents:
        return _contents[key]
    digest = hashlib.sha256(names)
    for path, version in files.items():
        with open(path, "rb", buffering=0) as file:
            digest.update(hashlib.sha256(file.read(version[0] + 1)).digest())
    content = _digests.short(digest.digest())
    if is_settled:
        if len(_contents) >= _MAX_CONTENTS:
            _contents.clear()
        _contents[key] = content
    return content


def _without_job(paths: str) -> bytes:
    """The folder in which a peer keeps a job's files has another path in each job, and at each peer."""
    for folder in _spellings_of_job_folder():
        paths = paths.replace(folder, "<job>/")
    return os.fsencode(paths)


@functools.cache
def _spellings_of_job_folder() -> tuple[str, ...]:
    folder = os.path.dirname(_parent.Worker(**json.loads(os.environ[_parent.VARIABLE])).start)
    return tuple(sorted({f"{folder}/", f"{os.path.realpath(folder)}/"}, key=len, reverse=True))
