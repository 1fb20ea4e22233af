"""Finds Ray's wheel, and loads from it the modules that raygo does not have."""

from __future__ import annotations

import functools
import importlib
import os
import re
import sys
from importlib.machinery import ModuleSpec, SourceFileLoader
from types import ModuleType
from typing import NamedTuple

from raygo._env import _alias

RELEASE = _alias.RAY_VERSION.rpartition(".")[0]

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

_COMPILED = "raygo has no compiled graphs. Call execute() on the graph itself, or call the actors."
_PROCESSES = "it starts Ray's own processes. Start peers with raygo-peer or raygo up."
REFUSED = {
    "ray._private.node": _PROCESSES,
    "ray._private.workers": _PROCESSES,
    "ray.autoscaler._private.commands": _PROCESSES,
    "ray.util.spark": _PROCESSES,
    "ray.dag.compiled_dag_node": _COMPILED,
    "ray.experimental.channel": _COMPILED,
    "ray.experimental.collective": _COMPILED,
    "ray.experimental.compiled_dag_ref": _COMPILED,
    "ray.experimental.rdt": "raygo has no tensor transport. Tensors travel through the object store.",
}

# The code of these modules never runs. They have only what the table gives them.
EMPTIED = ("ray._common.usage.usage_lib", "ray.util.client.common")


class Wheel(NamedTuple):
    """An installed Ray."""

    folder: str
    version: str

    @property
    def is_supported(self) -> bool:
        """Whether the table was written for its minor release."""
        return self.version.startswith(f"{RELEASE}.")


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
        found = re.search(r"""^_*version_* = ["'](.+?)["']""", file.read(), re.MULTILINE)
    return found[1] if found else ""


def _enclosing(name: str, packages: dict[str, str]) -> str | None:
    return next((package for package in packages if f"{name}.".startswith(f"{package}.")), None)


def find(name: str) -> ModuleSpec | None:
    """Describe a module of the wheel, if it may be used."""
    wheel = installed()
    if wheel is None or not wheel.is_supported or _enclosing(name, REFUSED):
        return None
    source = _alias.source_in(wheel.folder, name)
    if source:
        return _alias.spec_of(_Loader(name, source))
    folder = os.path.join(wheel.folder, *name.split(".")[1:])
    if not os.path.isdir(folder):
        return None
    spec = ModuleSpec(name, None, is_package=True)  # a package without an __init__.py
    spec.submodule_search_locations = [folder]
    return spec


def why_absent(name: str) -> str:
    """Say why `find` has nothing, and what to do. Return "" for a name that is simply unknown."""
    refused, library = _enclosing(name, REFUSED), _enclosing(name, LIBRARIES)
    if refused:
        return f"{refused} is absent: {REFUSED[refused]}"
    if library is None:
        return ""
    extra = f"[{LIBRARIES[library]}]" if LIBRARIES[library] else ""
    wheel, steps = installed(), []
    if wheel is None or not wheel.is_supported:
        has = f"Ray {wheel.version}" if wheel else "none"
        steps.append(f"{sys.executable} has {has}. Install it: pip install 'ray{extra}=={RELEASE}.*'")
    if not _alias.is_installed():
        steps.insert(0, "Write `import ray`, and start the program with `python -m raygo`.")
    fact = f"raygo has Ray's core only, and runs {library} from the package of Ray {RELEASE}."
    return " ".join([fact, *steps]) if steps else ""


class _Loader(SourceFileLoader):
    """Runs a module of the wheel, and gives it its rows of the table."""

    def exec_module(self, module: ModuleType) -> None:
        names = importlib.import_module("raygo._libraries._names")  # which needs all of raygo, unlike a search
        names.prepare()
        if self.name not in EMPTIED:
            super().exec_module(module)
        names.amend(self.name, module)
        # cloudpickle finds the submodules that a function uses by the __name__ of their package, which is raygo.
        sys.modules["raygo" + self.name[3:]] = module
