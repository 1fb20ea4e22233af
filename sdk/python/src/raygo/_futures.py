"""Completes the futures of refs.

A thread of its own does this. Unpickling and the callbacks of a future may call `get`, so the
thread that reads the socket cannot.
"""

from __future__ import annotations

import threading
from concurrent.futures import Future
from queue import SimpleQueue
from typing import Any, TypeVar

from . import _objects
from ._refs import ObjectRef
from ._session import Session

T = TypeVar("T")
_Ready = SimpleQueue[tuple[ObjectRef[Any], Future[Any]] | None]
_queues: dict[Session, _Ready] = {}  # each is guarded by its session's lock


def of(ref: ObjectRef[T]) -> Future[T]:
    """Make a future that gets the ref's value or error."""
    future: Future[T] = Future()
    entry, session = ref._entry, ref._entry.session
    with session.lock:
        if not session.error:
            ready = _queues.get(session) or _start(session)
            if entry.value is not None:
                ready.put((ref, future))
            else:
                entry.callbacks += (lambda: ready.put((ref, future)),)
                if not entry.asked:
                    session.ask([entry])
            return future
    _complete(ref, future)
    return future


def _start(session: Session) -> _Ready:
    ready: _Ready = SimpleQueue()
    threading.Thread(target=_serve, args=(ready,), name="raygo-futures", daemon=True).start()
    _queues[session] = ready
    session.when(lambda: False, lambda: _queues.pop(session).put(None))
    return ready


def _serve(ready: _Ready) -> None:
    while item := ready.get():
        _complete(*item)
        del item  # or the value would live until the next one comes


def _complete(ref: ObjectRef[T], future: Future[T]) -> None:
    if future.set_running_or_notify_cancel():
        try:
            (value,) = _objects.get(ref._entry.session, [ref], None)
        except BaseException as error:
            future.set_exception(error.with_traceback(None))
        else:
            future.set_result(value)
