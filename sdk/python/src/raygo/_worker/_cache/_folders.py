"""Describes a folder that a call's arguments name. Native code may have read any file in it, so all of them count."""

from __future__ import annotations

import functools
import itertools
import os
import time

from raygo._worker._cache import _audit, _conditions
from raygo._worker._cache._conditions import FILE, MANY, MAX_FILES, SETTLED, TREE

# The paths at which a call of this worker has found no file yet, up to MAX_FILES.
_once_empty: set[str] = set()


def before_call(folder: str) -> set[str]:
    """Return the names in what may be a folder."""
    try:
        changed = os.stat(folder).st_ctime_ns
    except (OSError, ValueError):
        return set()
    return _settled_names(folder, changed) if time.time_ns() - changed > SETTLED else _names(folder)


@functools.lru_cache(16)
def _settled_names(folder: str, _changed: int) -> set[str]:
    return _names(folder)


def _names(folder: str) -> set[str]:
    try:
        return set(os.listdir(folder))
    except OSError:
        return set()


def describe(folder: str, before: set[str], use: _audit.Use) -> bytes:
    """Return the conditions for a folder, with what `before_call` has said.

    Later calls add to a folder for output. If those files counted, a second run could reuse only the last call.
    """
    inside = os.path.join(folder, "")
    # What another call has appended to may be the input of this one.
    logs = use.appended | {path for path in _audit.logs if path.endswith(".log")}
    if not use.has_subprocess and any(path.startswith(inside) for path in use.written):
        return _present_files(folder, logs)
    after = before_call(folder)
    added = set() if after is before else after - before
    if added and all(name.startswith(".") for name in before) and len(_once_empty) < MAX_FILES:
        _once_empty.add(folder)
    if added and (folder in _once_empty or len(after) > MANY):
        outputs = {inside + name for name in added} - logs
        stamps = {(FILE, path): _conditions.stamp(FILE, path) for path in outputs}
        return _conditions.encode(stamps) + _present_files(folder, logs)
    name = "\0".join([folder, *sorted(path.removeprefix(inside) for path in logs if path.startswith(inside))])
    return _conditions.encode({(TREE, name): _conditions.stamp(TREE, name)})


def _present_files(folder: str, logs: set[str]) -> bytes:
    """A small folder for output may have the call's inputs too. A large one has the outputs of other calls."""
    with os.scandir(folder) as entries:
        listings = entries, _conditions.files_in(folder)  # the second reads and sorts a whole directory
        if any(next(itertools.islice(listing, MANY, None), None) for listing in listings):
            return b""
    return _conditions.encode(_conditions.stamps_in(folder, logs))
