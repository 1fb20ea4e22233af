"""Gives the driver's terminal to a task that has stopped at a breakpoint."""

from __future__ import annotations

import atexit
import contextlib
import os
import subprocess
import sys
import threading

from raygo._driver._peer import find_binary
from raygo._env import _late
from raygo._objects import _logs
from raygo._protocol import _cbor

_INVENTORY = 70  # Log of internal/ipc


class Terminal:
    """Runs `raygo debug` for a job, one at a time."""

    def __init__(self, address: str, job: str) -> None:
        self._arguments = ["debug", "--quiet", "--address", address, job]
        self._lock = threading.Lock()
        self._wanted = False  # a task has stopped since the last command began
        self._running = False

    def show(self, payload: bytes) -> None:
        """Show a Log frame. If it tells of a breakpoint and somebody is at the terminal, open the debugger."""
        log = _cbor.loads(payload)
        if _INVENTORY in log and _late.watch:
            _late.watch.versions.add(log[_INVENTORY])
        _logs.show(log)
        if _logs.BREAKPOINT.encode() not in payload or not _is_attended():
            return
        with self._lock:
            self._wanted = True
            if not self._running:
                self._running = True
                threading.Thread(target=self._run, name="raygo debug", daemon=True).start()

    def _run(self) -> None:
        while True:
            with self._lock:
                self._running, self._wanted = self._wanted, False
                if not self._running:
                    return
            with contextlib.suppress(OSError):  # the task has said how to reach it
                process = subprocess.Popen([find_binary("raygo"), *self._arguments])
                atexit.register(process.kill)  # or it would read what is meant for the shell
                process.wait()
                atexit.unregister(process.kill)


def _is_attended() -> bool:
    """Return whether this process has a terminal that no prompt of its own reads."""
    try:
        in_foreground = os.isatty(1) and os.tcgetpgrp(0) == os.getpgrp()
    except OSError:
        return False
    return in_foreground and not hasattr(sys, "ps1")
