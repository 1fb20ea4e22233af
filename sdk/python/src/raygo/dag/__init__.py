"""Graphs of calls: `bind` describes a call, and `execute` submits all the calls that a result needs.

>>> add = raygo.remote(lambda a, b: a + b)
>>> with InputNode() as x:
...     twice = add.bind(x, x)
...     graph = add.bind(twice, twice)
>>> raygo.get(graph.execute(3))
12
"""

from raygo._calls._dag import (
    ClassMethodNode,
    ClassNode,
    DAGInputData,
    DAGNode,
    FunctionNode,
    InputAttributeNode,
    InputNode,
    MultiOutputNode,
)

__all__ = [
    "ClassMethodNode",
    "ClassNode",
    "DAGInputData",
    "DAGNode",
    "FunctionNode",
    "InputAttributeNode",
    "InputNode",
    "MultiOutputNode",
]
