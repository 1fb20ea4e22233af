"""Completes the futures of refs.

A thread of its own does this. Unpickling and the callbacks of a future may call `get`, so the
thread that reads the socket cannot. That one thread serves all futures, so it never waits for the
bytes of a value: they may have to cross a slow link, or be computed again.
"""

from __future__ import annotations

import functools
from _queue import Empty
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from time import monotonic
from typing import TYPE_CHECKING, Any, TypeVar, cast

from raygo._objects import _reach, _store
from raygo._objects._refs import ObjectRef
from raygo._objects._session import Session
from raygo._platform import _native
from raygo._protocol._wire import ELSEWHERE, Value
from raygo.exceptions import NotKnownYetError

if TYPE_CHECKING:
    from concurrent.futures import Future

T = TypeVar("T")
_Awaited = tuple[ObjectRef[Any], "Future[Any]"]

_WINDOW = 8 << 20  # bytes that are asked for at once; all values together might not fit the store
_WIDEN_AFTER = 0.05  # seconds without an arrival after which a full window doubles


class _Completer:
    """The thread that completes the futures of a session. Only `post` and `stop` are for other threads."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._events: _native.SimpleQueue[Callable[[], None] | None] = _native.SimpleQueue()
        # The futures of the objects that are ready and whose bytes are not here, by object ID.
        self._lacking: dict[bytes, list[_Awaited]] = {}
        # The ID and size of those objects that wait for room in the window.
        self._unasked: deque[tuple[bytes, int]] = deque()
        # The bytes that were asked for and have not come. No more are asked for once they reach `_window`.
        self._asked = 0
        self._window = _WINDOW
        self._widen_at = 0.0  # by monotonic()
        _native.start_daemon("raygo-futures", self._serve)

    def post(self, ref: ObjectRef[Any], future: Future[Any]) -> None:
        """Complete the future of a ref that is ready, or whose session has ended."""
        self._events.put(functools.partial(self._on_ready, ref, future))

    def stop(self) -> None:
        """End the thread, because the session has ended."""
        self._events.put(None)

    def _serve(self) -> None:
        while event := self._next_event():
            event()
            del event  # or a value would live until the next one comes
        for waiting in self._lacking.values():
            for ref, future in waiting:
                _complete(ref, future)
        self._lacking.clear()

    def _next_event(self) -> Callable[[], None] | None:
        if not self._unasked:
            return self._events.get()
        left = self._widen_at - monotonic()
        if left <= 0:
            return self._widen
        try:
            return self._events.get(timeout=left)
        except Empty:
            return self._widen

    def _on_ready(self, ref: ObjectRef[Any], future: Future[Any]) -> None:
        entry = ref._entry
        value = entry.value
        if value is None or value[0] != ELSEWHERE or entry.session.error or future.cancelled():
            _complete(ref, future)
        elif entry.session is not self._session:
            _resume(ref, future)
        elif entry.id in self._lacking:
            earlier, self._lacking[entry.id] = self._lacking[entry.id], [(ref, future)]
            for awaited in earlier:  # each `await` that has timed out has left one
                if awaited[1].cancelled():
                    _complete(*awaited)
                else:
                    self._lacking[entry.id].insert(-1, awaited)
        else:
            self._lacking[entry.id] = [(ref, future)]
            self._unasked.append((entry.id, value[2]))
            self._ask()

    def _widen(self) -> None:
        """Let more values overtake those that are slow to come."""
        self._window = 2 * max(self._window, self._asked)
        self._ask()

    def _ask(self) -> None:
        while self._unasked and self._asked < self._window:
            id, size = self._unasked.popleft()
            self._asked += size
            self._widen_at = monotonic() + _WIDEN_AFTER
            self._session.fetch_then(id, functools.partial(self._post_bytes, id, size))
        if self._session.unsent:
            self._session.flush()

    def _post_bytes(self, id: bytes, size: int, value: Value) -> None:
        self._events.put(functools.partial(self._on_bytes, id, size, value))

    def _on_bytes(self, id: bytes, size: int, value: Value) -> None:
        for ref, future in self._lacking.pop(id):
            _complete(ref, future, value)
        self._asked -= size
        self._widen_at = monotonic() + _WIDEN_AFTER
        if not self._lacking:
            self._window = _WINDOW
        self._ask()


class _Waiting:
    """The callback of a future whose ref is not ready."""

    def __init__(self, completer: _Completer, ref: ObjectRef[Any], future: Future[Any]) -> None:
        self.completer, self.ref, self.future = completer, ref, future

    def __call__(self) -> None:
        self.completer.post(self.ref, self.future)


def _without_cancelled(callbacks: Iterable[Callable[[], object]]) -> Iterator[Callable[[], object]]:
    """End the waits that were given up. Each `await` that times out leaves one."""
    for callback in callbacks:
        if isinstance(callback, _Waiting) and callback.future.cancelled():
            callback()
        else:
            yield callback


class FutureSession(Session):
    """A session that completes futures."""

    # It is None until the first future. The lock guards it.
    _completer: _Completer | None = None

    def future(self, ref: ObjectRef[T]) -> Future[T]:
        """Make a future that gets the ref's value or error."""
        from raygo._objects._lending import LendingFuture  # workers start faster without it

        future: Future[T] = LendingFuture()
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
                completer = self._completer or self._start_completing()
                if entry.value is not None:
                    completer.post(ref, future)
                else:
                    entry.callbacks = (*_without_cancelled(entry.callbacks), _Waiting(completer, ref, future))
                    if not entry.asked:
                        self.ask([entry])
                return
        _complete(ref, future)

    def _start_completing(self) -> _Completer:
        self._completer = _Completer(self)
        # The condition never holds, so this stops the thread when the session ends.
        self.when(lambda: False, self._completer.stop)
        return self._completer


def _complete(ref: ObjectRef[T], future: Future[T], fetched: Value | None = None) -> None:
    """Complete a future without a wait: its value is in the ref or in `fetched`, or its session has ended."""
    entry = ref._entry
    session = entry.session
    if future.cancelled():
        future.set_running_or_notify_cancel()
        return
    if entry.value is None and not session.error:  # the ref has moved on to a later session
        _resume(ref, future)
        return
    try:
        if fetched and not session.error:
            value = _store.load(session, entry.id, fetched, ref)
        else:
            (value,) = _store.get(session, [ref], None)
    except BaseException as error:
        entry.mark_read()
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
