"""Imports the shared modules, and tells when they or the files that they have read change."""

from __future__ import annotations

import contextlib
import importlib
import os
import sys
import time
from collections.abc import Iterator

from raygo._env import _runtime_env, _search
from raygo._worker._cache import _reads

# The user's modules that the import has brought, with their files, and what it has read, as it was then.
_own: dict[str, str] = {}
_versions: dict[str, _reads.Version] = {}
_listings: dict[str, set[str]] = {}
_is_imported = False
# Whether a task may have seen the modules. They then stay as they are, like any others of a worker.
_is_used = False


def load() -> None:
    """Import the modules, and note the files that they read."""
    global _is_imported
    names = _runtime_env.current()["shared_modules"]
    before, began = set(sys.modules), time.time_ns()
    _reads.shared_import_began = began
    with _reads.watching() as use:
        for name in names:
            importlib.import_module(name)
    _versions.update({path: _reads.versions.get(path) for path in use.read - use.written})
    _listings.update({folder: _names_in(folder) for folder in use.listed})
    _own.update(_search.own_modules(sys.modules.keys() - before))
    for file in _own.values():
        version = _reads.version(file)
        was_edited = version and began < version[1] <= time.time_ns() and _reads.is_users_file(file)
        _versions[file] = None if was_edited and file not in use.written else version
    _is_imported = True


def watch(path: str) -> None:
    """Have `changed_file` look at one more file."""
    _versions.setdefault(path, _reads.version(path))


def _names_in(folder: str) -> set[str]:
    try:
        return set(os.listdir(folder)) - {"__pycache__"}
    except OSError:
        return set()


def changed_file() -> str:
    """Name a file or folder that has changed since the import, or return ""."""
    changed = [path for path, version in _versions.items() if _reads.version(path) != version]
    changed += [folder for folder, names in _listings.items() if _names_in(folder) != names]
    return changed[0] if changed else ""


def _drop_if_stale() -> None:
    global _is_imported
    if not _is_imported or not _own or not changed_file():
        return
    print("raygo: this worker imports shared_modules by itself, since they have just changed", file=sys.stderr)
    for name in _own:
        sys.modules.pop(name, None)
    _is_imported = False


@contextlib.contextmanager
def loading_function() -> Iterator[None]:
    """Around a worker's first function: import the modules, unless the fork server's are still current.

    The function may bring the module from the driver. An import at the worker's start would also have to end within
    --worker-start.
    """
    global _is_used
    if _is_used:
        yield
        return
    _drop_if_stale()
    yield
    if not _is_imported:
        load()
    _is_used = True
