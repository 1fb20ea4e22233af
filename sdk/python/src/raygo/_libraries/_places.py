"""Where the libraries' actors run in a cluster that has no head."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from types import SimpleNamespace
from typing import Any

from raygo import remote_function
from raygo._calls import _cluster, _groups
from raygo._calls._strategies import NODE_ID, NodeAffinitySchedulingStrategy, PlacementGroupSchedulingStrategy
from raygo._libraries import _peers, _serve
from raygo._objects import _session
from raygo.actor import ActorClass
from raygo.autoscaler import sdk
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
_helpers: dict[str, object] = {}  # the handles of those that this process has started, by namespace


def start_actor(original: Callable[..., Any], cls: ActorClass[Any], /, *args: Any, **kwargs: Any) -> Any:
    """Give each job helpers of its own, which end with it. Detached ones would keep a machine for ever."""
    namespace = cls._default_options.get("namespace")
    if str(cls.__module__).startswith("ray.serve._private."):
        cls = _serve.prepare_actor(cls)
    if namespace not in _OF_HELPERS:
        _ask_tune(cls.__ray_actor_class__, {"num_cpus": 0, **cls._default_options})
        return original(cls, *args, **kwargs)
    if namespace == "AutoscalingCoordinator":  # with request_resources, those of two jobs would undo each other
        kwargs.setdefault("send_resources_request", sdk._request_for_job)
    handle = original(cls.options(namespace=_session.current().job, lifetime="non_detached"), *args, **kwargs)
    if _helpers.get(namespace) != handle:  # only the first handle keeps it alive
        _helpers[namespace] = handle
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


def adjust(options: Mapping[str, Any]) -> Mapping[str, Any]:
    """Rewrite the options of a call that a library has pinned to Ray's head or to the driver's peer.

    The libraries put their controllers on the head because it cannot be lost. Here any peer can, so those may restart
    elsewhere. And they put helpers beside the driver, whose peer may be only a bridge to the cluster.
    """
    resources, strategy = dict(options.get("resources") or {}), options.get("scheduling_strategy")
    if _cluster.HEAD in resources and strategy in (None, "DEFAULT"):
        del resources[_cluster.HEAD]
        return {**options, "resources": resources, "scheduling_strategy": _near_the_owner()}
    selector = dict(options.get("label_selector") or {})
    wanted = selector.pop(NODE_ID, None) or getattr(strategy, "node_id", None)
    if wanted and _is_bridge(wanted):
        return {**options, "label_selector": selector, "scheduling_strategy": _near_the_owner()}
    return options


def _is_bridge(peer: str) -> bool:
    session = _session.current()
    return peer == session.peer and not session.is_worker and all(row[_cluster._ID] != peer for row in _peers.rows())


def _near_the_owner() -> NodeAffinitySchedulingStrategy:
    """Prefer the job's owner, unless that drains."""
    return NodeAffinitySchedulingStrategy(_cluster.head(_peers.rows()), soft=True, _spill_on_unavailable=True)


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
