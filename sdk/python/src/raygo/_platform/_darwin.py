"""What macOS tells of processes. `_procfs` describes the functions."""

from __future__ import annotations

import ctypes
import os
import struct
import time

from raygo._platform._libc import libc
from raygo._platform._process import Moment, Process

C_STDOUT = "__stdoutp"

# From sys/proc_info.h and sys/sysctl.h.
_PROC_UID_ONLY = 4
_PROC_PIDTBSDINFO = 3
_BSDINFO = struct.Struct("=16x I 80x I 16x Q Q")  # pbi_ppid, pbi_pgid, pbi_start_tvsec, pbi_start_tvusec
_CTL_KERN = 1
_KERN_PROCARGS2 = 49

_MAX_PROCESSES = 100_000  # IDs have five digits


def now() -> Moment:
    return Moment(time.time_ns() // 1000, 0)


def processes() -> list[Process]:
    pids = (ctypes.c_int * _MAX_PROCESSES)()
    filled = libc.proc_listpids(_PROC_UID_ONLY, os.geteuid(), pids, ctypes.sizeof(pids))
    count = max(filled, 0) // ctypes.sizeof(ctypes.c_int)
    return list(filter(None, map(_look_up, pids[:count])))


def command_line(pid: int) -> bytes:
    name = (ctypes.c_int * 3)(_CTL_KERN, _KERN_PROCARGS2, pid)
    answer = ctypes.create_string_buffer(os.sysconf("SC_ARG_MAX"))
    size = ctypes.c_size_t(len(answer))
    if libc.sysctl(name, len(name), answer, ctypes.byref(size), None, ctypes.c_size_t(0)):
        return b""
    # The count of arguments, the program's path, zeros, the arguments, the environment.
    (count,) = struct.unpack_from("i", answer)
    strings = answer.raw[4 : size.value].partition(b"\0")[2].lstrip(b"\0")
    return b"\0".join(strings.split(b"\0")[:count])


def birth_of(pid: int) -> str:
    process = _look_up(pid)
    return str(process.start) if process else ""


def started() -> int:
    process = _look_up(os.getpid())
    return process.start * 1000 if process else time.time_ns()


def _look_up(pid: int) -> Process | None:
    info = ctypes.create_string_buffer(_BSDINFO.size)
    with_zombies = ctypes.c_uint64(0)
    if libc.proc_pidinfo(pid, _PROC_PIDTBSDINFO, with_zombies, info, len(info)) != len(info):
        return None
    parent, group, seconds, microseconds = _BSDINFO.unpack(info.raw)
    return Process(seconds * 10**6 + microseconds, pid, parent, group)
