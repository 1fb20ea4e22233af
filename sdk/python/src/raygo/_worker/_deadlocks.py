"""Finds waits that can never end, because an actor that waits takes no call meanwhile.

A process that a long wait holds up entirely tells its peer which tasks it needs, and lists of tasks show them. An
actor with calls behind it follows those. A chain that leads back to it is only reported: it was not read at one
moment, and a timeout or a kill may still break it.

The search covers one job. It misses a cycle through an `await`, a ref that is an argument, a call with
`enable_task_events=False`, or an actor with threads or concurrency groups.
"""

from __future__ import annotations

import contextlib
import math
import sys
from collections import deque
from collections.abc import Callable
from time import monotonic
from typing import Any, Protocol

from raygo._objects._attempt import Attempt
from raygo._objects._session import Needs, Session
from raygo._protocol import _cbor, _wire
from raygo.exceptions import RayError

# The seconds after which a wait is first checked for a deadlock. The interval then doubles, up to _RAREST.
LONG = 2.0
_RAREST = 60.0
LONG_STALL = 15.0  # seconds for which a consumer takes no item, or a full async actor begins no call
_ANSWER = 5.0  # seconds that the peer gets for each question
_MAX_AWAITS = 16  # ipc.MaxAwaits
_MAX_STEPS = 64  # tasks that one search looks at
_MAX_ROWS = 1000
_ID, _FUNCTION, _STATE, _ACTOR, _AWAITS = 1, 3, 4, 23, 30  # fields of ipc.TaskRow
_WAY_OUT = "Return the ref instead of its value, await it in an async method, or raise max_concurrency."


class Actor(Protocol):
    """What is needed of `_actor.Host`."""

    def kept_from_running(self) -> dict[bytes, str]:
        """Return the names of the calls that cannot go on while this thread waits, by their IDs."""

    def is_constructing(self) -> bool:
        """Say whether the constructor has yet to return."""

    def note_wait(self, tasks: list[bytes]) -> bool:
        """Note which tasks this thread waits for. Say whether all threads of its group wait for calls behind them."""


def refuse_own_call(actor: Actor, task: Attempt, needs: Needs) -> None:
    """Raise if the wait is for a call that only this thread could run, or if all threads of its group wait so."""
    behind = actor.kept_from_running()
    for id in needs():
        if id in behind:
            raise RuntimeError(
                f"deadlock: {task.cls.name}() waits for {behind[id]}() of its own actor, which cannot run meanwhile. "
                f"Call the method on self. Or else: {_WAY_OUT}"
            )
    if actor.note_wait(needs()):
        raise RuntimeError(
            f"deadlock: {task.cls.name}() waits for a call of its own actor, and so does every other thread that "
            f"could run it. Call the method on self. Or else: {_WAY_OUT}"
        )


def report_pause(actor: Actor, task: Attempt, wait: Callable[[float], bool]) -> bool:
    """Wait while a generator is paused, until that has long kept a call from running. Say whether it has."""
    while not wait(LONG_STALL):
        behind = actor.kept_from_running()
        if behind:
            print(
                f"raygo: {next(iter(behind.values()))}() cannot begin: the generator {task.cls.name}() has the actor, "
                "and is paused until its items are taken. Take them, drop the generator, or raise max_concurrency.",
                file=sys.stderr,
                flush=True,
            )
            return True
    return False


def report_full(own: Attempt, limit: int) -> None:
    """Tell of a call that an async actor has made to itself, and has no room for."""
    print(
        f"raygo: {own.cls.name}() cannot begin: its actor has called it, and already runs {limit} calls, which is "
        "its max_concurrency. If those calls await it, they never end. Call the method on self, or raise "
        "max_concurrency.",
        file=sys.stderr,
        flush=True,
    )


def watch(
    session: Session,
    task: Attempt,
    actor: Actor | None,
    needs: Needs,
    wait: Callable[[float], bool],
    timeout: float | None,
) -> bool:
    """Go on with a long wait that holds up the whole process, and check it for deadlocks now and then.

    `wait` waits for at most so many seconds, and says whether the wait is over. Return False after `timeout`.
    """
    deadline, pause = math.inf if timeout is None else monotonic() + timeout, LONG
    try:
        while True:
            awaits = needs()[:_MAX_AWAITS]
            _note(session, task, awaits)
            if wait(min(pause, deadline - monotonic())):
                return True
            if monotonic() >= deadline:
                return False
            if actor and timeout is None:
                refuse_own_call(actor, task, needs)  # on a busy machine, the call may have come only now
            holds_up = actor and (actor.is_constructing() or actor.kept_from_running())
            if holds_up and _report_cycle(session, task, awaits):
                actor = None  # once is enough
            pause = min(2 * pause, _RAREST)
    finally:
        _note(session, task, [])


def watch_thread(task: Attempt, actor: Actor, needs: Needs, wait: Callable[[float], bool]) -> bool:
    """Go on with a wait of one thread that has no timeout. A call of its own actor may yet arrive behind it."""
    pause = LONG
    while not wait(pause):
        refuse_own_call(actor, task, needs)
        pause = min(2 * pause, _RAREST)
    return True


def _note(session: Session, task: Attempt, awaits: list[bytes]) -> None:
    """Tell the peer which tasks this one waits for. An empty list says that the wait is over."""
    session.send_later(_wire.frame(_wire.NOTE, _cbor.dumps({1: task.id, 2: task.attempt, 9: awaits})))


def _report_cycle(session: Session, task: Attempt, awaits: list[bytes]) -> bool:
    """Search, breadth first, for a chain of waits from a call back to itself. Say whether there is one."""
    chains = deque((id.hex(), f"{task.cls.name}()") for id in awaits)
    seen: set[str] = set()
    while chains and len(seen) < _MAX_STEPS:
        id, chain = chains.popleft()
        if id in seen:
            continue
        seen.add(id)
        row = _unfinished(session, id)
        if row is None:
            continue
        chain += f" waits for {row[_FUNCTION]}(), which"
        if row.get(_ACTOR) and not row.get(_AWAITS):
            running = _rows(session, "tasks", filters=(f"actor_id={row[_ACTOR]}", "state=RUNNING"))
            row = next((other for other in running if other.get(_AWAITS)), row)
            chain += f" is queued behind {row[_FUNCTION]}(), which"
        if row[_ID] == task.id.hex():
            print(f"raygo: deadlock: {chain.removesuffix(', which')}. {_WAY_OUT}", file=sys.stderr, flush=True)
            return True
        chains += [(other, chain) for other in row.get(_AWAITS, ())]
    return False


def _unfinished(session: Session, id: str) -> dict[int, Any] | None:
    return next((row for row in _rows(session, "task", id=id) if row[_STATE] not in ("FINISHED", "FAILED")), None)


def _rows(session: Session, what: str, **question: Any) -> list[dict[int, Any]]:
    with contextlib.suppress(RayError, TimeoutError, ValueError):  # a task without events has no row
        return session.query(what, limit=_MAX_ROWS, timeout=_ANSWER, **question).get(1) or []
    return []
