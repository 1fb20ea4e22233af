"""Tells a worker whether its peer drains.

Slurm and systemd send SIGTERM to all of a peer's processes at once. That signal is meant for the peer,
which makes a file to say that it drains.
"""

from __future__ import annotations

import os
import time

_WAIT = 1.0  # seconds that the peer may take to act on its own signal
_POLL = 0.01

# Both are read at the start: tasks may change the environment, and an orphan gets another parent.
_FILE = os.environ.get("RAYGO_WORKER_DRAIN_FILE")
_PARENT = os.getppid()


def begins() -> bool:
    """Say whether the peer drains, or begins to within a second. An orphan does not wait."""
    end = time.monotonic() + _WAIT
    while _FILE and os.getppid() == _PARENT:
        if os.path.exists(_FILE):
            return True
        if time.monotonic() > end:
            break
        time.sleep(_POLL)
    return False
