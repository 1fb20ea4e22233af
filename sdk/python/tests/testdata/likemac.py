"""Removes the names that Python lacks on macOS. `.ci/run portable` has every interpreter import this at its start."""

import importlib
import os

LACKING = {
    "fcntl": "F_SETSIG F_GETSIG F_SETPIPE_SZ F_GETPIPE_SZ F_ADD_SEALS",
    "mmap": "MAP_POPULATE MADV_HUGEPAGE MADV_REMOVE",
    "os": "O_DIRECT O_PATH O_TMPFILE copy_file_range eventfd fdatasync getrandom getresuid getxattr listxattr "
    "memfd_create pidfd_open pipe2 posix_fadvise posix_fallocate sched_getaffinity sched_setaffinity setxattr splice "
    "unshare waitid",
    "resource": "RUSAGE_THREAD prlimit",
    "select": "EPOLLIN EPOLLOUT POLLRDHUP epoll",
    "signal": "SIGPWR SIGRTMAX SIGRTMIN pidfd_send_signal sigtimedwait sigwaitinfo",
    "socket": "MSG_CMSG_CLOEXEC SOCK_CLOEXEC SOCK_NONBLOCK SO_PEERCRED TCP_KEEPIDLE TCP_QUICKACK",
    "time": "CLOCK_BOOTTIME",
}

if os.path.isdir("/proc/covered"):  # by internal/rigs/likemac
    for module, names in LACKING.items():
        scope = vars(importlib.import_module(module))
        for name in names.split():
            scope.pop(name, None)
        if "__all__" in scope:  # gevent copies each name in it.
            scope["__all__"] = [name for name in scope["__all__"] if name in scope]
    if hasattr(os, "process_cpu_count"):  # Python defines it so where there is no affinity.
        os.process_cpu_count = os.cpu_count
