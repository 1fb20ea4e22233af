"""Lets a package import its modules at their first use, so that a worker starts without them."""

from __future__ import annotations

import importlib
from collections.abc import Callable, Collection, Mapping

SEE_TABLE = "docs/ray-compatibility.md says which of Ray's names raygo lacks, and why"


def attributes(
    package: str, modules: Collection[str], names: Mapping[str, str] | None = None, absent: str = SEE_TABLE
) -> Callable[[str], object]:
    """Make the `__getattr__` of a package.

    `modules` are its own. `names` maps other attributes to the modules that have them. `absent` is added to the
    error for any other.
    """

    def find(name: str) -> object:
        if name in modules:
            return importlib.import_module(f"{package}.{name}")
        if names and name in names:
            return getattr(importlib.import_module(names[name]), name)
        raise AttributeError(f"module {package!r} has no attribute {name!r}: {absent}")

    return find
