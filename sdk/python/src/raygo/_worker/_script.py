"""Lets plain pickle find the functions and classes of the driver's script in a worker.

They have come by value, yet say that they are in `__main__`. A forked `multiprocessing.Pool`, and
`pickle.dump` of an instance, look for them there.
"""

from __future__ import annotations

import sys
import threading
from collections.abc import Iterator
from typing import Any

from raygo._objects import _reducers

# A process that one of these starts has neither the script nor its functions. A pool would wait for it for ever.
_UNFORKED = {"multiprocessing.popen_spawn_posix", "multiprocessing.popen_forkserver"}


def install() -> None:
    """Have `__main__` answer for the script."""
    vars(sys.modules["__main__"])["__getattr__"] = _find


def _find(name: str) -> Any:
    if not name.startswith("__") and _UNFORKED.isdisjoint(sys.modules):
        if f"__main__.{name}" in _reducers.received:
            return _reducers.received[f"__main__.{name}"]
        for value in _in_sight():
            if callable(value) and getattr(value, "__qualname__", None) == name and value.__module__ == "__main__":
                return value
    raise AttributeError(f"module '__main__' has no attribute {name!r}")


def _in_sight() -> Iterator[Any]:
    """Yield what the task's functions can name. A pool pickles in a thread of its own while the task waits."""
    frame = sys._current_frames().get(threading.main_thread().ident or 0)
    while frame:
        if frame.f_globals.get("__name__") == "__main__":
            yield from [*frame.f_globals.values(), *frame.f_locals.values()]
        frame = frame.f_back
