"""The digest by which a job's owner notices that a generator yields other items when it runs again.

See internal/ipc/digest.go. A difference fails the task, so the digest leaves out what differs between equal items.
"""

from __future__ import annotations

import io
import pickle
import struct
import sys
from collections.abc import Iterable
from types import FunctionType
from typing import Any
from zlib import adler32, crc32

from raygo._objects._values import SCALARS, Encoded

_TRAILER = struct.Struct("<QB")  # the digest, and whether a difference is tolerated
_MASK = (1 << 64) - 1
_MULTIPLIER = 0x9E3779B97F4A7C15
_ADLER_MODULUS = 65521
# Of a longer array or `bytes` only the two ends count, since reading all would take about as long as sending it.
_END = 8 << 10
# A pickle that names these modules differs in each process: it has a storage's address, or a class's random ID.
_UNSTABLE = (b"torch.storage", b"cloudpickle.cloudpickle")


def extend(digest: int, item: object, encoded: Encoded) -> int:
    """Return the digest of the items so far and one more. That of no items is 0."""
    _, parts, _, refs = encoded
    if refs:  # their IDs differ in each attempt
        own = len(refs)
    elif type(item) in SCALARS:
        own = _of_ends(parts[0])
    elif any(name in part for part in parts if type(part) is bytes for name in _UNSTABLE):
        own = _of_stable_pickle(item)
    else:
        own = _of_pickle(parts)
    return (digest + own + 1) * _MULTIPLIER & _MASK


def trailer(digest: int) -> bytes:
    """Return the end of a Yield frame."""
    return _TRAILER.pack(digest or 1, False)


def _of_ends(data: bytes | memoryview) -> int:
    return crc32(data) if len(data) <= 2 * _END else crc32(data[-_END:], crc32(data[:_END], len(data)))


def _of_pickle(parts: Iterable[bytes | memoryview]) -> int:
    """Digest a pickle and its buffers. Equal sets and dicts may be pickled in any order, so this is a sum."""
    of_buffers = of_bytes = 0
    for part in parts:
        if isinstance(part, memoryview):
            of_buffers += _of_ends(part)
        else:
            of_bytes += adler32(part, 0) & 0xFFFF  # The low half of an Adler-32 is the sum of the bytes.
    return of_buffers + of_bytes % _ADLER_MODULUS


class _StablePickler(pickle.Pickler):
    """Pickles a class or a function as its name, and a tensor's storage as its digest. The result cannot be loaded."""

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, (type, FunctionType)) and value is not str:
            return str, (value.__qualname__,)
        torch = sys.modules.get("torch")
        if not torch or not torch.is_storage(value):
            return NotImplemented
        storage = getattr(value, "_untyped_storage", value)
        data = torch.empty(0, dtype=torch.uint8, device=storage.device).set_(storage)
        return str, (crc32(bytes(data[:_END].tolist() + data[_END:][-_END:].tolist()), len(data)),)


def _of_stable_pickle(item: object) -> int:
    file = io.BytesIO()
    buffers: list[pickle.PickleBuffer] = []
    try:
        _StablePickler(file, 5, buffer_callback=buffers.append).dump(item)
    except Exception:  # only raygo's own pickler can send it, so it is not compared
        return 0
    return _of_pickle([file.getvalue(), *(buffer.raw() for buffer in buffers)])
