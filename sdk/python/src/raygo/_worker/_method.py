"""One attempt of a call in an actor, and the attempt that makes the actor."""

from __future__ import annotations

import contextvars
from time import monotonic_ns
from typing import Any

from raygo._objects._attempt import Attempt
from raygo._protocol import _wire
from raygo._worker._task import Task
from raygo.exceptions import TaskCancelledError

# The call that a thread or an asyncio task runs.
current: contextvars.ContextVar[Call | None] = contextvars.ContextVar("raygo_call", default=None)


class Call(Task):
    """A call of a method. Unlike a task it is never interrupted, and what it does to the process stays."""

    constructor: Attempt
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
        """Return the Result frame of a call that began at `start`. One that was cancelled fails whatever it did."""
        if error is not None and self._worker.forked:
            raise error
        if self.cancelled:
            error = TaskCancelledError("the call was cancelled")
        return self._result(_wire.STATUS_OK if error is None or self.exits else self._fail(error), start)

    def fail_with(self, failure: bytes) -> bytes:
        """Return the Result frame of a final failure that the method did not raise."""
        self._outcomes[:] = [_wire.U32.pack(0) + failure + _wire.NO_IDS]
        return self._result(_wire.STATUS_FAILED, monotonic_ns())

    def note_cancel(self) -> None:
        """Let what the method calls from now on, to clean up, outlast this call's cancellation."""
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

    def announce(self, title: str) -> None:
        """Tell the peer that calls may come, and what to call the actor in lists."""
        text = title.encode(errors="backslashreplace")
        self._yield(_wire.U32.pack(0) + _wire.SIZED.pack(_wire.INLINE, 1, len(text)) + text + _wire.NO_IDS)
        self.items = 0

    def farewell(self, failure: bytes) -> bytes:
        """Return the Result frame of an orderly end. `failure` is empty if the peer asked for it."""
        if failure:
            return self.fail_with(failure)
        self._outcomes[:] = [self._outcome(0, None)]
        return self._result(_wire.STATUS_OK, monotonic_ns())
