"""raygo has no autoscaler."""

from raygo.autoscaler import sdk

__all__ = ["sdk"]
