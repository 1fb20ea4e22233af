"""A future that lends the CPU of a task which waits for it, as `get` does."""

from __future__ import annotations

import concurrent.futures
import contextlib
import threading
from typing import Any, TypeVar

from raygo._objects import _session

T = TypeVar("T")


def blocked() -> contextlib.AbstractContextManager[None]:
    """Lend the CPU of the task that runs here, if there is one."""
    session = _session.active()
    return session.blocked() if session else contextlib.nullcontext()


class _Event(threading.Event):
    def wait(self, timeout: float | None = None) -> bool:
        if self.is_set() or timeout == 0:
            return self.is_set()
        with blocked():
            return super().wait(timeout)


class _Waiters(list[Any]):
    """`wait` and `as_completed` of `concurrent.futures` add a waiter to each future, and then block on its event."""

    def append(self, waiter: Any) -> None:
        if type(waiter.event) is not _Event:  # They hold the locks of all their futures, so none has set it.
            waiter.event = _Event()
        super().append(waiter)


class LendingFuture(concurrent.futures.Future[T]):
    """Lends the CPU in `result` and `exception`, and in `wait` and `as_completed` of `concurrent.futures`."""

    def __init__(self) -> None:
        super().__init__()
        self._waiters = _Waiters()

    def result(self, timeout: float | None = None) -> T:
        self.exception(timeout)
        try:
            return super().result()
        finally:
            del self  # The traceback of the future's error must not refer to the future.

    def exception(self, timeout: float | None = None) -> BaseException | None:
        if self.done() or timeout == 0:
            return super().exception(0)
        with blocked():
            return super().exception(timeout)
