"""Completes the futures of refs.

A thread of its own does this. Unpickling and the callbacks of a future may call `get`, so the
thread that reads the socket cannot.
"""

from __future__ import annotations

import threading
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any, TypeVar

from raygo._objects import _store
from raygo._objects._refs import ObjectRef
from raygo._objects._session import Session

if TYPE_CHECKING:
    from concurrent.futures import Future

T = TypeVar("T")
_Ready = SimpleQueue[tuple[ObjectRef[Any], "Future[Any]"] | None]


class FutureSession(Session):
    """A session that completes futures."""

    _ready: _Ready | None = None  # guarded by the lock

    def future(self, ref: ObjectRef[T]) -> Future[T]:
        """Make a future that gets the ref's value or error."""
        from concurrent.futures import Future  # workers start faster without it

        future: Future[T] = Future()
        entry = ref._entry
        with self.lock:
            if not self.error:
                ready = self._ready or self._start_completing()
                if entry.value is not None:
                    ready.put((ref, future))
                else:
                    entry.callbacks += (lambda: ready.put((ref, future)),)
                    if not entry.asked:
                        self.ask([entry])
                return future
        _complete(ref, future)
        return future

    def _start_completing(self) -> _Ready:
        ready: _Ready = SimpleQueue()
        threading.Thread(target=_serve, args=(ready,), name="raygo-futures", daemon=True).start()
        self._ready = ready
        self.when(lambda: False, lambda: ready.put(None))
        return ready


def _serve(ready: _Ready) -> None:
    while item := ready.get():
        _complete(*item)
        del item  # or the value would live until the next one comes


def _complete(ref: ObjectRef[T], future: Future[T]) -> None:
    if future.set_running_or_notify_cancel():
        try:
            (value,) = _store.get(ref._entry.session, [ref], None)
        except BaseException as error:
            future.set_exception(error.with_traceback(None))
        else:
            future.set_result(value)
