"""Ray's metrics of an application. Peers export only their own, so these record nothing, and say so once.

A program that has them runs on. To keep its figures, send them with OpenTelemetry or prometheus_client.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from raygo._calls import _notices

Tags = Mapping[str, str]


class Metric:
    """A name, a description and the keys of tags."""

    def __init__(self, name: str, description: str = "", tag_keys: Sequence[str] | None = None) -> None:
        if not name:
            raise ValueError("a metric needs a name")
        _notices.no_effect("ray.util.metrics", "peers export only their own metrics; use OpenTelemetry for yours")
        self._info: dict[str, Any] = {"name": name, "description": description, "tag_keys": tuple(tag_keys or ())}
        self._info["default_tags"] = {}

    def set_default_tags(self, default_tags: Tags) -> Metric:
        """Set the tags that `info` shows, and return this metric."""
        self._info["default_tags"] = dict(default_tags)
        return self

    @property
    def info(self) -> dict[str, Any]:
        """What the metric was made with."""
        return dict(self._info)


class Counter(Metric):
    """Stands for a number that only rises."""

    def inc(self, value: float = 1.0, tags: Tags | None = None) -> None:
        """Do nothing."""


class Gauge(Metric):
    """Stands for the latest value of something."""

    def set(self, value: float | None, tags: Tags | None = None) -> None:
        """Do nothing."""


class Histogram(Metric):
    """Stands for a distribution."""

    def __init__(
        self,
        name: str,
        description: str = "",
        boundaries: Sequence[float] | None = None,
        tag_keys: Sequence[str] | None = None,
    ) -> None:
        super().__init__(name, description, tag_keys)
        self.boundaries = self._info["boundaries"] = boundaries

    def observe(self, value: float, tags: Tags | None = None) -> None:
        """Do nothing."""
