"""Warns when tasks have another version of a package that the program has imported.

A worker lists its packages in its Hello, and peers pass that on to the driver: ipc.Inventory. Only the driver
knows what the program imports, and can warn once for all workers.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import sys
import threading
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

_HOST, _PACKAGES = 1, 2  # of an Inventory
_MAX_COMPARED = 256  # inventories that are remembered, to save comparing them again

IN_BUNDLE = ("raygo", "cloudpickle", "pathspec")


class Package(NamedTuple):
    """An installed package, as the name of its .dist-info folder describes it."""

    version: str
    folder: str

    def read(self, name: str) -> str:
        """Return a file of its metadata, or "" if there is none."""
        with contextlib.suppress(OSError), open(os.path.join(self.folder, name), "rb") as file:
            return file.read().decode(errors="replace")
        return ""


def normal(name: str) -> str:
    """Spell the name of a package in one way."""
    return name.lower().replace("-", "_").replace(".", "_")


def installed(path: Iterable[str]) -> dict[str, Package]:
    """List the packages that a search path gives, by their normal names, except those that travel with every job."""
    found: dict[str, Package] = {}
    for entry in path:
        with contextlib.suppress(OSError):
            for folder in os.listdir(entry):
                if folder.endswith(".dist-info") and folder.isascii():
                    name, _, version = folder.removesuffix(".dist-info").partition("-")
                    found.setdefault(normal(name), Package(version, os.path.join(entry, folder)))
    return {name: package for name, package in found.items() if name not in IN_BUNDLE}


def inventory(setup: Mapping[str, Any], shipped: Iterable[str]) -> dict[int, str]:
    """In a worker with that PythonEnv: list its packages, except those whose version the runtime_env has chosen.

    `shipped` are the folders of the program's own modules, which come before any package of the same name.
    """
    requirements = "\n".join(setup.get("install", {}).get("requirements", ()))
    chosen = set(map(normal, re.findall(r"(?m)^([\w.-]+)(?:\[.*?\])? *[<>=~!@]", requirements)))
    for folder in shipped:
        with contextlib.suppress(OSError):
            chosen.update(normal(name.removesuffix(".py")) for name in os.listdir(folder))
    packages = [f"{name}-{each.version}" for name, each in installed(sys.path).items() if name not in chosen]
    return {_HOST: os.uname().nodename, _PACKAGES: " ".join(sorted(packages))}


class _Difference(NamedTuple):
    ours: Package
    theirs: str
    host: str
    modules: set[str]


class Comparison:
    """What a driver knows of the packages of its workers. Any thread may use it."""

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._compared: set[int] = set()
        self._known: set[str] = set()  # the packages that differ anywhere
        self._untold: dict[str, _Difference] = {}  # those of them that the program has not imported so far

    def add(self, theirs: Mapping[int, str]) -> None:
        """Take a worker's inventory."""
        with self._lock:
            if hash(theirs[_PACKAGES]) in self._compared:
                return
            if len(self._compared) < _MAX_COMPARED:
                self._compared.add(hash(theirs[_PACKAGES]))
            ours = installed(list(sys.path))
            for entry in theirs[_PACKAGES].split():
                name, _, version = entry.partition("-")
                if name in ours and name not in self._known and _public(version) != _public(ours[name].version):
                    self._known.add(name)
                    self._untold[name] = _Difference(ours[name], version, theirs[_HOST], _modules_of(ours[name]))
        self.check()

    def check(self) -> None:
        """Warn of the differences that concern the program by now."""
        with self._lock:
            names = [name for name, each in self._untold.items() if any(map(sys.modules.get, each.modules))]
            due = {name: self._untold.pop(name) for name in names}
        if due:
            _warn(due)


def _public(version: str) -> str:
    """Leave out the label of a build. A laptop has torch for CPUs on purpose."""
    return version.partition("+")[0]


def _modules_of(package: Package) -> set[str]:
    """Name the topmost modules of a package. A folder that packages share, such as google, is none."""
    paths = re.findall(r"(?m)^([a-zA-Z][\w/]*?)(?:/__init__)?(?:\.py|(?:\.[\w-]+)?\.so),", package.read("RECORD"))
    depth = min((path.count("/") for path in paths), default=0)
    named_after_it = os.path.basename(package.folder).partition("-")[0]
    return {path.replace("/", ".") for path in paths if path.count("/") == depth} or {named_after_it}


def _warn(differences: Mapping[str, _Difference]) -> None:
    import logging  # workers start faster without it

    facts, pins, modules = [], [], []
    for name, each in differences.items():
        facts.append(f"{name} is {each.ours.version} here and {each.theirs} on {each.host}")
        if each.ours.read("direct_url.json"):  # an index has another package of that name, or none
            modules += sorted(each.modules & sys.modules.keys())
        else:
            pins.append(f"{name}=={_public(each.ours.version)}")
    fields = [f'"pip": {json.dumps(pins)}'] if pins else []
    if modules:
        fields.append(f'"py_modules": [{", ".join(modules)}]')
    logging.getLogger("raygo").warning(
        "raygo: tasks have other versions than this program: %s. Ship the program's with init(runtime_env={%s})",
        "; ".join(facts),
        ", ".join(fields),
    )
