"""Notices what an actor changes in the classes and functions that its callers have passed.

Those of a script travel by value, each time with copies of their attributes and of the globals that they read. A
checkpoint has such a copy whole. An upgrade replaces it by its namesake, and must carry these changes over.
"""

from __future__ import annotations

import enum
import functools
import pickle
import weakref
from collections.abc import Callable
from types import FunctionType, ModuleType
from typing import Any

import cloudpickle

from raygo._objects._reducers import CACHED, names_in
from raygo._worker._state import _fingerprint
from raygo._worker._state._code import Code, is_attribute

Checksum = tuple[int, int] | None  # a Fingerprint, or None for a name that was not set
# The variables that differ from how they have arrived, by name, each with that first checksum and its value.
Changes = dict[str, tuple[Checksum, Any]]

_SETTERS = ("_class_setstate", "_function_setstate")  # with which cloudpickle completes a copy
_CODE = (type, FunctionType, ModuleType, CACHED)


class Copies:
    """Knows how each copy has arrived in this process."""

    _code: Code

    def __init__(self) -> None:
        # What has arrived before `begin`, as the constructor's arguments do. It is None afterwards.
        self._early: list[Any] | None = []
        self._first: weakref.WeakKeyDictionary[Any, dict[str, Checksum]] = weakref.WeakKeyDictionary()
        self._spares_code = False
        for name in _SETTERS:
            setter = getattr(cloudpickle.cloudpickle, name)
            setattr(cloudpickle.cloudpickle, name, self._watching(getattr(setter, "__wrapped__", setter)))

    def _watching(self, setter: Callable[[Any, Any], object]) -> Callable[[Any, Any], object]:
        @functools.wraps(setter)  # Pickles name it as they name cloudpickle's own.
        def complete(copy: Any, state: Any) -> object:
            if self._spares_code and id(copy) in self._code.labels:
                return copy
            result = setter(copy, state)
            self._note(copy)
            return result

        return complete

    def begin(self, code: Code) -> None:
        """Take the actor's code, before the constructor runs."""
        early, self._early, self._code = self._early or [], None, code
        for copy in early:
            self._note(copy)

    def _note(self, copy: Any) -> None:
        if self._early is not None:
            self._early.append(copy)
            return
        has_own_globals = id(getattr(copy, "__globals__", None)) not in self._code.loaded
        if has_own_globals and "<" not in copy.__qualname__ and self._code.is_own(copy.__module__):
            self._first[copy] = {name: self.checksum(value) for name, value in _variables(copy).items()}

    def load(self, pickled: bytes) -> Any:
        """Unpickle a part of the program that has sent the actor's class, and leave the classes of that as they are."""
        self._spares_code = True
        try:
            return pickle.loads(pickled)
        finally:
            self._spares_code = False

    def checksum(self, value: Any) -> Checksum:
        """Describe a value. Plain data has the same checksum in each process."""
        checksum, size = _fingerprint.of(value, self._code)
        return checksum, size

    def changes(self, copy: Any) -> Changes:
        """Return what the actor has changed of a class's attributes, or of a function's globals."""
        first = self._first.get(copy)
        if first is None:
            return {}
        values = _variables(copy).items()
        return {name: (first.get(name), value) for name, value in values if self.checksum(value) != first.get(name)}

    def restore(self, copy: Any, changes: Changes) -> None:
        """Note that a checkpoint has brought a copy back with these changes."""
        self._first.setdefault(copy, {}).update({name: first for name, (first, _) in changes.items()})


def _variables(copy: Any) -> dict[str, Any]:
    if type(copy) is FunctionType:
        named = {name: copy.__globals__[name] for name in names_in(copy.__code__) if name in copy.__globals__}
    elif issubclass(copy, enum.Enum):
        named = {}
    else:
        named = {name: value for name, value in vars(copy).items() if is_attribute(name, value)}
    return {name: value for name, value in named.items() if not issubclass(type(value), _CODE)}
