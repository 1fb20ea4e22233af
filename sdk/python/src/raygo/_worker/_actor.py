"""The actor in a worker: makes the instance, gives each call to its lane, and ends the process.

internal/ipc/actor.go has the protocol. The main thread runs the constructor, the default group of a plain or an async
actor, and what cleans up.
"""

from __future__ import annotations

import contextlib
import contextvars
import inspect
import os
import signal
import sys
import time
from collections.abc import Callable, Coroutine
from types import CoroutineType
from typing import TYPE_CHECKING, Any, NoReturn

from raygo._calls import _interface
from raygo._objects._session import Session
from raygo._platform import _native
from raygo._protocol import _failures, _wire
from raygo._worker import _exit, _process
from raygo._worker._checkpoints import ASK, ASK_LAST, INDEX, LAST_INDEX, Saver
from raygo._worker._functions import Functions
from raygo._worker._lanes import Lane, MainLane, ThreadLane
from raygo._worker._method import Call, Constructor, current
from raygo._worker._task import RESULT, Class, Task
from raygo._worker._title import Title
from raygo.exceptions import AsyncioActorExit

if TYPE_CHECKING:
    from concurrent.futures import Future

    from raygo._worker._async_lane import AsyncLane

_IDLE = 0.5  # seconds without a call after which an actor counts as idle
_SHUTDOWN = 30.0  # seconds that running calls may delay an end: raygo.ActorShutdown
# The same after an async actor has ended itself. Ray drops its coroutines, so programs leave endless ones running.
_ASYNC_EXIT = 5.0
_QUIET_WAIT = 1.0  # seconds that a checkpoint first holds new calls back, for the running ones to end
# Seconds more for the checkpoint before a handover, which has few tries, and for one that follows a try in vain.
_LONG_QUIET_WAIT = 9.0
# The seconds between two checks whether the running calls have ended.
_QUIET_POLL = 0.002
_MAX_TITLE = 200  # characters
# A mark names one attempt in frames: the task's ID and a number of four bytes. This is its length.
_MARK = _wire.TASK_ID + 4
_EXIT_ACTOR = "exit_actor() was called"


class Host:
    """Runs one actor."""

    def __init__(self, worker: Session, task: Task, classes: dict[int, Class], functions: Functions, title: Title):
        self._worker = worker
        self._classes = classes
        self._functions = functions
        self._title = title
        self.constructor = Constructor(worker, task.frame, classes, functions)
        self._options: dict[int, Any] = task.cls.options[_wire.ACTOR]
        self.is_async = _interface.parse(self._options[_wire.META]).is_async
        self.has_groups = bool(self._options.get(_wire.GROUPS))
        self.context = contextvars.Context()  # as the constructor left it; each thread and async call gets a copy
        self._instance: Any = None
        # Makes the actor's checkpoints. It is None if the actor has none.
        self.saver: Saver | None = None
        if self._options.get(_wire.CHECKPOINT):
            self.saver = Saver(worker, each_call=not self._options.get(_wire.CHECKPOINT_EVERY))
        self.restored = False
        # The seconds for which the next checkpoint holds new calls back. It doubles whenever that was not enough.
        self._quiet_wait = _QUIET_WAIT
        self._has_waited_in_vain = False  # for the latest checkpoint
        # The type of this actor's calls, which is AsyncCall in an async actor.
        self._kind = Call
        self._main = MainLane()
        self._loop: AsyncLane | None = None  # the main thread's, in an async actor
        # Guarded by the worker's lock.
        # The lane of each concurrency group, by the group's name. The default group's name is "".
        self._lanes: dict[str, Lane] = {}
        self._calls: dict[bytes, Call] = {}  # queued or running, by mark
        self.generators: dict[bytes, Call] = {}  # those of them that stream, by ID
        # The number of calls that have begun and not finished.
        self._running = 0
        # While a checkpoint is being made, a future that calls must wait for before they begin.
        self._pause: Future[None] | None = None
        # Whether the actor has begun to end. No more calls begin then.
        self._ending = False
        # Once it is ending, the time by monotonic() after which running calls are no longer waited for.
        self._deadline = 0.0
        # Why the actor has ended itself, by `exit_actor` or `sys.exit(0)`. It is empty if it has not.
        self._exit_reason = ""
        self._terminated = False  # it ends because of a SIGTERM

    def task(self) -> Call:
        """Return the call that the calling code is part of, or else the constructor's task."""
        call = current.get()
        return self.constructor if call is None or call.over else call

    def method(self, name: str) -> Callable[..., Any]:
        """Return a method of the class, even if an attribute of the instance has its name."""
        instance = self._instance
        found = inspect.getattr_static(type(instance), name, None) or _interface.BUILT_IN[name]
        _process.explain_pid(found, self._worker.pid)
        bound: Callable[..., Any] = found.__get__(instance, type(instance)) if hasattr(found, "__get__") else found
        return bound

    def labels(self) -> str:
        """Return what tells this actor from the others of its class in the text of an error."""
        shown = "" if self._instance is None else _repr_of(self._instance)
        return f"actor_id={self.constructor.id.hex()}" + (f", repr={shown}" if shown else "")

    def is_constructing(self) -> bool:
        """Say whether the constructor has yet to return."""
        return self._instance is None

    def kept_from_running(self) -> dict[bytes, str]:
        """Return the names of the calls that cannot go on while this thread waits, by their IDs."""
        own = current.get()
        with self._worker.lock:
            held = {group for group, lane in self._lanes.items() if lane.needs_this_thread()}
            return {c.id: c.cls.name for c in self._calls.values() if c.cls.group in held and c is not own}

    def expects(self, call: Call) -> bool:
        """Say whether the actor itself holds the ref of a call."""
        return _wire.object_id(call.id, 0) in self._worker.entries

    def note_wait(self, tasks: list[bytes]) -> bool:
        """Note which tasks this thread waits for. Say whether that deadlocks its group: see `ThreadLane`."""
        with self._worker.lock:
            for group, lane in self._lanes.items():
                queued = {c.id for c in self._calls.values() if c.cls.group == group and not c.taken}
                if isinstance(lane, ThreadLane) and lane.note_wait(tasks, queued):
                    lane.note_wait([], queued)  # this wait is refused, so no other has to be
                    return True
        return False

    def serve(self) -> NoReturn:
        """Live until the peer or the actor itself ends it, and then end the process."""
        if self.is_async:
            from raygo._worker._async_lane import AsyncCall, AsyncLane, choose_loops  # asyncio takes long to import

            choose_loops()
            self._kind = AsyncCall
            self._lanes[""] = self._loop = AsyncLane(self, self._limit(""))
        elif self._limit("") == 1:
            self._lanes[""] = self._main
        result = self._live_in(self._loop) if self._loop else self._live()
        if not result:
            if self._terminated:
                self._crash(128 + signal.SIGTERM)
            result = self.constructor.farewell(_failures.encode_exit(self._exit_reason) if self._exit_reason else b"")
        self._worker.check()
        _flush()
        self._worker.send(result)
        self._worker.until(lambda: not self._worker.unsent, _SHUTDOWN)
        raise SystemExit(0)

    def _limit(self, group: str) -> int:
        """Return how many calls of a concurrency group may run at once."""
        limit: int = (
            self._options.get(_wire.GROUPS, {}).get(group, 1) if group else self._options.get(_wire.CONCURRENCY, 1)
        )
        return max(limit, 1)

    def _live(self) -> bytes:
        """Construct, serve and clean up. Return what `_construct` does."""
        failure: bytes = _without_loop(self._construct())
        if not failure:
            self._serve_calls()
            self._clean_up()
        return failure

    def _live_in(self, loop: AsyncLane) -> bytes:
        """Do what `_live` does, in a loop that does not stop between the constructor and the last call."""
        failure = loop.serve(self._construct(), lambda wake: self._worker.when(self._has_news, wake), self._chore)
        if not failure:
            self.context.copy().run(self._clean_up)
        return failure

    def _chore(self) -> Coroutine[Any, Any, None] | None:
        """Return the work that the main loop has to do once `_has_news` holds: a checkpoint, or None to stop."""
        return self._save_as_asked(self.saver) if self.saver and not self._is_done() else None

    async def _construct(self) -> bytes:
        """Make the instance. Return the Result frame if that fails."""
        start, construction = time.monotonic_ns(), self._initialize()
        error = await construction if self._loop else _without_loop(construction)
        self.context = contextvars.copy_context()
        if self._exit_reason:
            return b""
        if error is not None:
            # No call may ever tell of it.
            print(f"The constructor failed:\n{_failures.traceback_of(error)}", end="", file=sys.stderr)
            return self.constructor.outcome(start, error)
        self._title.set(self._options[_wire.ACTOR_CLASS])
        self.constructor.announce(_title_of(self._instance))
        return b""

    async def _initialize(self) -> BaseException | None:
        """Make the instance, or restore it from a checkpoint. Return the exception if that fails."""
        try:
            checkpoint = self.constructor.checkpoint() if self.saver else b""
            cls, args, kwargs = self.constructor.prepare()
            if self.saver:
                self.saver.watch(cls, self.constructor.cls)
            if self.saver and checkpoint:
                self.restored = True
                self._instance = self.saver.restore(cls, checkpoint, kwargs)
                self.saver.instance = self._instance
                return None
            _process.explain_pid(cls.__init__, self._worker.pid)
            self._instance = await _instantiate(cls, args, kwargs)
            if self.saver:
                self.saver.instance = self._instance
                self.constructor.save(self.saver, INDEX)
        except SystemExit as exit:
            self.on_system_exit(exit)
        except BaseException as error:
            return error
        return None

    def _serve_calls(self) -> None:
        queue = self._main.queue
        while not self._is_done():
            try:
                if self.saver and self.saver.is_due():
                    _without_loop(self._save_as_asked(self.saver))
                elif queue:
                    self._run_in_main(queue.popleft())
                else:
                    self._await_news()
            except SystemExit as exit:  # of a signal handler
                self.on_system_exit(exit)

    async def _save_as_asked(self, saver: Saver) -> None:
        """Save a checkpoint at a moment when no call runs. After the last one, only wait for the end."""
        from concurrent.futures import Future  # it takes long to import

        with self._worker.lock:
            last, saver.asked = saver.asked == ASK_LAST, 0
            # An event loop can change the instance without a call.
            if not (last or self.is_async or saver.may_have_changed()):
                return
            pause = self._pause = Future()
        is_quiet = False
        try:
            await self._await_quiet(saver, last)
            is_quiet = True
            # Some settings are context variables, and a chore of the loop does not have the actor's.
            context = self.context.copy() if self._loop else contextvars.copy_context()
            context.run(self.constructor.save, saver, LAST_INDEX if last else INDEX)
            saver.changed, saver.failure = False, ""
        except Exception as error:
            if is_quiet:
                saver.fail(str(error))
        finally:  # a method may cancel all tasks of its loop
            if last and is_quiet:
                self._worker.until(self._is_done)
            with self._worker.lock:
                self._pause = None
                if last and not is_quiet:
                    saver.asked = ASK_LAST
            pause.set_result(None)

    def rehearse(self, saver: Saver) -> bool:
        """At the end of a call, find out whether the state can be saved. Return False if other calls prevent that."""
        from concurrent.futures import Future  # it takes long to import

        pause: Future[None] = Future()
        with self._worker.lock:
            is_alone = self._running == 1 and not self._pause
            if is_alone:
                self._pause = pause
        if is_alone:
            try:
                saver.rehearse()
            finally:
                with self._worker.lock:
                    self._pause = None
                pause.set_result(None)
        elif saver.failure:
            saver.ask(ASK)
        if saver.asked:
            self._worker.tick_soon()  # wakes the main thread
        return is_alone

    async def _await_quiet(self, saver: Saver, last: bool) -> None:
        """Wait until no call runs, or raise TimeoutError.

        The running calls may need one that is held back, so the next try leaves them some time. After two tries in
        vain, new calls fail until the running ones have ended: a crash would lose more than the interval.
        """
        wait = self._quiet_wait + (_LONG_QUIET_WAIT if last or self._has_waited_in_vain else 0.0)
        began = time.monotonic()
        while self._running:
            if self._is_done() or time.monotonic() - began > wait:
                self._quiet_wait = min(2 * wait, _SHUTDOWN)
                rest = _QUIET_WAIT if last or saver.asked == ASK_LAST else self._quiet_wait
                saver.not_before = time.monotonic() + rest
                _later(rest, self._worker.tick_soon)
                with self._worker.lock:
                    if self._has_waited_in_vain and self._running and not last:
                        saver.fail(
                            f"no checkpoint of {self._options[_wire.ACTOR_CLASS]} can be saved while a call runs, and "
                            f"one has run for over {wait:g} s. Split it into shorter calls, or choose a longer interval"
                        )
                self._has_waited_in_vain = True
                raise TimeoutError
            if self._loop:
                await self._loop.sleep(_QUIET_POLL)
            else:
                time.sleep(_QUIET_POLL)
        self._has_waited_in_vain = False

    def _is_done(self) -> bool:
        """Say whether to stop serving: the connection is over, or the actor is ending and waits for no more calls."""
        return bool(self._worker.error) or (self._ending and (not self._running or time.monotonic() > self._deadline))

    def _has_news(self) -> object:
        """Return something true if the main thread has work: a queued call, a checkpoint, or the actor's end."""
        return self._main.queue or self._is_done() or (self.saver and self.saver.is_due())

    def _await_news(self) -> None:
        worker = self._worker
        worker.read_here(self._has_news, _IDLE)
        if not self._has_news() and not worker.until(self._has_news, _IDLE):
            self._title.set(self._options[_wire.ACTOR_CLASS])
            if worker.entries and not worker.until(self._has_news, worker.stalls.next_collection - time.monotonic()):
                worker.stalls.collect_garbage()  # it may hold objects and handles
            worker.until(self._has_news)

    def _run_in_main(self, call: Call) -> None:
        if call.cls.name is not self._title.name:
            self._title.set(call.cls.name)
        self._run(call)

    def _run(self, call: Call) -> None:
        begun = self.begin(call)
        while not isinstance(begun, bool):
            begun.result()
            begun = self.begin(call)
        if not begun:
            return
        current.set(call)
        try:
            result = call.execute()
        except SystemExit as exit:
            call.exits, result = True, b""
            self.on_system_exit(exit)
        current.set(None)
        self.finish(call, result)
        if self._worker.unsent:  # the socket is full, and a crash in the next call must not lose this Result
            self._worker.until(lambda: not self._worker.unsent or self._worker.error)

    def begin(self, call: Call) -> bool | Future[None]:
        """Say whether a call may begin, and count it as running if so.

        During a checkpoint it returns a future instead. The caller waits for that, and then asks again.
        """
        with self._worker.lock:
            if call.cancelled:
                return False
            if self._ending:
                if result := self._early_failure(call):
                    self._forget(call)
                    self._worker.send(result)
                return False
            if self._pause:
                return self._pause
            call.taken = True
            self._running += 1
        return True

    def finish(self, call: Call, result: bytes, more: bool = False) -> None:
        """Send the Result of a call. With `more`, others may follow at once, and it may wait for them."""
        worker = self._worker
        with worker.lock:
            self._forget(call)
            self._running -= 1
            if self._has_waited_in_vain and not self._running and self.saver:
                self._has_waited_in_vain = False
                self.saver.recover()
                more = True  # The tick sends the Result, and wakes the main thread.
            worker.unsent += self._early_failure(call) if call.exits else result
        call.release()
        if more or self._ending:
            worker.tick_soon()
        if not more:
            worker.flush()

    def _early_failure(self, call: Call) -> bytes:
        """Return the Result of a call that the actor's own exit will fail, so that its caller need not wait.

        It is empty unless the actor has ended itself and running calls still delay that end.
        """
        if not self._exit_reason or not self._running:
            return b""
        id = self.constructor.id.hex()
        why = f"actor {self._options[_wire.ACTOR_CLASS]} ({id}) ends once its running calls finish: {self._exit_reason}"
        return call.fail_with(_failures.encode_exit(why, id))

    def _forget(self, call: Call) -> None:
        call.over = True
        del self._calls[call.mark]
        if self.generators and self.generators.get(call.id) is call:
            del self.generators[call.id]

    def on_execute(self, payload: bytes, resume: Callable[[Task], None]) -> None:
        """Queue a call. `resume` tells a generator how far earlier attempts came."""
        call = self._kind(self._worker, payload, self._classes, self._functions)
        call.constructor, call.saver = self.constructor, self.saver
        if self.saver:
            call.rehearse = self.rehearse
        self._calls[call.mark] = call
        if call.cls.streams:
            resume(call)
            self.generators[call.id] = call
        (self._lanes.get(call.cls.group) or self._new_lane(call.cls.group)).add(call)

    def _new_lane(self, group: str) -> Lane:
        lane: Lane
        if self._loop:
            lane = other = type(self._loop)(self, self._limit(group))
            other.start(group)
        else:
            lane = ThreadLane(group, self._limit(group), self._run, self.context)
        self._lanes[group] = lane
        return lane

    def on_stop(self, payload: bytes) -> None:
        """Cancel a call, or begin the orderly end that the peer asks for."""
        mark = payload[:_MARK]
        if mark == self.constructor.mark:
            self._end()
        elif (call := self._calls.get(mark)) and not call.cancelled:
            call.cancelled = True
            if call.taken:
                self._lanes[call.cls.group].cancel(call)
            else:
                self._forget(call)
                self._worker.send(_wire.frame(_wire.RESULT, RESULT.pack(mark, _wire.STATUS_NOT_STARTED, 0, 0, 0)))

    def on_shutdown(self, _payload: bytes) -> None:
        """End, since the peer dismisses this worker."""
        self._end()

    def exit(self) -> NoReturn:
        """Begin the actor's orderly end, and leave the calling code by an exception."""
        self.task().exits = True
        self._end(_EXIT_ACTOR)
        raise AsyncioActorExit(_EXIT_ACTOR) if self.is_async else SystemExit(0)

    def on_system_exit(self, exit: SystemExit) -> None:
        """End in order after `sys.exit(0)`. Any other status is a crash, after which the actor may restart."""
        if self._worker.forked:
            raise exit
        if exit.code == 0:
            self._end("sys.exit(0) was called")
            return
        if exit.code is not None and not isinstance(exit.code, int):
            print(exit.code, file=sys.stderr)
        _exit.run_handlers()
        self._crash(exit.code if isinstance(exit.code, int) else int(exit.code is not None))

    def terminate(self) -> bool:
        """At a SIGTERM, let the calls of a concurrent actor finish before it crashes. Return False for a plain one."""
        if not self._running or (self._lanes.get("") is self._main and len(self._lanes) == 1):
            return False
        self._terminated = not self._ending
        self._end()
        return True

    def _crash(self, status: int) -> NoReturn:
        _flush()
        self._worker.flush()
        os._exit(status)

    def _end(self, exit_reason: str = "") -> None:
        """Begin the orderly end. `exit_reason` is empty unless the actor's own code has asked for it."""
        worker = self._worker
        grace = _ASYNC_EXIT if exit_reason and self.is_async else _SHUTDOWN
        with worker.lock:
            if self._ending:
                return
            self._ending, self._exit_reason, self._deadline = True, exit_reason, time.monotonic() + grace
        if (
            exit_reason or self._terminated
        ) and self._running:  # the peer does not know of this end, so it sets no limit
            _later(grace, worker.tick_soon)
        worker.tick_soon()  # has the reader look at what the main thread waits for

    def _clean_up(self) -> None:
        """Do what the end of an interpreter does, after the actor's own hook."""
        try:
            pending = self.method("__ray_shutdown__")() if hasattr(type(self._instance), "__ray_shutdown__") else None
            if self._loop and type(pending) is CoroutineType:
                self._loop.run(pending)
        except BaseException as error:
            print(f"__ray_shutdown__ failed:\n{_failures.traceback_of(error)}", end="", file=sys.stderr)
        _exit.run_handlers()
        _exit.close_files(self._drop)

    def _drop(self) -> None:
        """Let go of the instance, so that its finalizers can run."""
        self._instance = None
        if self.saver:
            self.saver.instance = None
        self._functions.clear()  # they are bound to it


async def _instantiate(cls: Any, args: Any, kwargs: Any) -> Any:
    """Do what calling a class does, but allow for an `async def __init__`."""
    if type(cls).__call__ is not type.__call__ and not inspect.iscoroutinefunction(cls.__init__):
        return cls(*args, **kwargs)
    try:
        _interface.check("__new__", _interface.parameters_of(cls.__new__, takes_self=True), args, kwargs)
    except TypeError:  # Ray gives it no arguments, so programs have one that takes none
        instance = cls.__new__(cls)
    else:
        instance = cls.__new__(cls, *args, **kwargs)
    pending = instance.__init__(*args, **kwargs) if isinstance(instance, cls) else None
    if type(pending) is CoroutineType:
        await pending
    return instance


def _without_loop(coroutine: Any) -> Any:
    """Run a coroutine that never waits, and return its result."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value
    return TypeError("the constructor awaits something, but no method of this actor is defined with `async def`")


def _title_of(instance: object) -> str:
    """Return what the actor calls itself, if its class has a __repr__."""
    if type(instance).__repr__ is object.__repr__:
        return ""
    return _repr_of(instance)


def _repr_of(instance: object) -> str:
    try:
        return " ".join(repr(instance).split())[:_MAX_TITLE]
    except Exception:
        return ""


def _later(seconds: float, action: Callable[[], None]) -> None:
    def wait() -> None:
        _native.sleep(seconds)
        action()

    _native.start_daemon("raygo-timer", wait)


def _flush() -> None:
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(Exception):
            stream.flush()
