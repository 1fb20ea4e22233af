"""Names the classes that travel by value, so that a cached result finds them again in a later run.

cloudpickle tells such classes apart by IDs, which are new in each run. raygo's pickles add a *name* to the ID, which
every run of the script gives alike, and to one class only. A cached result has only the names, and the key of its call
has them too. So if a result is reused, each name stands for a class with the content that the call has had.
"""

from __future__ import annotations

import contextvars
import enum
import inspect
import sys
import weakref
import zlib
from collections import Counter
from collections.abc import Callable
from typing import Any

from cloudpickle import cloudpickle

# This begins each name. Alone, it is the name of a class that no later run could find.
UNKNOWN = "|"
_MAX_NAMES = 1 << 16
_MAX_TWINS = 16  # classes that equal an earlier one. A definition that has made more is not worth hashing again.

# A worker names no classes, since the tasks that it runs differ between runs.
is_worker = False
job = ""  # the ID of this process's job, while it has one
# This hashes a class, or returns "" if it cannot. It is set once a function has a version, as other programs need none.
digest: Callable[[type], str] | None = None

_names: weakref.WeakKeyDictionary[type, str] = weakref.WeakKeyDictionary()
# The class of each name: this process's own, or else the latest copy.
_classes: weakref.WeakValueDictionary[str, type] = weakref.WeakValueDictionary()
# The names that this process has given, each with the number of the notebook's cell that was running.
_given: dict[str, int] = {}
_twins: Counter[str] = Counter()  # by the names of `_given`, without their digests
# The classes that cached results have, and those of them that no other pickle has brought so far.
_in_results: weakref.WeakSet[type] = weakref.WeakSet()
_unclaimed: weakref.WeakSet[type] = weakref.WeakSet()
# The classes that pickles have brought with the name UNKNOWN, also if this process has defined them.
_arrived_unknown: weakref.WeakSet[type] = weakref.WeakSet()
# The classes that a worker's running call was the first to pickle. The worker empties this before each call.
of_this_call: weakref.WeakSet[type] = weakref.WeakSet()
_is_hashing = contextvars.ContextVar("raygo_is_hashing", default=False)

_track = cloudpickle._lookup_class_or_track
_id_by_class = cloudpickle._DYNAMIC_CLASS_TRACKER_BY_CLASS
_class_by_id = cloudpickle._DYNAMIC_CLASS_TRACKER_BY_ID


def of(cls: type) -> str:
    """Return the name of a class that travels by value. It is "" if a cached result may keep the class's ID."""
    if cls not in _names:
        _names.setdefault(cls, _new_name(cls))
    return _names[cls]


def for_pickle(cls: type, id: str) -> str:
    """Return what stands in a pickle for the ID of a class."""
    return of(cls) if cls in _unclaimed else id + of(cls)


def for_key(cls: type) -> str:
    """Return what a cached result would have of a class: its name, or the ID that it has had in a stored pickle."""
    return of(cls) or ("" if _is_row(cls) else _id_by_class.get(cls, ""))


def is_lost_to_later_runs(cls: type) -> bool:
    """Say whether the program has a class from elsewhere than the running call, and a later run would have another."""
    return cls in _arrived_unknown and cls not in of_this_call


def keep_id(cls: type) -> None:
    """Have a class of the running call go by its ID from now on, as it will where a later run reads that result."""
    if cls in of_this_call:
        _names[cls] = ""


def fields(cls: Any) -> list[str]:
    """List the fields of a class. One with other fields could not hold the instances of this one."""
    if isinstance(cls, enum.EnumMeta):
        return list(cls.__members__)
    for attribute in ("__dataclass_fields__", "_fields", "__slots__"):
        names = inspect.getattr_static(cls, attribute, None)
        if type(names) in (dict, list, tuple) and names:
            return [str(name) for name in names]
    return []


def _is_row(cls: type) -> bool:
    """Say whether it is a library's tuple, whose class nobody compares. pandas' `itertuples` makes one each time."""
    if not issubclass(cls, tuple) or cls.__module__ == "__main__":  # In a worker, that module is raygo's.
        return False
    return "-packages/" in str(getattr(sys.modules.get(cls.__module__), "__file__", ""))


def _new_name(cls: type) -> str:
    if _is_row(cls):
        return ""
    if is_worker:
        of_this_call.add(cls)
        return UNKNOWN
    outline = zlib.crc32(" ".join(fields(cls)).encode(errors="backslashreplace"))
    definition = f"{UNKNOWN}{cls.__module__}.{cls.__qualname__}:{outline:08x}:"
    if len(_given) >= _MAX_NAMES or _twins[definition] >= _MAX_TWINS:
        return UNKNOWN
    if digest is None and definition in _given:  # Only their order tells such classes apart.
        _twins[definition] += 1
        definition += f"{_twins[definition]}:"
    name = definition + _digest(cls)
    cell = len(cells) if type(cells := vars(sys.modules["__main__"]).get("_ih")) is list else 0
    takes_over = _given.get(name, cell) != cell and _is_redefinition(cls, name)
    with cloudpickle._DYNAMIC_CLASS_TRACKER_LOCK:
        if cls in _names:  # Another thread was first.
            return _names[cls]
        if name in _given and not takes_over:
            _twins[definition] += 1
            return UNKNOWN
        if (former := _classes.get(name)) and takes_over:
            _names[former] = UNKNOWN
        _given[name], _classes[name], _names[cls] = cell, cls, name
    return name


def _is_redefinition(cls: type, name: str) -> bool:
    """Say whether a class stands in the place of the one that has this name, and equals it, as if a cell ran again."""
    at_path: Any = sys.modules.get(cls.__module__)
    for part in cls.__qualname__.split("."):
        at_path = getattr(at_path, "__dict__", {}).get(part)
    former, content = _classes.get(name), _digest_in(name)
    return at_path is cls and bool(content) and (former is None or _digest(former) == content)


def _digest_in(name: str) -> str:
    return name.rpartition(":")[2]


def _digest(cls: type) -> str:
    if digest is None or _is_hashing.get():  # An object that the class leads to may pickle it.
        return ""
    token = _is_hashing.set(True)
    try:
        return digest(cls)
    finally:
        _is_hashing.reset(token)


def for_plain_pickle(cls: type) -> dict[str, str]:
    """Return what plain cloudpickle says of a class beside its ID. It may write a file, so the name is for one job."""
    if not job:  # No process could tell that the pickle is of this run. So cached results have the ID too.
        _names.setdefault(cls, "")
        return {"job": "", "name": ""}
    return {"job": job, "name": _names.get(cls, "") if is_worker else of(cls)}


def in_plain_pickle(id: str | None, said: dict[str, str] | None) -> str | None:
    """Return what `class_for` takes. `said` is what `for_plain_pickle` has returned, if it was called."""
    return id + said["name"] if id and said and said["job"] == job else id


def class_for(id_and_name: str | None, new: Any) -> Any:
    """Return this process's class for the one in a pickle. That is `new` if it has none, which may be None."""
    id, mark, rest = (id_and_name or "").partition(UNKNOWN)
    name = mark + rest
    if not name:
        cls = _class_by_id.get(id) if new is None else _track(id_and_name, new)
        if id and cls is new and isinstance(cls, type):  # as from a file or a result, whose ID is the same in each run
            _names[cls] = ""
        return cls
    with cloudpickle._DYNAMIC_CLASS_TRACKER_LOCK:
        cls = _by_id(id, name, new) if id else _by_name(name, new)
    if cls is not None and name == UNKNOWN:
        _arrived_unknown.add(cls)
    return cls


def _by_name(name: str, new: type | None) -> type | None:
    cls = _classes.get(name, new)
    if cls is None:
        return None
    if cls is new:
        _classes[name], _names[cls] = cls, name
        _unclaimed.add(cls)
    _in_results.add(cls)
    return cls


def _by_id(id: str, name: str, new: type | None) -> type | None:
    known: type | None = _class_by_id.get(id)
    if known is not None and (_names.get(known) != "" or name == UNKNOWN):
        return known
    if known is not None:  # Plain cloudpickle has brought it first, which has no names.
        new = known
    cls = _classes.get(name)
    # A cached result does not say which run's class it means. So the one that it has got stands for all equal ones.
    if known is not None or cls is None or not (cls in _unclaimed or (cls in _in_results and _digest_in(name))):
        if new is None:
            return None
        if name != UNKNOWN and (cls is None or name not in _given):
            _classes[name] = new
        cls = new
    if cls is new or cls in _unclaimed:
        _unclaimed.discard(cls)
        _id_by_class[cls], _names[cls] = id, name
    _class_by_id[id] = cls
    return cls


cloudpickle._lookup_class_or_track = class_for
