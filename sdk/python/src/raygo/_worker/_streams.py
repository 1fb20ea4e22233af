"""A worker's stdout and stderr. Its peer reads both, line by line.

Output of C code and of commands arrives too, before the task's result. A line without an end is shown when the task
ends, or after a second. Bytes that are not UTF-8 are shown as escapes. A task that prints faster than the driver
reads waits for it. If the driver reads nothing for five seconds, tasks go on, and it is told how many lines it has
missed.
"""

from __future__ import annotations

import contextlib
import ctypes
import functools
import io
import os
import select
import sys
import threading
from typing import Any

from raygo import _platform

_UNBUFFERED = 2  # _IONBF


class _Pipe(io.FileIO):
    """Writes at once, so that a crash loses nothing. It cannot be closed, since later tasks need it.

    Where several threads or forked processes may print, each holds the beginning of a line back, so
    that their lines do not mix.
    """

    def __init__(self, fd: int, name: str) -> None:
        super().__init__(fd, "w", closefd=False)
        self.name = name
        # Whether the output ends in the middle of a line.
        self.in_line = False
        self._forked = False
        # The unfinished line that each thread holds back, by thread ID.
        self.held: dict[int, bytes] = {}
        os.register_at_fork(after_in_child=self._after_fork)

    def _after_fork(self) -> None:
        self._forked, self.held = True, {}

    def write(self, data: Any) -> int:
        given = memoryview(data).tobytes()
        text = self.held.pop(threading.get_ident(), b"") + given
        if self._forked or threading.active_count() > 1:
            end = max(text.rfind(b"\n"), text.rfind(b"\r")) + 1
            if 0 < len(text) - end < io.DEFAULT_BUFFER_SIZE:
                text, self.held[threading.get_ident()] = text[:end], text[end:]
        self._send(text)
        return len(given)

    def flush(self) -> None:
        if self.held:
            self._send(self.held.pop(threading.get_ident(), b""))

    def end_lines(self) -> None:
        """Send what any thread holds back, and end the last line."""
        for thread in list(self.held):
            text = self.held.pop(thread, b"")
            if text:
                self._send(text + b"\n")
        if self.in_line:
            self._send(b"\n")

    def close(self) -> None:
        pass

    def _send(self, text: bytes) -> None:
        if text:
            self.in_line = not text.endswith(b"\n")
        while text:
            written = super().write(text)
            if written is None:  # a child process has made the pipe non-blocking
                select.select((), (self,), ())
            text = text[written or 0 :]


class Stream:
    """`sys.stdout` or `sys.stderr`, with its descriptor."""

    def __init__(self, name: str, fd: int) -> None:
        self._name, self._fd = name, fd
        self._pipe = _Pipe(fd, f"<{name}>")
        # A duplicate of the descriptor, from which `restore` brings it back.
        self._saved = os.dup(fd)
        # `_own` is the text stream that writes to the pipe. `_kept` is what `restore` puts into `sys`: the same object,
        # unless `keep` has found another there.
        self._own = self._kept = self._open()

    def _open(self) -> Any:
        text: Any = io.TextIOWrapper(self._pipe, "utf-8", "backslashreplace", write_through=True)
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
        own = self._own
        try:
            untouched = getattr(sys, self._name, None) is own is self._kept and own.write_through and not own.closed
        except ValueError:  # it was detached
            untouched = False
        if not untouched:
            self._restore_object()
        try:
            os.dup2(self._saved, self._fd)
            if self._pipe.in_line or self._pipe.held:
                self._pipe.end_lines()
        except OSError:  # the peer is gone, or the task has closed every descriptor
            pass

    def _restore_object(self) -> None:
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


@functools.cache
def standard() -> tuple[Stream, Stream]:
    """Take over stdout and stderr, once."""
    return Stream("stdout", 1), Stream("stderr", 2)


def claim() -> None:
    """Mark the streams as this process's own, in a worker that a fork server has forked.

    The fork has made them hold unfinished lines back, which only the child of a task needs to do.
    """
    if standard.cache_info().currsize:
        for stream in standard():
            stream._pipe._forked = False
            stream.keep()


def unbuffer_c() -> None:
    """Have C's stdout write at once. To a pipe it would write when the process exits, which a worker does not."""
    libc = ctypes.CDLL(None)
    with contextlib.suppress(ValueError):  # this C library has no such symbol
        libc.setvbuf(ctypes.c_void_p.in_dll(libc, _platform.C_STDOUT), None, _UNBUFFERED, ctypes.c_size_t(0))
