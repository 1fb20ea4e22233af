"""Learns from Python's audit events which of the user's files this process opens, in any thread."""

from __future__ import annotations

import contextlib
import functools
import os
import stat
import sys
from collections.abc import Iterator
from types import FrameType
from typing import Any

from raygo import _platform
from raygo._calls import _own_code
from raygo._env import _digests, _runtime_env, _search

MAX_FILES = 100_000  # in each table here, and in one input

Version = tuple[int, int, int, int] | None  # see `version`

_EVENTS = frozenset(("open", "os.rename", "os.listdir", "os.scandir", "exec", "pickle.find_class"))
# These parts of the standard library read code, for an import or a traceback.
_READERS_OF_CODE = ("linecache", "zipimport", "importlib.metadata")
_METHODS_OF_IMPORTS = ("get_code", "get_source", "_fill_cache")
_CALLER = "raygo._worker._cache._call"  # the module that calls a cached function
_SYSTEM = ("/etc/", "/usr/lib/", "/usr/share/", "/run/", "/var/cache/")
_CACHE_VARIABLES = ("XDG_CACHE_HOME", "HF_HOME", "HF_HUB_CACHE", "TORCH_HOME", "TRITON_CACHE_DIR", "NUMBA_CACHE_DIR")

# Each file as it was when it was last opened for reading, or else as `may_keep` was told. The oldest go at the bound.
versions: dict[str, Version] = {}
# The digest of each file that has run as a module, as it was then.
executed: dict[str, str] = {}
# When the import of shared_modules began, by time_ns(), or 0. A worker inherits that import from its fork server.
shared_import_began = 0


class Use:
    """What the process has done to files during some time. All paths are absolute."""

    def __init__(self) -> None:
        self.read: set[str] = set()  # without those that it had written first
        self.to_declare: set[str] = set()  # those of `read` that are not a library's own: see `_is_to_declare`
        self.written: set[str] = set()
        self.listed: set[str] = set()
        self.unpickled: set[tuple[str, str]] = set()  # the classes and functions that pickles have named


_use = Use()
_is_watching = False


def watch() -> None:
    """Begin to note files."""
    global _is_watching
    _install()
    _is_watching = True


def current() -> Use:
    """Return what was done since the last `take`."""
    return _use


def take() -> Use:
    """The same, and begin anew."""
    global _use
    use, _use = _use, Use()
    return use


@contextlib.contextmanager
def watching() -> Iterator[Use]:
    """Give what is done inside the block. The next `take` has its reads too."""
    global _use, _is_watching
    outer, was_watching = take(), _is_watching
    watch()
    try:
        yield _use
    finally:
        outer.read |= _use.read
        outer.to_declare |= _use.to_declare
        outer.unpickled |= _use.unpickled
        _use, _is_watching = outer, was_watching


def may_keep(path: str, version: Version) -> None:
    """Note that native code may have read a file unseen, and kept the content. Only a read by Python renews that."""
    if len(versions) < MAX_FILES:
        versions.setdefault(path, version)


def version(path: str) -> Version:
    """Return something that changes when a file does, without reading it. Return None if it is no regular file."""
    try:
        return version_in(os.stat(path))
    except (OSError, ValueError):
        return None


def version_in(info: os.stat_result) -> Version:
    """The same for the result of a stat."""
    return (info.st_size, info.st_mtime_ns, info.st_ctime_ns, info.st_ino) if stat.S_ISREG(info.st_mode) else None


def absolute(path: str, folder: str = "") -> str:
    """Join a path to a folder, or to the working directory. A ".." stays, since it may follow a link."""
    if not path.startswith("/"):
        path = f"{folder or os.getcwd()}/{path}"
    return path if "/.." in path else os.path.normpath(path)


def is_users_file(path: str) -> bool:
    """Say whether a file is neither installed, nor temporary, nor one that a library keeps for itself."""
    return not _is_exempt(path.rpartition("/")[0]) and not path.startswith(_of_libraries())


@functools.cache
def _install() -> None:
    sys.addaudithook(_hook)


def _hook(event: str, args: tuple[Any, ...]) -> None:
    if event in _EVENTS and _is_watching:
        with contextlib.suppress(OSError, TypeError, ValueError):  # The operation itself says what is wrong.
            _note(event, args, sys._getframe().f_back)


def _note(event: str, args: tuple[Any, ...], frame: FrameType | None) -> None:
    use = _use
    if event == "pickle.find_class":
        _add(use.unpickled, args)
        return
    if event == "exec":
        _note_module(args[0])
        return
    given = args[event == "os.rename"] or "."
    if isinstance(given, int):
        return
    path = absolute(os.fsdecode(given))
    is_listing = event in ("os.listdir", "os.scandir")
    if _is_exempt(path if is_listing else path.rpartition("/")[0]):
        return
    flags = args[2] if event == "open" else os.O_RDONLY if is_listing else os.O_WRONLY
    is_only_written = flags & (os.O_WRONLY | os.O_TRUNC | os.O_EXCL)
    if is_only_written:
        _add(use.written, path)
    elif not _is_for_user(f"{path}/", frame):
        return
    elif is_listing:
        _add(use.listed, path)
    else:
        _note_read(use, path, frame)


def _note_read(use: Use, path: str, frame: FrameType | None) -> None:
    if path not in use.written and (now := version(path)):
        if len(versions) >= MAX_FILES:
            versions.pop(next(iter(versions)), None)
        versions[path] = now
        _add(use.read, path)
        if _is_to_declare(path, frame):
            _add(use.to_declare, path)


def _note_module(code: Any) -> None:
    if getattr(code, "co_name", "") == "<module>" and not code.co_filename.startswith("<"):
        path = absolute(code.co_filename)
        if len(executed) < MAX_FILES and is_users_file(path) and (digest := _digests.of_source(path)):
            executed[path] = digest


def _add(table: set[Any], item: Any) -> None:
    if len(table) < MAX_FILES:
        table.add(item)


def _is_for_user(path: str, frame: FrameType | None) -> bool:
    """Say whether the code in a frame reads a file of the user's. The standard library acts for its caller."""
    module = ""
    while frame:
        module = str(frame.f_globals.get("__name__"))
        if module.partition(".")[0] not in sys.stdlib_module_names:
            break
        if module.startswith(_READERS_OF_CODE) or frame.f_code.co_name in _METHODS_OF_IMPORTS:
            return False
        frame = frame.f_back
    if module.startswith("raygo.") and module != _CALLER:
        return False
    return not path.startswith(_of_libraries()) or _own_code.is_own(module)


def _is_to_declare(path: str, frame: FrameType | None) -> bool:
    """Say whether `inputs` must list a file that the code in a frame opens.

    Libraries, the standard one too, read their own files in the system's folders and in Python's. A file there is the
    user's only if the job works in its folder, or if the user's code opens it itself.
    """
    here = f"{os.getcwd()}/"
    starts = (*_SYSTEM, f"{sys.prefix}/", f"{sys.base_prefix}/")
    if not any(path.startswith(start) and not (path.startswith(here) and here.startswith(start)) for start in starts):
        return True
    while frame and str(frame.f_globals.get("__name__")).partition(".")[0] == "pathlib":
        frame = frame.f_back
    return frame is not None and _own_code.is_own(frame.f_globals.get("__name__"))


@functools.lru_cache(1024)
def _is_exempt(folder: str) -> bool:
    """Say whether a folder has devices, installed packages, bytecode or the job's temporary files."""
    folder += "/"
    if folder.startswith(_platform.KERNEL_FOLDERS) and not folder.startswith("/dev/shm/"):
        return True
    return _search.is_installed(folder) or "/__pycache__/" in folder or folder.startswith(_temporary())


def _temporary() -> tuple[str, ...]:
    """A $TMPDIR that the user has chosen may have data too."""
    folder = os.environ.get("TMPDIR")
    if not folder or "TMPDIR" in _runtime_env.inherited.get("env_vars", ()):
        return ()
    return os.path.join(folder, ""), os.path.join(os.path.realpath(folder), "")


@functools.cache
def _of_libraries() -> tuple[str, ...]:
    """List the folders in which libraries keep their settings and downloads, unless the job works in one."""
    named = [os.path.join(os.environ[name], "") for name in _CACHE_VARIABLES if os.environ.get(name)]
    in_home = [os.path.expanduser(f"~/.{name}/") for name in ("cache", "config", "keras", "triton", "nv", "aws")]
    return tuple(start for start in (*_SYSTEM, *named, *in_home) if not f"{os.getcwd()}/".startswith(start))
