"""Says how to ship a package or a file that a worker lacks. The worker reports what it has, and its caller compares."""

from __future__ import annotations

import contextlib
import functools
import os
import re
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from importlib.metadata import Distribution

_MISSING = re.compile(r"ModuleNotFoundError: No module named '(\w+)'")
_WORD = re.compile(r"(?<![\w/.-])\w+(?![\w/-]|\.\w)")  # that is no part of a path
_SHIP = "Ship the program's with init(runtime_env="
_SENT_WITH_JOBS = {"ray", "raygo", "cloudpickle", "pathspec"}
_MAX_LISTING = 16 << 10  # characters, which is room for some 1,500 packages


def importable() -> str:
    """In a worker: list the top-level names that its search path has, with spaces between them."""
    names = {name.partition(".")[0] for name in sys.modules.copy()}
    for folder in sys.path:
        with contextlib.suppress(OSError):
            names.update(name.partition(".")[0] for name in os.listdir(folder or "."))
    listing = " ".join(sorted(name for name in names - sys.stdlib_module_names if name.isidentifier()))
    return listing if len(listing) <= _MAX_LISTING else ""


def missing_part(error: BaseException) -> str:
    """In a worker: return the topmost file or folder that is missing of the path in an error, or ""."""
    if not isinstance(error, OSError):
        return ""
    # Libraries such as pandas and pyarrow have the path only in their message.
    quoted = re.findall(r"'(.+?)'", str(error))
    path = error.filename or (quoted[0] if quoted else str(error))
    if not isinstance(path, (str, os.PathLike)):
        return ""
    path, part = os.path.normpath(path), ""
    while path and path != part and not os.path.lexists(path):
        path, part = os.path.dirname(path), path
    return part


def advice_on_file(path: str, host: str) -> str:
    """Return a line for a task's traceback if this process has a path that the task has missed, or else ""."""
    if not os.path.exists(path):
        return ""
    cure = 'Send it with init(runtime_env={"working_dir": "."})'
    if os.path.isabs(path) or path.split(os.sep)[0] == os.pardir:
        cure = "Keep it on shared storage, or send its folder as the runtime_env's working_dir and use a relative path"
    return f"raygo: this program has {path}, and the task on host {host} has not. {cure}\n"


def advice_on_packages(traceback: str, message: str, listing: str, host: str) -> str:
    """Return a line for a task's traceback if that tells of a missing package, or else "".

    `listing` is what `importable` has given the worker. It is empty unless the task has raised an ImportError.
    """
    missing = _MISSING.findall(traceback)[-1:]
    if _SHIP in traceback or not (missing or listing):  # A nested task's caller may have added the line.
        return ""
    line = _line(frozenset(missing), message if listing else "", listing, host)
    return "" if line in traceback else line


@functools.lru_cache(64)
def _line(missing: frozenset[str], message: str, listing: str, host: str) -> str:
    import json  # programs start faster without these
    from importlib import metadata

    present = {*listing.split(), *sys.stdlib_module_names, *_SENT_WITH_JOBS}
    missing -= {*sys.stdlib_module_names, *_SENT_WITH_JOBS}
    packages = [(package, _modules(package)) for package in metadata.distributions()]
    # A library that imports late, as pandas does pyarrow, names the package in an ImportError of its own.
    named = missing | (set(_WORD.findall(message)) - present)
    if not any(modules & named for _, modules in packages):
        cure = 'ship that with init(runtime_env={"pip": ["PACKAGE"]})'
        return "".join(f"raygo: if {module} is of a package, {cure}\n" for module in missing)
    wanted = named | ({name for name in sys.modules.copy() if name[:1] != "_"} - present if listing else set())
    pins, folders, names = {}, set(), set()
    for package, modules in reversed(packages):  # The first on the path wins.
        names |= modules & wanted
        if package.read_text("direct_url.json"):  # An index has another package of that name, or none.
            folders |= modules & wanted
        elif modules & wanted:
            pins[package.metadata["Name"]] = package.version.partition("+")[0]
    fields = [f'"pip": {json.dumps(sorted(f"{name}=={version}" for name, version in pins.items()))}'] if pins else []
    if folders:
        fields.append(f'"py_modules": [{", ".join(sorted(folders))}]')
    return f"raygo: the Python of host {host} lacks {', '.join(sorted(names))}. {_SHIP}{{{', '.join(fields)}}})\n"


def _modules(package: Distribution) -> set[str]:
    """The names at the top of an installed package."""
    listing = package.read_text("top_level.txt") or package.read_text("RECORD") or ""
    return set(re.findall(r"(?m)^\w+(?=[/.]|$)", listing))
