"""Which of a session's streams have changed lately, so that a `wait` need not look at all of them."""

from __future__ import annotations

from collections import deque
from itertools import islice

_KEPT = 4096  # changes


class StreamLog:
    """The tasks of streams that were opened, asked for or reported on. The session's lock guards it."""

    def __init__(self) -> None:
        self.length = 0  # of the whole log, of which only the end is kept
        self._latest: deque[bytes] = deque(maxlen=_KEPT)

    def add(self, task: bytes) -> None:
        """Note that a task's stream has changed."""
        self._latest.append(task)
        self.length += 1

    def since(self, length: int) -> set[bytes] | None:
        """Return the tasks that were added since the log had this length, or None if some are forgotten."""
        count = self.length - length
        return set(islice(reversed(self._latest), count)) if count <= _KEPT else None
