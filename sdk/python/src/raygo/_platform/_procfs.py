"""What Linux tells of processes."""

from __future__ import annotations

import functools
import os
import time

from raygo._platform._process import Moment, Process

C_STDOUT = "stdout"  # the symbol of the C library

# The tests of the POSIX side cover /proc. It stays within reach of this module, which stands in for `_darwin` there.
_ROOT = "/proc/covered" if os.path.isdir("/proc/covered") else "/proc"
_TICK = 10**9 // os.sysconf("SC_CLK_TCK")
_CLOCK_BOOTTIME = 7


@functools.cache
def _loadavg() -> int:
    """Return a descriptor that stays open. A worker reads it after nearly every task."""
    return os.open(f"{_ROOT}/loadavg", os.O_RDONLY)


def now() -> Moment:
    """Return this moment."""
    try:
        last_pid = int(os.pread(_loadavg(), 128, 0).rpartition(b" ")[2])
    except (OSError, ValueError):  # there is no such file, or a task has closed the descriptor
        last_pid = 0
    return Moment(time.clock_gettime_ns(_CLOCK_BOOTTIME) // _TICK, last_pid)


def processes() -> list[Process]:
    """List the processes. Nothing is found if /proc shows the IDs of another namespace."""
    if _read("self/stat").partition(b" ")[0] != b"%d" % os.getpid():
        return []
    rows = {int(name): _stat(int(name)) for name in os.listdir(_ROOT) if name.isdecimal()}
    return [Process(int(row[19]), pid, int(row[1]), int(row[2])) for pid, row in rows.items() if row]


def command_line(pid: int) -> bytes:
    """Return the start of a process's arguments, joined by zeros."""
    return _read(f"{pid}/cmdline")


def birth_of(pid: int) -> str:
    """Return what tells a process from all others that have had its ID, or nothing if it has ended."""
    row = _stat(pid)
    if not row or row[0] == b"Z":
        return ""
    return (_read("sys/kernel/random/boot_id").strip() + b"+" + row[19]).decode()


def started() -> int:
    """Return when this process started, as `time.time_ns` counts."""
    row = _read("self/stat").rpartition(b")")[2].split()
    age = time.clock_gettime_ns(_CLOCK_BOOTTIME) - (int(row[19]) + 1) * _TICK if row else 0
    return time.time_ns() - max(age, 0)


def _stat(pid: int) -> list[bytes]:
    """Return the fields of proc_pid_stat(5) from the third on."""
    return _read(f"{pid}/stat").rpartition(b")")[2].split()


def _read(name: str) -> bytes:
    try:
        fd = os.open(f"{_ROOT}/{name}", os.O_RDONLY)
    except OSError:
        return b""
    try:
        return os.read(fd, 4096)
    except OSError:
        return b""
    finally:
        os.close(fd)
