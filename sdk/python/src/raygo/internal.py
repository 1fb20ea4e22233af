"""The part of `ray.internal` that raygo has."""

from raygo._private.internal_api import free

__all__ = ["free"]
