"""Shows on the driver what its tasks print."""

from __future__ import annotations

import contextlib
import os
import sys
from typing import Any

from raygo._objects._bars import BAR, draw
from raygo._objects._repeats import Repeats, write

_FUNCTION, _PID, _PEER, _STDERR, _LINES, _WARNING, _HINT, _ACTOR = range(1, 9)
_SUMMARY = 71

BREAKPOINT = "raygo: this task waits at a breakpoint,"  # begins the line that a driver with a terminal acts on

repeats = Repeats()
os.register_at_fork(after_in_child=lambda: Repeats.__init__(repeats))


# The line that the job has for the program's end, if any.
_summary: list[str] = []


def show_summary() -> None:
    """Write that line. A driver calls this when it leaves its job."""
    while _summary:
        write(sys.stderr, f"(raygo) {_summary.pop()}\n")


def _drawn(line: str) -> bool:
    return line.startswith(BAR) and draw(line.removeprefix(BAR))


def show(log: dict[int, Any]) -> None:
    """Write the lines of a Log to the stream that the task wrote them to."""
    if summary := log.get(_SUMMARY):
        _summary[:] = [summary]
        if log.get(_LINES):
            show_summary()
        return
    if log.get(_HINT):
        if os.environ.get("RAYGO_HINTS") == "off":
            return
        source, out = "raygo hint", sys.stderr
    elif log.get(_WARNING) or not log.get(_PID):
        source, out = f"raygo peer={log.get(_PEER, '')[-8:]}", sys.stderr
    else:
        source = f"{log.get(_ACTOR) or log.get(_FUNCTION, 'worker')} pid={log[_PID]}"
        out = sys.stderr if log.get(_STDERR) else sys.stdout
    with contextlib.suppress(Exception):  # a bar that cannot be drawn must not end the session
        log[_LINES] = [line for line in log[_LINES] if not _drawn(line)]
    lines = log[_LINES] or []
    if os.environ.get("RAY_DEDUP_LOGS") != "0":
        lines = [line for line in lines if not repeats.holds(out, source, line)]
    if lines:
        write(out, "".join(f"({source}) {line}\n" for line in lines))
