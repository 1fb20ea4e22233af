"""A scheduler for dask (2025.1 or later): each node of a graph is a task."""

# mypy: allow-untyped-calls

from __future__ import annotations

import functools
import sys
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from typing import Any, ClassVar

import dask
from dask._task_spec import Alias, DataNode, convert_legacy_graph, cull
from dask.core import flatten
from dask.local import nested_get
from dask.order import order
from dask.tokenize import normalize_token
from dask.utils import key_split

import raygo
from raygo._calls import _notices
from raygo._calls._api import cancel_frame
from raygo._objects import _session, _withdraw
from raygo._protocol import _wire
from raygo.util import _dask_nodes

_HOOKS = ("ray_presubmit", "ray_postsubmit", "ray_pretask", "ray_posttask", "ray_postsubmit_all", "ray_finish")
_FAILURE_POLL = 0.2  # seconds between two looks for a failure, while results are awaited in place
_MAX_SELECTIONS = 256  # that a task returns; further ones are tasks of their own

dataframe_optimize = None  # dask's data frames optimize themselves
ray_dask_persist = dask.base.persist
ProgressBarCallback = _notices.refusing("ProgressBarCallback", "it is an actor. `raygo dashboard` shows the progress.")


def _value_of_data(node: DataNode, values: object = ()) -> Any:
    return raygo.get(node.value) if isinstance(node.value, raygo.ObjectRef) else node.value


# A persisted collection has refs for its data. With this, dask's local schedulers can still compute it.
DataNode.__call__ = _value_of_data  # type: ignore[method-assign]
# dask would otherwise pickle a ref to name it, which keeps its object until the job ends.
normalize_token.register(raygo.ObjectRef, repr)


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


def _compute_between(callbacks: list[RayDaskCallback], node: Any, keys: list[Any], outputs: Any, *values: Any) -> Any:
    states = [_call(callback, "pretask", node.key, values[: len(keys)]) for callback in callbacks]
    result = _dask_nodes.compute(node, keys, outputs, *values)
    for callback, state in zip(callbacks, states, strict=True):
        _call(callback, "posttask", node.key, result, state)
    return result


def _annotated(graph: Any) -> Mapping[Any, Mapping[str, Any]]:
    """Return the options of the nodes that were made under `dask.annotate(ray_remote_args=...)`, by key."""
    if hasattr(graph, "__dask_annotations__"):
        return dict(graph.__dask_annotations__().get("ray_remote_args", {}))
    layers = [layer for layer in getattr(graph, "layers", {}).values() if layer.annotations]
    return {key: layer.annotations.get("ray_remote_args", {}) for layer in layers for key in layer}


def ray_dask_get(
    graph: Any,
    keys: Any,
    *,
    ray_remote_args: Mapping[str, Any] | None = None,
    ray_callbacks: Iterable[RayDaskCallback] | None = None,
    ray_persist: bool = False,
    **others: Any,
) -> Any:
    """Computes keys of a graph. Pass it to dask as scheduler=.

    Values between nodes stay in the cluster and are freed after their last use. ray_remote_args
    are options of raygo.remote for every node, and `dask.annotate(ray_remote_args=...)` sets them
    for some. dask keeps those annotations only with optimize_graph=False. Its own callbacks are not called.

    A ref in the graph arrives as its value, also inside lists, tuples and dicts. With ray_persist, and for
    dask's `persist`, the results stay in the cluster: this waits for them, and returns their refs.

    After an error, no more nodes start. Ctrl-C also interrupts those that run.
    """
    around = dask.base.get_annotations()
    if "resources" in others or "resources" in around:
        raise ValueError("give resources as ray_remote_args={'resources': ...}, with num_cpus and num_gpus beside them")
    common, annotated = {**(ray_remote_args or {}), **around.get("ray_remote_args", {})}, _annotated(graph)
    callbacks = list(RayDaskCallback._active if ray_callbacks is None else ray_callbacks)
    wanted = list(flatten([keys]))
    nodes = cull(convert_legacy_graph(dict(graph if isinstance(graph, Mapping) else graph.__dask_graph__())), wanted)
    submission = _Submission(nodes, wanted, callbacks, common, annotated)
    try:
        refs = submission.submit_all()
        for callback in callbacks:
            _call(callback, "postsubmit_all", nested_get(keys, refs), nodes)
        # dask does not tell a scheduler that it persists, and a patch would miss `from dask import persist`.
        if ray_persist or sys._getframe(1).f_code is ray_dask_persist.__code__:
            _await_in_place(list(dict.fromkeys(refs.values())))
            result = nested_get(keys, refs)
        else:
            result = nested_get(keys, dict(zip(wanted, raygo.get([refs[key] for key in wanted]), strict=True)))
    except BaseException as error:
        submission.cancel(interrupt=not isinstance(error, Exception))
        raise
    for callback in callbacks:
        _call(callback, "finish", result)
    return result


ray_dask_get_sync = ray_dask_get  # which submits from one thread anyway


def _await_in_place(refs: list[raygo.ObjectRef[Any]]) -> None:
    """Wait for objects without fetching them, and raise the first failure."""
    while refs:
        ready, refs = raygo.wait(refs, num_returns=len(refs), timeout=_FAILURE_POLL, fetch_local=False)
        raygo.get([ref for ref in ready if ref._entry.value and ref._entry.value[0] == _wire.FAILED])


class _Submission:
    """Submits a whole graph in dask's order, so that the job's owner can place each task by its readers."""

    def __init__(
        self,
        nodes: dict[Any, Any],
        wanted: list[Any],
        callbacks: list[RayDaskCallback],
        common: Mapping[str, Any],
        annotated: Mapping[Any, Mapping[str, Any]],
    ) -> None:
        self._nodes = {key: nodes[key] for key in sorted(nodes, key=order(nodes).__getitem__)}
        self._wanted = set(wanted)
        self._callbacks = callbacks
        self._annotated = annotated
        in_task = [each for each in callbacks if hasattr(each, "_ray_pretask") or hasattr(each, "_ray_posttask")]
        task: Any = raygo.remote(functools.partial(_compute_between, in_task) if in_task else _dask_nodes.compute)
        self._function = functools.cache(lambda name, n: task.options(**{"name": name, **common, "num_returns": n}))
        # The refs of the submitted nodes. Each is dropped once its uses are submitted too.
        self._refs: dict[Any, Any] = {}
        self._tasks: list[bytes] = []  # the ID of each call so far
        self._uses = Counter(wanted) + Counter(key for node in nodes.values() for key in node.dependencies)
        # The keys of the nodes that only select from a node, by the key of that. Its task returns them as further
        # results, so that a whole block never travels, or is stored twice, for the sake of a part.
        self._selections: dict[Any, list[Any]] = {}
        for key, node in self._nodes.items():
            if _dask_nodes.is_selection(node) and not self._needs_own_task(key):
                self._selections.setdefault(next(iter(node.dependencies)), []).append(key)

    def submit_all(self) -> dict[Any, Any]:
        """Return the refs of the wanted keys."""
        for key, node in self._nodes.items():
            if key not in self._refs:
                self._refs |= self._submit(key, node)
            for need in node.dependencies:
                self._uses[need] -= 1
                if not self._uses[need]:
                    self._refs.pop(need, None)
        return self._refs

    def cancel(self, interrupt: bool) -> None:
        """Cancel the calls that have not started, and with `interrupt` the others too."""
        session = _session.active()
        if session is None or session.error:
            return
        tasks = self._tasks[::-1]  # or the end of one would make room for a later one
        frames = [cancel_frame(task) if interrupt else _withdraw.frame(session, task) for task in tasks]
        session.tell_job(b"".join(frames))

    def _needs_own_task(self, key: Any) -> bool:
        return bool(self._callbacks or self._annotated.get(key))

    def _submit(self, key: Any, node: Any) -> dict[Any, Any]:
        """Return the refs of a node and of its selections, by key."""
        if isinstance(node, Alias):
            return {key: self._refs[node.target]}
        if isinstance(node, DataNode) and isinstance(node.value, raygo.ObjectRef):
            return {key: node.value}
        deps = {need: self._refs[need] for need in node.dependencies}
        for instead in [_call(callback, "presubmit", node, node.key, deps) for callback in self._callbacks]:
            if instead is not None:
                return {key: instead if isinstance(instead, raygo.ObjectRef) else raygo.put(instead)}
        rest, literals = _dask_nodes.lift_literals(node)
        outputs = self._outputs(key)
        is_data = isinstance(node, DataNode) and not any(isinstance(each, raygo.ObjectRef) for each in literals)
        if is_data and not outputs and key not in self._wanted and not self._needs_own_task(key):
            return {key: raygo.put(node.value)}  # it goes straight to its readers
        function = self._function(key_split(key), len(outputs) or 1)
        if self._annotated.get(key):
            function = function.options(**self._annotated[key])
        made = function.remote(rest, list(deps), list(outputs.values()), *deps.values(), *literals)
        self._tasks.append((made[0] if len(outputs) > 1 else made).task_id())
        for callback in self._callbacks:
            _call(callback, "postsubmit", node, node.key, deps, made)
        return dict(zip(outputs or [key], made if len(outputs) > 1 else [made], strict=True))

    def _outputs(self, key: Any) -> dict[Any, Any]:
        """Return the nodes whose values a node's task returns. There are none if it just returns its own."""
        outputs = {each: self._nodes[each] for each in self._selections.get(key, [])[:_MAX_SELECTIONS]}
        if outputs and self._uses[key] > len(outputs):
            return {key: Alias(key), **outputs}
        # Each result keeps its position in all tasks of a name, whatever dask's order is.
        return dict(sorted(outputs.items(), key=lambda item: repr(item[1].args[1])))


def enable_dask_on_ray(shuffle: str | None = "tasks", use_shuffle_optimization: bool = True) -> Any:
    """Makes this dask's default scheduler, permanently or for a with block."""
    # dask's default shuffle goes through the disk of one machine.
    return dask.config.set({"scheduler": ray_dask_get, "dataframe.shuffle.method": shuffle})


def disable_dask_on_ray() -> Any:
    """Restores dask's own default scheduler."""
    return dask.config.set({"scheduler": None, "dataframe.shuffle.method": None})
