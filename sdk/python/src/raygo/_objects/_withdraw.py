"""Cancels calls that have not started, and leaves the others alone."""

from __future__ import annotations

from raygo._objects._session import ROUND_TRIP, Session
from raygo._protocol import _wire

_NO_REQUEST = bytes(4)
_NEVER_STARTED = 0  # an outcome of a Cancel


def frame(session: Session, task: bytes, request: bytes = _NO_REQUEST) -> bytes:
    """Encode the request. To a peer before 0.6.0 it names no task, so that cancels nothing."""
    no_task = session.job_id.ljust(_wire.TASK_ID, b"\0")
    return _wire.frame(_wire.CANCEL, request + no_task + b"\0" + task)


def withdraw(session: Session, task: bytes) -> bool:
    """Cancel a call unless it has started. Say whether it is known to be cancelled."""
    if session.error or not session.may_wait():
        return False
    request = session.new_request()
    answer = session.cancels[request] = []
    try:
        session.send(frame(session, task, request))
        session.until(lambda: answer or session.error, ROUND_TRIP)
    finally:
        del session.cancels[request]
    return answer == [_NEVER_STARTED]
