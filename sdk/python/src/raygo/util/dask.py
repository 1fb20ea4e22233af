"""A scheduler for dask (2025.1 or later): each node of a graph is a task."""

# mypy: allow-untyped-calls

from __future__ import annotations

import functools
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from types import GeneratorType
from typing import Any, ClassVar

import dask
from dask._task_spec import Alias, Task, TaskRef, _execute_subgraph, convert_legacy_graph, cull
from dask.core import flatten
from dask.local import nested_get
from dask.order import order
from dask.utils import key_split

import raygo
from raygo._calls import _notices

_HOOKS = ("ray_presubmit", "ray_postsubmit", "ray_pretask", "ray_posttask", "ray_postsubmit_all", "ray_finish")
_LIST_ITERATOR: type = type(iter([]))

dataframe_optimize = None  # dask's data frames optimize themselves
ray_dask_persist = dask.base.persist  # the values come to the driver
ProgressBarCallback = _notices.refusing("ProgressBarCallback", "it is an actor. `raygo dashboard` shows the progress.")


class RayDaskCallback:
    """Hooks into ray_dask_get, inside a with block or after `register`. Pass them as keywords, or override them.

    _ray_presubmit(task, key, deps): a result other than None takes the place of the task.
    _ray_postsubmit(task, key, deps, ref), _ray_postsubmit_all(refs, graph) and _ray_finish(result) run here too.
    _ray_pretask(key, values) and _ray_posttask(key, result, state) run in the task; state is what the first returned.
    """

    _active: ClassVar[list[RayDaskCallback]] = []

    def __init__(self, **hooks: Callable[..., Any] | None) -> None:
        if unknown := hooks.keys() - _HOOKS:
            raise TypeError(f"there is no hook {', '.join(sorted(unknown))}; there are {', '.join(_HOOKS)}")
        vars(self).update({f"_{name}": hook for name, hook in hooks.items()})

    def register(self) -> None:
        """Apply the hooks to all later graphs."""
        self._active.append(self)

    def unregister(self) -> None:
        """Undo `register`."""
        self._active.remove(self)

    def __enter__(self) -> RayDaskCallback:
        self.register()
        return self

    def __exit__(self, *_: object) -> None:
        self.unregister()


def _call(callback: RayDaskCallback, hook: str, *args: Any) -> Any:
    function = getattr(callback, f"_ray_{hook}", None)
    return function(*args) if function else None


def _compute_between(callbacks: list[RayDaskCallback], node: Any, keys: list[Any], *values: Any) -> Any:
    states = [_call(callback, "pretask", node.key, values) for callback in callbacks]
    result = _compute(node, keys, *values)
    for callback, state in zip(callbacks, states, strict=True):
        _call(callback, "posttask", node.key, result, state)
    return result


def _annotated(graph: Any) -> Mapping[Any, Mapping[str, Any]]:
    """Return the options of the nodes that were made under `dask.annotate(ray_remote_args=...)`, by key."""
    if hasattr(graph, "__dask_annotations__"):
        return dict(graph.__dask_annotations__().get("ray_remote_args", {}))
    layers = [layer for layer in getattr(graph, "layers", {}).values() if layer.annotations]
    return {key: layer.annotations.get("ray_remote_args", {}) for layer in layers for key in layer}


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


def _compute(node: Any, keys: list[Any], *values: Any) -> Any:
    given = dict(zip(keys, values, strict=True))
    if iterators := [key for key, value in given.items() if type(value) is _LIST_ITERATOR]:
        # A node that reads one twice, as the product of a bag with itself does, would find it used up.
        reads = Counter(_reads(node))
        given |= {key: list(given[key]) for key in iterators if reads[key] > 1}
    result = node(given)
    # A bag's partitions are lazy. Their items are made here, and each reader gets an iterator of its own.
    lazy = isinstance(result, (GeneratorType, map, filter, zip, enumerate)) or type(result).__module__ == "itertools"
    return iter(list(result)) if lazy else result


def ray_dask_get(
    graph: Any,
    keys: Any,
    *,
    ray_remote_args: Mapping[str, Any] | None = None,
    ray_callbacks: Iterable[RayDaskCallback] | None = None,
    **others: Any,
) -> Any:
    """Computes keys of a graph. Pass it to dask as scheduler=.

    >>> dask.delayed(sum)([dask.delayed(abs)(-i) for i in range(4)]).compute(scheduler=ray_dask_get)
    6

    Values between nodes stay in the cluster and are freed after their last use. ray_remote_args
    are options of raygo.remote for every node, and `dask.annotate(ray_remote_args=...)` sets them
    for some. dask keeps those annotations only with optimize_graph=False. Its own callbacks are not called.
    """
    around = dask.base.get_annotations()
    if "resources" in others or "resources" in around:
        raise ValueError("give resources as ray_remote_args={'resources': ...}, with num_cpus and num_gpus beside them")
    common, annotated = {**(ray_remote_args or {}), **around.get("ray_remote_args", {})}, _annotated(graph)
    callbacks = list(RayDaskCallback._active if ray_callbacks is None else ray_callbacks)
    wanted = list(flatten([keys]))
    nodes = cull(convert_legacy_graph(dict(graph if isinstance(graph, Mapping) else graph.__dask_graph__())), wanted)
    uses = Counter(wanted) + Counter(key for node in nodes.values() for key in node.dependencies)
    in_task = [each for each in callbacks if hasattr(each, "_ray_pretask") or hasattr(each, "_ray_posttask")]
    task: Any = raygo.remote(functools.partial(_compute_between, in_task) if in_task else _compute)
    named = functools.cache(lambda name: task.options(**{"name": name, **common}))

    refs: dict[Any, Any] = {}
    for key in sorted(nodes, key=order(nodes).__getitem__):
        node = nodes[key]
        needs = list(node.dependencies)
        if isinstance(node, Alias):
            refs[key] = refs[node.target]
        else:
            function = named(key_split(key))
            function = function.options(**annotated[key]) if annotated.get(key) else function
            refs[key] = _submit(function, node, {need: refs[need] for need in needs}, callbacks)
        for need in needs:
            uses[need] -= 1
            if not uses[need]:
                del refs[need]
    for callback in callbacks:
        _call(callback, "postsubmit_all", nested_get(keys, refs), nodes)
    result = nested_get(keys, dict(zip(wanted, raygo.get([refs[key] for key in wanted]), strict=True)))
    for callback in callbacks:
        _call(callback, "finish", result)
    return result


ray_dask_get_sync = ray_dask_get  # which submits from one thread anyway


def _submit(function: Any, node: Any, deps: dict[Any, Any], callbacks: list[RayDaskCallback]) -> Any:
    for instead in [_call(callback, "presubmit", node, node.key, deps) for callback in callbacks]:
        if instead is not None:
            return instead if isinstance(instead, raygo.ObjectRef) else raygo.put(instead)
    ref = function.remote(node, list(deps), *deps.values())
    for callback in callbacks:
        _call(callback, "postsubmit", node, node.key, deps, ref)
    return ref


def enable_dask_on_ray(shuffle: str | None = "tasks", use_shuffle_optimization: bool = True) -> Any:
    """Makes this dask's default scheduler, for good or for a with block."""
    # dask's default shuffle goes through the disk of one machine.
    return dask.config.set({"scheduler": ray_dask_get, "dataframe.shuffle.method": shuffle})


def disable_dask_on_ray() -> Any:
    """Gives dask its own default scheduler back."""
    return dask.config.set({"scheduler": None, "dataframe.shuffle.method": None})
