"""What Ray has under this name."""

from raygo._private.internal_api import free

__all__ = ["free"]
