"""A process that a peer started to run tasks. `raygo/_boot.py` calls `main`.

Tasks run one at a time in the main thread. The reader queues those that come ahead, and stops the
one that runs with SIGINT, which also ends a sleep or a system call. A worker whose first task is an
actor's constructor hands its main thread, and the frames about calls, to `_actor` for good.
"""

from __future__ import annotations

import _thread
import contextlib
import faulthandler
import functools
import gc
import os
import signal
import socket
import sys
import time
from collections import deque
from collections.abc import Iterator
from types import FrameType
from typing import TYPE_CHECKING, Any, NoReturn

from raygo._calls import _forks, _job
from raygo._env import _imports, _parent, _runtime_env, _threads
from raygo._objects import _cached, _session
from raygo._objects._futures import FutureSession
from raygo._platform import _native
from raygo._protocol import _cbor, _hello, _wire
from raygo._protocol._connection import Condition
from raygo._protocol._wire import TASK_ID, U32
from raygo._worker import _breakpoints, _commands, _deadlocks, _draining, _exit, _script, _stacks, _streams, _title
from raygo._worker._author import Author
from raygo._worker._baseline import Baseline
from raygo._worker._claims import Claims
from raygo._worker._functions import Functions
from raygo._worker._task import RESULT, Class, Task

if TYPE_CHECKING:
    from raygo._worker._actor import Host

_IDLE = 0.5  # seconds without a task after which a worker counts as idle
_IMPORT = 5.0  # seconds that an import may delay a cancel; then the worker ends
# The seconds between two checks whether that import has ended.
_POLL = 0.01
# A mark names one attempt in frames: the task's ID and a number of four bytes. This is its length.
_MARK = TASK_ID + 4
# The states of the running task's CPU: the task holds it, has lent it out while it waits, or has asked the peer for it
# again and awaits the Resume frame.
_HELD, _LENT, _ASKED_BACK = range(3)


class Worker(FutureSession):
    """The session of a worker."""

    is_worker = True

    def __init__(self, sock: socket.socket) -> None:
        super().__init__(
            sock,
            {
                _hello.ROLE: "worker",
                _hello.PID: os.getpid(),
                _hello.SPOOL: True,
                _hello.DUMPS: True,
                _hello.TELLS_LOADING: True,
                _hello.INVENTORY: _imports.inventory(_runtime_env.inherited),
            },
        )
        # The descriptors are those of the arena, the spool and the socket for dumps. A replay gives no spool.
        spool = self.descriptors.pop(1) if len(self.descriptors) > 2 else None
        self._author = None if spool is None else Author(spool)
        self._claims = None if spool is None else Claims(spool)
        self.functions = Functions()
        self._baseline = Baseline({signal.SIGINT: self._on_sigint, signal.SIGTERM: self._on_sigterm})
        self._has_run = False
        self._title = _title.Title()
        self._main = _native.get_ident()
        # The actor that this worker has become. It is None in a worker of tasks.
        self._host: Host | None = None
        # Whether the actor has warned that a paused generator keeps other calls waiting. It does so once.
        self._told_of_pause = False
        # Guarded by the lock.
        self._running: Task | None = None
        # The classes of calls that the peer has defined here, by number.
        self.known: dict[int, Class] = {}
        # The tasks that the peer has sent ahead, and that have not begun.
        self._queue: deque[Task] = deque()
        self._executes = 0  # how many Execute frames have come
        # How far a generator had come whose Execute frame is about to arrive: its `sent` and `credit`, by task ID.
        self._resumed: dict[bytes, tuple[int, int]] = {}
        # The payloads of the Part frames that have come since the last Execute.
        self._parts: list[bytes] = []
        self._cpu = _HELD
        # The number of the running task's threads that are inside `blocked`.
        self._waiting = 0
        # Whether the peer has told this worker to end once its queue is empty.
        self._dismissed = False
        self.handlers |= {
            _wire.CLASS: self._on_class,
            _wire.FORGET: self._on_forget,
            _wire.PART: self._parts.append,
            _wire.EXECUTE: self._on_execute,
            _wire.STOP: self._on_stop,
            _wire.RESUME: self._on_resume,
            _wire.RECALL: self._on_recall,
            _wire.CREDIT: self._on_credit,
            _wire.SHUTDOWN: self._on_shutdown,
        }

    @property
    def task(self) -> Task | None:
        """The task that runs, or in an actor the call that the calling code is part of."""
        return self._host.task() if self._host else self._running

    def serve(self) -> None:
        """Run tasks until the peer dismisses this worker."""
        _forks.reset_signals_by(_default_signals)
        self._title.set(_title.IDLE)
        while not self.error:
            if self._queue:
                self._run_next()
            elif self._dismissed:
                return
            else:
                self._await_news()

    def end(self, status: int) -> NoReturn:
        """End the process. That is in order if the peer has dismissed this worker, or if the job is over."""
        if self.forked or not (self._dismissed or self.error) or (self._host and not self.error):
            self._exit_now(status)  # a task has ended the process, or an actor has cleaned up
        finish = functools.partial(self._clean_up, status)
        if self._host:  # Actors often have threads that never end.
            finish(0)
        _exit.after_threads(self._time_to_end(), finish)

    def _time_to_end(self) -> float:
        return _exit.RETIREMENT if self._dismissed else self.cleanup

    def _clean_up(self, status: int, wait: float) -> NoReturn:
        try:
            _exit.run_handlers(wait)
            _exit.close_files(self.functions.clear)
            _job.leave(self)
            self.until(lambda: not self.unsent or self.error, _IDLE)
        finally:
            self._exit_now(status)

    def _exit_now(self, status: int) -> NoReturn:
        with contextlib.suppress(Exception):
            sys.stdout.flush()
            sys.stderr.flush()
        if self.error and not self.forked:
            _vanish()
        os._exit(status)

    def keep_process_state(self) -> None:
        """Let later tasks find the directory and the streams as they are now."""
        self._baseline.keep()

    def _await_news(self) -> None:
        self.read_here(self._has_news, _IDLE)
        if not self._has_news() and not self.until(self._has_news, _IDLE):
            self._title.set(_title.IDLE)
            if self.entries:
                self.functions.redefined.clear()
                gc.collect()  # an idle interpreter never would, and garbage may hold objects
            self.until(self._has_news)

    def _has_news(self) -> object:
        return self._queue or self._dismissed

    def _run_next(self) -> None:
        with self.lock:
            if not self._queue:
                return
            task = self._queue.popleft()
            if not self._claim(task):
                return
            if task.cls.constructs:
                self._become_actor(task)
            else:
                self._running = task
        if self._author:
            self._author.set(task.id)
        if task.cls.name is not self._title.name:
            self._title.set(task.cls.name)
        if not self._has_run:
            self._has_run = True
            _threads.limit(task.cls.cpus)
        if self._host:
            self._host.serve()
        result = task.run(self._baseline, self._interrupt)
        with self.lock:
            self._running, self._waiting, task.over = None, 0, True
        if self._cpu != _HELD:  # a thread of the task still waits
            self._take_cpu_back(task)
            self._cpu = _HELD
        # Not gathered: if the next task crashed the process, the peer would blame this one.
        self.send(result)
        if self.unsent:  # the socket is full
            self.until(lambda: not self.unsent)

    def _claim(self, task: Task) -> bool:
        """Take a queued task, to begin or to return it. Return False if the peer has taken it back."""
        return self._claims is None or self._claims.claim(task.number)

    def _become_actor(self, constructor: Task) -> None:
        from raygo._worker._actor import Host  # workers of tasks start faster without it

        self.actor = self._host = host = Host(self, constructor, self.known, self.functions, self._title)
        self.handlers |= {
            _wire.EXECUTE: lambda payload: host.on_execute(self._whole(payload), self._resume),
            _wire.STOP: host.on_stop,
            _wire.SHUTDOWN: host.on_shutdown,
        }

    @contextlib.contextmanager
    def blocked(self, why: int = _wire.IN_GET) -> Iterator[None]:
        """Lend the task's CPU out. The first thread to block does so, and the last takes it back."""
        with self.lock:
            if task := self._running:
                self._waiting += 1
                self._lend_cpu(task, why)
        try:
            yield
        finally:
            with self.lock:
                mine = task is not None and self._running is task
                self._waiting -= mine
                last = mine and not self._waiting
            if task and last:
                self._take_cpu_back(task)

    def _wait(self, condition: Condition, timeout: float | None, needs: _session.Needs | None = None) -> bool:
        """Wait as a session does, and check a long wait for deadlocks if `needs` says what it is for."""
        wait, task, host = functools.partial(super()._wait, condition), self.task, self._host
        if needs is None or task is None or (timeout is not None and timeout <= _deadlocks.LONG):
            return wait(timeout)
        if wait(_deadlocks.LONG):
            return True
        if timeout is not None:
            timeout -= _deadlocks.LONG
        elif host:
            _deadlocks.refuse_own_call(host, task, needs)
        try:
            holds_up_all = _native.get_ident() == self._main and not (host and host.has_groups)
            if holds_up_all:
                return _deadlocks.watch(self, task, host, needs, wait, timeout)
            if host and timeout is None:
                return _deadlocks.watch_thread(task, host, needs, wait)
            return wait(timeout)
        finally:
            if host:
                host.note_wait([])

    def pause(self, consumer_is_near: Condition, why: int) -> None:
        """Hold a generator up until its consumer is near. An actor says once that this keeps other calls waiting."""
        task = self.task
        if self._host and task and not self._told_of_pause:
            wait = functools.partial(self.until, consumer_is_near)  # an actor lends no CPU
            self._told_of_pause = _deadlocks.report_pause(self._host, task, wait)
        super().pause(consumer_is_near, why)

    def _lend_cpu(self, task: Task, why: int) -> None:
        if self._cpu == _HELD:
            self._cpu = _LENT
            self._queue.clear()  # the peer places these anew
            self.send(_wire.frame(_wire.BLOCKED, task.mark + bytes([why])))

    def _take_cpu_back(self, task: Task) -> None:
        with self.lock:
            if self._cpu == _LENT:
                self._cpu = _ASKED_BACK
                self.send(_wire.frame(_wire.UNBLOCKED, task.mark + b"\0"))
        self.until(lambda: self._cpu != _ASKED_BACK or task.cancelled)

    def _on_resume(self, payload: bytes) -> None:
        if self._cpu == _ASKED_BACK:
            self._cpu = _HELD
            if self._running and self._waiting:  # another thread has blocked meanwhile
                self._lend_cpu(self._running, _wire.IN_GET)

    def _on_class(self, payload: bytes) -> None:
        self.known[U32.unpack_from(payload)[0]] = Class(_cbor.loads(payload[4:]), replay=self.peer == "replay")

    def _on_forget(self, payload: bytes) -> None:
        self.known.pop(U32.unpack_from(payload)[0], None)

    def _on_execute(self, payload: bytes) -> None:
        task = Task(self, self._whole(payload), self.known, self.functions)
        task.number = self._executes = self._executes + 1
        self._resume(task)
        if self._cpu == _HELD:
            self._queue.append(task)

    def _whole(self, last: bytes) -> bytes:
        """Return the payload of an Execute, with the parts that have come before it."""
        if not self._parts:
            return last
        whole = b"".join([*self._parts, last])
        self._parts.clear()
        return whole

    def _resume(self, task: Task) -> None:
        """Tell a generator's new attempt how many items earlier ones have sent, and how many were taken."""
        if self._resumed:
            task.sent, task.credit = self._resumed.get(task.id, (0, 0))
            self._resumed.clear()

    def _on_stop(self, payload: bytes) -> None:
        mark = payload[:_MARK]
        if self._running and self._running.mark == mark:
            self._interrupt(self._running)
        for task in [task for task in self._queue if task.mark == mark]:
            self._queue.remove(task)
            self.send(_wire.frame(_wire.RESULT, RESULT.pack(mark, _wire.STATUS_NOT_STARTED, 0, 0, 0)))

    def _on_recall(self, _payload: bytes) -> None:
        """Give the queued tasks back to the peer."""
        marks = [task.mark + b"\0" for task in self._queue if self._claim(task)]
        self.send(_wire.frame(_wire.RETURNED, _wire.id_list(marks)))
        self._queue.clear()

    def _on_stream_state(self, payload: bytes) -> None:
        id = payload[:TASK_ID]
        super()._on_stream_state(payload)
        if not payload[_MARK]:  # it has not ended, so this may announce the next Execute
            self._resumed = {id: (U32.unpack_from(payload, TASK_ID)[0], 0)}

    def _on_credit(self, payload: bytes) -> None:
        """Record how many items of a generator were taken. For an actor's constructor it asks for a checkpoint."""
        id, (credit,) = payload[:TASK_ID], U32.unpack_from(payload, TASK_ID)
        if self._host and self._host.saver and id == self._host.constructor.id:
            self._host.saver.ask(credit)
        for task in (self._host.generators.get(id),) if self._host else (self._running, *self._queue):
            if task and task.id == id:
                task.credit = max(task.credit, credit)
        if id in self._resumed:
            self._resumed[id] = (self._resumed[id][0], credit)

    def _on_shutdown(self, _payload: bytes) -> None:
        self._dismissed = True

    def _interrupt(self, task: Task) -> None:
        if not task.cancelled:
            task.cancelled = True
            _native.start_new_thread(self._stop, (task,))

    def _stop(self, task: Task) -> None:
        """Do to a task and its commands what Ctrl-C would, but not in the middle of an import."""
        commands = _commands.since(self._baseline.earlier)
        with self.lock:
            if self._running is not task:
                return
            if commands:
                _thread.interrupt_main()  # os.system ignores the signal itself
            signal.pthread_kill(self._main, signal.SIGINT)
        if commands:
            _commands.interrupt(commands)
            _native.start_new_thread(_commands.kill_later, (commands,))
        deadline = time.monotonic() + _IMPORT
        while task.interruptible:
            _native.sleep(_POLL)
            with self.lock:
                if not (task.interruptible and task.interrupt_later):
                    continue
                if not _is_importing(sys._current_frames()[self._main]):
                    task.interrupt_later = False
                    signal.pthread_kill(self._main, signal.SIGINT)
                elif time.monotonic() > deadline:
                    _vanish()

    def _on_sigint(self, _number: int, frame: FrameType | None) -> None:
        task = self._running
        if task and task.cancelled and task.interruptible:
            if _is_importing(frame):  # a package that is left half imported may never load in this process
                task.interrupt_later = True
                return
            task.interruptible = False  # once, so that it can clean up
            raise KeyboardInterrupt

    def _on_sigterm(self, *_: object) -> None:
        if _draining.begins():
            return
        with contextlib.suppress(OSError):  # the exit status will not tell: see _vanish
            os.write(2, b"raygo: this worker got SIGTERM\n")
        if self._host and self._host.terminate():
            return
        with contextlib.suppress(OSError):
            self._sock.shutdown(socket.SHUT_RD)

    def _run(self) -> None:
        """Read until the job or the peer is gone. Then give the task its time to clean up."""
        super()._run()
        if task := self._running:
            self._interrupt(task)
        _native.sleep(self._time_to_end())  # the main thread ends the process as soon as it has cleaned up
        _vanish()


def _is_importing(frame: FrameType | None) -> bool:
    while frame and not frame.f_code.co_filename.startswith("<frozen importlib._bootstrap"):
        frame = frame.f_back
    return frame is not None


def _default_signals() -> None:
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)


def _vanish() -> NoReturn:
    """End this process and those that its tasks started."""
    if os.getpgrp() == os.getpid():
        os.killpg(0, signal.SIGKILL)
    os._exit(1)


def _enter_environment(start: dict[str, Any]) -> None:
    """A worker of cached functions also notes what the preloaded modules and the hook read."""
    if _cached.VARIABLE in os.environ:
        from raygo._worker._cache import _reads  # other workers start faster without it

        _reads.watch()
    _runtime_env.begin_worker(start)


def _keep_freed_memory() -> None:
    """Let the next task reuse the memory of the last one's arguments and results, without a fault for each page.

    glibc keeps twice the largest block that the process has freed, unless the user has tuned it. This one is never
    touched, so it costs nothing.
    """
    with contextlib.suppress(MemoryError):
        bytes(16 << 20)


@functools.cache
def _register(sock: socket.socket, start_file: str) -> Worker:
    """Introduce this worker to its peer, once."""
    worker = Worker(sock)
    _session.activate(worker)
    _stacks.install(worker)
    _breakpoints.install(worker)
    _job.adopt(worker)
    _parent.announce(start_file, worker.address)
    worker.start()
    return worker


def _set_up(start_file: str, start: dict[str, Any]) -> Worker:
    """Prepare the process, and then run the user's setup hook, so that tasks keep what that leaves.

    The worker registers last, because the peer takes an earlier end for a failure of the runtime_env. But a hook that
    uses raygo needs its job, and would otherwise begin one of its own.
    """
    sock = socket.socket(fileno=int(os.environ["RAYGO_WORKER_FD"]))
    sock.set_inheritable(False)
    _streams.standard()
    faulthandler.enable(all_threads=False)  # a crash in native code shows the line that called it
    pid = os.getpid()
    begin_job = _session._begin
    _session.begin_with(lambda: _register(sock, start_file) if os.getpid() == pid else begin_job())
    _enter_environment(start)
    _session.begin_with(begin_job)
    del os.environ["RAYGO_WORKER_FD"]
    _keep_freed_memory()
    _script.install()
    worker = _register(sock, start_file)
    worker.keep_process_state()
    return worker


def main(start_file: str, start: dict[str, Any]) -> NoReturn:
    """Serve the peer that started this process. `start` is the content of its file for `_boot`."""
    if "RAYGO_WORKER_FD" not in os.environ:
        sys.exit("a raygo peer starts its workers itself")
    worker = _set_up(start_file, start)
    status = 1
    try:
        worker.serve()
        status = 0
    except SystemExit as exit:
        if exit.code is None or isinstance(exit.code, int):
            status = exit.code or 0
        else:
            print(exit.code, file=sys.stderr)
    except BaseException:
        if worker.forked or not worker.error:
            sys.excepthook(*sys.exc_info())
    worker.end(status)
