"""Tells what a worker gets of the classes and functions that a call's arguments send by value."""

from __future__ import annotations

import hashlib
import types
from typing import Any

from raygo._objects import _values


class Sent:
    """The definitions of one call. They share a pickler, so that what several of them lead to is pickled once."""

    def __init__(self) -> None:
        self._pickler: _Pickler | None = None
        self._unpickled: list[Any] = []
        self._states: dict[int, bytes] = {}  # by a class's id()
        self._pickles_tell_all = True
        self._has_failed = False

    def add(self, definition: Any) -> bytes | None:
        """Return what changes if workers get another class. For a function, or if that is unknown, return None."""
        if id(definition) in self._states:
            return self._states[id(definition)]
        if not isinstance(definition, type) or not self._pickles_tell_all:
            self._unpickled.append(definition)
            return None
        digest = self._dump(definition).hash.digest()
        return self._states.setdefault(id(definition), digest) if self._pickles_tell_all else None

    def has(self, cls: type) -> bool:
        """Say whether the definitions that were added so far may bring a class along."""
        if self._unpickled and not self._has_pickled(cls):
            self._dump(self._unpickled)
            self._unpickled = []
        return self._has_failed or self._has_pickled(cls)

    def _has_pickled(self, cls: type) -> bool:
        return self._pickler is not None and id(cls) in self._pickler.classes

    def _dump(self, value: Any) -> _Pickler:
        self._pickler = self._pickler or _Pickler()
        try:
            refs = _values.dump(self._pickler, value)
            self._pickles_tell_all &= not refs
        except Exception:  # The walk, or the call's own pickle, says what is wrong.
            self._pickles_tell_all, self._has_failed = False, True
        return self._pickler


class _Pickler(_values.Pickler):
    """Keeps only the hash of its output, and the id() of each class in it."""

    def __init__(self) -> None:
        self.hash = hashlib.sha256()
        self.classes: set[int] = set()
        super().__init__(types.SimpleNamespace(write=self.hash.update), 5)

    def reducer_override(self, value: Any) -> Any:
        if issubclass(type(value), type):
            self.classes.add(id(value))
        return super().reducer_override(value)
