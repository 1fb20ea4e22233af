"""Tells which Ray is installed, and which modules of its wheel may be used. It loads none of them."""

from __future__ import annotations

import functools
import os
import re
import sys
from importlib.machinery import ModuleSpec, SourceFileLoader
from typing import Any, NamedTuple, cast

from raygo._env import _ray_name, _search

# The minor releases whose libraries raygo is tested with. raygo's own API is that of the newest.
OLDEST = (2, 44)
NEWEST = (2, 61)
TESTED = f">={OLDEST[0]}.{OLDEST[1]},<{NEWEST[0]}.{NEWEST[1] + 1}"

_PLACEHOLDER = "ray.data"  # raygo's module of this name serves only where Ray's is not installed

# Each library, with the extra of Ray that installs what it needs.
LIBRARIES = {
    "ray.air": "train",
    "ray.data": "data",
    "ray.rllib": "rllib",
    "ray.serve": "serve",
    "ray.train": "train",
    "ray.tune": "tune",
    "ray.util.collective": "",
}

# Ray defines public names in these modules, and programs import them from there too. Each stands for the public module.
_DEFINED_FOR = {
    "ray.autoscaler.sdk.sdk": "ray.autoscaler.sdk",
    "ray.cloudpickle.cloudpickle_fast": "ray.cloudpickle",
    "ray.dashboard.modules.job.sdk": "ray.job_submission",
    "ray.runtime_env.runtime_env": "ray.runtime_env",
}

_COMPILED = "raygo has no compiled graphs. Call execute() on the graph itself, or call the actors."
_PROCESSES = "it starts Ray's own processes. Start peers with raygo-peer or raygo up."
REFUSED = {
    "ray._private.node": _PROCESSES,
    "ray._private.workers": _PROCESSES,
    "ray.autoscaler._private.commands": _PROCESSES,
    "ray.util.spark.cluster_init": _PROCESSES,
    "ray.util.spark.start_ray_node": _PROCESSES,
    "ray.dag.compiled_dag_node": _COMPILED,
    "ray.experimental.channel": _COMPILED,
    "ray.experimental.collective": _COMPILED,
    "ray.experimental.compiled_dag_ref": _COMPILED,
    "ray.experimental.rdt": "raygo has no tensor transport. Tensors are passed through the object store.",
}


class Wheel(NamedTuple):
    """An installed Ray."""

    folder: str
    version: str

    @property
    def release(self) -> tuple[int, ...]:
        """Its major and minor number."""
        return tuple(int(number) for number in self.version.split(".")[:2])


def text(release: tuple[int, ...]) -> str:
    """Write a release as "2.44"."""
    return ".".join(map(str, release))


def version() -> str:
    """Return the version of Ray that programs are told. Their packages have chosen the installed one."""
    wheel = installed()
    return wheel.version if wheel else f"{text(NEWEST)}.0"


def installed() -> Wheel | None:
    """Return the Ray that `import ray` would give without raygo."""
    for entry in sys.path:
        folder = os.path.join(entry, "ray")
        # Before 2.8 the version stood in __init__.py.
        for file in (f"{folder}/_version.py", f"{folder}/__init__.py"):
            if os.path.isfile(file) and _version_in(file):
                return Wheel(os.path.abspath(folder), _version_in(file))
    return None


@functools.lru_cache(16)
def _version_in(path: str) -> str:
    with open(path, encoding="utf-8", errors="replace") as file:
        found = re.search(r"""^_*version_* = ["'](\d+\.\d+\.\d+)""", file.read(), re.MULTILINE)
    return found[1] if found else ""


def _enclosing(name: str, packages: dict[str, str]) -> str | None:
    return next((package for package in packages if f"{name}.".startswith(f"{package}.")), None)


def library_of(name: str) -> str | None:
    """Return the library that a module is part of."""
    return _enclosing(name, LIBRARIES)


def source_in(package: str, name: str) -> str | None:
    """Return the file of a module, given the folder of its topmost package."""
    stem = os.path.join(package, *name.split(".")[1:])
    return next(filter(os.path.isfile, (f"{stem}/__init__.py", f"{stem}.py")), None)


def spec_of(loader: SourceFileLoader) -> ModuleSpec:
    """Describe the module that a loader has."""
    from importlib.util import spec_from_file_location

    spec = spec_from_file_location(loader.name, loader.path, loader=cast(Any, loader))  # 3.15's stubs refuse it
    assert spec
    return spec


def public_name(name: str) -> str:
    """Return the name under which raygo has a module of Ray, if it has it."""
    return _DEFINED_FOR.get(name, name)


def has_inner_name(name: str) -> bool:
    """Say whether this module can also be imported as a submodule of itself."""
    return any(inner.rpartition(".")[0] == name for inner in _DEFINED_FOR)


def is_raygos(name: str) -> bool:
    """Say whether raygo has a module of its own in the place of this one of Ray."""
    return name != _PLACEHOLDER and source_in(_search.PACKAGE, public_name(name)) is not None


def find(name: str) -> str | None:
    """Return the file or the bare folder of a module that is to come from the wheel."""
    if is_raygos(name) or _enclosing(name, REFUSED):
        return None
    wheel = installed()
    if wheel is None or wheel.release < OLDEST:
        return None
    folder = os.path.join(wheel.folder, *name.split(".")[1:])
    return source_in(wheel.folder, name) or (folder if os.path.isdir(folder) else None)


def why_absent(name: str) -> str:
    """Say why `find` has nothing, and what to do. Return "" for a name that is simply unknown."""
    refused = _enclosing(name, REFUSED)
    library = library_of(name)
    if refused:
        return f"{refused} is absent: {REFUSED[refused]}"
    if library is None:
        return ""
    extra = f"[{LIBRARIES[library]}]" if LIBRARIES[library] else ""
    wheel = installed()
    steps = []
    if wheel is None or wheel.release < OLDEST:
        has = f"Ray {wheel.version}" if wheel else "none"
        steps.append(f"{sys.executable} has {has}. Install it: pip install 'ray{extra}{TESTED}'")
    if not _ray_name.is_taken():
        steps.insert(0, "Write `import ray`, and start the program with `python -m raygo`.")
    fact = f"raygo has Ray's core only, and runs {library} from the package of Ray {text(OLDEST)} or later."
    return " ".join([fact, *steps]) if steps else ""
