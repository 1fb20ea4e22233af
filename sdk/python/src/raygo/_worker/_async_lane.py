"""Runs the calls of one concurrency group of an async actor, as tasks of an event loop."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import importlib
import os
import warnings
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from concurrent.futures import Future
from time import monotonic_ns
from types import AsyncGeneratorType, CoroutineType
from typing import Any, Protocol

from raygo._platform import _native
from raygo._protocol import _wire
from raygo._worker import _deadlocks
from raygo._worker._lanes import allow_signals
from raygo._worker._method import Call, current


class Host(Protocol):
    """What a lane needs of its actor: see `_actor.Host`."""

    context: contextvars.Context

    def begin(self, call: Call) -> bool | Future[None]:
        """Say whether a call may begin, and count it as running if so. After a future, ask again."""

    def finish(self, call: Call, result: bytes, more: bool = False) -> None:
        """Send the Result of a call."""

    def on_system_exit(self, exit: SystemExit) -> None:
        """End the actor."""

    def expects(self, call: Call) -> bool:
        """Say whether the actor itself holds the ref of a call."""


class AsyncCall(Call):
    """A call that is awaited. A method that is not async runs in the loop too, and holds it up."""

    async def execute_async(self) -> bytes:
        """Run the method, and return the Result frame. SystemExit passes."""
        start = monotonic_ns()
        try:
            await self._await_method()
        except SystemExit:
            raise
        except BaseException as error:
            return self.outcome(start, error)
        return self.outcome(start, None)

    async def _await_method(self) -> None:
        function, args, kwargs = self._begin()
        result = function.call(*args, **kwargs)
        if type(result) is CoroutineType:
            result = await result
        if self.cls.streams:
            await self._stream_async(result)
        elif type(result) is AsyncGeneratorType:
            self._return(function, await _gathered(result, self.cls.returns + 1))
        else:
            self._return(function, result)

    async def _stream_async(self, result: Any) -> None:
        self._begin_stream()
        async with contextlib.aclosing(result if type(result) is AsyncGeneratorType else _each(result)) as items:
            async for item in items:
                self._send_item(item)
                del item
                if not self._may_go_on():
                    await self._await_consumer()
        self._end_stream()

    async def _await_consumer(self) -> None:
        loop, near = asyncio.get_running_loop(), asyncio.Event()

        def wake() -> None:
            loop.call_soon_threadsafe(near.set)

        try:
            self._worker.when(self._may_go_on, wake)
            await near.wait()
        finally:
            self._worker.forget(wake)
        self._worker.check()


async def _each(items: Any) -> Any:
    for item in items:
        yield item
        del item
        await asyncio.sleep(0)  # other calls run between its items


async def _gathered(generator: Any, most: int) -> Iterator[Any]:
    """Run an async generator for up to `most` items. Return a generator that yields and raises what it did."""
    items: deque[Any] = deque()
    failure: Exception | None = None
    try:
        async with contextlib.aclosing(generator):
            async for item in generator:
                items.append(item)
                if len(items) == most:
                    break
    except Exception as error:
        failure = error

    def replay() -> Iterator[Any]:
        while items:
            yield items.popleft()
        if failure is not None:
            raise failure

    return replay()


def choose_loops() -> None:
    """Have this process use uvloop, if its actor's class asks for that and it is installed."""
    if os.environ.pop(_wire.UVLOOP, None):
        with contextlib.suppress(ImportError), warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)  # only a policy reaches the loops of other threads
            asyncio.set_event_loop_policy(importlib.import_module("uvloop").EventLoopPolicy())


class AsyncLane:
    """An event loop that runs up to `limit` calls at once. Only `add`, `cancel` and `stop` are for other threads."""

    def __init__(self, host: Host, limit: int) -> None:
        self._host = host
        self._limit = limit
        self._loop = asyncio.new_event_loop()
        self._queue: deque[AsyncCall] = deque()
        self._tasks: dict[Call, asyncio.Task[None]] = {}
        # The number of those tasks that the loop has not started yet.
        self._unbegun = 0
        # Whether a call of `_on_wake` is scheduled, so that `add` need not schedule another.
        self._woken = False
        # Whether a call of `_check_stall` is scheduled, or one has reported a stall, which is done only once.
        self._watched = False

    def add(self, call: Any) -> None:
        """Queue an AsyncCall."""
        self._queue.append(call)
        if not self._woken:
            self._woken = True
            self._loop.call_soon_threadsafe(self._on_wake)

    def cancel(self, call: Call) -> None:
        """Raise CancelledError in a call that has begun."""
        self._loop.call_soon_threadsafe(self._cancel, call)

    def start(self, name: str) -> None:
        """Run the loop in a thread of its own, for good."""

        def serve() -> None:
            allow_signals()
            self.run(asyncio.Event().wait())

        _native.start_daemon(f"raygo-{name}", serve)

    def run(self, until: Awaitable[Any]) -> Any:
        """Run the loop in this thread until something is done, and return its result."""
        loop = self._loop
        asyncio.set_event_loop(loop)
        done = asyncio.ensure_future(until, loop=loop)
        while not done.done():
            try:
                loop.run_until_complete(done)
            except SystemExit as exit:  # of a task or a callback that is no call
                self._host.on_system_exit(exit)
            except RuntimeError:
                if done.done():
                    raise
                # A method has stopped the loop.
        return done.result()

    async def sleep(self, seconds: float) -> None:
        """Let the calls run for a while."""
        await asyncio.sleep(seconds)

    def serve(
        self,
        construction: Coroutine[Any, Any, bytes],
        when: Callable[[Callable[[], object]], None],
        chore: Callable[[], Coroutine[Any, Any, None] | None],
    ) -> bytes:
        """Run the loop in this thread. Return the failure of `construction`, if it has one.

        Otherwise `when` gets a function by which any thread has the loop do a `chore`, again and again until there
        is none. No task waits for that, since programs cancel all the tasks that they find.
        """
        over = self._loop.create_future()

        def await_news(_done: object = None) -> None:
            when(lambda: self._loop.call_soon_threadsafe(on_news))

        def on_news() -> None:
            work = chore()
            if work:
                self._loop.create_task(work).add_done_callback(await_news)
            else:
                over.set_result(None)

        def go_on(constructed: asyncio.Task[bytes]) -> None:
            if constructed.cancelled() or constructed.exception() or constructed.result():
                over.set_result(None)
            else:
                await_news()

        constructing = self._loop.create_task(construction)
        constructing.add_done_callback(go_on)
        self.run(over)
        return constructing.result()

    def needs_this_thread(self) -> bool:
        """Return whether this is the loop's thread."""
        return asyncio._get_running_loop() is self._loop

    def _cancel(self, call: Call) -> None:
        if task := self._tasks.get(call):
            call.note_cancel()
            task.cancel()

    def _on_wake(self) -> None:
        self._woken = False
        self._fill()

    def _fill(self) -> None:
        """Start queued calls while there is room. If some stay queued, schedule a check for a stall."""
        while self._queue and len(self._tasks) < self._limit:
            call = self._queue.popleft()
            self._tasks[call] = self._host.context.copy().run(self._loop.create_task, self._run(call))
            self._unbegun += 1
        if self._queue and not self._watched:
            self._watched = True
            self._loop.call_later(_deadlocks.LONG_STALL, self._check_stall, self._queue[0].id)

    def _check_stall(self, first: bytes) -> None:
        """Report a likely deadlock if `first` still heads the queue, and the actor holds the ref of a queued call.

        The calls that fill the lane may well be awaiting that one.
        """
        stalled = self._queue.copy() if self._queue and self._queue[0].id == first else ()  # `add` may run meanwhile
        own = next(filter(self._host.expects, stalled), None)
        if own:
            _deadlocks.report_full(own, self._limit)
        else:
            self._watched = False
            self._fill()

    async def _run(self, call: AsyncCall) -> None:
        self._unbegun -= 1
        try:
            begun = self._host.begin(call)
            while not isinstance(begun, bool):
                await asyncio.wrap_future(begun)
                begun = self._host.begin(call)
            if begun:
                current.set(call)
                try:
                    result = await call.execute_async()
                except SystemExit as exit:
                    call.exits, result = True, b""
                    self._host.on_system_exit(exit)
                self._host.finish(call, result, more=self._unbegun > 0)
        finally:
            del self._tasks[call]
            if self._queue:
                self._fill()
