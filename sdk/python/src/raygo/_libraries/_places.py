"""Where the libraries' actors run in a cluster that has no head."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from types import SimpleNamespace
from typing import Any

from raygo import _gcs, remote_function
from raygo._calls import _cluster, _groups
from raygo._calls._strategies import NODE_ID, NodeAffinitySchedulingStrategy, PlacementGroupSchedulingStrategy
from raygo._libraries import _serve, _train
from raygo._objects import _session
from raygo.actor import ActorClass
from raygo.util import get_current_placement_group

# The namespaces of the helpers that Data and Train start unasked, as detached actors that never end.
_OF_HELPERS = {
    "ActorLocationTracker",
    "AutoscalingCoordinator",
    "AutoscalingRequester",
    "_dataset_stats_actor",
    "_dataset_stats_summary_actor",
    "_train_state_actor",
}
_helpers: dict[str, object] = {}  # the handles of those that this process has used, by namespace

# How the modules begin whose actors only coordinate. Any other pin is the user's, or is there for a machine's files.
_OF_COORDINATORS = (
    "ray.air.integrations.",
    "ray.data._internal.block_batching.",
    "ray.data._internal.cluster_autoscaler.",
    "ray.data._internal.execution.autoscaling_requester",
    "ray.data._internal.execution.node_trackers.",
    "ray.data._internal.iterator.",
    "ray.data._internal.stats",
    "ray.data._internal.usage.",
    "ray.llm._internal.batch.observability.",
    "ray.llm._internal.serve.observability.",
    "ray.serve._private.controller",
    "ray.train.",
)


def start_actor(original: Callable[..., Any], cls: ActorClass[Any], /, *args: Any, **kwargs: Any) -> Any:
    """Give each job helpers of its own, which end with it. Detached ones would keep a machine for ever."""
    namespace = cls._default_options.get("namespace")
    if str(cls.__module__).startswith("ray.serve._private."):
        cls = _serve.prepare_actor(cls)
    if str(cls.__module__).startswith(_OF_COORDINATORS):
        cls = cls.options(**_off_the_head(cls._default_options))
    if str(cls.__module__).startswith((*_OF_COORDINATORS, "raygo.util.queue")):  # their loggers pin queues
        cls = cls.options(**_off_the_bridge(cls._default_options))
    if cls.__module__ == _train.WORKERS:
        holds_drain: dict[str, Any] = {"_holds_drain": True}
        cls = cls.options(**holds_drain)
    if namespace not in _OF_HELPERS:
        _ask_tune(cls.__ray_actor_class__, {"num_cpus": 0, **cls._default_options})
        return original(cls, *args, **kwargs)
    options: dict[str, Any] = {"namespace": _session.current().job, "lifetime": "non_detached", "_of_job": True}
    handle = original(cls.options(**options), *args, **kwargs)
    if _helpers.get(namespace) != handle:
        _helpers[namespace] = handle
        handle.__ray_call__.remote(setattr, "_raygo_own_handle", handle)  # so it lives on between two users
    return handle


def define_task(original: Callable[..., Any], function: remote_function.RemoteFunction[Any], *args: Any) -> Any:
    """Let Tune see a task before it is sent."""
    _ask_tune(function._function, {"num_cpus": 1, **function._options})
    return original(function, *args)


def _ask_tune(target: Any, options: Mapping[str, Any]) -> None:
    """In a trial, Tune raises for a call that the trial has reserved nothing for. That call would wait for ever."""
    hook = getattr(remote_function, "_task_launch_hook", None)  # the one for actors is the same
    if hook is None:
        return
    strategy = options.get("scheduling_strategy")
    inherits = strategy is None and options.get("placement_group", "default") == "default"
    if inherits and _groups.current(_session.current()).get(_groups.CAPTURE):
        strategy = PlacementGroupSchedulingStrategy(get_current_placement_group())
    name = getattr(target, "__name__", "?")
    cls, function = (name, "__init__") if isinstance(target, type) else ("", name)
    needs = {"CPU": options["num_cpus"] or 0, "GPU": options.get("num_gpus") or 0, **(options.get("resources") or {})}
    hook(SimpleNamespace(module_name=str(target.__module__), class_name=cls, function_name=function), needs, strategy)


def find_actor(original: Callable[..., Any], name: str, namespace: str | None = None) -> Any:
    """Look for such a helper where `start_actor` has put it."""
    if isinstance(name, str) and _serve.INCARNATION in name:
        return _serve.find_proxy(original, name, namespace)
    return original(name, _session.current().job if namespace in _OF_HELPERS else namespace)


def _off_the_head(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the changes that let a controller restart elsewhere. Ray's head cannot be lost, but any peer can."""
    resources = dict(options.get("resources") or {})
    if _cluster.HEAD not in resources or options.get("scheduling_strategy") not in (None, "DEFAULT"):
        return {}
    del resources[_cluster.HEAD]
    return {"resources": resources, "scheduling_strategy": _near_the_owner()}


def _off_the_bridge(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the changes for a helper that is pinned beside the driver, if that peer only leads to the cluster."""
    selector = dict(options.get("label_selector") or {})
    wanted = selector.pop(NODE_ID, None) or getattr(options.get("scheduling_strategy"), "node_id", None)
    if not (wanted and _is_bridge(wanted)):
        return {}
    return {"label_selector": selector, "scheduling_strategy": _near_the_owner()}


def _is_bridge(peer: str) -> bool:
    session = _session.current()
    return peer == session.peer and not session.is_worker and all(row[_cluster._ID] != peer for row in _gcs.rows())


def _near_the_owner() -> NodeAffinitySchedulingStrategy:
    """Prefer the job's owner, unless that drains."""
    return NodeAffinitySchedulingStrategy(_cluster.head(_gcs.rows()), soft=True, _spill_on_unavailable=True)


def matches(labels: Mapping[str, str], selector: Mapping[str, str]) -> bool:
    """Say whether a peer's labels meet a label selector."""
    for key, condition in selector.items():
        wanted = condition.removeprefix("!")
        values = wanted[3:-1].split(",") if wanted.startswith("in(") else [wanted]
        if (labels.get(key) in [value.strip() for value in values]) == condition.startswith("!"):
            return False
    return True


def fits_a_bundle(resources: Mapping[str, float], bundles: Sequence[Mapping[str, float]]) -> bool:
    """Say whether any one bundle has these resources."""
    needs = {name: amount for name, amount in resources.items() if name != "bundle"}
    return any(all(bundle.get(name, 0) >= amount for name, amount in needs.items()) for bundle in bundles)
