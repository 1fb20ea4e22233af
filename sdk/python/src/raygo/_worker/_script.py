"""Lets plain pickle find the functions and classes of the driver's script in a worker.

They have come by value, yet say that they are in `__main__`. A forked `multiprocessing.Pool`, and
`pickle.dump` of an instance, look for them there.
"""

from __future__ import annotations

import os
import sys
import threading
from collections.abc import Iterator, Mapping
from types import FunctionType, SimpleNamespace
from typing import Any

from raygo._objects import _reducers, _sentinels

# A process that one of these starts has neither the script nor its functions. A pool would wait for it for ever.
_UNFORKED = {"multiprocessing.popen_spawn_posix", "multiprocessing.popen_forkserver"}


_at_fork: dict[str, Any] = {}  # a child has only the thread that forked it, which may not be the task's


def install() -> None:
    """Have `__main__` answer for the script."""
    names = vars(sys.modules["__main__"])
    names.pop("main", None)  # that of _boot.py
    names["__getattr__"] = _find
    os.register_at_fork(before=lambda: _at_fork.update(_in_sight()), after_in_parent=_at_fork.clear)


def _find(name: str) -> Any:
    if not name.startswith("__") and _UNFORKED.isdisjoint(sys.modules):
        found = _reducers.received.get(f"__main__.{name}") or _in_sight().get(name) or _at_fork.get(name)
        found = found or _sentinels.copies.get(("__main__", name))
        found = found or _holder_of_nested(name)
        if found:
            return found
    raise AttributeError(f"module '__main__' has no attribute {name!r}")


def _holder_of_nested(path: str) -> Any:
    """Stand in for a class of the script of which only nested classes have come."""
    prefix, received = f"__main__.{path}.", dict(_reducers.received)
    inner = {name.removeprefix(prefix).partition(".")[0] for name in received if name.startswith(prefix)}
    found = {name: received.get(prefix + name) or _holder_of_nested(f"{path}.{name}") for name in inner}
    return SimpleNamespace(**found) if found else None


def _in_sight() -> dict[str, Any]:
    """Find the script's functions that the task can name. A pool pickles in a thread of its own meanwhile."""
    found: dict[str, Any] = {}
    for scope in _scopes():
        for value in list(scope.values()):
            if type(value) in (FunctionType, _reducers.CACHED) and value.__module__ == "__main__":
                found.setdefault(value.__qualname__, value)
    return found


def _scopes() -> Iterator[Mapping[str, Any]]:
    """Yield the variables of the script's code that runs, the main thread's first, and then those of its classes."""
    frames = sys._current_frames()
    for frame in (frames.pop(threading.main_thread().ident or 0, None), *frames.values()):
        while frame:
            if frame.f_globals.get("__name__") == "__main__":
                yield from (frame.f_locals, frame.f_globals)
            frame = frame.f_back
    for cls in list(_reducers.received.values()):  # a method that awaits is on no thread's stack
        yield from (method.__globals__ for method in list(vars(cls).values()) if type(method) is FunctionType)
