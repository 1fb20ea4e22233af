"""Gives each class that travels by value an ID with which a cached result finds it again in a later run.

cloudpickle tells such classes apart by IDs, which are new in each run. The driver adds a *name* to the IDs of its own
classes, which every run of the script gives alike. A cached result has only those names, and the key of its call has
them too. So if a result is reused, each name stands for a class with the content that the call has had.
"""

from __future__ import annotations

import contextvars
import enum
import inspect
import itertools
import sys
import uuid
import weakref
import zlib
from collections.abc import Callable, Iterator
from typing import Any

from cloudpickle import cloudpickle

_NAME = "|"  # in an ID, this begins the name
_MAX_NAMES = 1 << 16  # A class beyond them has none, so results with it are not cached.

_id_by_class = cloudpickle._DYNAMIC_CLASS_TRACKER_BY_CLASS
_class_by_id = cloudpickle._DYNAMIC_CLASS_TRACKER_BY_ID
_track = cloudpickle._lookup_class_or_track

# A worker names no classes, since the tasks that it runs differ between runs.
is_worker = False
# This hashes a class, or returns "" if it cannot. It is set once a function has a version, as other programs need none.
digest: Callable[[type], str] | None = None
# This proposes the beginnings of an ID for a class, until one is free.
stems: Callable[[Any], Iterator[str]]

# How many classes of this process are alike in all that a name says of them, and the ID of the latest.
_alike: dict[str, tuple[int, str]] = {}
# The class of each name: this process's own, or else the latest copy.
_named: weakref.WeakValueDictionary[str, type] = weakref.WeakValueDictionary()
_own: weakref.WeakSet[type] = weakref.WeakSet()
# The classes that cached results have. Nothing says which run's class those mean, so one stands for all of its name.
_in_results: weakref.WeakSet[type] = weakref.WeakSet()
_is_hashing = contextvars.ContextVar("raygo_is_hashing", default=False)


def random_stems(_cls: Any) -> Iterator[str]:
    """Propose what cloudpickle would."""
    return (uuid.uuid4().hex for _ in itertools.count())


def name_of(cls: type) -> str:
    """Return the name of a class that travels by value, or "" if no driver has defined it. A name is a valid ID."""
    return _name_in(_id_of(cls))


def fields(cls: Any) -> list[str]:
    """List the fields of a class. One with other fields could not hold the instances of this one."""
    if isinstance(cls, enum.EnumMeta):
        return list(cls.__members__)
    for attribute in ("__dataclass_fields__", "_fields", "__slots__"):
        names = inspect.getattr_static(cls, attribute, None)
        if type(names) in (dict, list, tuple) and names:
            return [str(name) for name in names]
    return []


def _name_in(id: str) -> str:
    return "".join(id.partition(_NAME)[1:])


def _id_of(cls: Any) -> str:
    """Return the ID of a class or a TypeVar, and make one if it has none."""
    if cls not in _id_by_class:
        is_named = isinstance(cls, type) and not is_worker and len(_alike) < _MAX_NAMES
        content = _digest(cls) if is_named else ""
        with cloudpickle._DYNAMIC_CLASS_TRACKER_LOCK:
            if cls not in _id_by_class:
                id = _new_named_id(cls, content) if is_named else _new_id(cls, "")
                _id_by_class[cls], _class_by_id[id] = id, cls
    return str(_id_by_class[cls])


def _digest(cls: type) -> str:
    if digest is None or _is_hashing.get():  # An object that the class leads to may pickle it.
        return ""
    token = _is_hashing.set(True)
    try:
        return digest(cls)
    finally:
        _is_hashing.reset(token)


def _new_id(cls: Any, name: str) -> str:
    return next(stem + name for stem in stems(cls) if stem + name not in _class_by_id)


def _new_named_id(cls: type, content: str) -> str:
    outline = zlib.crc32(" ".join(fields(cls)).encode(errors="backslashreplace"))
    kind = f"{_NAME}{cls.__module__}.{cls.__qualname__}:{outline:08x}:{content}"
    count, id = _alike.get(kind, (0, ""))
    # A notebook that runs a cell again means the same class. A loop or a function means another.
    is_repeated = id and content and "<locals>" not in kind and not hasattr(sys.modules["__main__"], "__file__")
    if not is_repeated:
        id = _new_id(cls, f"{kind}#{count}")
        _alike[kind] = count + 1, id
    _named[_name_in(id)] = cls
    _own.add(cls)
    return id


def _class_of(id: str | None, new: Any) -> Any:
    """Return this process's class for the ID in a pickle. That is `new` if it has none."""
    name = _name_in(id or "")
    if not name or (id != name and id in _class_by_id):
        return _track(id, new)
    with cloudpickle._DYNAMIC_CLASS_TRACKER_LOCK:
        cls = _named.get(name)
        if cls is None or (id != name and cls not in _in_results):
            _id_by_class[new] = id
            if cls not in _own:
                _named[name] = new
            cls = new
        if id == name:
            _in_results.add(cls)
        else:
            _class_by_id[id] = cls
            if _id_by_class[cls] == name:  # Only cached results have brought it so far.
                _id_by_class[cls] = id
    return cls


stems = random_stems
cloudpickle._get_or_create_tracker_id = _id_of
cloudpickle._lookup_class_or_track = _class_of
