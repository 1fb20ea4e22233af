"""Teaches raygo classes that pickle does not know."""

from raygo._objects._values import deregister_serializer, register_serializer

__all__ = ["deregister_serializer", "register_serializer"]
