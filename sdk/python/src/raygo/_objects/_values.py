"""Turns values into bytes and back.

None, bool, int, float, str and bytes have the formats that Go reads. All else is pickled. If a
value offers buffers (PEP 574), as numpy, Arrow and pandas do, they follow the pickle:

    count uint32, count * size uint64, then the pickle and each buffer at a multiple of 64

Unpickling such a value gives read-only arrays that point into those bytes.
"""

from __future__ import annotations

import dataclasses
import io
import itertools
import pickle
import struct
import sys
from collections import ChainMap
from collections.abc import Callable
from types import CodeType, FunctionType
from typing import Any, TypeVar

import cloudpickle

from raygo._objects import _annotations, _classes, _lazy_imports, _reducers, _repeatable
from raygo._objects._refs import ObjectRef, pickling
from raygo._protocol import _cbor, _failures
from raygo._protocol._arena import ALIGNMENT, aligned
from raygo._protocol._wire import U32

T = TypeVar("T")

CBOR, RAW, PICKLE, BUFFERS, GO = range(5)  # formats
SCALARS = _reducers.SCALARS

# The format, the bytes in parts, their size in all, and the refs inside the value.
Encoded = tuple[int, list[bytes | memoryview], int, list[ObjectRef[Any]]]

# What precedes the data of an encoded array, by its layout. The pieces of a shuffle mostly share one, and pickling
# it takes longer than copying a piece.
_heads: dict[tuple[Any, ...], bytes] = {}
_MAX_HEADS = 256
_CONTAINERS = frozenset({tuple, list, dict})
_MAX_PLAIN = 32  # items that `is_plain` looks at
_FOREIGN_DTYPE = 2  # the `isbuiltin` of a type that another package has added to numpy


def _reduce_code(code: CodeType) -> tuple[Any, ...]:
    """Keep the name of the code's file, for tracebacks. Some versions of cloudpickle drop it."""
    file = _repeatable.path(code.co_filename)
    _failures.sources.add(file)
    if file != code.co_filename:
        code = code.replace(co_filename=file)
    make, args = cloudpickle.Pickler.dispatch_table[CodeType](code)
    return make, tuple(file if isinstance(a, str) and a == "<dynamic-code>" else a for a in args)


class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
    """cloudpickle, with the rules of `_reducers`."""

    dispatch_table = ChainMap({CodeType: _reduce_code}, *cloudpickle.Pickler.dispatch_table.maps)

    classes: _classes.Writer | None = None  # Most pickles need none.

    def _dynamic_function_reduce(self, function: FunctionType) -> Any:
        if _lazy_imports.TYPE:
            _lazy_imports.resolve_for(function)
        function = _annotations.evaluated(function)
        make, (*definition, empty), *rest = super()._dynamic_function_reduce(function)
        if _lazy_imports.TYPE:
            submodules = rest[0][1].get("_cloudpickle_submodules", [])
            submodules[:] = itertools.filterfalse(_lazy_imports.is_hidden, submodules)
        # Functions that share a variable of a closure go on sharing it, as cloudpickle has them share their globals.
        cells = zip(function.__closure__ or (), empty or (), strict=True)
        shared = tuple(self.globals_ref.setdefault(id(cell), (new, cell))[0] for cell, new in cells)
        return make, (*definition, shared or None), *rest

    def reducer_override(self, value: Any) -> Any:
        """Say how a value is pickled, or return NotImplemented."""
        cls: Any = type(value)
        if cls is FunctionType:
            reduced = _reducers.of_function(value)
            return _repeatable.of_function(super().reducer_override(value)) if reduced is NotImplemented else reduced
        if issubclass(cls, type):
            _reducers.complete(value)
            reduced = super().reducer_override(value)
            if reduced is NotImplemented or len(reduced) < 6:
                return reduced
            self.classes = self.classes or _classes.Writer()
            return self.classes.of_class(value, reduced)
        if self.classes and self.classes.open and (reduced := self.classes.of_instance(value)) is not NotImplemented:
            return reduced
        reducer = _reducers.reducer_of(cls)
        return NotImplemented if reducer is None or cls in self.dispatch_table else reducer(value)


def register_serializer(cls: type[T], *, serializer: Callable[[T], Any], deserializer: Callable[[Any], T]) -> None:
    """Have this process send instances of `cls` as `serializer(instance)`.

    The receiver calls `deserializer` on that; it need not register anything.
    """
    cloudpickle.Pickler.dispatch_table[cls] = lambda value: (deserializer, (serializer(value),))


def deregister_serializer(cls: type) -> None:
    """Undo `register_serializer`, if it was called for `cls`."""
    cloudpickle.Pickler.dispatch_table.pop(cls, None)


def encode(value: Any) -> Encoded:
    """Encode a value for Python to read."""
    cls = type(value)
    if cls is bytes:
        return RAW, [value], len(value), []
    if cls in SCALARS:
        try:
            if cls is str and not value.isascii():
                value.encode()
            data = _cbor.dumps(value)
            return CBOR, [data], len(data), []
        except UnicodeEncodeError:
            pass  # pickle keeps lone surrogates
    buffers: list[pickle.PickleBuffer] = []
    layout = _layout_of(value) if cls.__name__ == "ndarray" else None
    if layout and (head := _heads.get(layout)):
        return BUFFERS, [head, pickle.PickleBuffer(value).raw()], len(head) + value.nbytes, []
    if is_plain(value):
        data = pickle.dumps(value, 5, buffer_callback=buffers.append)
        refs: list[ObjectRef[Any]] = []
    else:
        data, refs = pickled(value, buffers.append)
    if not buffers:
        return PICKLE, [data], len(data), refs
    parts, size = with_buffers([data], buffers)
    if layout:
        if len(_heads) >= _MAX_HEADS:
            _heads.clear()
        _heads[layout] = b"".join(parts[:-1])
    return BUFFERS, parts, size, refs


def with_buffers(chunks: list[bytes], buffers: list[pickle.PickleBuffer]) -> tuple[list[bytes | memoryview], int]:
    """Lay out the chunks of a pickle and its buffers in the format BUFFERS. Return the parts and their size."""
    views, size = [buffer.raw() for buffer in buffers], sum(map(len, chunks))
    head = struct.pack(f"<I{1 + len(views)}Q", 1 + len(views), size, *map(len, views))
    head += bytes(-len(head) % ALIGNMENT)
    parts: list[bytes | memoryview] = [head, *chunks]
    size += len(head)
    for view in views:
        padding = bytes(-size % ALIGNMENT)
        parts += (padding, view)
        size += len(padding) + len(view)
    return parts, size


def is_plain(value: Any) -> bool:
    """Say whether a value is a few scalars and numeric arrays in built-in containers, as most arguments are.

    `pickle` gives the same bytes for it as `Pickler`, which calls back into Python for every array.
    """
    items = [value]
    for item in items:
        cls = type(item)
        if cls in _CONTAINERS:
            if len(items) + len(item) > _MAX_PLAIN:  # this also ends a cycle
                return False
            items += item
            if cls is dict:
                items += item.values()
        elif cls not in SCALARS and not _layout_of(item):
            return False
    return True


def _layout_of(array: Any) -> tuple[Any, ...] | None:
    """Return all that the pickle of a plain numeric array depends on. Return None for any other value."""
    cls = type(array)
    if cls is not getattr(sys.modules.get("numpy"), "ndarray", None) or _has_reducer(cls):
        return None
    dtype, flags = array.dtype, array.flags
    if dtype.kind not in "biufc" or dtype.isbuiltin == _FOREIGN_DTYPE or dtype.metadata or not flags.c_contiguous:
        return None
    return dtype.str, dtype.char, array.shape, flags.writeable


def _has_reducer(cls: type) -> bool:
    """Say whether `Pickler.dispatch_table` has a class, several times as fast as a ChainMap does."""
    for table in Pickler.dispatch_table.maps:  # noqa: SIM110
        if cls in table:
            return True
    return False


def pickled(
    value: Any, on_buffer: Callable[[pickle.PickleBuffer], None] | None = None
) -> tuple[bytes, list[ObjectRef[Any]]]:
    """Pickle a value, and list the refs inside it."""
    file = io.BytesIO()
    refs = dump(Pickler(file, 5, on_buffer), value)
    return file.getvalue(), refs


def dump(pickler: pickle.Pickler, value: Any) -> list[ObjectRef[Any]]:
    """Give a value to a pickler, and list the refs inside it."""
    if state := getattr(sys.modules.get("starlette.datastructures"), "State", None):
        # Every FastAPI app has one, and its __getattr__ recurses without end while it is unpickled.
        cloudpickle.Pickler.dispatch_table.setdefault(state, lambda value: (type(value), (value._state,)))
    refs: list[ObjectRef[Any]] = []
    outer = pickling.refs  # a __reduce__ may call put
    try:
        pickling.refs = refs
        pickler.dump(value)
    finally:
        pickling.refs = outer
    return refs


def encode_plain(value: Any) -> Encoded:
    """Encode a value for Go to read. Bytes go as they are, all else as CBOR, whose types Go checks."""
    if isinstance(value, (bytes, bytearray)):
        return RAW, [memoryview(value)], len(value), []
    refs: list[ObjectRef[Any]] = []

    def convert(item: Any) -> Any:
        if isinstance(item, ObjectRef):
            refs.append(item)
            return item.binary()
        if dataclasses.is_dataclass(item):
            return {field.name: getattr(item, field.name) for field in dataclasses.fields(item)}
        if hasattr(item, "tolist"):
            return item.tolist()
        raise TypeError(f"Go cannot read a {type(item).__name__}: use numbers, text, bytes, lists, dicts or arrays")

    data = _cbor.dumps(value, convert)
    return CBOR, [data], len(data), refs


def unpickled(data: Any, buffers: list[Any] | None = None, load: Callable[..., Any] = pickle.loads) -> Any:
    """Unpickle a value. If it came from another job, the refs inside it become those of their copies."""
    outer = pickling.reads  # a __setstate__ may call get
    try:
        pickling.reads = True
        return load(data, buffers=buffers)
    finally:
        pickling.reads = outer


def decode(form: int, data: bytes | memoryview, in_place: bool = False) -> Any:
    """Decode a value. With `in_place`, its arrays point into `data`, which must be aligned."""
    if form == PICKLE:
        return unpickled(data)
    if form == CBOR:
        return _cbor.loads(bytes(data), "surrogateescape")
    if form == RAW:
        return bytes(data)
    if form == GO:
        raise ValueError(
            "only Go can read this value: give Python numbers, text, times, slices, maps and structs, and export each "
            'field that has data or tag it `cbor:"-"`'
        )
    if form != BUFFERS:
        raise ValueError(f"a value has the unknown format {form}: a newer raygo wrote it")
    return unpickled(*split_buffers(data, in_place))


def split_buffers(data: bytes | memoryview, in_place: bool) -> tuple[bytes | memoryview, list[Any]]:
    """Return the pickle and the buffers of a value in the format BUFFERS."""
    if not in_place:
        copy = aligned(len(data))
        copy[:] = data
        data = copy.toreadonly()
    (count,) = U32.unpack_from(data)
    at, pieces = 4 + 8 * count, []
    for size in struct.unpack_from(f"<{count}Q", data, 4):
        at += -at % ALIGNMENT
        pieces.append(data[at : at + size])
        at += size
    return pieces[0], pieces[1:]
