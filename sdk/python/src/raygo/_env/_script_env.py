"""Gives the tasks of a submitted program the changes that the program has made since the job's bundle was sent.

The job was described on the submitter's machine. Variables, entries of sys.path and modules that the program has gained
on the cluster go with its calls. The same holds for a process that a task has started, except for its variables: they
are those of that task, such as its rank, and no task passes its own on.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable, Mapping
from typing import Any, TypedDict

from raygo._env import _imports, _late, _parent, _runtime_env, _search, _venv
from raygo._objects._session import Session

# The first three are those of internal/ipc/script.go.
WORKER, SOCKET, TASK = "RAYGO_SCRIPT", "RAYGO_SCRIPT_SOCKET", "RAYGO_SCRIPT_TASK"
SETUP = "RAYGO_SCRIPT_SETUP"  # names a file with a Setup in JSON
_WORK = "RAY_RUNTIME_ENV_CREATE_WORKING_DIR"

# A shell sets these, or they mean something else on each machine.
_OF_PROCESS = {"_", "SHLVL", "PWD", "OLDPWD", "PATH", "PYTHONPATH", "TMPDIR", "CUDA_VISIBLE_DEVICES"}
_OF_PROCESS |= {"VIRTUAL_ENV", "UV", "UV_RUN_RECURSION_DEPTH", "PYTHONHOME", "LD_PRELOAD"}
# By these `init` tells workers of its settings: see `_calls._job`.
_OF_INIT = {"RAYGO_PYTHON_JOB", "RAYGO_NAMESPACE"}


class Setup(TypedDict):
    """What every worker of the job has."""

    inherited: dict[str, Any]
    environ: dict[str, str]
    path: list[str]
    layers: list[str]  # the folders of the packages that its peer has installed
    copies: list[str]  # as in `_imports`
    prefix: str  # of its Python
    folder: str


def describe() -> Setup:
    """Return the setup of this worker."""
    return Setup(
        inherited=_runtime_env.inherited,
        environ=dict(os.environ),
        path=sys.path,
        layers=_imports.layers(),
        copies=_imports.copies,
        prefix=sys.prefix,
        folder=os.getcwd(),
    )


def read() -> Setup:
    """In a process of a submitted program, return the setup of the worker that became that program."""
    with open(os.environ[SETUP], "rb") as file:
        setup: Setup = json.load(file)
    return setup


def roll() -> str:
    """Return the file in which the program's processes count themselves. Each start of the program empties it."""
    return os.environ[SETUP] + "-roll"


def join(runtime_env: Mapping[str, Any], variables: Mapping[str, str]) -> Callable[[Session], None]:
    """Have this process's calls inherit the job's runtime_env, and on top of it another and these variables.

    Returns what `_runtime_env.extend` does.
    """
    worker = _parent.worker()
    if worker:
        setup, since = _setup_of(worker)
        changed = variables.keys() & _OF_INIT
        _late.watch = _GainsOfChild(setup, since)
    else:
        setup = read()
        changed = {name for name, value in variables.items() if setup["environ"].get(name) != value} - _OF_PROCESS
        _late.watch = _Gains(setup, os.environ[SETUP])
    _imports.copies = setup.get("copies", [])  # a worker of 0.3.0 does not tell
    _runtime_env.inherited = dict(setup["inherited"])
    add_files = _runtime_env.extend(runtime_env, setup["folder"])
    _pass_on({name: variables[name] for name in changed}, {} if worker else _places(setup))
    if os.path.realpath(sys.prefix) != os.path.realpath(setup["prefix"]) and not _venv.is_inside():
        from raygo._env import _caller

        _runtime_env.inherited["caller"] = _caller.of_child(setup["folder"])
    return add_files


def _places(setup: Setup) -> dict[str, str]:
    """Return the job's folders, which have other paths at each peer, with the variables by which workers know them."""
    places = {os.path.join(os.path.dirname(os.environ[SOCKET]), "tmp"): "TMPDIR", setup["environ"][_WORK]: _WORK}
    return {os.path.realpath(path): name for path, name in places.items()} | places


def _pass_on(changed: Mapping[str, str], places: Mapping[str, str]) -> None:
    """Have this process's calls carry variables.

    One may name a folder of the job: importing torch sets one to a cache in $TMPDIR. That goes among env_vars, in which
    each peer fills in its own folder.
    """
    inherited = _runtime_env.inherited
    inherited["environ"] = dict(inherited.get("environ", {}))
    for name, value in changed.items():
        anywhere = value
        for path, variable in places.items():
            anywhere = anywhere.replace(path, f"${{{variable}}}")
        if anywhere == value:
            inherited["environ"][name] = value
        else:
            inherited["env_vars"] = {name: anywhere} | inherited.get("env_vars", {})


def _setup_of(worker: _parent.Worker) -> tuple[Setup, str]:
    """Return the setup of the worker that has started this process, and a file that came last in its bundle."""
    with open(worker.start, "rb") as file:
        start = json.load(file)
    layout = os.path.join(os.path.dirname(start["path"][-1]), _imports.LAYOUT_FILE)
    setup = Setup(
        inherited=start["env"],
        environ={},
        path=[*start["first"], *_imports.layers_of(start), *start["path"], start["sdk"]],
        layers=_imports.layers_of(start),
        copies=[*start["first"], *_imports.layers_of(start)],
        prefix=worker.prefix,
        folder=start["first"][0],
    )
    return setup, layout if os.path.exists(layout) else worker.start


class _Gains(_late.Watch):
    """Notices new entries of sys.path, and imported modules that the bundle lacks."""

    def __init__(self, setup: Setup, since: str) -> None:
        """Files that are newer than the file `since` have not come with the bundle."""
        self._setup = setup
        self._began = os.stat(since).st_ctime_ns
        super().__init__({}, with_files=False)

    def _pack(self) -> bytes:
        from raygo._env._own import Source

        entries = [entry for entry in self._path if entry != _search.STDLIB]
        if _venv.is_inside():  # every worker has the packages that this one takes in, at paths of its own
            entries = [entry for entry in entries if not _search.is_installed(entry)]
        folder = os.path.join(self._setup["folder"], "")
        added = [entry.removeprefix(folder) for entry in entries if entry not in self._setup["path"]]
        modules = {name: file for name, file in sorted(self._modules.items()) if self._is_gained(name, file)}
        files = self._send({_search.place_of(name, file): Source(file) for name, file in modules.items()})
        return self._pickled(added, files) if added or modules else b""

    def _is_gained(self, name: str, file: str) -> bool:
        if not os.path.isfile(file):
            return False
        known = any(file.startswith(os.path.join(entry, "")) for entry in self._setup["path"])
        return not known or os.stat(file).st_ctime_ns > self._began


class _GainsOfChild(_Gains):
    """For a process that a task has started. Its job may have only the modules of a folder, and not all of it."""

    def _is_gained(self, name: str, file: str) -> bool:
        if file.startswith(tuple(self._setup["layers"])):
            return False
        place = _search.place_of(name, file)
        found_by_name = any(file == os.path.join(entry, place) for entry in self._setup["path"])
        return super()._is_gained(name, file) if found_by_name else os.path.isfile(file)
