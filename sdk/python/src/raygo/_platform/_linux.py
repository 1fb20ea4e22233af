"""The Linux side."""

from __future__ import annotations

import _thread
import contextlib
import ctypes
import faulthandler
import fcntl
import mmap
import os
import select
import signal
import socket
import struct
from collections.abc import Callable, Iterable
from typing import IO, Any

from raygo._platform import _native, _posix
from raygo._platform._libc import MAP_FIXED, libc, map_memory

_MADV_DONTFORK = 10
_MADV_POPULATE_READ = 22
_MREMAP_TO = 3  # MREMAP_MAYMOVE | MREMAP_FIXED
_DUMP_SIGNAL = signal.SIGRTMAX - 1
_F_SETOWN_EX = 15
_F_OWNER_TID = 0
_F_OFD_SETLK = 37
_FLOCK = struct.Struct("hhqqi4x")  # type, whence, start, length, pid
_PR_SET_PDEATHSIG = 1
_PR_GET_PDEATHSIG = 2
_PR_SET_PTRACER = 0x59616D61
_PF_EXITING = 4

# Its events are select.POLLIN and select.POLLOUT. gevent takes epoll away.
Poller: Callable[[], Any] = select.epoll if hasattr(select, "epoll") else _posix.Poller


def widen(sock: socket.socket) -> None:
    """Give a Unix socket room for a burst of frames. Linux's have it."""


def send_with_file(sock: socket.socket, data: bytes, fd: int) -> None:
    """Send the first bytes of a connection, so that the peer can read an open file. On Linux it looks that up."""
    sock.sendall(data)


def nameless_file(name: str) -> IO[bytes]:
    """Make a file that goes when it is closed."""
    if not hasattr(os, "memfd_create"):  # this Python was built for an old C library
        return _posix.nameless_file(name)
    return open(os.memfd_create(name), "w+b")


def make_private(address: int, size: int) -> None:
    """Put a private copy in the place of a mapping, in one step."""
    copy = map_memory(size, mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS, -1, 0)
    ctypes.memmove(copy, address, size)
    length = ctypes.c_size_t(size)
    libc.mremap(ctypes.c_void_p(copy), length, length, _MREMAP_TO, ctypes.c_void_p(address))


def map_for_writing(address: int, size: int, fd: int, offset: int) -> bool:
    """Map a range of a memory file over reserved addresses, with all its pages. Return False if that fails.

    It fails where a first touch would end in SIGBUS, and before Linux 5.14. The range becomes writable only once no
    fork can inherit it. Populating for reading maps many pages at once, and those of a memory file are writable too.
    """
    return bool(
        libc.mmap(address, size, mmap.PROT_READ, mmap.MAP_SHARED | MAP_FIXED, fd, offset) == address
        and libc.madvise(address, size, _MADV_DONTFORK) == 0
        and libc.mprotect(address, size, mmap.PROT_READ | mmap.PROT_WRITE) == 0
        and libc.madvise(address, size, _MADV_POPULATE_READ) == 0
    )


def lock_ranges(fd: int, ranges: Iterable[tuple[int, int]]) -> Callable[[], object] | None:
    """Take read locks that forked children inherit, on ranges of a file, each an offset and a size.

    Return a function that gives up this process's share, or None if there are no such locks. A child's share ends when
    it exits or calls exec. It is a mapping, since a child may close all its descriptors.
    """
    try:
        own = os.open(f"/proc/self/fd/{fd}", os.O_RDONLY)  # locks belong to an opening of the file, not to a process
    except OSError:
        return None
    try:
        for offset, size in ranges:
            fcntl.fcntl(own, _F_OFD_SETLK, _FLOCK.pack(fcntl.F_RDLCK, os.SEEK_SET, offset, size, 0))
        address = map_memory(1, mmap.PROT_READ, mmap.MAP_SHARED, own, 0)
    except (OSError, MemoryError):
        return None
    finally:
        os.close(own)
    return lambda: libc.munmap(address, 1)


def may_have_children() -> bool:
    """Return False if it is cheap to tell that this process has no child."""
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        return False
    return True


def set_oom_score(score: str) -> None:
    """Say how readily the kernel should kill this process when memory runs out, up to 1000."""
    with contextlib.suppress(OSError), open("/proc/self/oom_score_adj", "w") as file:
        file.write(score)


def command_line_memory() -> tuple[int, int]:
    """Return the start and the end of the memory that `ps` shows. They are equal if that is not known."""
    with contextlib.suppress(OSError, ValueError), open("/proc/self/stat", "rb") as file:
        fields = file.read().rpartition(b") ")[2].split()
        start, end = map(int, fields[45:47])  # arg_start and arg_end of proc_pid_stat(5)
        return start, end
    return 0, 0


def dump_stacks_on_input(fd: int) -> None:
    """Take over a socket, and answer each byte with all stacks, even while native code holds the interpreter's lock."""
    os.set_inheritable(fd, False)
    faulthandler.register(_DUMP_SIGNAL, fd, all_threads=True)
    armed = _native.allocate_lock()
    armed.acquire()
    _native.start_new_thread(_await_dumps, (fd, armed))
    armed.acquire()  # a task may take the interpreter's lock and never give it back


def _await_dumps(fd: int, armed: _thread.LockType) -> None:
    """Have the kernel signal this thread when a byte arrives at the socket.

    The handler is faulthandler's, which needs no interpreter. It has a thread of its own, because a signal
    to the task's thread would end a sleep or another system call of its native code early.
    """
    with contextlib.suppress(OSError):  # some sandboxes have no such signals
        try:
            signal.pthread_sigmask(signal.SIG_SETMASK, signal.valid_signals() - {_DUMP_SIGNAL})
            fcntl.fcntl(fd, _F_SETOWN_EX, struct.pack("ii", _F_OWNER_TID, _thread.get_native_id()))
            fcntl.fcntl(fd, fcntl.F_SETSIG, _DUMP_SIGNAL)
            fcntl.fcntl(fd, fcntl.F_SETFL, os.O_ASYNC)
        finally:
            armed.release()
        readable = _native.poll()  # a thread that waits in read would get the byte and no signal
        readable.register(fd, select.POLLIN)
        while readable.poll() and os.read(fd, 1024):
            pass


def private_memory() -> int:
    """Return the bytes that this process has in use, without files and shared memory. Return 0 if that is unknown."""
    try:
        with open("/proc/self/statm", "rb") as file:
            _, resident, shared, *_ = map(int, file.read().split())
    except OSError:  # a task has used up the descriptors
        return 0
    return (resident - shared) * mmap.PAGESIZE


def release_freed_memory() -> None:
    """Give the system the memory that glibc keeps for reuse."""
    if hasattr(libc, "malloc_trim"):
        libc.malloc_trim(ctypes.c_size_t(0))


# The rest is for fork servers, which peers start only on Linux.


def death_signal() -> int:
    """Return the signal that this process gets when its parent dies. A fork does not inherit it."""
    number = ctypes.c_int()
    libc.prctl(_PR_GET_PDEATHSIG, ctypes.byref(number))
    return number.value


def set_death_signal(number: int) -> None:
    """Set what `death_signal` returns."""
    libc.prctl(_PR_SET_PDEATHSIG, ctypes.c_ulong(number))


def let_children_trace() -> None:
    """Let this process's descendants read its memory, which many distributions allow only to its ancestors."""
    libc.prctl(_PR_SET_PTRACER, ctypes.c_ulong(os.getpid()))


def open_files() -> dict[int, str]:
    """Name the open files of this process, by descriptor."""
    files = {}
    for number in os.listdir("/proc/self/fd"):
        with contextlib.suppress(FileNotFoundError):  # that of the listing
            files[int(number)] = os.readlink(f"/proc/self/fd/{number}")
    return files


def reopen(descriptor: int) -> None:
    """Give a file that is open for reading a position that other processes do not share."""
    own = os.open(f"/proc/self/fd/{descriptor}", os.O_RDONLY)
    os.lseek(own, os.lseek(descriptor, 0, os.SEEK_CUR), os.SEEK_SET)
    os.dup2(own, descriptor, os.get_inheritable(descriptor))
    os.close(own)


def mapped_files() -> set[tuple[str, str]]:
    """List the files that this process maps, each with permissions such as "rw-s"."""
    with open("/proc/self/maps", errors="surrogateescape") as file:
        rows = [line.rstrip("\n").split(None, 5) for line in file]
    return {(row[-1], row[1]) for row in rows if row[-1].startswith("/")}


def other_threads() -> list[str]:
    """Name the threads of this process but the main one, also those that Python does not know."""
    names = []
    for thread in os.listdir("/proc/self/task"):
        try:
            with open(f"/proc/self/task/{thread}/stat") as file:
                name, _, fields = file.read().partition("(")[2].rpartition(")")
        except OSError:  # it has just ended
            continue
        is_exiting = int(fields.split()[6]) & _PF_EXITING
        if thread != os.readlink("/proc/self") and not is_exiting:
            names.append(name)
    return names


def uts_namespace() -> str:
    """Identify the namespace of the host's name. Containers may see each other's processes, and are other machines."""
    try:
        return os.readlink("/proc/self/ns/uts")
    except OSError:
        return ""
