"""Chooses the class attributes, globals and variables of closures that a checkpoint has: those that have changed."""

from __future__ import annotations

import enum
import operator
import pickle
import sys
from collections import deque
from collections.abc import Callable, Container
from types import FunctionType
from typing import Any

from raygo._calls._own_code import ABSENT, fields_of
from raygo._objects._values import SCALARS
from raygo._worker._state import _fingerprint, _losses, _memory, _rebuild
from raygo._worker._state._code import Code, Variable
from raygo._worker._state._losses import Losses

MAX_KEPT = 100 << 10  # bytes. A larger variable is probably a cache, which every call would pay for.
# Every checkpoint looks at so many variables, and into so many bytes of their values. The rest wait for an audit.
_QUICK_VARIABLES = 128
_QUICK_BYTES = 2 << 10
_CONTAINERS = (dict, list, set, deque)


class _Status(enum.Enum):
    UNCHANGED = enum.auto()
    KEPT = enum.auto()  # it has changed, and checkpoints have it
    LOST = enum.auto()  # it has changed, and the user was told that they do not


class _Watched:
    def __init__(self, variable: Variable, code: Code) -> None:
        self.variable = variable
        self.value = ABSENT if variable.is_new else variable.read()
        self.length = _length(self.value)
        self.fingerprint = _fingerprint.of(self.value, code)
        self.status = _Status.UNCHANGED
        self.is_flag = self.value is False
        # A container in the body of the actor's class is used like a field, so it is kept at any size.
        self.is_field = self.length is not None and any(
            item is self.value for base in code.cls.__mro__ for item in vars(base).values()
        )


class Variables:
    """Watches the variables of an actor's code."""

    def __init__(self, code: Code, losses: Losses) -> None:
        self._code = code
        self._losses = losses
        self._watched: dict[str, _Watched] = {}
        self.kept: list[Variable] = []
        self.watch_new()
        self._prepare_quick_look()

    def watch_new(self, is_after_call: bool = False) -> None:
        """Note the present values of the variables that the code has gained."""
        for label, variable in self._code.variables.items():
            if label not in self._watched:
                self._watched[label] = _Watched(variable, self._code)
                variable.is_seen_late = is_after_call

    def mutable_values(self) -> set[int]:
        """Return the id() of each value that the instance could change by way of a field."""
        values = (variable.read() for variable in self._code.variables.values())
        return {id(value) for value in values if _may_change(value)}

    def sharing_parts(self, fields: _losses.Fields) -> list[Any]:
        """Return the small values of which the instance has a part, such as an item or a view."""
        small = [w.value for w in self._watched.values() if w.fingerprint.size <= _QUICK_BYTES and _may_change(w.value)]
        in_instance = _changing_parts(fields) if small else set()
        return [value for value in small if in_instance & _changing_parts(_losses.fields(value))]

    def share_constants(self, instance: Any) -> None:
        """Make each field that equals a constant of the code that very object. Programs compare with `is`."""
        values = (variable.read() for variable in self._code.variables.values())
        constants = {pickle.dumps(value): value for value in values if _is_constant(value)}
        for name, value in fields_of(instance).items():
            if _is_constant(value):
                _rebuild.set_fields(instance, {name: constants.get(pickle.dumps(value), value)})

    def seem_unchanged(self) -> bool:
        """Say cheaply whether `kept` still holds. This misses a change inside a large value that keeps its length."""
        if self._code.has_new_names():
            return False
        if self._readers and not all(map(operator.is_, [read() for read in self._readers], self._values)):
            return False
        if self._containers and list(map(len, self._containers)) != self._lengths:
            return False
        return not self._small or _fingerprint.of(self._small, self._code) == self._small_fingerprint

    def audit(self, in_instance: Container[int], can_pickle: Callable[[Any], bool]) -> None:
        """Bring `kept` up to date. A value that the instance has too costs nothing, and must stay one object."""
        self.kept = []
        for watched in self._watched.values():
            value = watched.variable.read()
            if id(value) in in_instance:
                watched.value = value
                self.kept.append(watched.variable)
                continue
            if watched.status is not _Status.LOST:
                watched.status = self._judge(watched, value, can_pickle)
            if watched.status is _Status.KEPT:
                watched.variable.was_changed = True
                self.kept.append(watched.variable)
            watched.value = value if watched.status is _Status.UNCHANGED else ABSENT
        self._prepare_quick_look()

    def _judge(self, watched: _Watched, value: Any, can_pickle: Callable[[Any], bool]) -> _Status:
        now = _fingerprint.of(value, self._code)
        is_large = now.size > MAX_KEPT
        looks_the_same = now == watched.fingerprint and _length(value) == watched.length
        # Two markers look the same. A large value that does is a copy.
        if watched.status is _Status.UNCHANGED and looks_the_same and (value is watched.value or is_large):
            return _Status.UNCHANGED
        if watched.is_flag:
            why = "such a flag often says that the process has been set up"
        elif is_large and not watched.is_field:
            why = f"it is larger than {MAX_KEPT >> 10} KiB"
        elif value is ABSENT:
            why = "it was deleted"
        elif not can_pickle(value):
            why = "it cannot be pickled"
        else:
            return _Status.KEPT
        self._losses.of_variable(watched.variable, why)
        return _Status.LOST

    def _prepare_quick_look(self) -> None:
        kept = set(self.kept)
        unchanged = [w for w in self._watched.values() if w.status is _Status.UNCHANGED and w.variable not in kept]
        del unchanged[_QUICK_VARIABLES:]
        self._readers = [watched.variable.read for watched in unchanged]
        self._values = [watched.value for watched in unchanged]
        self._containers = [watched.value for watched in unchanged if watched.length is not None]
        self._lengths = list(map(len, self._containers))
        self._small = []
        room = _QUICK_BYTES
        for watched in unchanged:
            if _may_change(watched.value) and watched.fingerprint.size <= room:
                room -= watched.fingerprint.size
                self._small.append(watched.value)
        self._small_fingerprint = _fingerprint.of(self._small, self._code)


def _may_change(value: Any) -> bool:
    kind = type(value)
    if kind is tuple:
        return not SCALARS.issuperset(map(type, value))
    return not (kind in SCALARS or kind in (FunctionType, object) or issubclass(kind, (type, enum.Enum)))


def _is_constant(value: Any) -> bool:
    is_small = (type(value) in SCALARS or type(value) is tuple) and sys.getsizeof(value) <= _QUICK_BYTES
    return is_small and not _may_change(value)


def _changing_parts(fields: _losses.Fields) -> set[int]:
    ndarray = getattr(sys.modules.get("numpy"), "ndarray", None)
    values = (value for _, value in fields.values() if type(value) in (*_CONTAINERS, ndarray))
    return {id(_memory.owner_of(value)) for value in values}


def _length(value: Any) -> int | None:
    return len(value) if issubclass(type(value), _CONTAINERS) else None
