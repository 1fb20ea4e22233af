"""Describes a folder that a call's arguments name. Native code may have read any file in it, so all of them count."""

from __future__ import annotations

import contextlib
import hashlib
import itertools
import os
from typing import NamedTuple

from raygo._calls._fingerprint import IncomparableError
from raygo._worker._cache import _audit, _conditions
from raygo._worker._cache._conditions import FILE, MANY, MAX_FILES, TREE

# The large folders that calls have written into through Python. Even a first entry takes long to list.
_large_outputs: set[str] = set()


class Before(NamedTuple):
    """What may be a folder, before a call."""

    modified: int
    names: set[str] | None  # only if the job has seen it empty


def before_call(folder: str) -> Before:
    """Look at a path. Most folders are not listed for this, since they may be large."""
    try:
        modified = os.stat(folder).st_mtime_ns
        if folder in _large_outputs:
            return Before(modified, None)
        if os.path.exists(_marker(folder)):
            return Before(modified, set(os.listdir(folder)))
        with os.scandir(folder) as entries:
            is_empty = all(entry.name.startswith(".") for entry in entries)
        return Before(modified, set(os.listdir(folder)) if is_empty else None)
    except (OSError, ValueError):
        return Before(0, set())


def describe(folder: str, before: Before, use: _audit.Use) -> bytes:
    """Return the conditions for a folder.

    Later calls add to a folder for output. If those files counted, a second run could reuse only the last call.
    """
    inside = os.path.join(folder, "")
    # What another call has appended to may be the input of this one.
    logs = use.appended | {path for path in _audit.logs if path.endswith(".log")}
    if not use.has_subprocess and any(path.startswith(inside) for path in use.written):
        if folder not in _large_outputs and len(_large_outputs) < MAX_FILES and _is_large(folder):
            _large_outputs.add(folder)
        return b"" if folder in _large_outputs else _present_files(folder, logs)
    added = set() if before.names is None else set(os.listdir(folder)) - before.names
    outputs = {inside + name for name in added} - logs
    if outputs:
        with contextlib.suppress(OSError):  # without it, later calls only depend on more files
            os.close(os.open(_marker(folder), os.O_CREAT | os.O_WRONLY, 0o600))
        stamps = {(FILE, path): _conditions.stamp(FILE, path) for path in outputs}
        return _conditions.encode(stamps) + _present_files(folder, logs)
    if os.stat(folder).st_mtime_ns != before.modified and _is_large(folder):
        raise IncomparableError(f"{folder} has changed during the call: pass each call the paths of its own files")
    name = "\0".join([folder, *sorted(path.removeprefix(inside) for path in logs if path.startswith(inside))])
    return _conditions.encode({(TREE, name): _conditions.stamp(TREE, name)})


def _marker(folder: str) -> str:
    """Name the file that tells the job's workers here that a call has found a folder empty, and has added to it."""
    return f"{_conditions.job_folder()}tmp/.raygo-output-{hashlib.sha256(os.fsencode(folder)).hexdigest()[:32]}"


def _present_files(folder: str, logs: set[str]) -> bytes:
    """A small folder for output may have the call's inputs too. A large one has the outputs of other calls."""
    return b"" if _is_large(folder) else _conditions.encode(_conditions.stamps_in(folder, logs))


def _is_large(folder: str) -> bool:
    with os.scandir(folder) as entries:
        listings = entries, _conditions.files_in(folder)  # the second reads and sorts a whole directory
        return any(next(itertools.islice(listing, MANY, None), None) for listing in listings)
