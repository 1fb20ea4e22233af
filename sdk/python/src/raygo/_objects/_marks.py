"""Describes a class of a script alike in each process and run, so that `_namesakes` can find it for a cached result.

One `class` statement in a function or a loop makes many classes. Their *marks* are a digest of their code and of the
values that they have captured.
"""

from __future__ import annotations

import enum
import inspect
import weakref
from collections import deque
from collections.abc import Callable
from typing import Any

ABOUT = "raygo.about"  # the key under which the pickle of a class has its description
UNKNOWN = "?"  # the marks of a class that has captured something which cannot be compared

# This computes marks. It is set only where a function has a version, since other programs need none.
compute: Callable[[type], str] | None = None
# The marks of classes, the latest last. Those of a copy come from the process that has defined the class.
known: weakref.WeakKeyDictionary[type, str] = weakref.WeakKeyDictionary()
# A loop drops each class before its results are read. This keeps the latest ones until then.
_kept: deque[type] = deque(maxlen=1024)


def fields(cls: Any) -> list[str]:
    """List the fields of a class. One with other fields could not hold the instances of this one."""
    if isinstance(cls, enum.EnumMeta):
        return list(cls.__members__)
    for attribute in ("__dataclass_fields__", "_fields", "__slots__"):
        names = inspect.getattr_static(cls, attribute, None)
        if type(names) in (dict, list, tuple) and names:
            return [str(name) for name in names]
    return []


def of(cls: type) -> str:
    """Return the marks of a class as it was when they were first needed, or "" if this process computes none."""
    if compute and cls not in known:
        known[cls] = UNKNOWN  # for a pickle that the computation causes
        known[cls] = compute(cls)
        _kept.append(cls)
    return known.get(cls, "")
