"""Makes one class of a script's class and its copy in a cached result, whichever reaches a process first.

cloudpickle tells the classes of a script apart by IDs, which are new in each run.
"""

from __future__ import annotations

import contextlib
import contextvars
import functools
import pickle
import sys
import weakref
from collections.abc import Callable
from typing import Any, NamedTuple

import cloudpickle

from raygo._objects import _marks, _reducers

# The classes that only cached results have brought so far.
_unclaimed: weakref.WeakSet[type] = weakref.WeakSet()
# While `load` runs, this holds the sparing of the classes that it has found here.
_loading: contextvars.ContextVar[contextlib.ExitStack | None] = contextvars.ContextVar("raygo_loading", default=None)


class About(NamedTuple):
    """What the pickle of a class says of it: see `_reducers.by_value`. Results on disk have these fields."""

    module: str
    name: str  # see `_reducers.full_name`
    fields: list[str]
    marks: str


def find(about: About) -> Any:
    """Return this process's class for one of another run, or None if there is no certain one."""
    path = about.name.partition(" as ")[0]
    found: Any = sys.modules.get(about.module)
    for part in path.split("."):
        found = getattr(found, "__dict__", {}).get(part)
    at_path: list[Any] = [found, _reducers.received_by_path.get((about.module, path))]
    at_path = [cls for cls in at_path if _fits(cls, path, about)]
    others = [cls for cls in (*_reducers.sent(), *_reducers.copies()) if _fits(cls, path, about)]
    if "<locals>" in path or path != about.name:  # One function or call may have made many classes.
        equal = {cls for cls in others if _marks.of(cls) == about.marks and about.marks not in ("", _marks.UNKNOWN)}
        # They all behave alike, and the program most likely means the latest.
        return next((cls for cls in reversed(list(_marks.known)) if cls in equal), None)
    # A loop may have defined it several times. But a driver keeps those, so its class has only changed an attribute.
    same = [cls for cls in (*at_path, *others) if about.marks in ("", _marks.of(cls))]
    return next(iter(same + [cls for cls in at_path if not _is_marked_copy(cls)]), None)


def _is_marked_copy(cls: type) -> bool:
    return is_from_cache(cls) or (bool(_marks.known.get(cls)) and cls in _reducers.copies())


def _fits(cls: Any, path: str, about: About) -> bool:
    if not isinstance(cls, type) or cls.__name__.lower() != path.rpartition(".")[2].lower():
        return False
    is_namesake = (cls.__module__, _reducers.full_name(cls).partition(" as ")[0]) == (about.module, path)
    return is_namesake and _marks.fields(cls) == about.fields


def load(definition: bytes) -> Any:
    """Unpickle a class of an earlier run. For each class that it refers to, take this process's if there is one."""
    watch_arrivals()
    with contextlib.ExitStack() as stack:
        stack.callback(_loading.reset, _loading.set(stack))
        return pickle.loads(definition)


def is_from_cache(cls: Any) -> bool:
    """Say whether only cached results have brought a class."""
    return cls in _unclaimed or cls in _reducers.from_cache


@functools.cache
def watch_arrivals() -> None:
    """Have cloudpickle ask `_arrive` for each class. Processes without cached classes leave it as it is."""
    module = cloudpickle.cloudpickle
    module._make_skeleton_class = _watched(module._make_skeleton_class)
    module._make_skeleton_enum = _watched(module._make_skeleton_enum)


def _watched(make: Callable[..., Any]) -> Callable[..., Any]:
    return functools.wraps(make)(lambda *args: _arrive(make, args))


def _arrive(make: Callable[..., Any], args: tuple[Any, ...]) -> Any:
    tracking_id, extra = args[-2:]  # see `_reducers.by_value`
    if tracking_id in cloudpickle.cloudpickle._DYNAMIC_CLASS_TRACKER_BY_ID:
        return make(*args)
    about = About(*extra[_marks.ABOUT]) if extra else None
    found, loading = find(about) if about else None, _loading.get()
    if loading and found is not None and not (is_from_cache(found) and "<locals>" in _reducers.full_name(found)):
        # A copy takes the attributes that come with an instance, as ever, unless it may have newer code.
        is_same_code = about is not None and about.marks not in ("", _marks.UNKNOWN) and about.marks == _marks.of(found)
        if not is_same_code or found not in _reducers.copies():
            loading.enter_context(_reducers.sparing([found]))
        return found
    if loading:
        cls = make(*args)
        _unclaimed.add(cls)
        return cls
    if found is None or not is_from_cache(found):
        return make(*args)
    _unclaimed.discard(found)
    _reducers.from_cache.pop(found, None)
    return cloudpickle.cloudpickle._lookup_class_or_track(tracking_id, found)
