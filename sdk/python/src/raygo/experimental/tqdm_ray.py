"""Progress bars inside tasks, drawn by the driver in its terminal or notebook.

Only the driver needs the package tqdm.
"""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Iterable, Iterator, Sized
from typing import Generic, TypeVar

from raygo._objects import _session
from raygo._objects._bars import BAR, draw, safe_print

__all__ = ["safe_print", "tqdm"]

T = TypeVar("T")


class tqdm(Generic[T]):
    """tqdm's bar, for a task or the driver. It reports every flush_interval_s seconds at most."""

    def __init__(
        self,
        iterable: Iterable[T] | None = None,
        desc: str | None = None,
        total: float | None = None,
        unit: str = "it",
        position: int | None = None,
        flush_interval_s: float = 0.2,
    ) -> None:
        self.n: float = 0
        self.total = len(iterable) if total is None and isinstance(iterable, Sized) else total
        self._iterable, self._interval = iterable, flush_interval_s
        self._state = {"id": os.urandom(8).hex(), "desc": desc, "unit": unit, "position": position, "closed": False}
        self.refresh()

    def update(self, n: float = 1) -> None:
        """Advances the bar by n."""
        self.n += n
        if time.monotonic() >= self._due:
            self.refresh()

    def set_description(self, desc: str) -> None:
        """Changes the text in front of the bar."""
        self._state["desc"] = desc
        self.update(0)

    def refresh(self) -> None:
        """Reports now."""
        self._due: float = time.monotonic() + self._interval
        state = json.dumps({**self._state, "n": self.n, "total": self.total}, default=float)
        if (session := _session.active()) and session.is_worker:
            session.progress(int(self.n), int(self.total or 0))
            print(f"{BAR}{state}\n", end="", file=sys.stderr, flush=True)
        else:
            draw(state)

    def close(self) -> None:
        """Reports for the last time."""
        if not self._state["closed"]:
            self._state["closed"] = True
            self.refresh()

    def __iter__(self) -> Iterator[T]:
        if self._iterable is None:
            raise TypeError("this bar was made without an iterable: call update() instead")
        with self:
            for item in self._iterable:
                yield item
                self.update()

    def __enter__(self) -> tqdm[T]:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
