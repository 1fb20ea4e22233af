"""Hashes a value apart from the definitions in it, so that several walks can share the digest of a large table."""

from __future__ import annotations

import types
from typing import Any

from raygo._calls._fingerprint import Walk


class Data(Walk):
    """A finished walk over one value. Functions, classes and modules count by name, and are listed."""

    def __init__(self, value: Any) -> None:
        super().__init__(lambda _ref: None)
        self._value = value  # so that no other gets its id()
        self._by_name: dict[str, Any] = {}
        self._has_namesakes = False
        self._digest = self.digest(value)
        self._done.clear()

    def in_walk(self, walk: Walk) -> Any:
        """Return what another walk hashes instead of the value."""
        if self._has_namesakes or self.refs:  # The digest does not say which of them is where.
            return self._value
        walk.words |= self.words
        walk.texts |= self.texts
        return "data", self._digest, [self._by_name[name] for name in sorted(self._by_name)]

    def _of_function(self, function: types.FunctionType) -> bytes:
        return self._listed(function, f"{function.__module__}:{function.__qualname__}")

    def _of_class(self, cls: type) -> bytes:
        return self._listed(cls, f"{cls.__module__}:{cls.__qualname__}")

    def _of_module(self, module: types.ModuleType) -> bytes:
        return self._listed(module, module.__name__)

    def _listed(self, definition: Any, name: str) -> bytes:
        self._has_namesakes |= self._by_name.setdefault(name, definition) is not definition
        return self._ordered("definition", [name.encode(errors="backslashreplace")])
