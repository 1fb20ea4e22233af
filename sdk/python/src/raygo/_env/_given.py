"""The job's directory at this peer, in which all stays that raygo has not put there. Package jobdir has its layout."""

from __future__ import annotations

import contextlib
import os
import sys

JOB_DIR = "RAYGO_JOB_DIR"  # JobDirVariable of internal/ipc
_LIST = "tmp/.raygo-given"
_COARSEST_CLOCK = 3 * 10**9  # nanoseconds; more than the step of any file system's times


def note(file: str, path: str) -> None:
    """Record that a file, which has that path or is about to get it, came with the program and is no result."""
    folder = os.environ.get(JOB_DIR)
    if not folder:
        return
    with contextlib.suppress(OSError):  # it is then kept like a result
        earlier = os.stat(file).st_mtime_ns - _COARSEST_CLOCK
        os.utime(file, ns=(earlier, earlier))
        status = os.stat(file)
        with open(os.path.join(folder, _LIST), "ab", buffering=0) as stamps:
            stamps.write(os.fsencode(f"{status.st_size} {status.st_mtime_ns} {os.path.relpath(path, folder)}\0"))


def sync() -> None:
    """Make the record survive a power cut, or a restart would take what is left of those files for results."""
    folder = os.environ.get(JOB_DIR)
    if not folder:
        return
    try:
        for name in (_LIST, os.path.dirname(_LIST)):
            descriptor = os.open(os.path.join(folder, name), os.O_RDONLY)
            try:
                os.fsync(descriptor)
            finally:
                os.close(descriptor)
    except FileNotFoundError:
        pass  # most programs have no such files
    except OSError as error:
        print(f"raygo: the list of the program's files may not survive a power cut: {error}", file=sys.stderr)
