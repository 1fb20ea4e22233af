"""Encodes a result that later runs of the program will read from the cache.

A class of a script travels by value, with an ID that is new in each run. A later run would take the class in such a
result for another one than its own, and `isinstance` and `==` would fail. So these results name the class. They have
its definition too, for a process that lacks the class.
"""

from __future__ import annotations

import io
import os
import pickle
import sys
from typing import Any

from raygo._objects import _reducers, _values

_HEAP_TYPE = 1 << 9  # in the __flags__ of a class that was made at run time
_MARK = b"cached"  # follows the pickle of a cached result
_MAX_SCANNED = 100 << 10  # bytes of a pickle
_UNSTEADY_OPCODES = ("ADDITEMS", "FROZENSET")
_UNSTEADY_CALLS = ("_make_skeleton_class", "_make_skeleton_enum")

# A worker with this variable notes the files that any task reads, since a cached call may use what that has loaded.
WATCH_FILES = "RAYGO_WATCH_FILES"
# What this process adds to the variables of its tasks. It has WATCH_FILES once a function with a version is defined.
variables = {WATCH_FILES: "1"} if WATCH_FILES in os.environ else {}


def is_of_script(cls: type) -> bool:
    """Say whether a class is pickled by value, because other processes cannot import it."""
    return bool(cls.__flags__ & _HEAP_TYPE) and not _reducers.has_name(cls)


class _Pickler(_values.Pickler):
    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, type) and is_of_script(value) and value not in _reducers.from_cache:
            definition, refs = _values.pickled(value)
            if not refs:
                return find_class, (value.__module__, _reducers.full_name(value), _outline(value), definition)
        return super().reducer_override(value)


def encode(value: Any) -> _values.Encoded:
    """Encode a value as `_values.encode` does."""
    if _values.is_plain(value):
        return _values.encode(value)
    file = io.BytesIO()
    buffers: list[pickle.PickleBuffer] = []
    refs = _values.dump(_Pickler(file, 5, buffers.append), value)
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


def _outline(cls: type) -> list[str]:
    """List the fields of a class. One with other fields could not hold the instances of this one."""
    for attribute in ("__dataclass_fields__", "_fields", "__members__", "__slots__"):
        if fields := getattr(cls, attribute, None):
            return [str(name) for name in fields]
    return []


def find_class(module: str, name: str, outline: list[str], definition: bytes) -> Any:
    """Return this process's class of that name, or else unpickle the definition.

    Results on disk call this function, so its name, its module and its parameters must stay.
    """
    for cls in _namesakes(module, name):
        if isinstance(cls, type) and _outline(cls) == outline:
            return cls
    cls = pickle.loads(definition)
    if cls not in _reducers.sent():  # so that it becomes the script's own class again, if it is passed on there
        _reducers.from_cache[cls] = find_class, (module, name, outline, definition)
    return cls


def _namesakes(module: str, name: str) -> list[Any]:
    """List the classes that a name may stand for here, the likeliest first."""
    found: Any = sys.modules.get(module)
    for part in name.split("."):
        found = getattr(found, "__dict__", {}).get(part)
    # A class inside a function has no path. If that function has made several, none is surely the right one.
    local = _named(_reducers.sent(), module, name)
    received = _reducers.received_by_path.get((module, name))
    if "<locals>" in name and " as " not in name:
        passed = [cls for cls in _named(_reducers.copies(), module, name) if cls not in _reducers.from_cache]
        received = passed[0] if len(passed) == 1 else None
    return [found, *(local if len(local) == 1 else ()), received]


def _named(classes: list[type], module: str, name: str) -> list[type]:
    last = name.partition(" as ")[0].rpartition(".")[2]
    return [
        cls for cls in classes if (cls.__name__, cls.__module__) == (last, module) and _reducers.full_name(cls) == name
    ]
