"""Cuts the pickle of a call's arguments into pieces, so that an argument's bytes do not depend on those beside it.

The peer stores and sends equal pieces once. Each piece but the last builds one argument and pops it, which leaves it in
the unpickler's memo. The last builds the whole from there. Together they are one pickle, so objects that several
arguments share arrive shared.
"""

from __future__ import annotations

import pickle
from collections.abc import Collection
from types import SimpleNamespace
from typing import Any

from raygo._objects import _values
from raygo._objects._refs import ObjectRef
from raygo._objects._values import BUFFERS, PICKLE, SCALARS, Encoded

SMALL = 8 << 10  # bytes up to which the peer does not compare a piece
_MAX_PIECES = 8  # further arguments stay in the last piece
_PATIENCE = 32  # calls that are cut although none of their pieces repeats
_ALWAYS = 8 << 20  # bytes beside which cutting costs nothing
_MAX_SAMPLES = 256  # at the bound all are forgotten
_FEW = 16  # items of a container that is looked into
_MAX_DEPTH = 2  # of such containers
_CONTAINERS = frozenset({tuple, list, dict})

Opened = tuple[bytes | memoryview, list[Any]]  # a piece's part of the pickle, and its buffers


class Cutter:
    """Decides whether the arguments of one function are cut. That takes time, so it stops while no piece repeats."""

    def __init__(self) -> None:
        self.credit = _PATIENCE  # the number of calls that are still to be cut
        self._uncut = 0  # counts the large calls that were not
        self._magnitudes: set[int] = set()  # of the sizes of large calls so far
        self._samples: set[int] = set()  # hashes of recent pieces

    def encode(self, whole: Any, values: list[Any]) -> list[Encoded]:
        """Encode `whole`, which has the arguments `values`, in one or more pieces."""
        large = _possibly_large(values) if self.credit > 0 else []
        self.credit -= 1
        if not large or (len(values) == 1 and large[0] is values[0]):
            encoded = _values.encode(whole)
            self.note_uncut(encoded[2])
            return [encoded]
        pieces = _cut(whole, large)
        samples = {_sample(piece) for piece in pieces if piece[2] > SMALL}
        if samples & self._samples or any(piece[2] > _ALWAYS for piece in pieces):
            self.credit = _PATIENCE
        if len(self._samples) > _MAX_SAMPLES:
            self._samples = set()
        self._samples |= samples
        return pieces

    def note_uncut(self, size: int) -> None:
        """Begin to cut again if a call has a new order of size, and now and then for two calls."""
        if size <= SMALL:
            return
        self._uncut += 1
        if size > _ALWAYS or size.bit_length() not in self._magnitudes:
            self._magnitudes.add(size.bit_length())
            self.credit = _PATIENCE
        elif self._uncut % _PATIENCE == 0:
            self.credit = max(self.credit, 2)


def _sample(piece: Encoded) -> int:
    """Return a hash that equal pieces share. Whether they are equal is for the peer to find."""
    longest = max(piece[1], key=len)
    return hash((piece[2], bytes(longest[:256]), bytes(longest[:: len(longest) // 64 + 1])))


def _possibly_large(values: Collection[Any], depth: int = 0) -> list[Any]:
    """List the values that may be worth a piece. Of a small container with just one such item, that item is listed."""
    found = []
    for value in values:
        cls = type(value)
        if cls in SCALARS:
            if (cls is bytes or cls is str) and len(value) > SMALL:
                found.append(value)
        elif cls in _CONTAINERS and len(value) <= _FEW and depth < _MAX_DEPTH:
            inner = _possibly_large(value.values() if cls is dict else value, depth + 1)
            found += inner if len(inner) < 2 else [value]
        elif cls is not ObjectRef and not (_is_array(value) and value.nbytes <= SMALL):
            found.append(value)
    return found


def _is_array(value: Any) -> bool:
    cls = type(value)
    return cls.__name__ == "ndarray" and cls.__module__ == "numpy" and not value.dtype.hasobject


def _rank(value: Any) -> tuple[int, int]:
    """Order the pieces. Their bytes depend on how many objects came before, so short lists, which vary, come last."""
    if type(value) in _CONTAINERS:
        return 2, -len(value)
    return (0, 0) if _is_array(value) else (1, 0)


def _cut(whole: Any, large: list[Any]) -> list[Encoded]:
    """Encode a value with a piece for each of the `large` ones inside it. If it is small after all, it is one piece."""
    chunks: list[bytes] = []
    buffers: list[pickle.PickleBuffer] = []
    kind = pickle.Pickler if _values.is_plain(whole) else _values.Pickler
    pickler = kind(SimpleNamespace(write=chunks.append), 5, buffer_callback=buffers.append)
    pieces: list[Encoded] = []
    refs: list[ObjectRef[Any]] = []
    for value in (*sorted(large, key=_rank)[:_MAX_PIECES], whole):
        first_chunk, first_buffer = len(chunks), len(buffers)
        refs += _values.dump(pickler, value)
        if value is not whole:
            chunks[-1] = chunks[-1].removesuffix(pickle.STOP) + pickle.POP
        pieces.append(_piece(chunks[first_chunk:], buffers[first_buffer:], refs if value is whole else []))
    if sum(piece[2] for piece in pieces) <= SMALL:
        return [_piece(chunks, buffers, refs)]
    return pieces


def _piece(chunks: list[bytes], buffers: list[pickle.PickleBuffer], refs: list[ObjectRef[Any]]) -> Encoded:
    if buffers:
        return BUFFERS, *_values.with_buffers(chunks, buffers), refs
    return PICKLE, list(chunks), sum(map(len, chunks)), refs


def open_piece(form: int, data: bytes | memoryview, in_place: bool = False) -> Opened:
    """Prepare a piece for `decode`. The parameters are those of `_values.decode`."""
    return _values.split_buffers(data, in_place) if form == BUFFERS else (data, [])


def decode(pieces: list[Opened]) -> Any:
    """Decode the value that a `Cutter` has cut."""
    buffers = [buffer for _, some in pieces for buffer in some]
    return _values.unpickled(_Reader([data for data, _ in pieces]), buffers, pickle.load)


class _Reader:
    """Reads pieces as one file, without joining them. No frame or opcode of the pickle spans two."""

    def __init__(self, pieces: list[bytes | memoryview]) -> None:
        self._pieces = iter(pieces)
        self._rest = memoryview(b"")

    def _take(self, size: int) -> memoryview:
        rest = self._rest or memoryview(next(self._pieces, b""))
        self._rest = rest[size:]
        return rest[:size]

    def read(self, size: int) -> bytes:
        return bytes(self._take(size))

    def readinto(self, into: memoryview) -> int:
        data = self._take(len(into))
        into[: len(data)] = data
        return len(data)

    def readline(self) -> bytes:
        raise pickle.UnpicklingError("the arguments of a call have an opcode of a text protocol")
