"""Part of `raygo.dag`, where Ray's programs import it from."""

from raygo._calls._dag import DAGInputData, InputAttributeNode, InputNode

__all__ = ["DAGInputData", "InputAttributeNode", "InputNode"]
