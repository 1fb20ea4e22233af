"""Tells where this process finds the modules that are its own, and not installed."""

from __future__ import annotations

import functools
import os
import site
import sys
from collections.abc import Iterable, Mapping
from types import ModuleType
from typing import Any

STDLIB = os.path.dirname(os.__file__)
PACKAGE = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PYTHON = "{}.{}".format(*sys.version_info) + ("t" if "t" in sys.abiflags else "")  # as peers name a version


def may_install() -> bool:
    """Say whether peers may install this process's packages unasked. The switch is Ray's."""
    return os.environ.get("RAY_ENABLE_UV_RUN_RUNTIME_ENV", "1").lower() in ("1", "true")


def is_run_by_uv() -> bool:
    """Say whether `uv run` has provided this process's environment."""
    active = os.environ.get("VIRTUAL_ENV")
    if not active or "UV_RUN_RECURSION_DEPTH" not in os.environ:
        return False
    return os.path.realpath(active) == os.path.realpath(sys.prefix)


@functools.cache
def _interpreters_folders() -> tuple[str, ...]:
    folders = (STDLIB, site.getusersitepackages(), *site.getsitepackages(), PACKAGE)
    return tuple(os.path.join(folder, "") for folder in folders)


def is_interpreters(path: str) -> bool:
    """Report whether a path lies in the standard library, in the interpreter's packages or in raygo."""
    return os.path.join(path, "").startswith(_interpreters_folders())


def is_installed(path: str) -> bool:
    """Report whether a path lies in the interpreter's folders or in another folder of installed packages.

    Those belong to their machine, and do not travel.
    """
    return is_interpreters(path) or "/site-packages/" in f"{path}/" or "/dist-packages/" in f"{path}/"


def own_path() -> list[str]:
    """sys.path, absolute and without what the interpreter adds. STDLIB stays, to show what comes before it."""
    entries = []
    for entry in sys.path:
        try:
            entry = os.path.abspath(entry) if isinstance(entry, str) else ""
        except FileNotFoundError:  # the working directory was removed
            continue
        if entry == STDLIB or entry and not is_interpreters(entry) and (os.path.isdir(entry) or archive_of(entry)):
            entries.append(entry)
    return list(dict.fromkeys(entries))


def archive_of(entry: str) -> str | None:
    """The zip file of an entry of sys.path such as lib.zip or lib.zip/src."""
    while entry != "/" and not os.path.exists(entry):
        entry = os.path.dirname(entry)
    return entry if os.path.isfile(entry) else None


def own_modules(names: Iterable[str]) -> dict[str, str]:
    """The files of those among the imported modules that are the program's own."""
    files = {}
    for name in names:
        fields = _fields(name)
        file = fields.get("__file__")
        if fields.get("__name__") != name or not isinstance(file, str) or is_installed(file):
            continue
        parts = name.split(".")
        if parts[0] in ("__main__", "__mp_main__", "raygo", "cloudpickle") or "/" in name or not all(parts):
            continue
        top = _fields(parts[0]).get("__file__")
        if not (isinstance(top, str) and is_installed(top)):  # not code that a library has generated for itself
            files[name] = os.path.abspath(file)
    return files


def editable_modules() -> dict[str, str]:
    """The files of the modules that `pip install -e` with setuptools offers through a finder."""
    files: dict[str, str] = {}
    for finder in [name for name in sys.modules.copy() if name.startswith("__editable___")]:
        for name, path in _fields(finder).get("MAPPING", {}).items():
            for file in (f"{path}/__init__.py", f"{path}.py", path):
                if os.path.isfile(file) and name != "raygo":
                    files.setdefault(name, file)
    return files


def off_path(modules: Mapping[str, str], path: list[str]) -> dict[str, str]:
    """Those of the modules that a search for their name would not find, as when pytest has loaded them."""
    found = {}
    for name, file in modules.items():
        parent, _, last = name.rpartition(".")
        folder, stem = os.path.dirname(file), os.path.basename(file).partition(".")[0]
        if stem == "__init__":
            folder, stem = os.path.split(folder)
        if parent in modules:
            searched = [os.path.dirname(modules[parent])]
        else:
            searched = [os.path.normpath(os.path.join(entry, parent.replace(".", "/"))) for entry in path]
        if (stem != last or folder not in searched) and os.path.isfile(file):
            found[name] = file
    return found


def place_of(name: str, file: str) -> str:
    """Where the file of a module belongs in a folder of sys.path."""
    stem, dot, suffix = os.path.basename(file).partition(".")
    if not file.endswith((".so", ".pyc")):
        dot, suffix = ".", "py"
    return name.replace(".", "/") + ("/__init__" if stem == "__init__" else "") + dot + suffix


def _fields(name: str) -> Mapping[str, Any]:
    module = sys.modules.get(name)
    if not issubclass(type(module), ModuleType):
        return {}
    fields: dict[str, Any] = object.__getattribute__(module, "__dict__")  # a lazy module stays unloaded
    return fields
