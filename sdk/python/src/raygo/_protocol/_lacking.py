"""Says how to ship a package that a worker lacks. The caller's side knows its name and version."""

from __future__ import annotations

import functools
import re
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from importlib.metadata import Distribution

_MISSING = re.compile(r"ModuleNotFoundError: No module named '(\w+)'")


def advice(traceback: str) -> str:
    """A line to add to a task's traceback. It is empty unless that tells of a missing module."""
    missing = _MISSING.findall(traceback)
    line = _line(missing[-1]) if missing else ""
    return "" if line in traceback else line  # a nested task's caller may have added it


@functools.lru_cache(64)
def _line(module: str) -> str:
    import json  # programs start faster without these
    from importlib import metadata

    if module in sys.stdlib_module_names or module in ("ray", "raygo"):
        return ""
    packages = [package for package in metadata.distributions() if module in _modules(package)]
    if not packages:
        return f'raygo: if {module} is of a package, ship that with init(runtime_env={{"pip": ["PACKAGE"]}})\n'
    origin = json.loads(packages[0].read_text("direct_url.json") or "{}")
    if origin:  # an index has another package of that name, or none
        field = f'"py_modules": [{module}]'
    else:
        pins = {p.metadata["Name"]: p.version.partition("+")[0] for p in reversed(packages)}
        field = f'"pip": {json.dumps([f"{name}=={version}" for name, version in pins.items()])}'
    return f"raygo: that peer's Python lacks {module}. Ship it with init(runtime_env={{{field}}})\n"


def _modules(package: Distribution) -> set[str]:
    """The names at the top of an installed package."""
    listing = package.read_text("top_level.txt") or package.read_text("RECORD") or ""
    return set(re.findall(r"(?m)^\w+(?=[/.]|$)", listing))
