"""Turns a node of a dask graph into the arguments of a task, and runs it there."""

# mypy: allow-untyped-calls

from __future__ import annotations

import copy
import operator
from collections import Counter
from collections.abc import Callable, Iterator
from types import GeneratorType
from typing import Any, NamedTuple

from dask._task_spec import Alias, DataNode, GraphNode, Task, TaskRef, _execute_subgraph
from dask.sizeof import sizeof

from raygo import ObjectRef

_LIST_ITERATOR: type = type(iter([]))
_NUMBERS = frozenset({type(None), bool, int, float, slice})
_LARGE_LITERAL = 8 << 10  # bytes; equal arguments above this size are sent to a peer once
_MAX_LARGE_LITERALS = 4  # of one node; further ones stay inside it
_MAX_NESTING = 4  # levels of lists, tuples and dicts in which refs are found; this also ends a cycle


class _Slot(NamedTuple):
    """Stands in a node for a literal that travels as an argument of the task."""

    position: int


def _replace_literals(part: Any, replace: Callable[[Any], Any], nesting: int = 0) -> Any:
    """Apply `replace` to the literals in a part of a node. Only what changes is copied."""
    if isinstance(part, Task):
        args, kwargs = _replace_literals(part.args, replace), _replace_literals(part.kwargs, replace)
        if args is not part.args or kwargs is not part.kwargs:
            part = copy.copy(part)
            part.args, part.kwargs = args, kwargs
        return part
    if isinstance(part, DataNode):
        value = _replace_literals(part.value, replace)
        return part if value is part.value else DataNode(part.key, value)
    if type(part) not in (list, tuple, dict):
        return replace(part)
    items = part.values() if type(part) is dict else part
    if nesting > _MAX_NESTING or _NUMBERS.issuperset(map(type, items)):
        return part
    replaced = [_replace_literals(item, replace, nesting + 1) for item in items]
    if all(map(operator.is_, items, replaced)):
        return part
    return dict(zip(part, replaced, strict=True)) if type(part) is dict else type(part)(replaced)


def lift_literals(node: Any) -> tuple[Any, list[Any]]:
    """Take the refs and large arrays out of a node. Return the rest of it, and them.

    As an argument of the task, a ref arrives as its value, and an array that many nodes have is sent once.
    """
    lifted: list[Any] = []

    def lift(literal: Any) -> Any:
        is_array = hasattr(type(literal), "__array__") and len(lifted) < _MAX_LARGE_LITERALS
        if isinstance(literal, ObjectRef) or (is_array and sizeof(literal) > _LARGE_LITERAL):
            lifted.append(literal)
            return _Slot(len(lifted) - 1)
        return literal

    return _replace_literals(node, lift), lifted


def is_selection(node: Any) -> bool:
    """Say whether a node only takes an item or a slice of another node's value."""
    if type(node) is not Task or getattr(node.func, "__name__", "") != "getitem" or len(node.args) != 2:
        return False
    source, index = node.args
    is_known = node.func is operator.getitem or node.func.__module__ == "dask.array.chunk"
    is_constant = _NUMBERS.issuperset(map(type, index if type(index) is tuple else [index]))
    return is_known and is_constant and isinstance(source, (Alias, TaskRef))


def _reads(node: Any) -> Iterator[Any]:
    """Yield a key for each place where a node reads it."""
    if isinstance(node, TaskRef):
        yield node.key
    elif isinstance(node, Alias):
        yield node.target
    elif isinstance(node, Task):
        fused = node.func is _execute_subgraph and isinstance(node.args[0], dict)
        for part in node.args[0].values() if fused else (*node.args, *node.kwargs.values()):
            yield from _reads(part)


def compute(node: Any, keys: list[Any], outputs: list[GraphNode], *values: Any) -> Any:
    """Run a node. `values` are those of `keys`, followed by the node's lifted literals.

    If there are `outputs`, which read only this node, their values are returned in the place of its own.
    """
    given, literals = dict(zip(keys, values, strict=False)), values[len(keys) :]
    if literals:
        node = _replace_literals(node, lambda each: literals[each.position] if type(each) is _Slot else each)
    if iterators := [key for key, value in given.items() if type(value) is _LIST_ITERATOR]:
        # A node that reads one twice, as the product of a bag with itself does, would find it used up.
        reads = Counter(_reads(node))
        given |= {key: list(given[key]) for key in iterators if reads[key] > 1}
    result = node(given)
    if outputs:
        results = [output(dict.fromkeys(output.dependencies, result)) for output in outputs]
        return results if len(results) > 1 else results[0]
    # A bag's partitions are lazy. Their items are made here, and each reader gets an iterator of its own.
    lazy = isinstance(result, (GeneratorType, map, filter, zip, enumerate)) or type(result).__module__ == "itertools"
    return iter(list(result)) if lazy else result
