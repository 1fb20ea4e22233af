"""Refuses the threads, asyncio tasks and processes that run the user's code beside the calls. A restore has none."""

from __future__ import annotations

import sys
import threading
from collections.abc import Iterator
from types import FrameType
from typing import Any

from raygo._worker._state import _unsaved
from raygo._worker._state._code import Code

# The names by which code starts them. Without one, only audits look.
_STARTERS = frozenset("Thread Timer start submit run_in_executor create_task ensure_future call_later call_at".split())
_ENDING = 0.2  # seconds for a thread or a process that has done its work to end


class Activities:
    """Watches what runs in an actor's process."""

    def __init__(self, code: Code) -> None:
        self._code = code
        self._earlier_threads = set(threading.enumerate())  # a restart has those that imports start
        self._starts_something = False

    def check(self, thorough: bool) -> None:
        """Raise UnsavedError if something runs that no __setstate__ starts again."""
        if thorough:
            self._starts_something = not _STARTERS.isdisjoint(self._code.words)
        if self._code.is_rebuilt or not (thorough or self._starts_something):
            return
        for activity in (*self._threads(), *self._tasks(), *self._children()):
            raise _unsaved.UnsavedError(
                f"{activity} would end at a restore, which does not run the constructor. "
                "Wait for it in the call that starts it, or start it again in __setstate__"
            )

    def _threads(self) -> Iterator[str]:
        for thread in threading.enumerate():
            if thread in self._earlier_threads or thread.name.startswith("raygo") or not self._work_of(thread):
                continue
            thread.join(_ENDING)
            if thread.is_alive() and (name := self._work_of(thread)):  # A pool's thread may have become idle.
                yield f"the thread that runs {name}()"

    def _work_of(self, thread: threading.Thread) -> str:
        """Name the user's function that a thread runs, if any."""
        if thread is threading.current_thread() or (isinstance(thread, threading.Timer) and thread.finished.is_set()):
            return ""
        target = getattr(thread, "_target", None) or getattr(thread, "function", None) or thread.run
        if self._is_rebuilt(target):
            return ""
        name = getattr(target, "__name__", "")
        is_named = name in self._code.words and name != "run" and not name.startswith("_")
        if self._is_own(target) or (is_named and "Thread" in self._code.words):
            return name
        return self._own_function(sys._current_frames().get(thread.ident or 0))

    def _tasks(self) -> Iterator[str]:
        asyncio = sys.modules.get("asyncio")
        loop = asyncio._get_running_loop() if asyncio else None
        if asyncio is None or loop is None:
            return
        for task in asyncio.all_tasks(loop) - {asyncio.current_task(loop)}:
            is_cancelled = getattr(task, "cancelling", int)()
            if not is_cancelled and (name := self._own_function(getattr(task.get_coro(), "cr_frame", None))):
                yield f"the asyncio task that runs {name}()"
        for timer in getattr(loop, "_scheduled", ()):
            if self._is_own(timer._callback) and not self._is_rebuilt(timer._callback):
                yield f"the asyncio timer that runs {timer._callback.__name__}()"

    def _children(self) -> Iterator[str]:
        if "Process" in self._code.words and "multiprocessing" in sys.modules:
            for child in sys.modules["multiprocessing"].active_children():
                child.join(_ENDING)
                if child.is_alive():
                    yield f"the child process {child.name}"

    def _is_own(self, function: Any) -> bool:
        return hasattr(function, "__code__") and self._code.is_own(function.__module__)

    def _is_rebuilt(self, method: Any) -> bool:
        return self._code.rebuilds(type(getattr(method, "__self__", None)))

    def _own_function(self, frame: FrameType | None) -> str:
        """Name the outermost function of the user's in a stack, unless it is a method of a class with __setstate__."""
        name = ""
        while frame:
            if self._code.is_own(frame.f_globals.get("__name__")):
                is_rebuilt = self._code.rebuilds(type(frame.f_locals.get("self")))
                name = "" if is_rebuilt else frame.f_code.co_name
            frame = frame.f_back
        return name
