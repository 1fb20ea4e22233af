"""Finds the paths in the code and the settings of a call's arguments, such as a loader's `PATH = "data.parquet"`.

The driver sends those of the function itself. An argument may be the value of a ref, which only the worker sees.
"""

from __future__ import annotations

import contextlib
import os
import weakref
from collections.abc import Iterable
from types import CellType, FunctionType
from typing import Any

from raygo._calls import _own_code, _paths
from raygo._calls._definitions import Reach
from raygo._calls._fingerprint import IncomparableError

_MAX_FUNCTIONS = 1024

_of_classes: weakref.WeakKeyDictionary[type, list[str]] = weakref.WeakKeyDictionary()
# These go by their code, since each call unpickles a function of the script anew.
_of_functions: dict[object, list[str]] = {}


class _Texts(Reach):
    """A walk that only collects texts, and so passes over data."""

    def _setup(self, module: str) -> None:
        """What a module reads at its import is watched there."""

    def _hints_of(self, function: FunctionType) -> None:
        """Hints name no files."""

    def _of_compound(self, value: Any) -> bytes:
        kind = type(value)
        if issubclass(kind, (type, FunctionType, CellType, os.PathLike)) or kind.__name__ in ("code", "module"):
            return super()._of_compound(value)
        wrapped = [getattr(value, name) for name in _own_code.WRAPPED.get(kind, ())]
        own_class = [kind] if _own_code.is_own(kind.__module__) else []
        return self._ordered("parts", [*wrapped, *own_class, *_paths.parts_if_few(value)])


def paths_in(definitions: Iterable[Any]) -> set[str]:
    """Return the likely paths that some classes and functions lead to. Installed ones lead to none."""
    found: set[str] = set()
    for definition in definitions:
        if definition.__module__ == "builtins":
            continue
        table: Any = _of_functions if type(definition) is FunctionType else _of_classes
        key = definition.__code__ if table is _of_functions else definition
        if key not in table:
            if len(_of_functions) >= _MAX_FUNCTIONS:
                _of_functions.clear()
            walk = _Texts(lambda _ref: None)
            with contextlib.suppress(IncomparableError):  # The texts up to there still count.
                walk.whole(definition)
            table[key] = [text for text in walk.texts if _paths.is_likely(text) and not text.endswith(".py")]
        found.update(table[key])
    return found
