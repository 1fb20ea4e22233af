"""A concurrent.futures.Executor whose calls are tasks."""

from __future__ import annotations

import concurrent.futures
import contextlib
import functools
import itertools
import os
import queue
import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, ParamSpec, TypeVar

from raygo._calls._api import cancel, get, put
from raygo._calls._cluster import cluster_resources
from raygo._objects import _session, _withdraw
from raygo._objects._lending import LendingFuture, blocked
from raygo._objects._refs import ObjectRef
from raygo._protocol._connection import FORKED
from raygo.exceptions import RayError, RayTaskError, TaskCancelledError, _combined
from raygo.remote_function import remote
from raygo.runtime_context import is_initialized

P = ParamSpec("P")
T = TypeVar("T")

# Calls in flight for each CPU by default, so that a worker does not wait for its next one.
_AHEAD = 8

# In a worker: the initializer that has run here. Such a worker serves one executor only.
_initializer: Callable[..., object] | None = None


def cluster_cpus() -> int:
    """The CPUs of the cluster, at least 1. Starts raygo if need be."""
    return max(1, int(cluster_resources().get("CPU", 0)))


def chunks(items: Iterable[T], size: int) -> Iterator[list[T]]:
    """Cuts items into lists of size; the last may be shorter."""
    if size < 1:
        raise ValueError(f"chunksize is {size}: it must be at least 1")
    rest = iter(items)
    return iter(lambda: list(itertools.islice(rest, size)), [])


@dataclass
class Each:
    """Calls func for each tuple of arguments of a chunk."""

    func: Callable[..., Any]

    def __call__(self, chunk: list[Any]) -> list[Any]:
        return [self.func(*args) for args in chunk]


def _unwrap(fn: object) -> object:
    while isinstance(fn, (functools.partial, Each)):
        fn = fn.func
    return fn


def _run(setup: list[Any], fn: Callable[..., T], kwargs: dict[str, Any], *args: Any) -> T:
    """Run one call in a worker. `setup` is empty, or has the ref of the initializer and its arguments."""
    global _initializer
    if setup:
        if _initializer is None:
            initializer, initargs = get(setup[0])
            initializer(*initargs)
            _initializer = initializer
            _session.current().keep_process_state()
        # Each function of a script arrives with a copy of its globals. Without this, fn would
        # not see what the initializer has set.
        prepared = getattr(_unwrap(_initializer), "__globals__", {})
        own = getattr(_unwrap(fn), "__globals__", {})
        if own.get("__name__") == prepared.get("__name__"):
            own.update(prepared)
    return fn(*args, **kwargs)


def _as_raised(error: BaseException) -> BaseException:
    """Give a task's error its own text. As in the standard library, the remote traceback is its `__cause__`."""
    plain = getattr(type(error), "_plain", error)
    if not isinstance(plain, RayTaskError) or isinstance(plain.cause, (StopIteration, StopAsyncIteration)):
        return error
    raised = _combined(plain, plain.cause.__str__)
    if raised.__cause__ is not None:
        vars(raised)["__notes__"] = [*vars(raised).get("__notes__", ()), str(plain)]
    elif raised is not plain:
        raised.__cause__ = plain
    return raised


class Future(LendingFuture[T]):
    """A future that can be cancelled until its task starts, and lends the CPU of a task that waits for it.

    Calls are submitted ahead, and most then wait in the cluster. So the base class never learns that one runs.
    """

    def __init__(self) -> None:
        super().__init__()
        # Whoever takes it first decides whether the call is submitted or cancelled. It is never released.
        self._decided = threading.Lock()
        # It is held until the call has been submitted, or has been found cancelled.
        self._unsettled = threading.Lock()
        self._unsettled.acquire()
        self._is_submitted = False
        self._was_seen_running = False  # such a future cannot be cancelled, by the contract of the base class
        self._is_withdrawn = False  # the cluster was asked to drop the call, if it has not started
        self._ref: ObjectRef[Any] | None = None

    def cancel(self) -> bool:
        if self._cancel_unsubmitted():
            return True
        if not self.done() and self._unsettled.acquire(timeout=_session.ROUND_TRIP):
            self._unsettled.release()
        ref = self._ref
        if ref is None or self._was_seen_running:
            return self.cancelled()
        self._is_withdrawn = True
        return _withdraw.withdraw(ref._entry.session, ref.task_id()) and super().cancel()

    def running(self) -> bool:
        is_running = self._is_submitted and not self.done()
        self._was_seen_running |= is_running
        return is_running

    def _cancel_unsubmitted(self) -> bool:
        return self._decided.acquire(blocking=False) and super().cancel()

    def _begin(self) -> bool:
        """Say whether to submit the call. If not, the future ends as cancelled."""
        self._is_submitted = self._decided.acquire(blocking=False)
        if not self._is_submitted:
            self._end_cancelled()
        return self._is_submitted

    def _end(self, done: concurrent.futures.Future[T]) -> None:
        """Take the outcome of the call."""
        self._ref = None
        error = done.exception()
        if self.cancelled() or (self._is_withdrawn and type(error) is TaskCancelledError):
            self._end_cancelled()
        elif error is not None:
            self.set_exception(_as_raised(error))
        else:
            self.set_result(done.result())

    def _end_cancelled(self) -> None:
        super().cancel()
        self.set_running_or_notify_cancel()


@dataclass
class _Call:
    future: Future[Any]
    fn: Callable[..., Any]
    args: tuple[Any, ...]
    kwargs: dict[str, Any]


class Executor(concurrent.futures.Executor):
    """A concurrent.futures.Executor that runs each call as a task.

    Lambdas and closures work. A positional argument that is an ObjectRef arrives as its value.
    Arrays arrive read-only. A call whose worker dies is retried.

    - An error has its own class and text, and is a `RayTaskError` too. Its `__cause__` shows the remote traceback.
    - A call can be cancelled until it starts. An error or Ctrl-C that leaves a `with` block cancels all such calls.
    - A process that was idle for a long time is replaced, and the initializer runs again.
    - Locks and queues of `multiprocessing` cannot be shared with calls.

    Args:
        max_workers: the maximum number of calls in flight. Further calls are queued in this process.
            By default enough to keep every CPU of the cluster busy.
        initializer: called with initargs in each process before its first call.
        max_tasks_per_child: calls of a function after which a process is replaced.
        options: options of raygo.remote, such as num_gpus=1, for every call.
    """

    def __init__(
        self,
        max_workers: int | None = None,
        *,
        initializer: Callable[..., object] | None = None,
        initargs: Iterable[Any] = (),
        max_tasks_per_child: int | None = None,
        **options: Any,
    ) -> None:
        if max_workers is not None and max_workers < 1:
            raise ValueError(f"max_workers is {max_workers}: it must be at least 1")
        if initializer is not None and not callable(initializer):
            raise TypeError(f"the initializer must be callable, not {initializer!r}")
        if "num_returns" in options:
            raise ValueError("a future has one result: leave num_returns out")
        if max_tasks_per_child is not None:
            options["max_calls"] = max_tasks_per_child
        self._task = remote(**{"num_returns": 1, **options})(_run)
        self._options = options
        cpus = cluster_cpus()
        self._max_workers = max_workers or cpus * (1 if initializer else _AHEAD)
        self._setup = [put((initializer, tuple(initargs)))] if initializer else []
        self._pid = os.getpid()
        self._id = os.urandom(8).hex()
        self._task._source.identity = f"Executor {self._id}"  # all executors call `_run`, but each has its own limit

        # There are `max_workers` lanes, numbered from 0, and each runs one call at a time. Only the dispatcher's thread
        # touches them: other threads send it events. `_idle` is an ordered set of those without a call.
        self._idle = dict.fromkeys(range(self._max_workers))
        # The ref of the call that each busy lane runs.
        self._running: dict[int, ObjectRef[Any]] = {}
        # The calls that have not begun, by the lane that they must run in. Under None are those for any lane.
        self._waiting: dict[int | None, deque[_Call]] = {}
        # The remote function for each function name, and with an initializer for each lane: see `_variant`.
        self._variants: dict[tuple[str, int | None], Any] = {}
        self._events: queue.SimpleQueue[Callable[[], None]] = queue.SimpleQueue()

        self._lock = threading.RLock()  # guards the fields below
        self._dispatcher: threading.Thread | None = None  # there only while there is work
        self._unfinished: dict[Future[Any], None] = {}  # an ordered set
        self._closed = False

    def submit(self, fn: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
        """Schedules fn(*args, **kwargs). Raises RuntimeError after shutdown."""
        return self._submit(None, fn, args, kwargs)

    def map(
        self,
        fn: Callable[..., T],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        **more: Any,
    ) -> Iterator[T]:
        """Like the built-in map, with one task for every chunksize items. timeout is in seconds."""
        if chunksize == 1:
            return super().map(fn, *iterables, timeout=timeout, **more)
        parts = chunks(zip(*iterables, strict=False), chunksize)
        return itertools.chain.from_iterable(super().map(Each(fn), parts, timeout=timeout, **more))

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Stops accepting calls. cancel_futures cancels the calls that have not started."""
        with self._lock:
            self._closed = True
            dispatcher = self._dispatcher
        if cancel_futures:
            for future in self._drop_queue():
                future.cancel()
        if wait and dispatcher and dispatcher is not threading.current_thread():
            try:
                with blocked():
                    dispatcher.join()
            except KeyboardInterrupt:
                self.shutdown(wait=False, cancel_futures=True)
                raise

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.shutdown(cancel_futures=isinstance(error, (Exception, KeyboardInterrupt)))

    def terminate_workers(self) -> None:
        """Shuts down at once. Calls in flight end with TaskCancelledError."""
        self.shutdown(wait=False)
        self._drop_queue()
        self._post(self._cancel_running)

    def _drop_queue(self) -> list[Future[Any]]:
        """Cancel the calls that were not submitted yet. Return the futures of the others, the latest first."""
        with self._lock:
            unfinished = list(reversed(self._unfinished))
        return [future for future in unfinished if not future._cancel_unsubmitted()]

    def _submit(
        self, lane: int | None, fn: Callable[..., T], args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> Future[T]:
        if os.getpid() != self._pid:
            raise concurrent.futures.BrokenExecutor(f"create a new executor or pool here: {FORKED}")
        call = _Call(Future(), fn, args, kwargs)
        with self._lock:
            if self._closed:
                raise RuntimeError("cannot schedule new futures after shutdown")
            self._unfinished[call.future] = None
            call.future.add_done_callback(self._forget)
            self._post(lambda: self._enqueue(lane, call))
        return call.future

    def _forget(self, future: Any) -> None:
        with self._lock:
            self._unfinished.pop(future, None)

    def _post(self, event: Callable[[], None]) -> None:
        with self._lock:
            self._events.put(event)
            if self._dispatcher is None:
                self._dispatcher = threading.Thread(target=self._dispatch, name="raygo-executor", daemon=True)
                self._dispatcher.start()

    def _dispatch(self) -> None:
        while True:
            self._events.get()()
            with self._lock:
                if not self._running and self._events.empty():
                    self._dispatcher = None
                    return

    def _enqueue(self, lane: int | None, call: _Call) -> None:
        self._waiting.setdefault(lane, deque()).append(call)
        if lane is None:
            lane = next(reversed(self._idle), -1)
        if lane in self._idle:
            del self._idle[lane]
            self._advance(lane)

    def _advance(self, lane: int) -> None:
        """Starts the lane's next call, or marks it idle."""
        while waiting := self._waiting.get(lane) or self._waiting.get(None):
            call = waiting.popleft()
            try:
                if call.future._begin():
                    return self._start(lane, call)
            except Exception as error:
                call.future.set_exception(error)
            finally:
                call.future._unsettled.release()
        self._idle[lane] = None

    def _start(self, lane: int, call: _Call) -> None:
        if not is_initialized():
            raise concurrent.futures.BrokenExecutor("raygo was shut down before this call began")
        ref = self._variant(call.fn, lane).remote(self._setup, call.fn, call.kwargs, *call.args)
        future = call.future
        future._ref = ref
        ref.future().add_done_callback(lambda done: self._post(lambda: self._finish(lane, future, done)))
        self._running[lane] = ref

    def _variant(self, fn: object, lane: int) -> Any:
        """The task under fn's name. With an initializer, each lane has processes of its own."""
        fn = _unwrap(fn)
        key = (getattr(fn, "__name__", type(fn).__name__), lane if self._setup else None)
        if key not in self._variants:
            options = {"name": self._options.get("name", key[0])}
            if self._setup:
                env = dict(self._options.get("runtime_env") or {})
                env["env_vars"] = {**env.get("env_vars", {}), "POOL_WORKER_ID": f"{self._id}-{lane}"}
                options["runtime_env"] = env
            self._variants[key] = self._task.options(**options)
        return self._variants[key]

    def _finish(self, lane: int, future: Future[Any], done: concurrent.futures.Future[Any]) -> None:
        del self._running[lane]
        self._advance(lane)
        future._end(done)

    def _cancel_running(self) -> None:
        for ref in self._running.values():
            # A session that has ended has ended its tasks, too.
            with contextlib.suppress(RayError, ValueError):
                if is_initialized():
                    cancel(ref, force=True)
