"""Finds the settings that a driver has changed in a module, as by `config.RATE = 7`.

A call's key has the driver's value, but a worker imports the module itself. The files behind such a setting must count.
"""

from __future__ import annotations

import inspect
import sys
from types import ModuleType
from typing import Any

from raygo._calls import _own_code
from raygo._calls._class_data import small_parts
from raygo._calls._definitions import Reach, shown
from raygo._calls._fingerprint import IncomparableError


def any_in(parts: dict[str, str]) -> bool:
    """Say whether one of the small settings among a function's parts is another in this process."""
    for name, digest in parts.items():
        value = _setting(name)
        is_code = callable(value) or type(value) is ModuleType or hasattr(type(value), "__get__")
        if value is _own_code.ABSENT or is_code or not small_parts(value, ("argparse", "types", name.split(".")[0])):
            continue
        try:
            if shown({name: Reach(lambda _ref: None).digest(value)})[name] != digest:
                return True
        except IncomparableError:
            return True
    return False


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
