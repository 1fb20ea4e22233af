"""One attempt of a call in an actor, and the attempt that makes the actor."""

from __future__ import annotations

import contextvars
import sys
from collections.abc import Callable
from time import monotonic_ns
from typing import Any

from raygo._objects import _errors
from raygo._objects._attempt import Attempt
from raygo._protocol import _wire
from raygo._worker._checkpoints import INDEX, LAST_INDEX, Saver
from raygo._worker._task import Task
from raygo.exceptions import TaskCancelledError

# The call that a thread or an asyncio task runs.
current: contextvars.ContextVar[Call | None] = contextvars.ContextVar("raygo_call", default=None)


class Call(Task):
    """A call of a method. Unlike a task it is never interrupted, and what it does to the process stays."""

    constructor: Attempt
    saver: Saver | None = None
    rehearse: Callable[[Saver], bool]  # see `Host.rehearse`
    taken = False  # a lane has taken it from its queue; guarded by the lock
    exits = False  # it has ended the actor, so it fails as the actor does

    @property
    def host(self) -> Attempt:
        """The task of the actor's constructor."""
        return self.constructor

    def execute(self) -> bytes:
        """Run the method in this thread, and return the Result frame. SystemExit passes."""
        start = monotonic_ns()
        try:
            self._call()
        except SystemExit:
            raise
        except BaseException as error:
            return self.outcome(start, error)
        return self.outcome(start, None)

    def outcome(self, start: int, error: BaseException | None) -> bytes:
        """Return the Result frame of a call that began at `start`, by monotonic_ns(). A cancelled call always fails."""
        if error is not None and self._worker.forked:
            raise error
        if self.cancelled:
            error = TaskCancelledError("the call was cancelled")
        saver = self.saver if self.saver and not self.exits and self._may_change(self.saver) else None
        is_first = saver is not None and saver.note_call(self.cls.function)
        if saver and not saver.each_call and (is_first or saver.failure):
            is_concerned = self.rehearse(saver) or start > saver.failed_at
            if saver.failure and is_concerned and error is None:
                self._drop_outcomes()
                error = TypeError(f"the call has run, but {saver.failure}")
        status = _wire.STATUS_OK if error is None or self.exits else self._fail(error)
        if saver and saver.each_call:
            try:
                self._outcomes.append(saver.save(INDEX, self._refs))
            except Exception as unsaved:
                self._outcomes.append(self._unsaved(INDEX, unsaved))
        return self._result(status, start)

    def _may_change(self, saver: Saver) -> bool:
        return self.function is not None and not saver.is_read_only(self.cls.function, self.function.call)

    def _unsaved(self, index: int, error: Exception) -> bytes:
        """Return the outcome that says why there is no checkpoint."""
        failure = _errors.encode(self._worker, error, self.cls.name, self.id, self.attempt, None)
        return _wire.U32.pack(index) + failure + _wire.NO_IDS

    def fail_with(self, failure: bytes) -> bytes:
        """Return the Result frame of a final failure that the method did not raise."""
        self._outcomes[:] = [_wire.U32.pack(0) + failure + _wire.NO_IDS]
        return self._result(_wire.STATUS_FAILED, monotonic_ns())

    def note_cancel(self) -> None:
        """Make the constructor the parent of the method's further calls, so that they survive this cancellation."""
        self.parent_id = self.constructor.id

    def release(self) -> None:
        """Let go of the refs in the Result, which is queued. An asyncio task that the call began may keep the call."""
        self._refs.clear()

    def _send_item(self, item: Any) -> None:
        if self.cancelled:
            raise TaskCancelledError
        super()._send_item(item)

    def _may_go_on(self) -> bool:
        return super()._may_go_on() or self.cancelled


class Constructor(Call):
    """The task that lasts as long as the actor."""

    @property
    def host(self) -> Attempt:
        """This task itself."""
        return self

    def prepare(self) -> tuple[Any, Any, Any]:
        """Return the class, and the positional arguments and keywords of its constructor."""
        function, args, kwargs = self._begin()
        self._stored.clear()  # the peer keeps them in place until the actor ends
        return function.call, args, kwargs

    def checkpoint(self) -> bytes:
        """Return the checkpoint to go on from, or nothing."""
        value = self._parse()[1].get(_wire.object_id(self.id, INDEX))
        return value[2] if value else b""

    def save(self, saver: Saver, index: int) -> None:
        """Send a checkpoint that belongs to no call. If that fails, tell the peer so, and raise."""
        try:
            outcome = saver.save(index, self._refs)
        except Exception as error:
            if index == LAST_INDEX:  # No further call will fail with it, and the Yield has this process killed.
                print(f"raygo: error: {error}. The actor restarts as after a crash", file=sys.stderr, flush=True)
            self._yield(self._unsaved(index, error))
            raise
        self._yield(outcome)

    def announce(self, title: str) -> None:
        """Tell the peer that calls may come, and what to call the actor in lists."""
        self.is_constructed = True
        text = title.encode(errors="backslashreplace")
        self._yield(_wire.U32.pack(0) + _wire.SIZED.pack(_wire.INLINE, 1, len(text)) + text + _wire.NO_IDS)
        self.items = 0

    def farewell(self, failure: bytes) -> bytes:
        """Return the Result frame of an orderly end. `failure` is empty if the peer asked for it."""
        if failure:
            return self.fail_with(failure)
        self._outcomes[:] = [self._outcome(0, None)]
        return self._result(_wire.STATUS_OK, monotonic_ns())
