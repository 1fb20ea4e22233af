"""A scheduler for dask (2025.1 or later): each node of a graph is a task."""

# mypy: allow-untyped-calls

from __future__ import annotations

import functools
from collections import Counter
from collections.abc import Mapping
from types import GeneratorType
from typing import Any

import dask
from dask._task_spec import Alias, convert_legacy_graph, cull
from dask.core import flatten
from dask.local import nested_get
from dask.order import order
from dask.utils import key_split

import raygo


def _compute(node: Any, keys: list[Any], *values: Any) -> Any:
    result = node(dict(zip(keys, values, strict=True)))
    # A bag's partitions are lazy. Their items are made here, and each reader gets an iterator of its own.
    lazy = isinstance(result, (GeneratorType, map, filter, zip, enumerate)) or type(result).__module__ == "itertools"
    return iter(list(result)) if lazy else result


def ray_dask_get(graph: Any, keys: Any, *, ray_remote_args: Mapping[str, Any] | None = None, **_: Any) -> Any:
    """Computes keys of a graph. Pass it to dask as scheduler=.

    >>> dask.delayed(sum)([dask.delayed(abs)(-i) for i in range(4)]).compute(scheduler=ray_dask_get)
    6

    Values between nodes stay in the cluster and are freed after their last use. ray_remote_args
    are options of raygo.remote for every node. dask's callbacks and annotations are not read.
    """
    wanted = list(flatten([keys]))
    nodes = cull(convert_legacy_graph(dict(graph if isinstance(graph, Mapping) else graph.__dask_graph__())), wanted)
    uses = Counter(wanted) + Counter(key for node in nodes.values() for key in node.dependencies)
    task = raygo.remote(_compute)
    named = functools.cache(lambda name: task.options(**{"name": name, **(ray_remote_args or {})}))

    refs: dict[Any, Any] = {}
    for key in sorted(nodes, key=order(nodes).__getitem__):
        node = nodes[key]
        needs = list(node.dependencies)
        if isinstance(node, Alias):
            refs[key] = refs[node.target]
        else:
            refs[key] = named(key_split(key)).remote(node, needs, *(refs[need] for need in needs))
        for need in needs:
            uses[need] -= 1
            if not uses[need]:
                del refs[need]
    return nested_get(keys, dict(zip(wanted, raygo.get([refs[key] for key in wanted]), strict=True)))


def enable_dask_on_ray() -> Any:
    """Makes this dask's default scheduler, for good or for a with block."""
    # dask's default shuffle goes through the disk of one machine.
    return dask.config.set({"scheduler": ray_dask_get, "dataframe.shuffle.method": "tasks"})


def disable_dask_on_ray() -> Any:
    """Gives dask its own default scheduler back."""
    return dask.config.set({"scheduler": None, "dataframe.shuffle.method": None})
