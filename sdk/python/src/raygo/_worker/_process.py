"""Where the process of an actor differs from that of a plain program."""

from __future__ import annotations

import functools
import os
import sys

from raygo._env import _imports


def explain_pid(method: object, outer_pid: int) -> None:
    """Warn if a method asks for a process ID that would name another process to the driver on this machine."""
    asks = "getpid" in getattr(getattr(method, "__code__", None), "co_names", ())
    if asks and outer_pid != os.getpid() and _imports.is_at_driver() and os.environ.get("RAYGO_HINTS") != "off":
        _say_pid(outer_pid)


@functools.cache
def _say_pid(outer_pid: int) -> None:
    print(
        f"raygo: this peer isolates jobs, so os.getpid() is {os.getpid()} only inside this job. To the driver, this "
        f"actor is process {outer_pid}: use the pid of raygo.util.state.get_actor(), or raygo.kill().",
        file=sys.stderr,
    )
