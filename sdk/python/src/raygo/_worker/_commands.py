"""Finds and ends the processes that a task has started. sdk/children.go does the same for Go."""

from __future__ import annotations

import contextlib
import os
import signal
import time
from collections.abc import Callable
from typing import NamedTuple

START = 200_000  # nanoseconds; a task that took less has started no process
_GRACE = 2.0  # seconds from SIGINT to SIGKILL
_TICK = 10**9 // os.sysconf("SC_CLK_TCK")


class Process(NamedTuple):
    """A row of /proc. Its ID and its start together name it, since IDs are used again."""

    start: int  # clock ticks since boot
    pid: int
    parent: int
    group: int


class Mark(NamedTuple):
    """Tells the processes that were started before a moment from those started after it."""

    tick: int
    last_pid: int  # decides within one tick

    @staticmethod
    def now() -> Mark:
        """Mark this moment."""
        fields = _read("/proc/loadavg").split()
        return Mark(time.clock_gettime_ns(time.CLOCK_BOOTTIME) // _TICK, int(fields[-1]) if fields else 0)

    def commands(self) -> list[Process]:
        """List the processes that this one has started since, with their descendants."""
        try:
            os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        except ChildProcessError:
            return []
        me, everyone = os.getpid(), _processes()
        group = {process.pid for process in everyone if process.group == me}

        def chosen(process: Process) -> bool:
            orphan = process.pid in group and process.parent not in group
            if process.pid == me or (process.start, process.pid) <= self or not (process.parent == me or orphan):
                return False
            return b"resource_tracker" not in _read(f"/proc/{process.pid}/cmdline")  # it serves later tasks too

        return _descendants(everyone, chosen)


def interrupt(commands: list[Process]) -> None:
    """Do to processes what Ctrl-C would."""
    _send(commands, signal.SIGINT)


def kill_later(commands: list[Process]) -> None:
    """Wait, then kill those of the processes that have not ended, and what they have started meanwhile."""
    time.sleep(_GRACE)
    named = {process[:2] for process in commands}
    _send(_descendants(_processes(), lambda process: process[:2] in named), signal.SIGKILL)


def _send(processes: list[Process], number: int) -> None:
    for process in processes:
        with contextlib.suppress(OSError):  # it has ended just now
            os.kill(process.pid, number)


def _descendants(everyone: list[Process], chosen: Callable[[Process], bool]) -> list[Process]:
    found: list[Process] = []
    children: dict[int, list[Process]] = {}
    for process in everyone:
        (found if chosen(process) else children.setdefault(process.parent, [])).append(process)
    for process in found:  # it grows
        found += children.pop(process.pid, ())
    return found


def _processes() -> list[Process]:
    """Read /proc. Nothing is found if that shows the IDs of another namespace."""
    if _read("/proc/self/stat").partition(b" ")[0] != b"%d" % os.getpid():
        return []
    rows = {int(name): _read(f"/proc/{name}/stat") for name in os.listdir("/proc") if name.isdecimal()}
    fields = {pid: row.rpartition(b")")[2].split() for pid, row in rows.items() if row}  # from the third on
    return [Process(int(row[19]), pid, int(row[1]), int(row[2])) for pid, row in fields.items()]


def _read(path: str) -> bytes:
    try:
        fd = os.open(path, os.O_RDONLY)
    except OSError:
        return b""
    try:
        return os.read(fd, 4096)
    except OSError:
        return b""
    finally:
        os.close(fd)
