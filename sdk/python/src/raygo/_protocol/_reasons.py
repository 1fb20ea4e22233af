"""Why a failure happened, where its code alone does not tell: raygo.Reason in Go."""

from __future__ import annotations

NONE, KILLED, CRASHED, PEER_GONE, NO_PLACE, AFFINITY, SETUP = range(7)
DRAINED = 12

# Release 0.2.0 sends no reason, and a job's log keeps none. Only such
# failures are told apart by these words. The first match counts.
_WORDS = {
    "its affinity is to peer": AFFINITY,
    "this peer is private": NO_PLACE,
    "it was not scheduled within": NO_PLACE,
    "it fits no bundle": NO_PLACE,
    "its worker could not be set up": SETUP,
    "which had it, is gone: it left in a drain": DRAINED,
    "which had it, is gone": PEER_GONE,
    "it was killed, since": KILLED,
    "ignored its context": KILLED,
}


def guess(message: str) -> int:
    """Return the reason of a failure that came without one."""
    return next((reason for words, reason in _WORDS.items() if words in message), NONE)
