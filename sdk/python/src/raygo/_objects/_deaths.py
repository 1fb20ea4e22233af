"""Remembers which actors are dead, so that a later call fails without a round trip. Programs poll in that way."""

from __future__ import annotations

from raygo._protocol import _failures
from raygo._protocol._wire import Value

_MAX_ACTORS = 256  # the call of one that is forgotten fails when the peer says so


class Deaths(dict[bytes, Value]):
    """The failure of each dead actor's calls, by the actor's ID."""

    def note(self, failure: Value, job: bytes) -> None:
        """Learn from a failed object. Another job may only seem to have ended, so its actors are asked again."""
        actor = bytes.fromhex(_failures.dead_actor(failure) or "")
        if actor.startswith(job) and actor not in self:
            if len(self) >= _MAX_ACTORS:
                del self[next(iter(self))]
            self[actor] = failure
