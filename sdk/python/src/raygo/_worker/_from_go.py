"""Calls that Go makes of a Python function. internal/ipc/python.go says, at FromGo, what the two agree on."""

from __future__ import annotations

import array
import functools
from collections.abc import Callable
from typing import Any

from raygo._objects import _values

# The element types of Go's slices, as numpy and as memoryview write them.
_FORMATS: dict[str, Any] = dict(zip("i1 i2 i4 i8 u2 u4 u8 f4 f8".split(), "bhiqHIQfd", strict=True))


class Caller:
    """What a worker knows of Go code that calls a Python function: which values are slices of numbers."""

    def __init__(self, name: str, types: str) -> None:
        self._name = name
        self._result, *self.parameters = (element if element in _FORMATS else "" for element in types.split(","))

    @functools.cached_property
    def function(self) -> Callable[..., Any]:
        """The function itself, also of one that `remote` has wrapped."""
        import pkgutil  # workers start faster without it

        found = pkgutil.resolve_name(":".join(self._name.rsplit(".", 1)))
        function: Callable[..., Any] = getattr(found, "_function", found)
        return function

    @staticmethod
    def array(memory: Any, element: str) -> Any:
        """Return a slice as an array. A nil one arrives as None, a gathered one as a list, others as memory."""
        if not isinstance(memory, (bytes, memoryview)):
            memory = array.array(_FORMATS[element], memory or ()).tobytes()
        from importlib.util import find_spec  # workers start faster without it

        if not find_spec("numpy"):
            return memoryview(memory).cast(_FORMATS[element])
        import numpy

        return numpy.frombuffer(memory, element)

    def encode(self, value: Any) -> _values.Encoded:
        """Encode a result. Go cannot check bare memory, so only an array of the very type goes as that."""
        if self._result and getattr(value, "__array_interface__", {}).get("typestr") == "<" + self._result:
            if value.ndim == 1 and value.size and hasattr(value, "flags"):
                memory = memoryview(value.ravel()).cast("B")
                return _values.RAW, [memory], len(memory), []
        return _values.encode_plain(value)
