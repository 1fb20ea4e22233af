"""Python's two kinds of dict. `frozendict`, from Python 3.15 on, is no subclass of `dict`."""

from __future__ import annotations

import builtins
import sys
from typing import Any, cast

DICTS: tuple[type[dict[Any, Any]], ...] = (dict,)
if sys.version_info >= (3, 15):
    DICTS += (cast(Any, builtins.frozendict),)


def base_of(value: object) -> type[dict[Any, Any]] | None:
    """Return the kind of dict that a value is. Its methods read the value without running a subclass's code."""
    for base in DICTS:
        if issubclass(type(value), base):
            return base
    return None
