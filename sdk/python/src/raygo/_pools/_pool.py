"""multiprocessing.Pool's interface over an Executor."""

from __future__ import annotations

import concurrent.futures
import itertools
import math
import multiprocessing
import threading
import traceback
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Generic, TypeVar

from raygo._objects._errors import Packer
from raygo._objects._lending import blocked
from raygo._pools._executor import Each, Executor, Future, chunks, cluster_cpus
from raygo.exceptions import TaskCancelledError

T = TypeVar("T")
PoolT = TypeVar("PoolT", bound="Pool")
OnError = Callable[[BaseException], object] | None

# Chunks for each process: that map cuts its input into, and that imap submits ahead of its reader.
_CHUNKS = 4


def _error(future: concurrent.futures.Future[Any]) -> BaseException | None:
    return TaskCancelledError() if future.cancelled() else future.exception()


class _TryEach(Each):
    """Gives (value, error) for each item, so that an error does not take its chunk with it."""

    def __call__(self, chunk: list[Any]) -> list[Any]:
        outcomes: list[Any] = []
        for item in chunk:
            try:
                outcomes.append((self.func(item), None))
            except Exception as error:
                vars(error).setdefault("__notes__", []).append(traceback.format_exc())
                outcomes.append((None, Packer().exception(error)))
        return outcomes


class AsyncResult(Generic[T]):
    """The result of apply_async, map_async or starmap_async. Timeouts are in seconds."""

    def __init__(
        self,
        parts: list[Future[Any]],
        combine: Callable[[list[Any]], T],
        callback: Callable[[T], object] | None,
        error_callback: OnError,
    ) -> None:
        self._parts, self._combine = parts, combine
        self._callback, self._error_callback = callback, error_callback
        self._outcome: concurrent.futures.Future[T] = concurrent.futures.Future()
        self._ready = threading.Event()  # set after the callback has run
        self._lock = threading.Lock()  # guards _left
        # The number of parts that are not done, and one more until the constructor has registered them all.
        self._left = len(parts) + 1
        for part in parts:
            part.add_done_callback(self._count)
        self._count(None)

    def _count(self, _: object) -> None:
        with self._lock:
            self._left -= 1
            if self._left:
                return
        parts, self._parts = self._parts, []
        error = next((e for e in map(_error, parts) if e is not None), None)
        try:
            if error is None:
                self._outcome.set_result(self._combine([part.result() for part in parts]))
                if self._callback:
                    self._callback(self._outcome.result())
            else:
                self._outcome.set_exception(error)
                if self._error_callback:
                    self._error_callback(error)
        finally:
            self._ready.set()

    def ready(self) -> bool:
        """Whether all calls have ended."""
        return self._ready.is_set()

    def successful(self) -> bool:
        """Whether no call raised. Raises ValueError before the result is ready."""
        if not self.ready():
            raise ValueError(f"{self!r} not ready")
        return self._outcome.exception() is None

    def wait(self, timeout: float | None = None) -> None:
        """Waits until the result is ready or the time is over."""
        with blocked():
            self._ready.wait(timeout)

    def get(self, timeout: float | None = None) -> T:
        """Returns the result, or raises the first call's error or multiprocessing.TimeoutError."""
        self.wait(timeout)
        if not self.ready():
            raise multiprocessing.TimeoutError(f"no result after {timeout} s")
        return self._outcome.result()


class IMapIterator(Iterator[T]):
    """The results of imap or imap_unordered. It goes on after an item that raised."""

    def __init__(self, pool: Pool, func: Callable[[Any], T], source: Iterator[list[Any]], ordered: bool) -> None:
        self._pool, self._func, self._source, self._ordered = pool, func, source, ordered
        self._pending: deque[Future[Any]] = deque()
        self._outcomes: deque[tuple[T, BaseException | None]] = deque()
        pool._feeding.add(self)
        self._feed()

    def _feed(self, everything: bool = False) -> None:
        """Submit chunks of the input until enough are pending, or with `everything` until there are no more."""
        pool = self._pool
        while self in pool._feeding and (everything or len(self._pending) < _CHUNKS * pool._processes):
            chunk = next(self._source, None)
            if chunk:
                self._pending.append(pool._executor.submit(_TryEach(self._func), chunk))
            else:
                pool._feeding.discard(self)

    def next(self, timeout: float | None = None) -> T:
        """Returns the next result. Raises multiprocessing.TimeoutError after timeout seconds."""
        if not self._outcomes:
            self._take(timeout)
        value, error = self._outcomes.popleft()
        if error is not None:
            value = self._pool._failed_item(error)
        return value

    __next__ = next

    def _take(self, timeout: float | None) -> None:
        if self in self._pool._feeding and self._pool._closed:
            raise ValueError("the pool was terminated before imap had read all its input")
        self._feed()
        if not self._pending:
            raise StopIteration
        candidates = itertools.islice(self._pending, 1 if self._ordered else _CHUNKS * self._pool._processes)
        with blocked():
            done, _ = concurrent.futures.wait(list(candidates), timeout, concurrent.futures.FIRST_COMPLETED)
        if not done:
            raise multiprocessing.TimeoutError(f"no result after {timeout} s")
        first = next(future for future in self._pending if future in done)
        self._pending.remove(first)
        if (error := _error(first)) is not None:
            raise error
        self._outcomes.extend(first.result())


class Pool:
    """multiprocessing.Pool, with processes all over the cluster.

    Args:
        processes: the maximum number of concurrent calls; by default one per CPU.
        initializer: called with initargs in each process. Its error is raised here.
        maxtasksperchild: chunks after which a process is replaced.
        context: has no effect.
        options: options of raygo.remote, for every call.
    """

    def __init__(
        self,
        processes: int | None = None,
        initializer: Callable[..., object] | None = None,
        initargs: Iterable[Any] = (),
        maxtasksperchild: int | None = None,
        context: object = None,
        **options: Any,
    ) -> None:
        if processes is not None and processes < 1:
            raise ValueError(f"processes is {processes}: it must be at least 1")
        self._processes = processes or cluster_cpus()
        self._executor = Executor(
            self._processes, initializer=initializer, initargs=initargs, max_tasks_per_child=maxtasksperchild, **options
        )
        self._feeding: set[IMapIterator[Any]] = set()  # those with input left to submit
        self._closed = False
        if initializer:
            for started in [self._executor._submit(lane, start, (), {}) for lane in range(self._processes)]:
                started.result()

    def apply(self, func: Callable[..., T], args: Iterable[Any] = (), kwds: Mapping[str, Any] | None = None) -> T:
        """Returns func(*args, **kwds)."""
        return self.apply_async(func, args, kwds).get()

    def apply_async(
        self,
        func: Callable[..., T],
        args: Iterable[Any] = (),
        kwds: Mapping[str, Any] | None = None,
        callback: Callable[[T], object] | None = None,
        error_callback: OnError = None,
    ) -> AsyncResult[T]:
        """apply without waiting. Callbacks should be short: they hold up other results."""
        self._check_open()
        future = self._executor.submit(func, *args, **(kwds or {}))
        return AsyncResult([future], lambda values: values[0], callback, error_callback)

    def map(self, func: Callable[[Any], T], iterable: Iterable[Any], chunksize: int | None = None) -> list[T]:
        """Returns func of each item, in order. One task takes chunksize items."""
        return self.map_async(func, iterable, chunksize).get()

    def map_async(
        self,
        func: Callable[[Any], T],
        iterable: Iterable[Any],
        chunksize: int | None = None,
        callback: Callable[[list[T]], object] | None = None,
        error_callback: OnError = None,
    ) -> AsyncResult[list[T]]:
        """map without waiting."""
        return self.starmap_async(func, zip(iterable), chunksize, callback, error_callback)

    def starmap(
        self, func: Callable[..., T], iterable: Iterable[Iterable[Any]], chunksize: int | None = None
    ) -> list[T]:
        """Returns func(*item) of each item, in order."""
        return self.starmap_async(func, iterable, chunksize).get()

    def starmap_async(
        self,
        func: Callable[..., T],
        iterable: Iterable[Iterable[Any]],
        chunksize: int | None = None,
        callback: Callable[[list[T]], object] | None = None,
        error_callback: OnError = None,
    ) -> AsyncResult[list[T]]:
        """starmap without waiting."""
        self._check_open()
        items = list(iterable)
        if chunksize is None:
            chunksize = max(1, math.ceil(len(items) / (_CHUNKS * self._processes)))
        parts = [
            self._executor._submit(self._lane(number), Each(func), (chunk,), {})
            for number, chunk in enumerate(chunks(items, chunksize))
        ]
        return AsyncResult(parts, lambda lists: [x for part in lists for x in part], callback, error_callback)

    def imap(self, func: Callable[[Any], T], iterable: Iterable[Any], chunksize: int = 1) -> IMapIterator[T]:
        """A lazy map. It reads a few chunks ahead of its reader, so iterable may be endless."""
        self._check_open()
        return IMapIterator(self, func, chunks(iterable, chunksize), ordered=True)

    def imap_unordered(self, func: Callable[[Any], T], iterable: Iterable[Any], chunksize: int = 1) -> IMapIterator[T]:
        """imap with results as they come."""
        self._check_open()
        return IMapIterator(self, func, chunks(iterable, chunksize), ordered=False)

    def close(self) -> None:
        """Stops accepting work. Submitted work still finishes, including the rest of each imap."""
        if not self._closed:
            for iterator in list(self._feeding):
                iterator._feed(everything=True)
        self._closed = True

    def terminate(self) -> None:
        """Stops accepting work, and cancels unfinished calls."""
        self._closed = True
        self._executor.terminate_workers()

    def join(self) -> None:
        """Waits for all work, after close or terminate."""
        if not self._closed:
            raise ValueError("Pool is still running: call close() or terminate() first")
        self._executor.shutdown()

    def __enter__(self: PoolT) -> PoolT:
        self._check_open()
        return self

    def __exit__(self, *_: object) -> None:
        self.terminate()

    def _check_open(self) -> None:
        if self._closed:
            raise ValueError("Pool not running")

    def _lane(self, chunk: int) -> int | None:
        """The process for a chunk of a map; None for the first that is free."""
        return None

    def _failed_item(self, error: BaseException) -> Any:
        if isinstance(error, StopIteration):  # the reader's loop would take it for the end
            raise RuntimeError("the function raised StopIteration") from error
        raise error


def start() -> None:
    """The first call of a process, which makes its initializer run."""
