"""What a driver does last: it waits until a detached job can do without its machine, and says where files are."""

from __future__ import annotations

import contextlib
import sys
import time

from raygo._calls import _job
from raygo._objects._session import Session
from raygo.exceptions import NodeDiedError, ObjectLostError, RayError

_SAFE, _TEXT = 1, 2  # Safety of internal/ipc
_CONFIRM = 10.0  # seconds that the job's log gets to take the last calls
_NOTE = 3.0  # seconds that the peers get to say where files are
_QUIET = 5.0  # seconds of waiting after which the user is told why


def confirm(session: Session) -> None:
    """Wait until the job's log has all calls, and warn if it may not. Any answer of the job's owner is proof."""
    try:
        safe = session.catch_up(_CONFIRM)
    except RayError as error:
        safe = not isinstance(error, NodeDiedError)  # otherwise the job has ended
    if not safe:
        warn_of_last_calls(session)


def warn_of_last_calls(session: Session) -> None:
    """Warn that the job may not have received the program's last calls."""
    print(f"raygo: the last calls of job {session.job} may be lost: see raygo list tasks", file=sys.stderr)


def await_safety(session: Session, hurried: bool) -> RayError | None:
    """Wait until two peers have the job's program and large values. Return the error if they do not get them.

    With `hurried`, as after Ctrl-C, it asks only once.
    """
    began, announced = time.monotonic(), False
    while True:
        try:
            answer = session.query("safe") or {}
        except (ObjectLostError, NodeDiedError) as error:
            if isinstance(error, NodeDiedError) and not session.detached:  # a dead peer does not fail its shutdown
                print(f"raygo: {_unsafe(session, str(error))}", file=sys.stderr)
                return None
            return _unsafe(session, str(error))
        except RayError:
            return None  # the peer is of a release that cannot say, or the job has ended
        text = answer.get(_TEXT, "")
        if answer.get(_SAFE):
            if text:
                print(f"raygo: job {session.job}: {text}", file=sys.stderr)
            return None
        if hurried:
            return _unsafe(session, text)
        if not announced and time.monotonic() - began > _QUIET:
            print(f"raygo: waiting to leave job {session.job}: {text}", file=sys.stderr)
            announced = True


def _unsafe(session: Session, why: str) -> RayError:
    return ObjectLostError(f"job {session.job} may lose values that it cannot recompute: {why}")


def note_files(session: Session) -> None:
    """Tell the user where the files are that the job has written into directories of its peers."""
    said, more = "", True
    while more:
        text, more = _job.ask_of_files(session, "note", _NOTE)
        if text and text != said:
            with contextlib.suppress(OSError, ValueError):  # a closed stream must not keep the job from ending
                print(f"(raygo) {text}", file=sys.stderr)
        said = text
