"""The state of the process that each task finds, whatever the task before it did.

Modules, variables and the handlers of other signals stay as a task leaves them: libraries set those
up once, and rely on them afterwards.
"""

from __future__ import annotations

import _signal  # type: ignore[import-not-found,unused-ignore]  # the wrappers of `signal` take ten times as long
import os
import signal
import sys
from collections.abc import Callable

from raygo import _platform
from raygo._worker import _commands, _streams


class Baseline:
    """Records the state of the process, and restores it after each task.

    Only the main thread may use it, except that any may read `earlier`.
    """

    def __init__(self, handlers: dict[int, Callable[..., None]]) -> None:
        _streams.unbuffer_c()
        self._streams = _streams.standard()
        self._handlers = tuple(handlers.items())
        self.earlier = _platform.now()  # processes started before it are not the running task's
        self._directory = b""
        self.keep()
        self.restore(0)

    def keep(self) -> None:
        """Make the present directory and streams those of later tasks. Modules and initializers choose them."""
        for stream in self._streams:
            stream.keep()
        try:
            self._directory = os.getcwdb()
        except OSError:  # it was removed
            pass
        self.earlier = _platform.now()

    def restore(self, nanoseconds: int) -> None:
        """Undo what a task has left behind. `nanoseconds` is how long it ran: a short task is spared some steps.

        Native code can change all of this unseen, and asking the kernel costs as much as setting it.
        """
        _signal.setitimer(_signal.ITIMER_REAL, 0)
        _signal.setitimer(_signal.ITIMER_VIRTUAL, 0)
        long = nanoseconds > _commands.START
        for number, handler in self._handlers:
            if long or _signal.getsignal(number) is not handler:  # a native library sets its own unseen
                _signal.signal(number, handler)
        _signal.pthread_sigmask(_signal.SIG_SETMASK, ())
        if _signal.getsignal(_signal.SIGCHLD) == _signal.SIG_IGN:  # every command would seem to succeed
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        if _signal.getsignal(_signal.SIGPIPE) == _signal.SIG_DFL:  # a broken connection would kill the worker
            signal.signal(signal.SIGPIPE, signal.SIG_IGN)
        for stream in self._streams:
            stream.restore()
        _return_to(self._directory)
        if "asyncio.events" in sys.modules:
            _forget_closed_loop()
        if long:
            self.earlier = _platform.now()


def _return_to(directory: bytes) -> None:
    """Change the working directory only if it differs: on a hung file system `chdir` hangs, and `getcwd` does not."""
    try:
        if os.getcwdb() == directory:
            return
    except OSError:  # the present one was removed
        pass
    try:
        os.chdir(directory)
    except OSError:  # it was removed
        pass


def _forget_closed_loop() -> None:
    """After `asyncio.run` or `loop.close`, let `get_event_loop` make a loop as it does in a new process."""
    local = getattr(getattr(sys.modules["asyncio.events"], "_event_loop_policy", None), "_local", None)
    loop = getattr(local, "_loop", None)
    if local is not None and (loop is None or loop.is_closed()):
        local._loop, local._set_called = None, False
