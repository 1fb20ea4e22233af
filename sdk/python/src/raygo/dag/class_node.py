"""Part of `raygo.dag`, where Ray's programs import it from."""

from raygo._calls._dag import ClassMethodNode, ClassNode

__all__ = ["ClassMethodNode", "ClassNode"]
