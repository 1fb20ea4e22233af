"""Types for annotations."""

from raygo._objects._refs import ObjectRef

__all__ = ["ObjectRef"]
