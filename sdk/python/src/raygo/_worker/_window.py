"""Decides how far a generator may be ahead of its consumer. sdk/window.go has the same rule.

The default limits double whenever the generator has paused in vain, because its consumer may be waiting for something
that needs the generator to end. They fall back when the consumer takes an item.
"""

from __future__ import annotations

import sys
from collections import deque
from time import monotonic
from typing import Any

from raygo._protocol import _wire

# These end the doubling, so that an endless generator does not fill the disk.
_MOST_ITEMS, _MOST_BYTES = 1 << 16, 256 << 20
_KEEPER_FACTOR = 4  # multiplies both for a generator that keeps resources while it pauses
_KEPT = (_wire.GPU, _wire.MEMORY, _wire.CUSTOM, _wire.MAX_CONCURRENT)

# The pause of a stream whose consumer has taken items, in seconds.
_READ_PAUSE = 2.0
_BRIEF_PAUSE = 0.02  # that of an unread stream
# Beyond its first limits, a generator offers its CPU for a moment after each time slice. The peer decides who gets it.
_TIME_SLICE, _OFFER_PAUSE = 0.1, 0.001


class Window:
    """The items that a generator has sent, and that its consumer has not taken."""

    def __init__(self, name: str, options: dict[int, Any]) -> None:
        self._name = name
        self._options = options
        # The size of each item, oldest first, and their sum.
        self._sizes: deque[int] = deque()
        self._bytes = 0
        self._scale = 1  # of the limits in the options
        self._keeps_resources = any(map(options.get, _KEPT))
        self._resumed_at = 0.0
        self._taken = 0
        self._has_warned = False

    def add(self, size: int) -> None:
        """Count an item that was sent."""
        self._sizes.append(size)
        self._bytes += size

    def has_room(self, unread: int) -> bool:
        """Say whether one more item may be made, now that only the last `unread` have not been taken."""
        options, sizes = self._options, self._sizes
        while sizes and len(sizes) > unread:
            self._bytes -= sizes.popleft()
            self._scale = 1
            self._taken += 1
        if not sizes or options.get(_wire.FIXED_YIELDS):
            return True
        if self._scale > 1 and self.is_final():
            return False
        items, size = options[_wire.AHEAD_ITEMS], options[_wire.AHEAD_BYTES]
        return bool(len(sizes) < items * self._scale and self._bytes < size * self._scale)

    def is_final(self) -> bool:
        """Say whether only the consumer can let the generator go on."""
        factor = _KEEPER_FACTOR if self._keeps_resources else 1
        return len(self._sizes) >= _MOST_ITEMS * factor or self._bytes >= _MOST_BYTES * factor

    def next_pause(self) -> tuple[float | None, int]:
        """Return the seconds to wait before `widen`, or None for no end, and what to tell the peer of the wait."""
        if self.is_final():
            self._warn()
            return None, _wire.IN_GET
        is_read = self._taken > 1  # the first item counts as taken once it is awaited
        return _READ_PAUSE if is_read else _BRIEF_PAUSE, _wire.IN_AHEAD

    def due_offer(self) -> float:
        """Return the seconds for which to offer the CPU now, or 0. A GPU should not stand idle for that."""
        if self._scale == 1 or monotonic() - self._resumed_at < _TIME_SLICE or self._options.get(_wire.GPU):
            return 0
        return _OFFER_PAUSE

    def begin_slice(self) -> None:
        """Note that the generator has its CPU back."""
        self._resumed_at = monotonic()

    def widen(self) -> None:
        """Double the limits."""
        self._scale *= 2
        self.begin_slice()

    def _warn(self) -> None:
        if self._keeps_resources and not self._has_warned:
            self._has_warned = True
            print(
                f"raygo: {self._name} pauses with {len(self._sizes):,} unread items of {self._bytes >> 20} MiB, and "
                "keeps its resources other than CPUs. Read or delete its generator, or set "
                "_generator_backpressure_num_objects=-1.",
                file=sys.stderr,
            )
