"""The part of CBOR (RFC 8949) that peers and Go tasks write.

It is here, and not a dependency, because this package travels to machines with a bare Python.
"""

from __future__ import annotations

import struct
from collections.abc import Callable
from datetime import datetime
from typing import Any

from raygo._protocol._dicts import DICTS

_UINT, _NEGATIVE, _BYTES, _TEXT, _ARRAY, _MAP, _TAG, _SIMPLE = range(0, 256, 32)
_TIME, _BIG, _BIG_NEGATIVE = 0, 2, 3  # tags
_NUMBERS = {24: struct.Struct(">B"), 25: struct.Struct(">H"), 26: struct.Struct(">I"), 27: struct.Struct(">Q")}
_FLOATS = {25: struct.Struct(">e"), 26: struct.Struct(">f"), 27: struct.Struct(">d")}
_CONSTANTS = {20: False, 21: True, 22: None, 23: None}


def _head(major: int, n: int) -> bytes:
    if n < 24:
        return (major | n).to_bytes(1, "big")
    if n < 1 << 16:
        return struct.pack(">BB", major | 24, n) if n < 1 << 8 else struct.pack(">BH", major | 25, n)
    return struct.pack(">BI", major | 26, n) if n < 1 << 32 else struct.pack(">BQ", major | 27, n)


def dumps(value: Any, default: Callable[[Any], Any] | None = None) -> bytes:
    """Encode a value. `default` converts what CBOR has no form for; without it, TypeError.

    >>> dumps({1: [True, -2, "a"]}).hex()
    'a10183f5216161'
    """
    if value is None:
        return b"\xf6"
    if isinstance(value, bool):
        return b"\xf5" if value else b"\xf4"
    if isinstance(value, int):
        major, tag, n = (_UINT, _BIG, value) if value >= 0 else (_NEGATIVE, _BIG_NEGATIVE, ~value)
        if n < 1 << 64:
            return _head(major, n)
        return _head(_TAG, tag) + dumps(n.to_bytes((n.bit_length() + 7) // 8, "big"))
    if isinstance(value, float):
        return b"\xfb" + _FLOATS[27].pack(value)
    if isinstance(value, str):
        text = value.encode(errors="surrogateescape")  # Go's strings have any bytes, as file names do
        return _head(_TEXT, len(text)) + text
    if isinstance(value, (bytes, bytearray)):
        return _head(_BYTES, len(value)) + value
    if isinstance(value, (list, tuple)):
        return _head(_ARRAY, len(value)) + b"".join([dumps(item, default) for item in value])
    if isinstance(value, DICTS):
        return _head(_MAP, len(value)) + b"".join([dumps(k, default) + dumps(v, default) for k, v in value.items()])
    if isinstance(value, datetime):
        return _head(_TAG, _TIME) + dumps((value if value.tzinfo else value.astimezone()).isoformat())
    if default is None:
        raise TypeError(f"a value of type {type(value).__name__} cannot be encoded as CBOR")
    return dumps(default(value), default)


def loads(data: bytes, errors: str = "replace") -> Any:
    """Decode a value, and its text as `bytes.decode` does. Raises ValueError if it is not CBOR of definite length."""
    try:
        return _read(data, 0, errors)[0]
    except (LookupError, TypeError, RecursionError, struct.error) as error:
        raise ValueError(f"malformed CBOR: {error}") from None


def _read(data: bytes, at: int, errors: str) -> tuple[Any, int]:
    major, n = data[at] & 0xE0, data[at] & 0x1F
    at += 1
    if major == _SIMPLE:
        if n < 24:
            return _CONSTANTS[n], at
        return _FLOATS[n].unpack_from(data, at)[0], at + _FLOATS[n].size
    if n >= 24:
        number = _NUMBERS[n]
        n, at = number.unpack_from(data, at)[0], at + number.size
    if major <= _NEGATIVE:
        return (n if major == _UINT else ~n), at
    if major <= _TEXT:
        raw = _slice(data, at, at + n)
        return (raw if major == _BYTES else raw.decode(errors=errors)), at + n
    if major == _TAG:
        item, at = _read(data, at, errors)
        return _tagged(n, item), at
    items = []
    for _ in range(n if major == _ARRAY else 2 * n):
        item, at = _read(data, at, errors)
        items.append(item)
    return (items if major == _ARRAY else dict(zip(items[::2], items[1::2], strict=True))), at


def _slice(data: bytes, start: int, end: int) -> bytes:
    if end > len(data):
        raise IndexError("it ends too early")
    return data[start:end]


def _tagged(tag: int, item: Any) -> Any:
    if tag in (_BIG, _BIG_NEGATIVE):
        n = int.from_bytes(item, "big")
        return n if tag == _BIG else ~n
    if tag == _TIME and isinstance(item, str):
        return datetime.fromisoformat(item)
    return item
