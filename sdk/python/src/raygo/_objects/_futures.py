"""Completes the futures of refs.

A thread of its own does this. Unpickling and the callbacks of a future may call `get`, so the
thread that reads the socket cannot.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable, Iterator
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any, TypeVar, cast

from raygo._objects import _reach, _store
from raygo._objects._refs import ObjectRef
from raygo._objects._session import Session
from raygo.exceptions import NotKnownYetError

if TYPE_CHECKING:
    from concurrent.futures import Future

T = TypeVar("T")
_Ready = SimpleQueue[tuple[ObjectRef[Any], "Future[Any]"] | None]


class _Waiting:
    """The callback of a future whose ref is not ready."""

    def __init__(self, ready: _Ready, ref: ObjectRef[Any], future: Future[Any]) -> None:
        self.ready, self.ref, self.future = ready, ref, future

    def __call__(self) -> None:
        self.ready.put((self.ref, self.future))


def _without_cancelled(callbacks: Iterable[Callable[[], object]]) -> Iterator[Callable[[], object]]:
    """End the waits that were given up. Each `await` that times out leaves one."""
    for callback in callbacks:
        if isinstance(callback, _Waiting) and callback.future.cancelled():
            callback()
        else:
            yield callback


class FutureSession(Session):
    """A session that completes futures."""

    # The queue of the thread that completes futures, or None until that is started. The lock guards it.
    _ready: _Ready | None = None

    def future(self, ref: ObjectRef[T]) -> Future[T]:
        """Make a future that gets the ref's value or error."""
        from concurrent.futures import Future  # workers start faster without it

        future: Future[T] = Future()
        self.complete(ref, future)
        return future

    def value_of(self, ref: ObjectRef[T]) -> T:
        """Wait for the ref's value."""
        return cast(T, _store.get(self, [ref], None)[0])

    def complete(self, ref: ObjectRef[T], future: Future[T]) -> None:
        """Give the future the ref's value or error, once there is one."""
        entry = ref._entry
        with self.lock:
            if not self.error:
                ready = self._ready or self._start_completing()
                if entry.value is not None:
                    ready.put((ref, future))
                else:
                    entry.callbacks = (*_without_cancelled(entry.callbacks), _Waiting(ready, ref, future))
                    if not entry.asked:
                        self.ask([entry])
                return
        _complete(ref, future)

    def _start_completing(self) -> _Ready:
        ready: _Ready = SimpleQueue()
        threading.Thread(target=_serve, args=(ready,), name="raygo-futures", daemon=True).start()
        self._ready = ready
        # The condition never holds, so this stops the thread when the session ends.
        self.when(lambda: False, lambda: ready.put(None))
        return ready


def _serve(ready: _Ready) -> None:
    while item := ready.get():
        _complete(*item)
        del item  # or the value would live until the next one comes


def _complete(ref: ObjectRef[T], future: Future[T]) -> None:
    session = ref._entry.session
    if future.cancelled():
        future.set_running_or_notify_cancel()
        return
    if ref._entry.value is None and not session.error:  # the ref has moved on to a later session
        _resume(ref, future)
        return
    try:
        (value,) = _store.get(session, [ref], None)
    except BaseException as error:
        if isinstance(error, NotKnownYetError) and _reach.is_suspended(session):
            _reach.in_background(session).add_done_callback(lambda back: _resume(ref, future, back.exception()))
        else:
            _fail(future, error)
    else:
        if future.set_running_or_notify_cancel():
            future.set_result(value)


def _resume(ref: ObjectRef[T], future: Future[T], error: BaseException | None = None) -> None:
    """Go on in the session that has the ref, unless the wait for its job has ended with an error."""
    if error:
        _fail(future, error)
    else:
        cast(FutureSession, ref._entry.session).complete(ref, future)


def _fail(future: Future[T], error: BaseException) -> None:
    if future.set_running_or_notify_cancel():
        future.set_exception(error.with_traceback(None))
