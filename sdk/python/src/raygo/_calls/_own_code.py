"""Tells the user's code from installed code, and finds what a function refers to.

The cache, checkpoints and upgrades all follow code by these rules.
"""

from __future__ import annotations

import contextlib
import dis
import functools
import importlib.machinery
import sys
from collections.abc import Iterator
from types import CellType, CodeType
from typing import Any, NamedTuple

from raygo._env import _search

ABSENT: Any = object()  # the value of a variable that is not set


class Uses(NamedTuple):
    """The globals that some code refers to, with the code inside it."""

    read: set[str]
    assigned: set[str]

    @property
    def globals(self) -> set[str]:
        """Those that a pickle of the code's function takes along."""
        return self.read | self.assigned


def is_own(module: object, package: str = "") -> bool:
    """Say whether the module of this name is the user's: not installed, or in `package`."""
    top = str(module).partition(".")[0]
    if top in ("ray", "raygo"):
        return False
    if top in ("__main__", "__mp_main__", package):
        return True
    if top not in sys.modules:  # its code has come by value
        return top not in sys.stdlib_module_names
    return bool(_search.own_modules([str(module)]))


def is_attribute(name: str, value: Any) -> bool:
    """Say whether a member of a class is data, and neither a method nor Python's own."""
    return not (hasattr(type(value), "__get__") or name.endswith("__") or name == "_abc_impl")


def contents(cell: CellType) -> Any:
    """Return the value of a closure's variable, or ABSENT."""
    try:
        return cell.cell_contents
    except ValueError:
        return ABSENT


def fields_of(value: Any) -> dict[str, Any]:
    """Return an object's attributes, with those in slots, without running any of its code."""
    fields: dict[str, Any] = {}
    with contextlib.suppress(AttributeError, TypeError):
        fields.update(object.__getattribute__(value, "__dict__"))
    for base in type(value).__mro__:
        if "__slots__" in vars(base):
            for name, member in vars(base).items():
                if type(member).__name__ == "member_descriptor":
                    with contextlib.suppress(AttributeError):
                        fields[name] = member.__get__(value)
    return fields


def with_inner(code: CodeType) -> Iterator[CodeType]:
    """List some code and all the code inside it."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from with_inner(constant)


@functools.lru_cache(4096)
def uses(code: CodeType) -> Uses:
    """Read from its instructions what some code refers to."""
    read, assigned = set(), set()
    for each in with_inner(code):
        for step in dis.get_instructions(each):
            if step.opname in ("LOAD_GLOBAL", "LOAD_NAME", "LOAD_FROM_DICT_OR_GLOBALS"):
                read.add(step.argval)
            elif step.opname == "STORE_GLOBAL":
                assigned.add(step.argval)
    return Uses(read, assigned)


def find_own(module: str) -> importlib.machinery.ModuleSpec | None:
    """Find a module without importing it or its package. Return None if it is missing or installed."""
    if module in sys.modules:
        spec = getattr(sys.modules[module], "__spec__", None)
    else:
        package = module.rpartition(".")[0]
        parent = find_own(package) if package else None
        if package and not (parent and parent.submodule_search_locations):
            return None
        path = parent.submodule_search_locations if parent else None
        finders = (finder for finder in sys.meta_path if hasattr(finder, "find_spec"))
        spec = next(filter(None, (finder.find_spec(module, path) for finder in finders)), None)
    if spec is None or module.partition(".")[0] in ("ray", "raygo"):
        return None
    places = [str(spec.origin)] if spec.has_location else list(spec.submodule_search_locations or ())
    return spec if places and not all(map(_search.is_installed, places)) else None
