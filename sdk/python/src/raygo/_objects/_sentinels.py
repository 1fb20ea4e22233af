"""Pickles the sentinels of a script, from Python 3.15 on.

pickle sends only a sentinel's name, and a worker does not have the script. So each process that lacks one makes a
single copy for that name, and `is` keeps working.
"""

from __future__ import annotations

import builtins
import sys
from typing import Any

TYPE: Any = getattr(builtins, "sentinel", None)

copies: dict[tuple[str, str], object] = {}  # by module and name


def reduce(sentinel: Any) -> Any:
    """Leave one that its name does not lead to to pickle, which refuses it: it could not be told from its namesakes."""
    place = sentinel.__module__, sentinel.__name__
    if sentinel is not _defined(*place) and sentinel is not copies.get(place):
        return NotImplemented
    return _find, (*place, repr(sentinel))


def _defined(module: str, name: str) -> object:
    found: object = sys.modules.get(module)
    for part in name.split("."):
        found = getattr(found, part, None)
    return found if type(found) is TYPE else None


def _find(module: str, name: str, text: str) -> object:
    defined = _defined(module, name)
    if defined is not None:
        return defined
    copy = TYPE(name, repr=text)
    copy.__module__ = module
    return copies.setdefault((module, name), copy)
