"""Long waits of a process that has made actors.

An actor holds its resources for life. So what the process waits for may never start: the last handle of an actor
is in a cycle of garbage, or the program has made more actors than fit.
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

_COLLECT_AFTER = 1.0  # seconds of one wait
_WARN_AFTER = 15.0  # likewise; each later look takes twice as long to come
_COLLECTING = 0.01  # the share of its time that a process may spend collecting garbage while it waits
_ANSWER = 1.0  # seconds that the peer gets to list actors
_MAX_ROWS = _MAX_WARNINGS = 100
_ID, _CLASS, _PEER, _RESOURCES, _REASON = 1, 2, 7, 9, 15  # fields of ipc.ActorRow


class Session(Protocol):
    """What is needed of `_session.Session`."""

    job: str
    is_worker: bool

    def until(self, condition: Condition, timeout: float | None = None) -> bool:
        """Wait for a condition."""

    def query(self, op: str, *, filters: tuple[str, ...], limit: int, timeout: float) -> Any:
        """Ask about the cluster's state."""


class Stalls:
    """Collects garbage during a long wait, and has a driver name the actors that have not started."""

    def __init__(self) -> None:
        self.next_collection = 0.0
        self._warned: set[str] = set()  # classes

    def collect_garbage(self) -> None:
        """Do what a waiting interpreter never would. Callers wait for `next_collection`, which bounds the cost."""
        start = monotonic()
        gc.collect()
        self.next_collection = start + (monotonic() - start) / _COLLECTING

    def until(self, session: Session, condition: Condition, timeout: float | None) -> bool:
        """Wait as `Session.until` does."""
        start = monotonic()
        deadline = math.inf if timeout is None else start + timeout
        collection = max(start + _COLLECT_AFTER, self.next_collection)
        look = math.inf if session.is_worker else start + _WARN_AFTER
        while True:
            due = min(deadline, collection, look)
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
                look += look - start

    def _warn(self, session: Session, timeout: float) -> None:
        filters = f"job_id={session.job}", "state=PENDING_CREATION"
        for row in session.query("actors", filters=filters, limit=_MAX_ROWS, timeout=timeout).get(1) or ():
            waits_for_room = row.get(_RESOURCES) and not row.get(_PEER)
            if waits_for_room and row[_CLASS] not in self._warned and len(self._warned) < _MAX_WARNINGS:
                self._warned.add(row[_CLASS])
                write(
                    sys.stderr,
                    f"(raygo) actor {row[_CLASS]} ({row[_ID]}) has not started: {row.get(_REASON)}. "
                    "Actors hold their resources until they end; `raygo list actors` shows them.\n",
                )
