"""Finds the globals that pandas takes from its caller, as in `df.query("age > @LIMIT")`, and that the key lacks.

A call's key has those that the texts of its code, its settings and its arguments name. But a text may also come from a
file or from another task, or be computed. Pandas compiles each query, which causes an audit event.

A worker may keep the result of such a query. So a global that one call's key has lacked counts for all its later calls
that reach the global's module.
"""

from __future__ import annotations

import functools
import itertools
import sys
from collections.abc import Collection, Iterable
from types import FrameType, ModuleType
from typing import Any

from raygo._calls import _own_code
from raygo._calls._fingerprint import MANY_ITEMS, MAX_TEXT, IncomparableError, at_names, texts_of
from raygo._objects._values import SCALARS
from raygo._protocol._dicts import DICTS
from raygo._worker._cache import _audit, _kept
from raygo._worker._cache._conditions import MAX_FILES

_MAX_VALUES = 2000  # of a call's arguments that are searched for texts

_is_own_module = functools.lru_cache(1024)(_own_code.is_own)

# The globals that the keys of this worker's calls have lacked, as "module:name". At MAX_FILES, no result is stored.
_lacked: set[str] = set()


class Queries:
    """The queries of one cached call."""

    def __init__(self, use: _audit.Use, parts: Collection[str], by_value: list[Any], has_refs: bool) -> None:
        """`parts` are the names of those of the function's key. `by_value` is that of `Call.run`."""
        self._use, self._parts, self._has_refs = use, parts, has_refs
        self._in_arguments = at_names(_texts_in(by_value))  # before the call can change them
        self._lacked: set[str] = set()
        # An object among the script's globals that the key may lack, or "". A worker cannot compare it by its name.
        self.of_script = ""

    def note(self, names: list[str], frames: list[FrameType]) -> None:
        """Take the names after `@` in a query that the code in `frames` runs. They begin with the innermost."""
        own = [frame for frame in frames if _own_code.is_own(frame.f_globals.get("__name__"))]
        for name in names if own else ():
            # With `level=1` pandas looks further up. A name that it finds nowhere may be defined in the next run.
            frame = next((each for each in own if name in each.f_locals or name in each.f_globals), own[0])
            if name in frame.f_locals or self._is_in_key(name, frame):
                continue
            if path := _path_of(name, frame.f_globals):
                self._lacked.add(path)
                _lacked.update([path] if len(_lacked) < MAX_FILES else ())
            else:
                self.of_script = name

    def to_compare(self) -> set[str]:
        """Return the modules' globals that the result may depend on beyond its key, each as "module:name"."""
        if len(_lacked) >= MAX_FILES:
            raise IncomparableError(
                f"its worker's queries have named {MAX_FILES} globals: name local variables instead"
            )
        reached = {path for path in _lacked if _has_module(self._parts, path.partition(":")[0])}
        return self._lacked | reached

    def _is_in_key(self, name: str, frame: FrameType) -> bool:
        scope, uses = frame.f_globals, _own_code.uses(frame.f_code)
        module = str(scope.get("__name__"))
        if f"{module}.{name}".removeprefix("__main__.") in self._parts:
            return True
        is_spelled = uses.evaluates and name in at_names(texts_of(frame.f_code))
        is_passed = uses.evaluates and name in self._in_arguments
        if not _is_imported(scope):
            # The script's class may have come in a task's result, where the driver does not see it.
            is_passed &= not (self._has_refs and type(scope.get(name)) is ModuleType)
            return is_passed or (is_spelled and name in uses.globals) or not _may_count_in_part(scope.get(name))
        # The driver follows an argument's text only to code that it sees, and not to that of a pickle's classes.
        has_pickled_code = bool(self._use.code or _kept.code)
        is_loaded = scope.get(name) is not None and _is_loaded_lazily(module, name)
        return is_spelled or is_loaded or (is_passed and not has_pickled_code)


def _texts_in(arguments: list[Any]) -> list[str]:
    """Return some of the texts that a key's walk lists: short ones, outside of tables."""
    texts = []
    queue, seen = list(arguments), set()
    for value in itertools.islice(queue, _MAX_VALUES):
        kind = type(value)
        if kind is str and len(value) <= MAX_TEXT:
            texts.append(value)
        elif kind not in SCALARS and id(value) not in seen:
            seen.add(id(value))
            parts = _parts_of(value)
            queue += parts if len(parts) <= MANY_ITEMS else ()
    return texts


def _parts_of(value: Any) -> Collection[Any]:
    kind = type(value)
    if kind in (list, tuple, *DICTS):
        parts: Collection[Any] = value.values() if kind in DICTS else value
        return parts
    has_fields = kind.__name__.endswith("Namespace") or _is_own_module(str(kind.__module__))
    return _own_code.fields_of(value).values() if has_fields else ()


def _has_module(parts: Iterable[str], module: str) -> bool:
    return any(part == module or part.startswith(f"{module}.") for part in parts)


def _is_imported(scope: dict[str, Any]) -> bool:
    module = str(scope.get("__name__"))
    return module != "__main__" and getattr(sys.modules.get(module), "__dict__", None) is scope


@functools.lru_cache(1024)
def _is_loaded_lazily(module: str, name: str) -> bool:
    """Say whether a global is like a `_model = None` that a function fills in. That function counts instead."""
    spec = _own_code.find_own(module)
    code = _own_code.compiled(spec) if spec and _own_code.begins_as_none(module, name) else None
    return code is not None and name in _own_code.uses(code).assigned


def _may_count_in_part(value: Any) -> bool:
    """A global that has come in a pickle is in the key, but perhaps only by the attributes that the code reads."""
    if type(value) is ModuleType:
        return _own_code.is_own(value.__name__)
    return hasattr(value, "__dict__") or _own_code.is_own(type(value).__module__)


def _path_of(name: str, scope: dict[str, Any]) -> str:
    """Return "module:name" if a worker can find a global without the call's function, or else ""."""
    if _is_imported(scope):
        return f"{scope['__name__']}:{name}"
    is_module = type(scope[name]) is ModuleType and _is_imported(vars(scope[name]))
    return f"{scope[name].__name__}:" if is_module else ""
