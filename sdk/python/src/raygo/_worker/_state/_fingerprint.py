"""Tells whether a value has changed, without a copy of it. Fingerprints mean something only within one process."""

from __future__ import annotations

import contextvars
import pickle
import sys
import zlib
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any, NamedTuple

from raygo._calls._own_code import fields_of
from raygo._objects._tensors import bytes_of
from raygo._worker._state import _memory
from raygo._worker._state._code import Code

# The values of these packages are data. Of other libraries' objects only the public attributes count, since the others
# are mostly caches and connections.
_DATA = frozenset(
    "_io _random array builtins collections datetime decimal fractions itertools numpy pandas random torch".split()
)
# The objects of these packages belong to the process.
_OPAQUE = frozenset("_thread asyncio concurrent functools logging os ray raygo threading tqdm typing weakref".split())


class Fingerprint(NamedTuple):
    """A checksum, and about the size that a pickle of the value has."""

    checksum: int
    size: int


class _Sink:
    checksum = 0
    size = 0

    def write(self, data: Any) -> None:
        raw = pickle.PickleBuffer(data).raw()
        self.checksum = zlib.crc32(raw, self.checksum)
        self.size += len(raw)


class _Pickler(pickle.Pickler):
    """Writes a pickle that cannot be loaded, of any value. It calls none of the user's methods for pickling."""

    code: Code
    memories: list[Any]  # what has the memory of each array and tensor

    def reducer_override(self, value: Any) -> Any:
        kind = type(value)
        if value is tuple:
            return NotImplemented
        if kind is FunctionType:
            return _standing_for(hash(value.__code__))
        if kind is object or issubclass(kind, (type, ModuleType)):
            return _standing_for(id(value))
        try:
            return _standing_for(self._parts(value, kind))
        except Exception:
            return _standing_for(None)

    def _parts(self, value: Any, kind: type) -> Any:
        package = str(kind.__module__).partition(".")[0]
        if package in _OPAQUE or self.code.cls in kind.__mro__ or kind.__name__ == "memmap":
            return None
        if kind is contextvars.ContextVar:
            return value.get(None)
        if kind is BuiltinFunctionType:
            return value.__name__, value.__self__
        if kind.__name__ == "generator":
            return value.gi_frame.f_lasti, dict(value.gi_frame.f_locals)
        if package == "torch" and hasattr(kind, "untyped_storage"):
            self.memories.append(value.untyped_storage())
            return pickle.PickleBuffer(bytes_of(value.untyped_storage())) if value.is_cpu else value._version
        if package == "itertools" and kind.__name__ == "count":
            return repr(value)
        if kind.__name__ == "ndarray":
            self.memories.append(_memory.owner_of(value))
        if package in _DATA:
            reduced = value.__reduce_ex__(5)
            return reduced[1:3], [list(items) for items in reduced[3:5] if items]
        fields = fields_of(value)
        if not self.code.is_own(kind.__module__):
            fields = {name: item for name, item in fields.items() if not name.startswith("_")}
        return fields, [base(value) for base in (dict, list, set, tuple) if issubclass(kind, base)]


def _standing_for(parts: Any) -> Any:
    # As a state, the parts may lead back to their whole.
    return tuple, (), parts


def of(value: Any, code: Code) -> Fingerprint:
    """Return the fingerprint of a value. The actor's instance counts as empty, since it is saved anyway."""
    return _read_through(value, code)[0]


def objects_in(value: Any, code: Code) -> list[Any]:
    """List a value and all that its fingerprint covers, with the memory of its arrays and tensors."""
    _, pickler = _read_through(value, code)
    return [*(each for _, each in pickler.memo.copy().values()), *pickler.memories]


def _read_through(value: Any, code: Code) -> tuple[Fingerprint, _Pickler]:
    sink = _Sink()
    pickler = _Pickler(sink, 5)
    pickler.code, pickler.memories = code, []
    try:
        pickler.dump(value)
    except RecursionError:  # where that happens depends on the caller
        return Fingerprint(0, sys.maxsize), pickler
    except (RuntimeError, pickle.PicklingError):  # a thread is changing it
        pass
    return Fingerprint(sink.checksum, sink.size), pickler
