"""Lanes run the calls of one concurrency group of an actor. `_async_lane` has those of async actors."""

from __future__ import annotations

import signal
import threading
from collections import deque
from collections.abc import Callable
from contextvars import Context
from typing import Protocol

from raygo._platform import _native
from raygo._worker._method import Call


class Lane(Protocol):
    """Runs the calls of one concurrency group.

    The thread that reads the connection calls `add` and `cancel` with the worker's lock held, so they must not block.
    """

    def add(self, call: Call) -> None:
        """Run a call after those that came before it have begun."""

    def cancel(self, call: Call) -> None:
        """Interrupt a call that has begun, if that can be done."""

    def needs_this_thread(self) -> bool:
        """Say whether none of the lane's calls can go on while the calling thread waits."""


class MainLane:
    """Calls that the main thread runs one at a time. Only there can a method set signal handlers."""

    def __init__(self) -> None:
        self.queue: deque[Call] = deque()

    def add(self, call: Call) -> None:
        """Queue a call."""
        self.queue.append(call)

    def cancel(self, call: Call) -> None:
        """Let the call run on: an interrupt could leave the actor's state half changed."""
        call.note_cancel()

    def needs_this_thread(self) -> bool:
        """Return whether this is the main thread."""
        return threading.current_thread() is threading.main_thread()


class ThreadLane:
    """Calls that threads run. A thread is started when none is idle, and stays, with its thread-local data."""

    def __init__(self, name: str, limit: int, run: Callable[[Call], None], context: Context) -> None:
        self._context = context
        self._own: set[int] = set()  # the IDs of the lane's threads
        # The IDs of the tasks that each of those threads waits for without a timeout: see `note_wait`.
        self._awaited: dict[int, set[bytes]] = {}
        self._name = name
        self._limit = limit
        self._run = run
        self._queue: _native.SimpleQueue[Call] = _native.SimpleQueue()
        self._threads = 0
        self._added = 0  # calls so far
        self._finished: list[int] = []  # calls that each thread has run; one counter for all would need a lock

    def add(self, call: Call) -> None:
        """Queue a call."""
        self._queue.put(call)
        self._added += 1
        if self._threads < self._limit and self._added - sum(self._finished) > self._threads:
            self._finished.append(0)
            name = f"raygo-{self._name or 'actor'}-{self._threads}"
            _native.start_daemon(name, self._context.copy().run, self._serve, self._threads)
            self._threads += 1

    def cancel(self, call: Call) -> None:
        """Let the call run on: a thread cannot be interrupted."""
        call.note_cancel()

    def needs_this_thread(self) -> bool:
        """Return whether this is the only thread that the lane may have."""
        return self._limit == 1 and _native.get_ident() in self._own

    def note_wait(self, tasks: list[bytes], queued: set[bytes]) -> bool:
        """Note which tasks this thread waits for, and say whether that is a deadlock.

        It is if the lane has all the threads that it may have, and each waits for one of `queued`: the lane's
        own calls that have not begun.
        """
        thread = _native.get_ident()
        if thread not in self._own:
            return False
        self._awaited[thread] = set(tasks)
        return len(self._awaited) == self._limit and all(ids & queued for ids in self._awaited.values())

    def _serve(self, number: int) -> None:
        self._own.add(_native.get_ident())
        allow_signals()
        while True:
            self._run(self._queue.get())
            self._finished[number] += 1


def allow_signals() -> None:
    """Undo the mask that a thread inherits from the reader. Commands that methods start would inherit it too."""
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
