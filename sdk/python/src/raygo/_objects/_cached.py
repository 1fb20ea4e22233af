"""Encodes a result that later runs of the program will read from the cache.

A class of a script travels by value, with an ID that is new in each run. A later run would take the class in such a
result for another one than its own, and `isinstance` and `==` would fail. So these results have the class's name for
an ID: see `_class_names`.
"""

from __future__ import annotations

import io
import pickle
import sys
import types
from typing import Any

from raygo._objects import _class_names, _reducers, _values
from raygo._objects._refs import ObjectRef

_HEAP_TYPE = 1 << 9  # in the __flags__ of a class that was made at run time
_MARK = b"cached"  # follows the pickle of a cached result
_MAX_SCANNED = 100 << 10  # bytes of a pickle
_UNSTEADY_OPCODES = ("ADDITEMS", "FROZENSET")
_UNSTEADY_CALLS = ("_make_skeleton_class", "_make_skeleton_enum")

# CachedVariable of internal/ipc.
VARIABLE = "RAYGO_CACHED"
# The paths in the values that `encode` has met. Its reader empties this.
paths: list[str] = []
# A class of another process that `encode` has met, and that no later run could find. Its reader empties this.
unnamed: list[str] = []


def is_of_script(cls: type) -> bool:
    """Say whether a class is pickled by value, because other processes cannot import it."""
    return bool(cls.__flags__ & _HEAP_TYPE) and not _reducers.has_name(cls)


def _is_made_by_call(cls: type) -> bool:
    """Say whether a function has made a class that no global holds. Each run's workers make a module's class again."""
    name = _reducers.full_name(cls)
    return "<locals>" in name and " as " not in name


def is_path_class(cls: object) -> bool:
    """Say whether something is `Path` or a class like it. Workers start faster without importing that."""
    return isinstance(cls, type) and issubclass(cls, getattr(sys.modules.get("pathlib"), "PurePath", ()))


def paths_in(value: Any) -> list[str]:
    """List the `Path` objects in a value, at any depth, but not those that only its functions and classes have."""
    finder = _PathFinder()
    _values.dump(finder, value)
    return sorted(finder.found)


class _PathFinder(_values.Pickler):
    """Visits all that a pickle would have, and writes nothing."""

    def __init__(self) -> None:
        super().__init__(types.SimpleNamespace(write=id), 5, lambda _buffer: None)
        self.found: set[str] = set()

    def reducer_override(self, value: Any) -> Any:
        if is_path_class(type(value)):
            self.found.add(str(value))
        elif value is tuple or not issubclass(type(value), (type, types.FunctionType, ObjectRef)):
            return super().reducer_override(value)
        return tuple, ()


class _Pickler(_values.Pickler):
    has_path = False

    def reducer_override(self, value: Any) -> Any:
        if is_path_class(value):
            self.has_path = True
        reduced = super().reducer_override(value)
        if not isinstance(value, type) or reduced is NotImplemented or len(reduced) < 6:
            return reduced
        name = _class_names.of(value)
        if _class_names.is_lost_to_later_runs(value):
            unnamed[:] = [value.__name__]
        elif _is_made_by_call(value):
            _class_names.keep_id(value)
        make, (*definition, id, extra), *rest = reduced
        is_named = name not in ("", _class_names.UNKNOWN)
        return make, (*definition, name if is_named else id.removesuffix(name), extra), *rest


def encode(value: Any) -> _values.Encoded:
    """Encode a value as `_values.encode` does."""
    if _values.is_plain(value):
        return _values.encode(value)
    file = io.BytesIO()
    buffers: list[pickle.PickleBuffer] = []
    pickler = _Pickler(file, 5, buffers.append)
    refs = _values.dump(pickler, value)
    if pickler.has_path:
        paths.extend(paths_in(value))
    data = file.getvalue() + _MARK
    if not buffers:
        return _values.PICKLE, [data], len(data), refs
    return _values.BUFFERS, *_values.with_buffers([data], buffers), refs


def may_differ_between_runs(form: int, data: bytes) -> bool:
    """Say whether an encoded value has a set or a class of a script, and is not a cached result itself."""
    if form == _values.BUFFERS:
        data = bytes(_values.split_buffers(data, in_place=True)[0])
    if form not in (_values.PICKLE, _values.BUFFERS) or data.endswith(_MARK) or len(data) > _MAX_SCANNED:
        return False
    import pickletools  # workers start faster without it

    return any(op.name in _UNSTEADY_OPCODES or text in _UNSTEADY_CALLS for op, text, _ in pickletools.genops(data))


def find_class(module: str, name: str, outline: list[str], definition: bytes) -> Any:
    """Return this process's class of a name, or else unpickle its definition.

    The results and checkpoints of raygo 0.6.0 call this function, so its name, its module and its parameters must stay.
    """
    at_path: Any = sys.modules.get(module)
    for part in name.split("."):
        at_path = getattr(at_path, "__dict__", {}).get(part)
    for cls in (at_path, _reducers.received.get(f"{module}.{name}")):
        if isinstance(cls, type) and _class_names.fields(cls) == outline:
            return cls
    return pickle.loads(definition)
