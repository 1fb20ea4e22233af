"""Tells whether the code that opens a file keeps something for later calls, as one that loads a model does.

Those calls depend on the file without opening it. The sign is that something changes which the functions on the stack
can name: a global, a class attribute, a container, a closure or a `functools.cache`.
"""

from __future__ import annotations

import itertools
from types import CodeType, FrameType, FunctionType, ModuleType
from typing import Any

from raygo._calls import _own_code
from raygo._objects._reducers import CACHED
from raygo._objects._values import SCALARS

_MAX_VALUES = 2000  # of one look. It goes by breadth, so it leaves out what is farthest from the functions.
_MAX_ITEMS = 16  # of a container that are looked at, beside its length


class Stack:
    """The user's functions that were running when a file was opened."""

    def __init__(self, frames: list[FrameType], function: object) -> None:
        """`function` is that of the task, which no global need name."""
        self._scopes = [(frame.f_code, frame.f_globals) for frame in frames]
        self._codes = {frame.f_code for frame in frames}
        self._names = {name for code in self._codes for name in code.co_names}
        self._function = function
        self._is_kept = any(code.co_name == "<module>" for code in self._codes)
        self._before = self._look()

    def has_retained(self) -> bool:
        """Say whether they have kept something since."""
        return self._is_kept or self._look() != self._before

    def _look(self) -> list[object]:
        queue: list[Any] = [
            self._function,
            *(scope.get(name) for code, scope in self._scopes for name in code.co_names),
        ]
        marks: list[object] = []
        seen = set()
        for value in itertools.islice(queue, _MAX_VALUES):
            kind = type(value)
            marks.append(kind if kind in (int, float) else id(value))  # counters and timers retain nothing
            if kind in SCALARS or id(value) in seen:
                continue
            seen.add(id(value))
            if issubclass(kind, (dict, list, set)):
                marks.append(len(value))
            elif kind is CACHED and self._may_be_running(value.__wrapped__):
                marks.append(value.cache_info().currsize)
                code: Any = getattr(value.__wrapped__, "__code__", None)
                self._is_kept |= code in self._codes  # a full cache does not grow
            queue += self._parts(value)
        return marks

    def _may_be_running(self, function: Any) -> bool:
        code: CodeType | None = getattr(function, "__code__", None)
        return code is None or code in self._codes or not _own_code.is_own(function.__globals__.get("__name__"))

    def _parts(self, value: Any) -> list[Any]:
        kind = type(value)
        if issubclass(kind, dict):
            return list(itertools.islice(dict.values(value), _MAX_ITEMS))
        if kind in (list, tuple):
            return list(value[:_MAX_ITEMS])
        if kind in _own_code.WRAPPED:
            return [getattr(value, name) for name in _own_code.WRAPPED[kind]]
        if kind is FunctionType:
            cells = map(_own_code.contents, value.__closure__ or ())
            return [*cells, *(value.__defaults__ or ()), *vars(value).values()] if self._may_be_running(value) else []
        if kind is ModuleType:
            return [vars(value).get(name) for name in self._names] if _own_code.is_own(value.__name__) else []
        if issubclass(kind, type):
            own = [base for base in (*value.__mro__, kind) if _own_code.is_own(base.__module__)]
            return [vars(base)[name] for base in own for name in self._names if name in vars(base)]
        if kind.__name__ == "_local":
            return list(vars(value).values())
        if _own_code.is_own(kind.__module__) or kind.__module__.startswith(("types", "argparse", "cachetools")):
            return [kind, *_own_code.fields_of(value).values()]
        return []
