"""The POSIX side. `_linux` describes what both sides have."""

from __future__ import annotations

import contextlib
import ctypes
import mmap
import os
import resource
import select
import socket
import sys
from collections.abc import Callable, Iterable
from typing import IO

from raygo._platform import _native
from raygo._platform._libc import MAP_FIXED, map_memory

_SOCKET_BUFFER = 256 << 10


class Poller:
    """As much of `select.epoll` as a connection needs: one thread polls, and any may change what it waits for."""

    def __init__(self) -> None:
        self._events: dict[socket.socket, int] = {}
        # A call of poll(2) does not see later changes, so a byte on this pair ends it.
        self._change_sender, self._change_receiver = _native.socketpair()
        self._change_sender.setblocking(False)

    def register(self, sock: socket.socket, events: int) -> None:
        self._events[sock] = events

    def modify(self, sock: socket.socket, events: int) -> None:
        self._events[sock] = events
        if events:
            with contextlib.suppress(BlockingIOError):  # enough bytes are waiting
                self._change_sender.send(b"\0")

    def poll(self, timeout: float | None, _most: int) -> list[tuple[int, int]]:
        poller = _native.poll()
        poller.register(self._change_receiver, select.POLLIN)
        for sock, events in self._events.items():
            if events:
                poller.register(sock, events)
        ready = dict(poller.poll(None if timeout is None else timeout * 1000))
        if ready.pop(self._change_receiver.fileno(), 0):
            self._change_receiver.recv(4096)
        return list(ready.items())

    def close(self) -> None:
        self._change_sender.close()
        self._change_receiver.close()


def widen(sock: socket.socket) -> None:
    for option in (socket.SO_SNDBUF, socket.SO_RCVBUF):  # macOS begins with 8 KiB
        with contextlib.suppress(OSError):  # then it is only slower
            sock.setsockopt(socket.SOL_SOCKET, option, _SOCKET_BUFFER)


def send_with_file(sock: socket.socket, data: bytes, fd: int) -> None:
    socket.send_fds(sock, [data[:1]], [fd])
    sock.sendall(data[1:])


def nameless_file(name: str) -> IO[bytes]:
    import tempfile

    return tempfile.TemporaryFile(prefix=name)


def make_private(address: int, size: int) -> None:
    # Only the mapping of a file has its bytes from the first moment, and other threads may be reading.
    with nameless_file("raygo-value") as file:
        file.write((ctypes.c_ubyte * size).from_address(address))
        file.flush()
        map_memory(size, mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_PRIVATE | MAP_FIXED, file.fileno(), 0, address)


def map_for_writing(address: int, size: int, fd: int, offset: int) -> bool:
    """Refuse, since the file is on a disk here, and a full one would end a write through a mapping in SIGBUS."""
    return False


def lock_ranges(fd: int, ranges: Iterable[tuple[int, int]]) -> Callable[[], object] | None:
    return None  # a child inherits no lock of POSIX


def may_have_children() -> bool:
    return True  # Python has no waitid on macOS before 3.13


def let_children_trace() -> None:
    """Do nothing: a process cannot grant that here."""


def set_oom_score(score: str) -> None:
    """There is no such score."""


def command_line_memory() -> tuple[int, int]:
    return 0, 0


def dump_stacks_on_input(fd: int) -> None:
    os.close(fd)  # SIGIO cannot be aimed at a thread, and would interrupt the task's system calls


def uts_namespace() -> str:
    return ""


def private_memory() -> int:
    """Return the most bytes that this process has had in use, since POSIX does not tell the present number."""
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)


def release_freed_memory() -> None:
    """Do nothing: the allocator decides."""
