"""Watches the long waits of a process that has made actors, placement groups, or generators with a set limit.

These keep their resources while idle. So what the process waits for may never start: the last handle of an actor is in
a cycle of garbage, or the program has made more of them than fit.
"""

from __future__ import annotations

import contextlib
import gc
import math
import sys
from time import monotonic
from typing import Any, Protocol

from raygo._objects._repeats import write
from raygo._protocol._connection import Condition
from raygo.exceptions import RayError

# A wait collects garbage once, after this many seconds.
_COLLECT_AFTER = 1.0
# A driver warns of work that has not started after this many seconds of a wait, and checks again each time the wait has
# doubled.
_WARN_AFTER = 15.0
_COLLECTING = 0.01  # the share of its time that a process may spend collecting garbage while it waits
_ANSWER = 1.0  # seconds that the peer gets for each list
_MAX_ROWS = _MAX_WARNINGS = 100
_ID, _CLASS, _PEER, _RESOURCES, _REASON = 1, 2, 7, 9, 15  # fields of ipc.ActorRow
_FUNCTION, _TASK_REASON = 3, 17  # of ipc.TaskRow
_GROUP_REASON = 9  # of ipc.GroupRow
_HOLDERS = "Actors and placement groups hold their resources until they end; `raygo list` shows both."


class Session(Protocol):
    """What is needed of `_session.Session`."""

    job: str
    is_worker: bool

    def until(self, condition: Condition, timeout: float | None = None) -> bool:
        """Wait for a condition."""

    def query(self, op: str, *, filters: tuple[str, ...], limit: int, timeout: float) -> Any:
        """Ask about the cluster's state."""


class Stalls:
    """Collects garbage during a long wait, and has a driver name what has not started."""

    def __init__(self) -> None:
        # The time, by monotonic(), before which no garbage should be collected again.
        self.next_collection = 0.0
        self._warned: set[str] = set()  # classes and functions

    def collect_garbage(self) -> None:
        """Collect garbage, which an idle interpreter never does. `next_collection` then bounds the cost."""
        start = monotonic()
        gc.collect()
        self.next_collection = start + (monotonic() - start) / _COLLECTING

    def until(self, session: Session, condition: Condition, timeout: float | None) -> bool:
        """Wait as `Session.until` does."""
        start = monotonic()
        deadline = math.inf if timeout is None else start + timeout
        collection = max(start + _COLLECT_AFTER, self.next_collection)
        warning = math.inf if session.is_worker else start + _WARN_AFTER
        while True:
            due = min(deadline, collection, warning)
            if session.until(condition, due - monotonic()):
                return True
            if due == deadline:
                return False
            if due == collection:
                self.collect_garbage()
                collection = math.inf
            else:
                with contextlib.suppress(RayError, TimeoutError):  # the wait tells if the session is over
                    self._warn(session, min(_ANSWER, deadline - due))
                warning += warning - start

    def _warn(self, session: Session, timeout: float) -> None:
        def rows(what: str, *filters: str) -> list[dict[int, Any]]:
            return session.query(what, filters=filters, limit=_MAX_ROWS, timeout=timeout).get(1) or []

        job = f"job_id={session.job}"
        for row in rows("actors", job, "state=PENDING_CREATION"):
            if row.get(_RESOURCES) and not row.get(_PEER):
                self._say(row[_CLASS], f"actor {row[_CLASS]} ({row[_ID]}) has not started: {row.get(_REASON)}")
        if rows("tasks", job, "type=NORMAL_TASK", "state=RUNNING"):
            return  # its end may make room
        for row in rows("tasks", job, "type=NORMAL_TASK", "state=PENDING_NODE_ASSIGNMENT"):
            self._say(row[_FUNCTION], f"task {row[_FUNCTION]} ({row[_ID]}) has not started: {row.get(_TASK_REASON)}")
        for row in rows("placement_groups", "state=PENDING"):
            if row[_ID].startswith(session.job):
                self._say("a group", f"placement group {row[_ID]} is not reserved: {row.get(_GROUP_REASON)}")

    def _say(self, kind: str, text: str) -> None:
        if kind not in self._warned and len(self._warned) < _MAX_WARNINGS:
            self._warned.add(kind)
            write(sys.stderr, f"(raygo) {text}. {_HOLDERS}\n")
