"""Where the process of an actor differs from that of a plain program."""

from __future__ import annotations

import atexit
import functools
import os
import sys
import threading

from raygo._env import _imports

_CHILDREN = 2.0  # seconds that the children of `multiprocessing` get to end; then the peer kills them


def run_exit_handlers() -> None:
    """Run what `atexit` has. The handler of `multiprocessing` waits for every child, so its time is limited."""
    join_children = getattr(sys.modules.get("multiprocessing.util"), "_exit_function", None)
    if join_children:
        atexit.unregister(join_children)
    atexit._run_exitfuncs()
    if join_children:
        joining = threading.Thread(target=join_children, daemon=True)
        joining.start()
        joining.join(_CHILDREN)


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
