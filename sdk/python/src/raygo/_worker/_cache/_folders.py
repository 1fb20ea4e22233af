"""Describes a folder that a call's arguments name. Native code may have read any file in it, so all of them count."""

from __future__ import annotations

import itertools
import os

from raygo._worker._cache import _audit, _conditions
from raygo._worker._cache._conditions import FILE, MANY, MAX_FILES, TREE

# The paths at which a call of this worker has found no file yet, up to MAX_FILES.
_once_empty: set[str] = set()


def before_call(folder: str) -> set[str] | None:
    """Return the names in a folder if this worker has seen it empty, so that it may be one for output."""
    if folder in _once_empty:
        return _names(folder)
    try:
        with os.scandir(folder) as entries:
            return None if any(entries) else set()
    except FileNotFoundError:
        return set()
    except (OSError, ValueError):
        return None


def _names(folder: str) -> set[str]:
    try:
        return set(os.listdir(folder))
    except OSError:
        return set()


def describe(folder: str, before: set[str] | None, use: _audit.Use) -> bytes:
    """Return the conditions for a folder, with what `before_call` has said.

    Later calls add to a folder for output. If those files counted, a second run could reuse only the last call.
    """
    inside = os.path.join(folder, "")
    if not use.has_subprocess and any(path.startswith(inside) for path in use.written):
        return _present_files(folder)
    added = _names(folder) - before if before is not None else set()
    if added:
        if len(_once_empty) < MAX_FILES:
            _once_empty.add(folder)
        outputs = {inside + name for name in added} - _audit.logs
        stamps = {(FILE, path): _conditions.stamp(FILE, path) for path in outputs}
        return _conditions.encode(stamps) + _present_files(folder)
    logs = sorted(path.removeprefix(inside) for path in _audit.logs if path.startswith(inside))
    name = "\0".join([folder, *logs])
    return _conditions.encode({(TREE, name): _conditions.stamp(TREE, name)})


def _present_files(folder: str) -> bytes:
    """A small folder for output may have the call's inputs too. A large one has the outputs of other calls."""
    with os.scandir(folder) as entries:
        listings = entries, _conditions.files_in(folder)  # the second reads and sorts a whole directory
        if any(next(itertools.islice(listing, MANY, None), None) for listing in listings):
            return b""
    return _conditions.encode(_conditions.stamps_in(folder, _audit.logs))
