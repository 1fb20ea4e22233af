"""Spaces the requests for first items that polls and waits for several generators make.

Each generator that is asked for may need a worker of its own. The pauses let finite ones end and pass their workers on,
and still start every endless one. sdk/window.go has the same rule.
"""

from __future__ import annotations

from time import monotonic

from raygo._objects._session import Session

PAUSE = 0.25  # seconds between two requests, for each generator that was asked for and has not ended
_UNANSWERED_FACTOR = 10  # multiplies it while the last of those has no item

_asked: list[bytes] = []
_last_at = 0.0
_is_answered = True


def admits(session: Session, task: bytes) -> bool:
    """Say whether a task's first item may be asked for now, and count the request if so."""
    global _asked, _last_at, _is_answered
    live = {id: stream for id in _asked if (stream := session.streams.get(id)) and not stream.ended}
    pause = PAUSE * len(live)
    if live and not next(reversed(live.values())).produced:
        pause *= _UNANSWERED_FACTOR
    elif live and not _is_answered:  # its start may have used up the pause, which is its time to end
        _last_at, _is_answered = monotonic(), True
    if monotonic() - _last_at < pause:
        return False
    _asked, _last_at, _is_answered = [*live, task], monotonic(), False
    return True
