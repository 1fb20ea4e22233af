"""Learns from Python's audit events which of the user's files a call opens."""

from __future__ import annotations

import _thread
import contextlib
import functools
import glob
import importlib.util
import os
import re
import shlex
import sys
import time
from collections.abc import Callable
from types import FrameType
from typing import Any

from raygo import _platform
from raygo._calls import _own_code, _paths, _top_level
from raygo._env import _edits, _runtime_env, _search
from raygo._worker._cache import _conditions, _kept, _memory
from raygo._worker._cache._conditions import MAX_FILES, Version

_GLOBS = frozenset(("glob.glob/2", "pathlib.Path.glob", "pathlib.Path.rglob"))
_STARTS = frozenset(("subprocess.Popen", "os.system", "os.posix_spawn", "os.fork"))
_OF_FILES = frozenset(("open", "os.rename", "os.link", "os.symlink", "os.listdir", "os.scandir"))
_EVENTS = _GLOBS | _STARTS | _OF_FILES | {"pickle.find_class", "compile"}
_QUERIED = b"__pd_eval_local_"  # what pandas has made of a query's `@` when it compiles the text
# These modules open code and logs.
_HOUSEKEEPERS = ("importlib._", "importlib.metadata", "_frozen_importlib", "zipimport")
_SOURCE_READERS = ("linecache", "tokenize")
_LOGGERS = ("logging", "loguru")
# The words of a command line. `>> FILE` and `tee -a FILE` are one word each, so those logs name no file.
_WORD = re.compile(r"(?:>>\s*|\btee -a\s+)?[^\s'\"<>|;&()]+")
_QUOTED = re.compile(r"'[^']*'|\"[^\"]*\"")
_SHELL = re.compile(r"[\s=$~*>]")  # A missing word with one of these is more likely syntax than a file.
_SCRIPTS = (".py", ".sh", ".R", ".jl", ".pl")
_MAX_WORDS = 100_000  # of the commands of one call
_SYSTEM = ("/etc/", "/usr/lib/", "/usr/share/", "/run/", "/var/cache/")
_CACHE_VARIABLES = ("XDG_CACHE_HOME", "HF_HOME", "HF_HUB_CACHE", "TORCH_HOME", "TRITON_CACHE_DIR", "NUMBA_CACHE_DIR")

# The files from which the user's modules have made their globals, as they were then. Beyond MAX_FILES,
# no further result of the process is cached.
imported: dict[str, Version] = {}
# The files that the process has appended to, up to MAX_FILES.
logs: set[str] = set()
# Why no result of this process may be stored, or "".
_problem = ""
_imported = 0  # the length of sys.modules at the last `note_edits`

_current: Use | None = None
_between: _Between | None = None


class Use:
    """What one call has done to files, in any thread. All paths are absolute."""

    def __init__(self, of_call: Use | None = None) -> None:
        """If this is the loading of a call, what its values do while they are unpickled counts for `of_call` too."""
        self._of_call = of_call
        self.read: dict[str, Version] = {}  # each as it was when it was first opened
        self.written: set[str] = set()
        self.appended: set[str] = set()
        self.may_have_read: dict[str, Version] = {}  # those of them that were opened with "a+"
        self.listed: set[str] = set()
        self.missing: set[str] = set()  # the files that its commands have named, and have not found or have removed
        # The user's importable classes and functions in the pickles that it has loaded, as "module:name".
        self.code: set[str] = set()
        self._code_in_files: set[str] = set()  # those that it has not got from raygo
        # This gets the names after `@` in each query of pandas, and the stack.
        self.on_query: Callable[[list[str], list[FrameType]], None] | None = None
        self.has_relative = False
        self.has_subprocess = False
        # What its subprocesses' command lines may name, apart from programs, and what it has opened with "r+". Each is
        # an input unless it changes.
        self._may_be_outputs: dict[str, Version] = {}
        self.took = self._began = 0.0  # seconds
        # Why the rest is incomplete, or "".
        self.problem = _problem
        self.function: object = None  # None until its arguments are loaded. Only their own code counts by then.
        self._overwritten: set[str] = set()  # the written ones that were not read afterwards
        self.readings: dict[_kept.Site, _kept.Reading] = {}
        self._outer: Use | None = None
        self._thread = _thread.get_ident()
        self._memories: dict[bool, _memory.Memory] = {}

    def __enter__(self) -> None:
        global _current
        _install()
        self._outer, _current = _current, self
        _keep_what_threads_have_read()
        self._began = time.monotonic()

    def __exit__(self, *_error: object) -> None:
        global _current
        _current = self._outer
        self.took = time.monotonic() - self._began
        self._note_outputs()

    def inputs(self) -> dict[str, Version]:
        """Return the files that it has only read."""
        outputs = self.written | self.appended
        return {path: version for path, version in self.read.items() if path not in outputs}

    def last_read(self) -> dict[str, Version]:
        """Return those too that it has made and then read, as after a download."""
        outputs = self._overwritten | self.appended
        return {path: version for path, version in self.read.items() if path not in outputs}

    def note_kept(self, named: Callable[[], set[str]]) -> None:
        """Tell `_kept` what it has read. `named` gives the files that its arguments name."""
        for reading in list(self.readings.values()):
            read = self._read_of(reading.paths - self._overwritten)
            if reading.has_changed_memory:
                reading.keep(read, named)
            elif reading.importer and self._note_imported(reading.importer, set(read.files)):
                self.keep_code()
            elif reading.importer:
                _kept.keep(read)
            reading.end(read)
            if self.function is not _kept.IMPORTING:
                with contextlib.suppress(RuntimeError):  # A thread may be changing an argument.
                    reading.remember(self._read_of(reading.paths - self.written), named, self.function)

    def _read_of(self, paths: set[str]) -> _kept.Read:
        files = {path: self.read[path] for path in paths if path in self.read}
        return _kept.Read(files, frozenset(self._code_in_files), self.has_relative)

    def add_files(self, other: Use) -> None:
        """Count the files that another has used so far, with the classes in their pickles. Its logs do not count."""
        self.read = other.read | self.read
        self.code |= other.code
        self.written |= other.written
        self.listed |= other.listed
        self.missing |= other.missing
        self.has_relative |= other.has_relative
        self.problem = self.problem or other.problem

    def keep_code(self) -> None:
        """Have later calls depend on the classes that this one has unpickled, since it may have kept instances."""
        _kept.keep(_kept.Read({}, frozenset(self._code_in_files)))

    def _note_imported(self, module: str, paths: set[str]) -> bool:
        """Add files to `imported` if a module has only made globals of them, and their times show any change."""
        files = paths - self.listed
        is_plain = all(self.read[path] and not os.path.islink(path) for path in files)
        if not is_plain or _top_level.effects(module, _top_level.version(module)):
            return False
        for path in files:
            if len(imported) <= MAX_FILES:
                imported.setdefault(path, self.read[path])
        return True

    def note(self, event: str, args: tuple[Any, ...], frame: FrameType) -> None:
        """Take an audit event that the code in `frame` has caused."""
        if self._of_call and _is_code_of_value(frame):
            self._of_call.note(event, args, frame)
        if event == "pickle.find_class":
            if args[0] != "__main__" and _is_own_module(args[0]):
                self.code.add(f"{args[0]}:{args[1]}")
                if not str(frame.f_globals.get("__name__")).startswith("raygo."):
                    self._code_in_files.add(f"{args[0]}:{args[1]}")
            return
        if event == "compile":
            if self.on_query:
                names = re.findall(_QUERIED.decode() + r"(\w+)", args[0].decode(errors="replace"))
                self.on_query(names, _frames_from(frame))
            return
        is_ignored = self.function is None and not _is_code_of_value(frame)
        if event in _STARTS:
            self.has_subprocess = True
            if is_ignored:
                return
            if event == "os.system":
                self._note_command([args[0]], None, frame)
            elif event == "subprocess.Popen":
                self._note_command(args[1], args[2], frame)
            return
        if event in _GLOBS:
            pattern = _pattern(event, args)
            if _is_found_by_listing(pattern):
                return
            event, args = "os.scandir", (pattern,)
        while frame.f_back and str(frame.f_globals.get("__name__")).startswith("pathlib"):
            frame = frame.f_back
        is_link = event in ("os.rename", "os.link", "os.symlink")
        given, opener = args[is_link] or ".", str(frame.f_globals.get("__name__"))
        if is_ignored or isinstance(args[is_link], int):
            return
        if opener.startswith(_HOUSEKEEPERS):
            opener = _user_of_loader(frame)
            if not opener:
                return
            with contextlib.suppress(ValueError):  # it is no bytecode
                given = importlib.util.source_from_cache(given)
        path = os.path.abspath(os.fsdecode(given))
        if opener in _SOURCE_READERS and path.endswith(".py"):  # for a traceback or a warning
            return
        flags = args[2] if event == "open" else os.O_WRONLY if is_link else os.O_RDONLY
        if flags & os.O_APPEND or opener.partition(".")[0] in _LOGGERS:
            if len(logs) < MAX_FILES:
                logs.add(path)
                self.appended.add(path)
                if flags & os.O_RDWR and _own_code.is_own(opener):
                    self.may_have_read.setdefault(path, _conditions.version(path))
            return
        if not _is_users(path.rpartition("/")[0] + "/" if event == "open" else path, opener):
            return
        # A library may have made a relative path absolute.
        self.has_relative |= not os.path.isabs(given) or path.startswith(os.getcwd())
        if len(self.read) + len(self.written) + len(self.listed) >= MAX_FILES:
            self.problem = f"it uses over {MAX_FILES:,} files"
        elif event in ("os.listdir", "os.scandir"):
            self.listed.add(path)
            self._note_read(path, frame)
        elif flags & (os.O_RDWR | os.O_CREAT | os.O_TRUNC) == os.O_RDWR:  # as by np.memmap
            self._may_be_outputs.setdefault(path, _conditions.version(path))
            self._note_read(path, frame)
        elif flags & (os.O_WRONLY | os.O_RDWR):
            self.written.add(path)
            self._overwritten.add(path)
        else:
            self._note_read(path, frame)

    def _note_command(self, arguments: Any, folder: Any, frame: FrameType) -> None:
        texts = list(map(os.fsdecode, arguments))
        installed = {*os.get_exec_path(), os.path.dirname(sys.executable), "/bin"}
        for word in filter(_paths.is_possible, _words_in(texts)):
            path = os.path.abspath(os.path.join(os.fsdecode(folder or ""), word))
            is_installed = os.path.isabs(word) and os.path.dirname(word) in installed
            if is_installed or path in self.appended or not is_users_file(path):
                continue
            if len(self.read) + len(self.missing) >= MAX_FILES:
                self.problem = f"it uses over {MAX_FILES:,} files"
                return
            version = _conditions.version(path)
            is_program = version and (word == texts[0] or word.endswith(_SCRIPTS))
            if not is_program and len(self._may_be_outputs) < _MAX_WORDS:
                self._may_be_outputs.setdefault(path, version)
            if version:
                self._note_read(path, frame)
            elif _paths.is_likely(word) and not _SHELL.search(word) and not os.path.exists(path):
                self.missing.add(path)
            else:
                continue
            self.has_relative |= path.startswith(os.getcwd())

    def _note_outputs(self) -> None:
        for path, version in list(self._may_be_outputs.items()):
            now = _conditions.version(path)
            if now != version:
                if now is None:
                    self.missing.add(path)
                self.read.pop(path, None)
                self._overwritten.add(path)
                self.written.add(path)
                self.has_relative = True
        self._may_be_outputs.clear()

    def _note_read(self, path: str, frame: FrameType | None) -> None:
        frames = _frames_from(frame)
        # raygo unpickles a value in several ways, which are all one place.
        way = [each for each in frames if not str(each.f_globals.get("__name__")).startswith("raygo._objects")]
        site = (self.function is _kept.IMPORTING, *[(each.f_code.co_filename, each.f_lineno) for each in way])
        if site not in self.readings:
            if _thread.get_ident() != self._thread:  # the call may keep what its pool of threads has read
                of_call = _frames_from(sys._current_frames().get(self._thread))
                frames += [each for each in of_call if _own_code.is_own(each.f_globals.get("__name__"))]
            self.readings[site] = _kept.Reading(site, frames, self.function, self._first_memory)
        if path not in self.read or path in self._overwritten:
            self._overwritten.discard(path)
            self.read[path] = _conditions.version(path)
        self.readings[site].paths.add(path)
        if _thread.get_ident() != self._thread:
            self.readings[site].threads.add(_thread.get_ident())

    def _first_memory(self) -> _memory.Memory:
        """Look once while the arguments are loaded, and once while the function runs."""
        is_loading = self.function is None
        if is_loading not in self._memories:
            self._memories[is_loading] = _memory.of_user([self.function], self.function is _kept.IMPORTING)
        return self._memories[is_loading]


class _Between(Use):
    """What other threads do while no call runs, such as loading a model ahead."""

    def __init__(self) -> None:
        super().__init__()
        self.function = _Between

    def _note_read(self, path: str, frame: FrameType | None) -> None:
        self._overwritten.discard(path)
        self.read.setdefault(path, _conditions.version(path))


def _keep_what_threads_have_read() -> None:
    global _between
    use = _between
    if use is None or use.read or use.written or use.missing:
        _between = _Between()
    if use is not None and use.read:
        use._note_outputs()
        _kept.keep(use._read_of(set(use.read) - use._overwritten))
        retain(use)


def _words_in(command: list[str]) -> set[str]:
    """Return each part of a command that a shell or the program may take for a path."""
    line = " ".join(command)
    words = {*command, *_WORD.findall(line), *(text[1:-1] for text in _QUOTED.findall(line))}
    with contextlib.suppress(ValueError):  # a quote is not closed
        words.update(shlex.split(line) if "\\ " in line else ())
    words |= {word.partition("=")[2] for word in words}
    words |= {word[2:] for word in words if word[:1] == "-"}  # as in `-Iinclude/x.h`
    words |= {piece for word in words if "://" not in word for piece in re.split("[,=:@]", word)}
    return words | {os.path.expanduser(os.path.expandvars(word.replace("$PWD", "."))) for word in words}


def _user_of_loader(frame: FrameType) -> str:
    """Name the module that reads a file with a loader, as `pkgutil.get_data` does. For an import, return ""."""
    if frame.f_code.co_name != "get_data":
        return ""
    while frame.f_back and str(frame.f_globals.get("__name__")).startswith(_HOUSEKEEPERS):
        if frame.f_code.co_name == "_load_unlocked":
            return ""
        frame = frame.f_back
    return str(frame.f_globals.get("__name__"))


def _frames_from(frame: FrameType | None) -> list[FrameType]:
    frames = []
    while frame and not str(frame.f_globals.get("__name__")).startswith("raygo._worker"):
        frames.append(frame)
        frame = frame.f_back
    return frames


def _is_code_of_value(frame: FrameType) -> bool:
    """Say whether what runs during a call's loading is like a `__setstate__`, and neither raygo nor an import."""
    if str(frame.f_globals.get("__name__")).startswith("raygo."):
        return False
    return not any(
        each.f_code.co_name in ("<module>", "_find_and_load")
        or str(each.f_globals.get("__name__")).startswith("raygo._env")
        for each in _frames_from(frame)
    )


def retain(use: Use) -> None:
    """Have every later call depend on the classes and the directory that a worker's setup has used."""
    global _problem
    use.keep_code()
    _kept.keep(_kept.Read({}, has_relative=use.has_relative))
    _problem = _problem or use.problem


def note_edits(use: Use, reached: list[str], has_called: bool) -> None:
    """Store no more results if this worker, or that of one of its calls, may have imported an edited module.

    `reached` has the files of the modules that the call's key stands for.
    """
    global _problem, _imported
    if has_called or len(sys.modules) != _imported:
        _imported = len(sys.modules)
        loaded = filter(is_users_file, _search.own_modules(sys.modules.copy()).values())
        _problem = _problem or _edits.complaint([*reached, *loaded])
        use.problem = use.problem or _problem


def is_users_file(path: str) -> bool:
    """Say whether a file would count if a library opened it."""
    return _is_users(os.path.dirname(path) + "/", "os")


def _pattern(event: str, args: tuple[Any, ...]) -> str:
    root, pattern = (args[2] or "", args[0]) if event == "glob.glob/2" else args
    middle = "**" if event.endswith("rglob") else ""
    return os.path.join(glob.escape(os.fsdecode(root)), middle, os.fsdecode(pattern))


def _is_found_by_listing(pattern: str) -> bool:
    """A plain name after a wildcard, as in `runs/*/metrics.json`, is only tested, which causes no event."""
    wild = [glob.has_magic(part) for part in pattern.split("/") if part]
    return any(wild) and wild == sorted(wild)


@functools.cache
def _install() -> None:
    sys.addaudithook(_hook)


def _hook(event: str, args: tuple[Any, ...]) -> None:
    if event not in _EVENTS:
        return
    if event == "compile" and (type(args[0]) is not bytes or _QUERIED not in args[0]):  # as for `ast.literal_eval`
        return
    use = _current
    if use is None and _between is not None and _between._thread != _thread.get_ident():
        use = _between
    if use is not None:
        try:
            use.note(event, args, sys._getframe(1))
        except Exception as error:  # it would fail the user's own operation
            use.problem = f"its files could not be noted: {error!r}"


@functools.lru_cache(1024)
def _is_own_module(name: str) -> bool:
    return _own_code.find_own(name) is not None


@functools.lru_cache(1024)
def _is_users(path: str, opener: str) -> bool:
    """Say whether what is at a path is neither temporary, nor a device, nor one that a library keeps for itself."""
    if path.startswith(_platform.KERNEL_FOLDERS) and not path.startswith("/dev/shm/"):
        return False
    if (
        opener.startswith(("raygo._env", "raygo._platform", "raygo._calls"))
        or _search.is_installed(path)
        or "/__pycache__" in path
    ):
        return False
    if f"{path}/".startswith(_temporary()):
        return False
    if _own_code.is_own(opener) or _conditions.is_in_job(path):
        return True
    return not path.startswith(_of_libraries())


@functools.cache
def _temporary() -> tuple[str, ...]:
    """A $TMPDIR that the user has chosen may have data too. What a call has made and removed there does not count."""
    folder = os.environ.get("TMPDIR")
    if not folder or "TMPDIR" in _runtime_env.inherited.get("env_vars", ()):
        return ()
    return os.path.join(folder, ""), os.path.join(os.path.realpath(folder), "")


@functools.cache
def _of_libraries() -> tuple[str, ...]:
    """List the beginnings of paths, apart from those that the working directory has."""
    named = [os.path.join(os.environ[name], "") for name in _CACHE_VARIABLES if os.environ.get(name)]
    in_home = [os.path.expanduser(f"~/.{name}/") for name in ("cache", "config", "keras", "triton", "nv", "aws")]
    return tuple(start for start in (*_SYSTEM, *named, *in_home) if not f"{os.getcwd()}/".startswith(start))
