"""Finds the settings that a driver has changed in a module, as by `config.RATE = 7`.

A call's key has the driver's value, but a worker imports the module itself. The files behind such a setting must count.
"""

from __future__ import annotations

import inspect
import sys
from types import FunctionType, ModuleType
from typing import Any

from raygo._calls import _own_code
from raygo._calls._class_data import small_parts
from raygo._calls._definitions import Reach, shown
from raygo._calls._fingerprint import IncomparableError

_BLANK: list[Any] = [None, {}, [], set()]  # Each process fills such a variable for itself, as with a model.


def any_in(parts: dict[str, str]) -> bool:
    """Say whether one of the small, plain settings among a function's parts is another in this process."""
    for name, theirs in parts.items():
        value = _setting(name)
        if value is _own_code.ABSENT or not _is_plain(value, name.partition(".")[0]):
            continue
        ours = _digest(value)
        if ours != theirs and {ours, theirs}.isdisjoint(map(_digest, _BLANK)):
            return True
    return False


def _is_plain(value: Any, package: str) -> bool:
    """Say whether a value is small, and has no code but the classes of its objects."""
    parts = small_parts(value, ("argparse", "types", package))
    has_code = any(type(part) in (FunctionType, ModuleType, *_own_code.WRAPPED) for part in parts)
    return bool(parts) and not has_code and not isinstance(value, type)


def _digest(value: Any) -> str:
    try:
        return shown({"": Reach(lambda _ref: None).digest(value)})[""]
    except IncomparableError:
        return ""


def _setting(name: str) -> Any:
    """Return the value of a part such as "config.RATE", or ABSENT. A private name is a module's own state."""
    module, *attributes = name.split(".")
    if not attributes or module not in sys.modules or not _own_code.is_own(module):
        return _own_code.ABSENT
    value = sys.modules[module]
    for attribute in attributes:
        if attribute.startswith("_"):
            return _own_code.ABSENT
        value = inspect.getattr_static(value, attribute, _own_code.ABSENT)
    return value
