"""Waits for a detached job that is out of reach, and goes on with its refs in the next session."""

from __future__ import annotations

import contextlib
import math
import sys
import threading
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, TypeVar

from raygo._objects import _resend, _session
from raygo._objects._session import Session
from raygo._protocol import _wire
from raygo.exceptions import GetTimeoutError, NodeDiedError, NotKnownYetError

if TYPE_CHECKING:
    from concurrent.futures import Future

T = TypeVar("T")

_PATIENCE = 300.0  # seconds that a driver waits for its job
_PAUSE = 0.2  # between two tries; the peer itself waits some seconds before it answers


class _Limit(threading.local):
    at = math.inf  # when the timeout of the `get` or `wait` runs out that this thread is in


_limit = _Limit()


def patiently(attach: Callable[[], T], again: tuple[type[Exception], ...] = ()) -> T:
    """Call `attach` until it raises neither NotKnownYetError nor one of `again`, and return its result.

    It gives up after `_PATIENCE` seconds, or earlier if the `get` or `wait` that this thread is in times out.
    """
    passing: tuple[type[Exception], ...] = (NotKnownYetError, *again)
    until, announced = time.monotonic() + _PATIENCE, _limit.at < math.inf
    while True:
        try:
            return attach()
        except passing as error:
            if time.monotonic() > _limit.at:
                raise GetTimeoutError(f"timed out while the job was unreachable: {error}") from None
            if time.monotonic() > until:
                raise
            if not announced:
                print(f"raygo: {error}; waiting up to {_PATIENCE:.0f} s", file=sys.stderr)
                announced = True
        time.sleep(_PAUSE)


def repeating(session: Session, timeout: float | None, wait: Callable[[Session, float | None], T]) -> T:
    """Call `wait` with a session and the time that is left, and again whenever the job was out of reach."""
    outer = _limit.at
    deadline = math.inf if timeout is None else time.monotonic() + timeout
    while True:
        if isinstance(session.error, NodeDiedError):
            _limit.at = deadline
            try:
                session = _session.current()
            except ConnectionError as error:
                if not isinstance(error, NotKnownYetError):
                    session.check()  # its peer is not back
                raise
            finally:
                _limit.at = outer
        try:
            return wait(session, None if timeout is None else max(deadline - time.monotonic(), 0))
        except NotKnownYetError:
            if not isinstance(session.error, NotKnownYetError):
                raise


def is_suspended(session: Session) -> bool:
    """Say whether a session has ended because its detached job is out of reach, so that another may follow it."""
    return session.detached and isinstance(session.error, NotKnownYetError)


def in_background(session: Session) -> Future[Session]:
    """Return a future of the session that follows a suspended one. All who ask share one thread."""
    from concurrent.futures import Future  # workers start faster without it

    def attach(future: Future[Session]) -> None:
        try:
            future.set_result(_successor(session))
        except Exception as error:
            session.successor = None
            future.set_exception(error)

    with session.lock:
        if (future := session.successor) is None:
            future = session.successor = Future()
            future.set_running_or_notify_cancel()  # so nobody can cancel it for the others
            threading.Thread(target=attach, args=(future,), name="raygo-attach", daemon=True).start()
    return future


def _successor(session: Session) -> Session:
    """Attach again in single tries, so that `shutdown` does not wait for the last one."""
    until = time.monotonic() + _PATIENCE
    while time.monotonic() < until and (active := _session.active()) and active.job_id == session.job_id:
        with contextlib.suppress(GetTimeoutError):
            return repeating(active, 0, lambda now, _: now)
        time.sleep(_PAUSE)
    raise NotKnownYetError(str(session.error))


def carry_over(earlier: Session, session: Session) -> None:
    """Go on with a detached job in a new session. If this raises, another session can try."""
    rest = _resend.calls_and_puts(earlier, session)
    _move_refs(earlier, session)
    if earlier.journal and session.journal:
        for record in rest:
            session.journal.send(record)
        session.journal.announce(session.journal.first, done=True)
        earlier.journal.records.clear()


def _move_refs(earlier: Session, session: Session) -> None:
    """Make the refs and streams of an earlier session those of a new one."""
    with earlier.lock, session.lock:
        session.continue_after(earlier)
        entries, earlier.entries = earlier.entries, {}
        for entry in entries.values():
            entry.session = session
            entry.asked = entry.coming = False
            if type(entry) is _session.Completion:
                entry.held = True  # by the Borrow below
            if entry.value is not None and entry.value[0] == _wire.ELSEWHERE:
                entry.value = None  # the peer's store has been emptied
        session.entries |= entries
        session.carried = frozenset(entries)
        session.dropped.extend(earlier.dropped)
        earlier.dropped.clear()
        session.send_later(_wire.id_frames(_wire.BORROW, list(entries)))
        for task, stream in earlier.streams.copy().items():
            stream.session, stream.resumed, session.streams[task] = session, True, stream
            # What is not in the new peer's store is announced again.
            stream.items = {id: value for id, value in stream.items.items() if value[0] != _wire.ELSEWHERE}
            session.send_later(_wire.id_frames(_wire.BORROW, [task + _wire.STREAM]))
            session.send_later(_wire.frame(_wire.STREAM_TAKEN, task + _wire.U32.pack(stream.taken)))
            session.send_later(_wire.frame(_wire.STREAM_OPEN, task + _wire.U32.pack(0)))
        earlier.streams.clear()
