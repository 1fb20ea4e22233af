"""Requests to an autoscaler, which raygo does not have."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from raygo._calls import _notices


def request_resources(
    num_cpus: int | None = None,
    bundles: Sequence[Mapping[str, float]] | None = None,
    bundle_label_selectors: Sequence[Mapping[str, str]] | None = None,
) -> None:
    """Warn that no machine will come of it, as none does on a cluster of Ray without an autoscaler."""
    if num_cpus or bundles:
        _notices.no_effect("request_resources()", "raygo starts no machines; tasks use any peer that joins")
