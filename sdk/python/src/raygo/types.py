"""Types for annotations."""

from ._refs import ObjectRef

__all__ = ["ObjectRef"]
