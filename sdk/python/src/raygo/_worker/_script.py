"""Lets plain pickle find the functions and classes of the driver's script in a worker.

They have come by value, yet say that they are in `__main__`. A forked `multiprocessing.Pool`, and
`pickle.dump` of an instance, look for them there.
"""

from __future__ import annotations

import os
import sys
import threading
from types import FunctionType
from typing import Any

from raygo._objects import _reducers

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
        if found:
            return found
    raise AttributeError(f"module '__main__' has no attribute {name!r}")


def _in_sight() -> dict[str, Any]:
    """Find the script's functions that the task can name. A pool pickles in a thread of its own meanwhile."""
    found: dict[str, Any] = {}
    frame = sys._current_frames().get(threading.main_thread().ident or 0)
    while frame:
        if frame.f_globals.get("__name__") == "__main__":
            for value in [*frame.f_locals.values(), *frame.f_globals.values()]:
                if type(value) in (FunctionType, _reducers.CACHED) and value.__module__ == "__main__":
                    found.setdefault(value.__qualname__, value)
        frame = frame.f_back
    return found
