"""Decides how far a generator may be ahead of its consumer. sdk/producer.go has the same rule.

To let one with default limits go further, its peer says that items were taken: see sched/internal/executor/streams.go.
"""

from __future__ import annotations

from collections import deque
from typing import Any

from raygo._protocol import _wire

_SHARE_OF_BUDGET = 8  # The budget is a quarter of the store, so that has room for the items of 32 generators.


class Window:
    """The items that a generator has sent, and that its consumer has not taken."""

    def __init__(self, options: dict[int, Any], budget: int) -> None:
        self._is_unbounded = bool(options.get(_wire.FIXED_YIELDS))
        self._most_items: int = options.get(_wire.AHEAD_ITEMS, 0)
        self._most_bytes: int = options.get(_wire.AHEAD_BYTES, 0)
        if self._most_bytes != _wire.UNBOUNDED:
            self._most_bytes = min(self._most_bytes, budget // _SHARE_OF_BUDGET)
        # The size of each item, oldest first, and their sum.
        self._sizes: deque[int] = deque()
        self._bytes = 0

    def add(self, size: int) -> None:
        """Count an item that was sent."""
        self._sizes.append(size)
        self._bytes += size

    def has_room(self, unread: int) -> bool:
        """Say whether one more item may be made, now that only the last `unread` have not been taken."""
        sizes = self._sizes
        while sizes and len(sizes) > unread:
            self._bytes -= sizes.popleft()
        return not sizes or self._is_unbounded or (len(sizes) < self._most_items and self._bytes < self._most_bytes)
