"""Describes this process's Python environment, for peers to reproduce: CallersPython of internal/ipc/python.go.

It goes by what is installed, and not by a lock file. So extras, groups, `--with` and a script's own list all count.
"""

from __future__ import annotations

import csv
import json
import os
import re
import site
import sys
from pathlib import Path
from typing import Any, NamedTuple

from raygo._env import _indexes, _search, _versions
from raygo._env._versions import Package

_MAX_SHIPPED = 64 << 20  # bytes; a peer looks for the other packages from files at the paths that they came from
_WORK = "file://${RAY_RUNTIME_ENV_CREATE_WORKING_DIR}/"


class Environment(NamedTuple):
    """An environment, in the two parts in which it travels."""

    described: dict[str, Any]
    # The files of the packages that no index is known to have, by their paths below site-packages.
    files: dict[str, Path]


def of_driver() -> Environment:
    """Describe the environment of a program that begins a job, and can put files into its bundle."""
    packages, sources = _versions.installed(_folders()), _sources()
    from_folders = {name for name, package in packages.items() if sources.is_from_folder(name, package.version)}
    files: dict[str, Path] = {}
    for_macs = _only_for_macs(packages) if sys.platform == "darwin" else set()
    room = _MAX_SHIPPED
    for name, package in sorted(packages.items()):
        is_from_file = name in from_folders or _origin(package).get("url", "").startswith("file:")
        if is_from_file or (sys.platform == "linux" and sources.is_undecided(name, package.version)):
            own = _files_of(package)
            size = sum(path.stat().st_size for path in own.values())
            if own and size <= room:
                files |= own
                room -= size
                del packages[name]
    indexes = sources.lines()
    if from_folders.isdisjoint(packages):
        indexes = [line for line in indexes if " file:" not in line]
    described: dict[str, Any] = {"installed": _requirements_for(packages), "indexes": indexes}
    if sys.platform != "linux":
        described["system"] = sys.platform
        for key in described["installed"].keys() & for_macs:
            described["installed"][key] += ' ; sys_platform == "darwin"'
    described["installed"] = {key: sources.tied(line) for key, line in described["installed"].items()}
    return Environment(described, files)


def _only_for_macs(packages: dict[str, Package]) -> set[str]:
    """Name as NAME-VERSION the packages that are here only because others require them on macOS."""
    on_macs: set[str] = set()
    anywhere: dict[str, set[str]] = {name: set() for name in packages}
    for name, package in packages.items():
        for required, rest in re.findall(r"(?m)^Requires-Dist: *([\w.-]+)(.*)", package.read("METADATA")):
            is_for_macs = re.search(r"(?i)== *.darwin", rest) and "linux" not in rest.lower()
            (on_macs if is_for_macs else anywhere[name]).add(_versions.normal(required))

    def with_required(names: set[str]) -> set[str]:
        more = names.union(*(anywhere.get(name, ()) for name in names))
        return names if more == names else with_required(more)

    needed = with_required(packages.keys() - with_required(on_macs))
    return {f"{name}-{package.version}" for name, package in packages.items() if name not in needed}


def of_child(work: str) -> dict[str, Any]:
    """Describe the environment of a program that joins a job. Each peer has the folder `work` at a path of its own."""
    described: dict[str, Any] = {"version": _search.PYTHON}
    if not _overlay():  # its path is new in each run
        described["executable"] = sys.executable.removeprefix(os.path.join(work, ""))
    if sys.prefix != sys.base_prefix and _search.may_install():  # conda's and the system's are not of an index
        sources, here = _sources(), Path(work).as_uri() + "/"
        installed = _requirements_for(_versions.installed(_folders()))
        described["installed"] = {name: sources.tied(line.replace(here, _WORK)) for name, line in installed.items()}
        described["indexes"] = [line.replace(here, _WORK) for line in sources.lines()]
    return described


def _overlay() -> str:
    """Return the text by which the passing environment of `uv run --with` takes in others, if this is one."""
    files = [Path(folder, "_uv_ephemeral_overlay.pth") for folder in site.getsitepackages([sys.prefix])]
    return "".join(os.fsdecode(file.read_bytes()) for file in files if file.exists())


def _folders() -> list[str]:
    """List the environment's own folders of packages. Those of the machine's Python belong to the machine."""
    own, overlay = site.getsitepackages([sys.prefix]), _overlay()
    return [entry for entry in sys.path if entry in own or f'"{entry}"' in overlay]


def _sources() -> _indexes.Sources:
    """Find the indexes: those of the project's uv.lock, or else those of the script's header."""
    projects = [Path(os.path.normpath(f"{folder}/../../../..")) for folder in _folders()]
    if "UV_PROJECT_ENVIRONMENT" in os.environ:
        projects += [Path.cwd(), *Path.cwd().parents]
    lock = next(filter(os.path.isfile, (f"{project}/uv.lock" for project in projects)), None)
    return _indexes.of_project(lock) if lock else _indexes.of_script(getattr(sys.modules["__main__"], "__file__", ""))


def _origin(package: Package) -> dict[str, Any]:
    """Say where a package came from, as PEP 610 has it. That is empty for an index."""
    return dict(json.loads(package.read("direct_url.json") or "{}"))


def _is_editable(package: Package) -> bool:
    return bool(_origin(package).get("dir_info", {}).get("editable"))


def _requirements_for(packages: dict[str, Package]) -> dict[str, str]:
    """The code of an editable package travels as the program's own does."""
    return {
        f"{name}-{package.version}": _requirement(name, package)
        for name, package in packages.items()
        if not _is_editable(package)
    }


def _requirement(name: str, package: Package) -> str:
    origin = _origin(package)
    if not origin:
        return f"{name}=={package.version}"
    url = origin["url"]
    if "vcs_info" in origin:
        url = f"{origin['vcs_info']['vcs']}+{url}@{origin['vcs_info']['commit_id']}"
    if "subdirectory" in origin:
        url += f"#subdirectory={origin['subdirectory']}"
    return f"{name} @ {url}"


def _files_of(package: Package) -> dict[str, Path]:
    """List what a package has in site-packages. Of an editable one only the metadata is of use elsewhere."""
    top, metadata = os.path.split(package.folder)
    names = [row[0] for row in csv.reader(package.read("RECORD").splitlines()) if row]
    names = [name for name in names if not name.startswith(("/", "..")) and "__pycache__" not in name]
    if _is_editable(package):
        names = [name for name in names if name.startswith(metadata)]
    return {name: Path(top, name) for name in names if Path(top, name).is_file()}
