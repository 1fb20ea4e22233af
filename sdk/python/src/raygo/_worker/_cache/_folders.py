"""Describes a folder that a call's arguments name. Native code may have read any file in it, so all of them count."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import itertools
import os
import time
from typing import NamedTuple

from raygo._calls._fingerprint import IncomparableError
from raygo._env._edits import job_folder
from raygo._worker._cache import _audit, _conditions
from raygo._worker._cache._conditions import MANY, MAX_FILES

_FINE_TICK, _COARSE_TICK = 2e7, 2e9  # nanoseconds, on file systems with and without fractions of a second

# The large folders that calls have written into through Python. Even a first entry takes long to list.
_large_outputs: set[str] = set()


def is_settled(modified: int) -> bool:
    """Say whether a further change would surely give a folder another time than this, in nanoseconds."""
    return time.time_ns() - modified > (_FINE_TICK if modified % 10**9 else _COARSE_TICK)


class Outputs:
    """The files that this process has seen in a folder that one function fills."""

    def __init__(self, folder: str) -> None:
        self._folder = folder
        self._names: set[str] = set()
        self._subfolders: list[Outputs] = []
        self._modified: int | None = None  # only if another change would surely give it another time

    def new_files(self) -> list[str]:
        """List the files that have appeared since the last look."""
        files = []
        for name in self._new_names():
            path = os.path.join(self._folder, name)
            if not os.path.isdir(path) or os.path.islink(path):
                files.append(path)
            elif not name.startswith("."):
                self._subfolders.append(Outputs(path))
        for subfolder in self._subfolders:
            files += subfolder.new_files()
        return files

    def _new_names(self) -> set[str]:
        earlier = self._names
        try:
            modified = os.stat(self._folder).st_mtime_ns
            if modified == self._modified:
                return set()
            self._modified = modified if is_settled(modified) else None
            self._names = set(os.listdir(self._folder))
        except OSError:
            self._names = set()
        return self._names - earlier


class Before(NamedTuple):
    """What may be a folder, before a call."""

    modified: int
    outputs: Outputs | None  # only if a call of the function has found it empty


def before_call(folder: str, use: _audit.Use) -> Before:
    """Look at a path. Most folders are not listed for this, since they may be large."""
    try:
        modified = os.stat(folder).st_mtime_ns
        if folder in _large_outputs:
            return Before(modified, None)
        if not os.path.exists(_marker(folder, use)) and not _is_empty(folder):
            return Before(modified, None)
        outputs = _outputs(folder)
        outputs.new_files()
        return Before(modified, outputs)
    except (OSError, ValueError):
        return missing(folder)


def missing(folder: str) -> Before:
    """Describe a folder that did not exist before a call."""
    return Before(0, Outputs(folder))


def _is_empty(folder: str) -> bool:
    """Hidden files and a few empty subfolders do not count."""
    with os.scandir(folder) as entries:
        visible = (entry for entry in entries if not entry.name.startswith("."))
        return all(
            n < MANY and entry.is_dir(follow_symlinks=False) and _is_empty(entry.path)
            for n, entry in enumerate(visible)
        )


_outputs = functools.lru_cache(MANY)(Outputs)


def describe(folder: str, before: Before, use: _audit.Use) -> bytes:
    """Return the conditions for a folder.

    Later calls add to a folder for output. If those files counted, a second run could reuse only the last call.
    """
    inside = os.path.join(folder, "")
    # What another call has appended to may be the input of this one.
    logs = use.appended | {path for path in _audit.logs if path.endswith(".log")}
    has_written = any(path.startswith(inside) for path in use.written)
    _conditions.outdate_looks(folder, has_written)
    if has_written and not use.has_subprocess:
        if folder not in _large_outputs and len(_large_outputs) < MAX_FILES and _is_large(folder):
            _large_outputs.add(folder)
        return b"" if folder in _large_outputs else _present_files(folder, logs)
    outputs = set(before.outputs.new_files() if before.outputs else ()) - logs
    if len(outputs) > MAX_FILES:
        raise IncomparableError(f"it uses over {MAX_FILES:,} files")
    if outputs:
        with contextlib.suppress(OSError):  # without it, later calls only depend on more files
            os.close(os.open(_marker(folder, use), os.O_CREAT | os.O_WRONLY, 0o600))
        return _conditions.encode(_conditions.stamps_of(sorted(outputs))) + _present_files(folder, logs)
    if os.stat(folder).st_mtime_ns != before.modified and _is_large(folder):
        raise IncomparableError(f"{folder} has changed during the call: pass each call the paths of its own files")
    name = "\0".join([folder, *sorted(path.removeprefix(inside) for path in logs if path.startswith(inside))])
    return _conditions.encode(_conditions.of_tree(name, use.took))


def _marker(folder: str, use: _audit.Use) -> str:
    """Name the file that tells the job's workers here that a function has found a folder empty, and has added to it.

    For any other function, what is in that folder may be input.
    """
    key = ascii([folder, *(getattr(use.function, name, "") for name in ("__module__", "__qualname__"))])
    return f"{job_folder()}tmp/.raygo-output-{hashlib.sha256(key.encode()).hexdigest()[:32]}"


def _present_files(folder: str, logs: set[str]) -> bytes:
    """A small folder for output may have the call's inputs too. A large one has the outputs of other calls."""
    return b"" if _is_large(folder) else _conditions.encode(_conditions.stamps_in(folder, logs))


def _is_large(folder: str) -> bool:
    with os.scandir(folder) as entries:
        listings = entries, _conditions.files_in(folder)  # the second reads and sorts a whole directory
        return any(next(itertools.islice(listing, MANY, None), None) for listing in listings)
