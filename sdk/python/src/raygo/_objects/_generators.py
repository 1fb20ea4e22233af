"""The consumer's side of a task that yields."""

from __future__ import annotations

import contextlib
import threading
import weakref
from typing import Generic, NoReturn, TypeVar

from raygo._objects import _reach
from raygo._objects._refs import CompletionRef, ObjectRef
from raygo._objects._session import Completion, Session, Stream
from raygo._objects._unread import Call
from raygo._protocol import _wire
from raygo._protocol._ids import TaskID
from raygo.exceptions import GetTimeoutError

T = TypeVar("T", covariant=True)


class ObjectRefGenerator(Generic[T]):
    """Gives a ref for each item of a task, while the task runs. Use it with `for` or `async for`.

    If the task fails, one last ref holds the error. The task pauses when it is 64 items or 16 MiB ahead, and is
    stopped when this object is collected. Neither applies to an actor's method.

    If you set `_generator_backpressure_num_objects`, a paused generator does not release its CPU to the job's other
    generators. So read such generators in the order of their calls, or with `wait`.

    A function that *returns* a generator fails with a `TypeError`, also in an `Executor` or a `Pool`: return a
    list. If a generator yields more than its `num_returns`, you get a warning, or an error if that is 1.
    """

    _own_limit = False  # whether the program has set how far the task may be ahead of its consumer
    _asked = False  # whether the job's owner was told that the first item is awaited
    _completed: weakref.ref[CompletionRef] | None = None  # what `completed` has returned

    def __init__(self, session: Session, task: bytes) -> None:
        self._task = task
        self._stream = session.streams[task] = Stream(session)
        self._call = Call(1)  # tracks whether the task's failure was read, so that it is shown if not
        self._log_change()

    @property
    def _session(self) -> Session:
        return self._stream.session

    def __del__(self) -> None:
        end = self._completed and self._completed()
        if end and type(end._entry) is Completion:
            end._entry.hold()  # the ref from `completed` is still alive, so the task must run on
        if self._stream.of_method and not self._stream.ended:  # a stop could leave the actor's state half changed
            self._stream.unwanted = True
            self._stream.items.clear()
            self._session.skip_items(self._task, self._stream)
            return
        self._session.close_stream(self._task)
        if self._stream.failure and not self.is_finished() and not self._session.forked:
            self._call.failure = self._stream.failure[2]
            self._session.unread.report(self._call)

    def __iter__(self) -> ObjectRefGenerator[T]:
        return self

    def __next__(self) -> ObjectRef[T]:
        while (ref := self._take()) is None:
            if self.is_finished():
                raise StopIteration
            self._block(None)
        return ref

    def _block(self, timeout: float | None) -> bool:
        """Wait until `next` would not block. Return False after `timeout` seconds."""
        self._ask_for_first()
        if not self._session.detached:
            return self._session.block(self._ready, timeout, needs=lambda: [self._task])
        try:
            return _reach.repeating(self._session, timeout, lambda _, left: self._session.block(self._ready, left))
        except GetTimeoutError:
            return False

    def _next_sync(self, timeout_s: float | None = None) -> ObjectRef[T]:
        """Do what `next` does, but return a nil ref after `timeout_s`. Libraries use this name of Ray's."""
        if timeout_s is not None and timeout_s >= 0 and not self._block(timeout_s):
            return ObjectRef.nil()
        return next(self)

    def __aiter__(self) -> ObjectRefGenerator[T]:
        return self

    async def __anext__(self) -> ObjectRef[T]:
        ref = self._take()
        if ref is not None:
            return ref
        import asyncio

        loop, changed = asyncio.get_running_loop(), asyncio.Event()

        def wake() -> None:
            with contextlib.suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(changed.set)

        while (ref := self._take()) is None:
            if self.is_finished():
                raise StopAsyncIteration
            if _reach.is_suspended(self._session):
                await asyncio.wrap_future(_reach.in_background(self._session))
                continue
            self._session.check()
            self._ask_for_first()
            changed.clear()
            try:
                self._session.when(self._ready, wake)
                with self._session.blocked():
                    await changed.wait()
            finally:
                self._session.forget(wake)
        return ref

    def completed(self) -> ObjectRef[None]:
        """Return a ref that is ready when the task has ended, and has its error if it failed.

        Any wait for the ref lifts the default backpressure limit. A limit that you have set is lifted only if the ref
        is passed on, or if the consumer waits for it in a `get` without a timeout.
        """
        self._call.read = True
        session, id = self._session, self._task + _wire.COMPLETED
        with session.lock:
            ref = self._completed and self._completed()
            if ref:
                return ref
            if id in session.entries:
                entry = session.borrow(id)
            else:
                entry = session.entries[id] = Completion(
                    session, self._task, asked=self._own_limit or self._stream.of_method
                )
                entry.value = self._stream.outcome() if self._stream.ended else None
            ref = CompletionRef(entry)
            self._completed = weakref.ref(ref)
        return ref

    _generator_ref = property(completed)

    def next_ready(self) -> bool:
        """Return whether `next` would return a ref without waiting."""
        if not self._stream.ended:
            self._ask_for_first()
        return self._has_next()

    def _has_next(self) -> bool:
        return self._stream.taken < self._stream.produced + (self._stream.failure is not None)

    def is_finished(self) -> bool:
        """Return whether the task has ended and every ref was taken."""
        return self._stream.ended and not self._has_next()

    def task_id(self) -> TaskID:
        """Return the ID of the task."""
        return TaskID(self._task)

    def __repr__(self) -> str:
        return f"ObjectRefGenerator({self._task.hex()}, {self._stream.taken} taken)"

    def __reduce__(self) -> NoReturn:
        raise TypeError("an ObjectRefGenerator cannot leave its process: pass the refs that it gives")

    def _may_be_queued(self) -> bool:
        """Say whether the task may be held back for want of a waiting consumer."""
        return not (self._stream.produced or self._asked or self._stream.of_method or self._own_limit)

    def _ask_for_first(self) -> None:
        """Tell the job's owner that the first item is awaited, so that the task may have an unread stream's CPU."""
        if self._may_be_queued():
            self._asked = True
            self._log_change()
            first = [_wire.object_id(self._task, 0)]
            self._session.send_later(_wire.id_frames(_wire.BORROW, first) + _wire.id_frames(_wire.RELEASE, first))

    def _log_change(self) -> None:
        session = self._session
        with session.lock:
            session.stream_log.add(self._task)

    def _ready(self) -> bool:
        return self._stream.ended or self._has_next()

    def _take(self) -> ObjectRef[T] | None:
        """Consume the next item and tell the peer so. Return its ref, or None if there is none now."""
        session, stream = self._session, self._stream
        with session.lock:
            if not self._has_next() or stream.session is not session:
                return None
            entry = session.borrow(_wire.object_id(self._task, stream.taken))
            ref: ObjectRef[T] = ObjectRef(entry)
            announced = stream.items.pop(entry.id, None) if stream.taken < stream.produced else stream.failure
            entry.value = entry.value or announced
            if announced and announced is stream.failure:
                entry.call, self._call.failure = self._call, announced[2]
            stream.taken += 1
            stream.reader = threading.get_ident()
        session.send_soon(_wire.frame(_wire.STREAM_TAKEN, self._task + _wire.U32.pack(stream.taken)))
        return ref
