"""Part of `raygo.dag`, where Ray's programs import it from."""

from raygo._calls._dag import FunctionNode

__all__ = ["FunctionNode"]
