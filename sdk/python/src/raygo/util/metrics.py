"""Metrics of an application. The peer of the process that records one exports it to Prometheus, as ray_NAME.

>>> Counter("rows", "Rows that were read.", ("table",)).inc(3, {"table": "users"})

A process reports every two seconds and at its orderly end, and its series expire two minutes later. A worker that is
killed, or whose job ends, loses what it has not reported. A process keeps up to 5,000 series, and a peer 20,000.
"""

from __future__ import annotations

import math
import re
from collections.abc import Mapping, Sequence
from typing import Any

from raygo._calls import _samples

Tags = Mapping[str, str]


class Metric:
    """A name, a description and the keys of tags."""

    _KIND = "gauge"

    def __init__(self, name: str, description: str = "", tag_keys: Sequence[str] | None = None) -> None:
        if not name:
            raise ValueError("a metric needs a name")
        self._name, self._description, self._tag_keys = name, description, tuple(tag_keys or ())
        self._default_tags: dict[str, str] = {}
        exported = re.sub(r"\W", "_", name, flags=re.ASCII)
        if self._KIND == "counter":
            exported = exported.removesuffix("_total") + "_total"
        self._family = _samples.Family(exported, description, self._KIND)

    def set_default_tags(self, default_tags: Tags) -> Metric:
        """Set the tags of values that are recorded without them, and return this metric."""
        self._default_tags = dict(default_tags)
        return self

    @property
    def info(self) -> dict[str, Any]:
        """What the metric was made with."""
        tags = {"tag_keys": self._tag_keys, "default_tags": dict(self._default_tags)}
        return {"name": self._name, "description": self._description, **tags}

    def _record(self, value: float, tags: Tags | None = None) -> None:
        labels = {**self._default_tags, **tags} if tags else self._default_tags
        pairs = frozenset(zip(labels, map(str, labels.values()), strict=True))
        if "" in labels.values():  # to Prometheus, that is the same as no label
            pairs = frozenset(pair for pair in pairs if pair[1])
        _samples.record(self._family, pairs, float(value))


class Counter(Metric):
    """A number that only rises. Its exported name ends in _total."""

    _KIND = "counter"

    def inc(self, value: float = 1.0, tags: Tags | None = None) -> None:
        """Add to it."""
        if value < 0:
            raise ValueError(f"the counter {self._name} cannot fall by {-value}: use a Gauge")
        self._record(value, tags)


class Gauge(Metric):
    """The latest value of something."""

    def set(self, value: float | None, tags: Tags | None = None) -> None:
        """Set it. None leaves it as it is."""
        if value is not None:
            self._record(value, tags)


class Histogram(Metric):
    """A distribution. `boundaries` are the upper bounds of its buckets."""

    _KIND = "histogram"

    def __init__(
        self,
        name: str,
        description: str = "",
        boundaries: Sequence[float] | None = None,
        tag_keys: Sequence[str] | None = None,
    ) -> None:
        super().__init__(name, description, tag_keys)
        self.boundaries = boundaries
        bounds = () if boundaries is None else filter(math.isfinite, map(float, boundaries))
        self._family = self._family._replace(bounds=tuple(sorted(bounds)))

    @property
    def info(self) -> dict[str, Any]:
        """What the metric was made with."""
        return super().info | {"boundaries": self.boundaries}

    def observe(self, value: float, tags: Tags | None = None) -> None:
        """Count a value."""
        self._record(value, tags)
