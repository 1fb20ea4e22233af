"""Tells the peer whose output it finds in a worker's stdout and stderr. Package ipc of Go has the protocol."""

from __future__ import annotations

import fcntl
import mmap
import os
import stat
import termios
from time import monotonic

from raygo._platform import _native
from raygo._protocol._wire import TASK_ID

_OFFSET = 64 << 10  # of the author, in the spool's file
_ZERO = bytes(4)
# Seconds to wait for the peer to read. A thread or a command that has outlived its task may never stop writing.
_WAIT = 0.1
_POLL = 50e-6


class Author:
    """The task under which the peer files output."""

    def __init__(self, spool: int) -> None:
        self._shared = mmap.mmap(spool, _OFFSET + TASK_ID)
        self._pipes = [os.dup(fd) for fd in (1, 2) if _is_pipe(fd)]  # tasks may redirect the streams

    def set(self, task: bytes) -> None:
        """Name the task that begins next, once the peer has read what earlier ones have written."""
        try:
            for pipe in self._pipes:
                if fcntl.ioctl(pipe, termios.FIONREAD, _ZERO) != _ZERO:
                    _await_empty(pipe)
        except OSError:  # a task has closed the descriptor
            self._pipes = []
        self._shared[_OFFSET:] = task


def _is_pipe(fd: int) -> bool:
    try:
        return stat.S_ISFIFO(os.fstat(fd).st_mode)
    except OSError:  # a setup hook has closed it
        return False


def _await_empty(pipe: int) -> None:
    deadline = monotonic() + _WAIT
    while fcntl.ioctl(pipe, termios.FIONREAD, _ZERO) != _ZERO and monotonic() < deadline:
        _native.sleep(_POLL)
