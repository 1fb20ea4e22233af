"""A worker's stdout and stderr. Its peer reads both, line by line."""

from __future__ import annotations

import contextlib
import ctypes
import io
import os
import select
import sys
from typing import Any

_UNBUFFERED = 2  # _IONBF


class _Pipe(io.FileIO):
    """Writes at once and in full. It cannot be closed, since later tasks need it."""

    in_line = False  # the last byte was no newline

    def write(self, data: Any) -> int:
        rest = memoryview(data).cast("B")
        size = len(rest)
        if size:
            self.in_line = rest[-1] != ord("\n")
        while rest:
            written = super().write(rest)
            if written is None:  # a child process has made the pipe non-blocking
                select.select((), (self,), ())
            rest = rest[written or 0 :]
        return size

    def close(self) -> None:
        pass


class Stream:
    """`sys.stdout` or `sys.stderr`, with its descriptor."""

    def __init__(self, name: str, fd: int) -> None:
        self._name, self._fd = name, fd
        self._pipe = _Pipe(fd, "w", closefd=False)
        self._pipe.name = f"<{name}>"
        self._saved = os.dup(fd)
        self._own = self._kept = self._open()

    def _open(self) -> Any:
        text: Any = io.TextIOWrapper(self._pipe, "utf-8", "backslashreplace", line_buffering=True)
        text.mode = "w"
        setattr(sys, self._name, text)
        setattr(sys, f"__{self._name}__", text)
        return text

    def keep(self) -> None:
        """Make the stream as it is now the one that `restore` brings back."""
        self._kept = getattr(sys, self._name)
        with contextlib.suppress(OSError):  # it is closed
            os.dup2(self._fd, self._saved, inheritable=False)

    def restore(self) -> None:
        """Send what a task has written, end its last line, and undo what it did to the stream."""
        if (current := getattr(sys, self._name, None)) is not self._own or self._kept is not self._own:
            with contextlib.suppress(Exception):
                current.flush()  # type: ignore[union-attr]
            setattr(sys, self._name, self._kept)
        del current  # a file that the task opened on the descriptor closes it now
        try:
            self._own.flush()
        except ValueError:  # it was detached
            detached, self._own = self._own, self._open()
            self._kept = self._own if self._kept is detached else self._kept
            setattr(sys, self._name, self._kept)
        except OSError:  # the descriptor was closed
            pass
        try:
            os.dup2(self._saved, self._fd)
            if self._pipe.in_line:
                self._pipe.write(b"\n")
        except OSError:  # the peer is gone, or the task has closed every descriptor
            pass


def unbuffer_c() -> None:
    """Have C's stdout write at once. To a pipe it would write when the process exits, which a worker does not."""
    libc = ctypes.CDLL(None)
    with contextlib.suppress(ValueError):  # this C library has no such symbol
        libc.setvbuf(ctypes.c_void_p.in_dll(libc, "stdout"), None, _UNBUFFERED, ctypes.c_size_t(0))
