"""Sums and means of step functions, by which Serve scales a deployment."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Protocol


class Point(Protocol):
    """A value that holds until the next point."""

    timestamp: float
    value: float


def total(serieses: Sequence[Sequence[Point]]) -> list[tuple[float, float]]:
    """Add step functions, each 0 before its first point. Changes in one hundredth of a second become one."""
    changes = []
    for series in serieses:
        before = 0.0
        for point in series:
            if point.value != before:
                changes.append((point.timestamp, point.value - before))
            before = point.value
    level, levels = 0.0, {}
    for time, change in sorted(changes):
        level += change
        levels[round(time, 2)] = level
    return list(levels.items())


def average(series: Sequence[Point], start: float, end: float, last_lasts: float) -> float | None:
    """Return the time-weighted mean over a window, or None if the window or the series is empty.

    A bound of minus infinity stands for that of the series, whose last point holds for `last_lasts` seconds.
    """
    if not series:
        return None
    start = series[0].timestamp if start == -math.inf else start
    end = series[-1].timestamp + last_lasts if end == -math.inf else end
    if end <= start:
        return None
    ends = [*(point.timestamp for point in series[1:]), end]
    steps = zip(series, ends, strict=True)
    area = sum(point.value * max(min(until, end) - max(point.timestamp, start), 0) for point, until in steps)
    return area / (end - start)
