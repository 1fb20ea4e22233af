"""Lets a worker import what its driver can.

The driver's modules come as copies, in the folder own/ of the bundle: the zip file in which the program travels.
Where their originals are at the same paths and have the same bytes, the worker imports those instead: they have all
their data files beside them, and what a task writes there stays. A job that outlives its program imports the copies all
the same, since its user goes on editing the originals.
"""

from __future__ import annotations

import contextlib
import importlib
import json
import os
import pickle
import site
import sys
from collections.abc import Iterable, Mapping, Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from typing import Any, TypedDict, cast

from raygo._env import _given, _search, _unedited, _venv, _versions

# Beside own/ in a bundle: a Layout in JSON.
LAYOUT_FILE = "layout.json"
# This variable is set for the workers of a job that outlives its program.
OUTLIVES = "RAYGO_OUTLIVES_PROGRAM"


class Layout(TypedDict):
    """Where the driver has its modules."""

    front: list[str]  # the entries of sys.path before the standard library
    back: list[str]  # and those after it
    named: dict[str, str]  # the files of modules that are not on that path, by name
    origins: dict[str, str]  # the originals of files, by their names in own/


class _State:
    """Where this worker imports from. `set_up` fills it in, and `load` adds to it."""

    first: list[str] = []  # the head of sys.path: working_dir, py_modules and packages of the runtime_env
    layers: list[str] = []  # the folders of the packages that the peer has installed, the topmost first
    own = ""  # the bundle's folder own/; empty in a process that is no worker
    last: list[str] = []  # the end of sys.path: the bundle's raygo, for the processes that tasks start
    originals = False  # whether the driver's original files are imported, and not the copies
    at_driver = False  # whether this worker is at the driver's own peer
    is_guest = False  # whether it runs the program of another job: see `_guest`
    named: dict[str, str] = {}  # as in Layout, from all layouts so far
    origins: dict[str, str] = {}  # likewise


_state = _State()

# The latest of what `load` was given. A worker passes it on to the tasks that it calls.
received = b""
# Where the peer has put this process's working_dir, its py_modules, and then its packages. A job's driver has none.
copies: list[str] = []


def layout_of(path: list[str], named: dict[str, str], origins: dict[str, str]) -> Layout:
    """Make a layout from a path as `_search.own_path` gives it, on this machine."""
    libraries = (index for index, entry in enumerate(path) if entry == _search.STDLIB or _is_library(entry))
    split = next(libraries, len(path))
    return Layout(front=path[:split], back=path[split + 1 :], named=named, origins=origins)


def _is_library(entry: str) -> bool:
    """Say whether a folder is a standard library. It may be the driver's, whose Python need not be this one."""
    return os.path.isfile(os.path.join(entry, "os.py")) and os.path.isdir(os.path.join(entry, "encodings"))


def set_up(start: Mapping[str, Any]) -> None:
    """Arrange sys.path for the `start` of internal/process/python/job.go."""
    *drivers, own = start["path"]
    bundle = os.path.dirname(own)
    _state.layers = layers_of(start)
    in_work = [os.path.normpath(f"{start['first'][0]}/{entry}") for entry in start["env"].get("work_path", ())]
    _state.first = [path for path in (*in_work, *start["first"], *_state.layers) if os.path.exists(path)]
    _state.last = [start["sdk"]] if os.path.dirname(start["sdk"]) == bundle else []
    copies[:] = [*start["first"], *_state.layers]
    _state.is_guest = "guest" in start
    if _state.is_guest:
        drivers = []
        bundle = start["guest"]
        own = os.path.join(bundle, "own")
    _state.own = own
    # Only at the driver's peer does the start have its path. The bundle of a private peer has no layout.
    layout = layout_of(drivers, {}, {})
    with contextlib.suppress(FileNotFoundError), open(os.path.join(bundle, LAYOUT_FILE), "rb") as file:
        layout = json.load(file)
    _state.at_driver = bool(drivers)
    _state.originals = _state.at_driver or _has_originals(layout, own)
    _arrange(layout)
    for layer in reversed(_state.layers):
        site.addsitedir(layer)
        os.environ["PATH"] = os.pathsep.join(filter(None, [os.path.join(layer, "bin"), os.environ.get("PATH")]))
    is_script = "RAYGO_SCRIPT" in os.environ
    if _state.layers or (is_script and _state.last and not PathFinder.find_spec("raygo", _venv.own_folders())):
        _venv.enter(_state.layers, _state.last)
    if _unedited.VARIABLE in os.environ:
        sys.meta_path.insert(sys.meta_path.index(PathFinder), _unedited.Finder(own, _state.origins))
    sys.meta_path.insert(0, _Named())
    sys.meta_path.append(_LastResort())


def begin_actor(actor: bytes) -> None:
    """Have a restartable actor with that ID copy the modules that it imports, if the bundle has none."""
    if _unedited.VARIABLE in os.environ and _state.at_driver and not _state.origins:
        folder = os.path.join(_scratch(), ".raygo-code", actor.hex())
        sys.meta_path.insert(sys.meta_path.index(PathFinder), _unedited.Copier(folder))


def _scratch() -> str:
    """Return the job's temporary folder, whatever the runtime_env has made of $TMPDIR."""
    return os.path.normpath(f"{_state.own}/../../tmp")


def layers_of(start: Mapping[str, Any]) -> list[str]:
    """Return the folders of the packages that a peer has installed for a worker. A peer of 0.3.0 has at most one."""
    return list(start.get("layers") or filter(None, [start["packages"]]))


def layers() -> list[str]:
    """Return those of this worker."""
    return _state.layers


def inventory(setup: Mapping[str, Any]) -> dict[int, str] | None:
    """List the packages of this worker, which has that PythonEnv, unless they are sure to be its caller's."""
    is_drivers = _state.at_driver and not _state.layers and not setup.keys() & {"command", "environ"}
    if is_drivers or "conda" in setup:  # who names a conda environment wants its versions
        return None
    return _versions.inventory(setup, [path for path in _state.first if path not in _state.layers])


def is_at_driver() -> bool:
    """Say whether this is a worker of the driver's own peer."""
    return _state.at_driver


def load(additions: bytes, function: bytes) -> Any:
    """Take up the modules that the driver has gained since `init`, and then unpickle a function."""
    global received
    if _state.own and not _state.is_guest and additions != received:
        layout, files = pickle.loads(additions)
        for archive in archives_in(additions):
            _unpack(archive)
        for name, (content, mode) in files.items():
            _write(os.path.join(_state.own, name), content, mode)
        if isinstance(layout, list):  # what a submitted program has added to its path: see `_script_env`
            sys.path[:0] = [entry for entry in map(os.path.abspath, layout) if entry not in sys.path]
        else:
            _state.originals = _state.originals and _are_equal(layout["origins"], _state.own)
            _arrange(layout)
        importlib.invalidate_caches()
        received = additions
    return pickle.loads(function)


def archives_in(additions: bytes) -> list[str]:
    """Return the CIDs that follow the pickle in `additions`."""
    return additions[additions.rfind(pickle.STOP) + 1 :].decode().split()


def _unpack(archive: str) -> None:
    """Add the files of an archive to own/, unless another worker of the job has."""
    import fcntl

    from raygo._env import _task_files

    scratch = _scratch()
    os.makedirs(scratch, exist_ok=True)  # a replay has none
    with open(f"{scratch}/.{archive}.unpacked", "ab") as done:
        fcntl.flock(done, fcntl.LOCK_EX)
        if done.seek(0, os.SEEK_END) == 0:
            for name, (content, mode) in _task_files.receive(archive, scratch):
                _write(os.path.join(_state.own, name), content, mode)
            done.write(b"yes")


def _has_originals(layout: Layout, own: str) -> bool:
    """Say whether the driver's original files are here, and equal to the copies.

    The answer is kept in a file beside own/, so that all workers of the job agree.
    """
    verdict = os.path.join(os.path.dirname(own), "originals")
    with contextlib.suppress(OSError), open(verdict, "rb") as file:
        return file.read() == b"yes"
    equal = _are_equal(layout["origins"], own)
    with contextlib.suppress(OSError):
        _write(verdict, b"yes" if equal else b"no", 0o644)
    return equal


def _are_equal(origins: Mapping[str, str], own: str) -> bool:
    import filecmp

    try:
        return all(filecmp.cmp(origin, os.path.join(own, name), shallow=False) for name, origin in origins.items())
    except OSError:
        return False


def _write(path: str, content: bytes, mode: int) -> None:
    """Write a file atomically, unless it has that content. Other workers write it too, and may be reading it."""
    with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
        if file.read() == content:
            return
    os.makedirs(os.path.dirname(path), exist_ok=True)
    draft = os.path.join(os.path.dirname(path), f".{os.getpid()}.draft")
    with open(draft, "wb") as target:
        target.write(content)
    os.chmod(draft, mode)
    _given.note(draft, path)
    os.replace(draft, path)


def _arrange(layout: Layout) -> None:
    """Order sys.path: the runtime_env first, then the driver's originals or their copies around this Python's own."""
    _state.named = _state.named | layout["named"]
    _state.origins.update(layout["origins"])
    front, back = layout["front"], layout["back"]
    if _state.originals:
        usable = _is_reachable if _state.at_driver else os.path.isdir  # zip files were not compared
        front, back = list(filter(usable, front)), [*filter(usable, back), _state.own]
        if OUTLIVES in os.environ:  # the originals serve only for what has no copy
            front.insert(0, _state.own)
    else:
        front, back = [_state.own], [path for path in front + back if _search.is_installed(path)]
    front, back = [*_state.first, *front], [*back, *_state.last]
    others = [path for path in sys.path if path not in front and path not in back]
    sys.path[:] = dict.fromkeys([*front, *others, *back])
    _export(front, [path for path in (_state.own, *_state.last) if path not in front])


def _is_reachable(entry: str) -> bool:
    return os.path.isdir(entry) or _search.archive_of(entry) is not None


def _export(front: Iterable[str], back: Iterable[str]) -> None:
    """Put folders on $PYTHONPATH, for the processes that tasks start."""
    before = os.environ.get("PYTHONPATH", "").split(os.pathsep) if os.environ.get("PYTHONPATH") else []

    def new(paths: Iterable[str]) -> list[str]:
        return [path for path in paths if path not in before and os.pathsep not in path and os.path.exists(path)]

    if paths := [*new(front), *before, *new(back)]:
        os.environ["PYTHONPATH"] = os.pathsep.join(paths)


class _Named:
    """Finds the modules that the driver has from elsewhere than sys.path."""

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        origin = _state.named.get(name)
        if origin is None or PathFinder.find_spec(name.partition(".")[0], _state.first) and path is None:
            return None
        from importlib.util import spec_from_file_location

        file = copy = os.path.join(_state.own, _search.place_of(name, origin))
        keeps_copy = OUTLIVES in os.environ and os.path.isfile(file)
        if _state.originals and os.path.isfile(origin) and not keeps_copy:
            file = origin
        if not os.path.isfile(file):
            return None
        loader = None if file.endswith((".so", ".pyc")) else SourceFileLoader(name, file)
        if loader and _unedited.VARIABLE in os.environ and os.path.isfile(copy) and target is None:
            loader = _unedited.Loader(name, file, copy)
        return spec_from_file_location(name, file, loader=cast(Any, loader))  # 3.15's stubs refuse it


class _LastResort:
    """Finds a copy whose package came from elsewhere, and makes up the packages above a named module."""

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        parent = name.rpartition(".")[0]
        if parent and (spec := PathFinder.find_spec(name, [os.path.join(_state.own, parent.replace(".", "/"))])):
            return spec
        if any(named.startswith(f"{name}.") for named in _state.named):
            return ModuleSpec(name, None, is_package=True)
        return None
