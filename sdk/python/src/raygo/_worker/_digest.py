"""The digest by which a job's owner notices that a generator yields other items when it runs again.

See sdk/ipc/digest.go. A difference only gives a warning, so the digest prefers missing one to inventing one.
"""

from __future__ import annotations

import struct
from zlib import adler32, crc32

from raygo._objects._values import SCALARS, Encoded

_TRAILER = struct.Struct("<QB")  # the digest, and that a difference is no error
_MASK = (1 << 64) - 1
_MULTIPLIER = 0x9E3779B97F4A7C15
_ADLER_MODULUS = 65521
# Of a longer array or `bytes` only the two ends count, since reading all would take about as long as sending it.
_END = 8 << 10


def extend(digest: int, item: object, encoded: Encoded) -> int:
    """Return the digest of the items so far and one more. That of no items is 0."""
    _, parts, size, refs = encoded
    if refs:  # their IDs differ in each attempt
        own = len(refs)
    elif type(item) in SCALARS:
        data = parts[0]
        own = crc32(data) if size <= 2 * _END else crc32(data[-_END:], crc32(data[:_END], size))
    else:
        # Equal sets and dicts may be pickled in any order. The low half of an Adler-32 is the sum of the bytes.
        own = 0
        for part in parts:
            if isinstance(part, memoryview) and len(part) > 2 * _END:
                own += adler32(part[-_END:], adler32(part[:_END], 0)) & 0xFFFF
            else:
                own += adler32(part, 0) & 0xFFFF
        own %= _ADLER_MODULUS
    return (digest + own + 1) * _MULTIPLIER & _MASK


def trailer(digest: int) -> bytes:
    """Return the end of a Yield frame."""
    return _TRAILER.pack(digest or 1, True)
