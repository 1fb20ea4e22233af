"""Checks the options of actors and of their methods, and encodes them as raygo.Options."""

from __future__ import annotations

import numbers
import warnings
from collections.abc import Mapping, Sequence
from typing import Any, Literal, TypedDict

from raygo._calls import _groups, _options, _strategies
from raygo._calls._interface import Interface
from raygo._env import _runtime_env, _threads, _unedited
from raygo._objects._session import Session
from raygo._protocol import _wire

_ASYNC_CONCURRENCY = 1000
_MAX_CONCURRENCY = 1 << 20  # raygo.MaxConcurrency
_MAX_NAME = 1 << 10  # raygo.MaxName
_MAX_COUNT = (1 << 31) - 1  # of restarts and retries
_SYSTEM_GROUPS = "_ray_system"  # how the names of concurrency groups begin that need no declaration


class ActorOptions(TypedDict, total=False):
    """The keywords of `remote` for a class, and of its `options`. `ActorClass` explains them."""

    num_cpus: float | None
    num_gpus: float | None
    memory: float | None
    resources: Mapping[str, float] | None
    accelerator_type: str | None
    priority: int | None
    scheduling_strategy: _strategies.SchedulingStrategyT
    label_selector: Mapping[str, str] | None
    fallback_strategy: Sequence[Mapping[str, Mapping[str, str]]] | None
    runtime_env: Mapping[str, Any] | None
    enable_task_events: bool
    name: str | None
    namespace: str | None
    get_if_exists: bool
    lifetime: Literal["detached", "non_detached"] | None
    max_concurrency: int | None
    concurrency_groups: Mapping[str, int] | None
    allow_out_of_order_execution: bool | None
    max_restarts: int | None
    checkpoint: bool | float | None
    max_task_retries: int | None
    max_pending_calls: int | None


class SameResult(TypedDict, total=False):
    """The options of a method that leave the type of what a call returns as it is."""

    name: str | None
    concurrency_group: str | None
    max_task_retries: int | None
    retry_exceptions: bool | Sequence[type[BaseException]] | None
    timeout: float | None
    enable_task_events: bool | None
    allow_changed_items: bool | None
    _generator_backpressure_num_objects: int | None


class MethodOptions(SameResult, total=False):
    """The keywords of `method`, and of a method's `options`."""

    num_returns: _options.Returns


# The options that tasks have not, or not with this meaning.
_TYPES: dict[str, type] = {
    "name": str,
    "namespace": str,
    "get_if_exists": bool,
    "lifetime": str,
    "max_concurrency": int,
    "concurrency_groups": Mapping,
    "concurrency_group": str,
    "allow_out_of_order_execution": bool,
    "max_restarts": int,
    "checkpoint": numbers.Real,
    "max_task_retries": int,
    "max_pending_calls": int,
    "_actor_generator_backpressure_num_objects": int,
    "_holds_drain": bool,
    "_of_job": bool,
    "enable_tensor_transport": bool,
    "object_store_memory": object,
}
# The lowest value that each of these options may have.
_LEAST = {
    "max_concurrency": 1,
    "max_restarts": -1,
    "max_task_retries": -1,
    "max_pending_calls": -1,
    "_actor_generator_backpressure_num_objects": -1,
}
# The options that are accepted although ActorOptions, and so an error's list of options, does not have them.
_UNLISTED = (
    "placement_group",
    "placement_group_bundle_index",
    "placement_group_capture_child_tasks",
    "object_store_memory",
    "enable_tensor_transport",
    "_actor_generator_backpressure_num_objects",
    "_holds_drain",
    "_of_job",
    "_labels",
    "_metadata",
)
# The options of an actor that apply to the calls of its methods.
_OF_CALLS = ("max_task_retries", "max_pending_calls", "enable_task_events", "_actor_generator_backpressure_num_objects")


def _check_each(options: Mapping[str, Any], known: Mapping[str, Any], unlisted: Sequence[str], what: str) -> None:
    for name, value in options.items():
        if name not in known and name not in unlisted:
            raise ValueError(f"{what} have no option {name}. They have: {', '.join(known)}")
        if value is None:
            continue
        if not isinstance(value, _TYPES.get(name, object)):
            raise TypeError(f"{name} must be of type {_TYPES[name].__name__}, got {value!r}")
        if name in _LEAST and options[name] < _LEAST[name]:
            raise ValueError(f"{name} must be at least {_LEAST[name]}, got {value}")


def _shared(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options that mean what they do for a task."""
    return {name: value for name, value in options.items() if name not in _TYPES}


def check_name(what: str, name: object) -> None:
    """Raise TypeError or ValueError unless this can be a name or a namespace."""
    if not isinstance(name, str):
        raise TypeError(f"{what} is text, or None for none; got {name!r}")
    if not name:
        raise ValueError(f"{what} is empty: use None for none")
    if len(name.encode()) > _MAX_NAME:
        raise ValueError(f"{what} has {len(name.encode())} bytes; the limit is {_MAX_NAME}")


def check(options: Mapping[str, Any]) -> None:
    """Raise ValueError or TypeError for a bad option of an actor."""
    _check_each(options, ActorOptions.__annotations__, _UNLISTED, "actors")
    for key, what in (("name", "an actor's name"), ("namespace", "namespace")):
        if options.get(key) is not None:
            check_name(what, options[key])
    if options.get("get_if_exists") and not options.get("name"):
        raise ValueError("get_if_exists finds an actor by its name: give name= too")
    if options.get("lifetime") not in (None, "detached", "non_detached"):
        raise ValueError(f"lifetime must be 'detached', 'non_detached' or None, got {options['lifetime']!r}")
    for group, limit in (options.get("concurrency_groups") or {}).items():
        check_name("the name of a concurrency group", group)
        if not isinstance(limit, int) or limit < 1:
            raise ValueError(f"concurrency group {group!r} needs a limit of 1 or more, got {limit!r}")
    interval = options.get("checkpoint")
    if interval is not None and interval is not False and not 0 < interval <= _MAX_COUNT:
        raise ValueError(f"checkpoint must be True (with every call), or a number of seconds above 0, got {interval}")
    if options.get("enable_tensor_transport"):
        raise ValueError("raygo has no tensor transport: tensors are passed through the object store")
    if options.get("object_store_memory") is not None:
        warnings.warn(
            "object_store_memory reserves nothing for an actor: leave it out",
            DeprecationWarning,
            stacklevel=4,
        )
    _options.check(_shared(options), yields=False)


def of_calls(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options of an actor that its handles need."""
    return {name: options[name] for name in _OF_CALLS if options.get(name) is not None} | (
        {"concurrency_groups": list(options["concurrency_groups"])} if options.get("concurrency_groups") else {}
    )


def namespace_of(session: Session, given: str | None) -> str:
    """Return a namespace as peers know it. A job's anonymous one is "" to them, and its ID to the program."""
    namespace = given or session.namespace
    return "" if namespace == session.job else namespace


def encode(
    session: Session, options: Mapping[str, Any], interface: Interface, meta: bytes, what: str
) -> dict[int, Any]:
    """Encode the checked options of an actor."""
    given = {name: value for name, value in options.items() if value is not None}
    concurrency = given.get("max_concurrency", _ASYNC_CONCURRENCY if interface.is_async else 1)
    concurrent = interface.is_async or concurrency > 1
    if concurrent and given.get("allow_out_of_order_execution") is False:
        kind = "an async method" if interface.is_async else f"max_concurrency={concurrency}"
        raise ValueError(
            f"{interface.name} has {kind}, so its calls overlap and keep no order: "
            "leave out allow_out_of_order_execution=False"
        )
    # As in Ray: an actor that names no resource holds none, and one that names any holds a CPU too.
    names_any = given.keys() & {"num_cpus", "num_gpus", "accelerator_type"} or given.get("resources")
    cpus = given.get("num_cpus", 1 if names_any else 0)
    shared = _shared(options) | {"num_cpus": cpus, "max_calls": 0}
    shared["max_retries"] = min(given.get("max_restarts", -1 if given.get("checkpoint") else 0), _MAX_COUNT)
    env = _runtime_env.of_class(given.get("runtime_env")) | _threads.of_class(cpus)
    is_detached = given.get("lifetime", session.actor_lifetime) == "detached"
    session.made_detached_actor |= is_detached
    if shared["max_retries"]:  # an actor that never restarts can take a task's idle worker
        env[_unedited.VARIABLE] = "1"
    encoded = _options.encode(shared, 1 if "name" in given else 0, env, what)
    encoded[_wire.ACTOR] = {
        _wire.ACTOR_CLASS: interface.name,
        _wire.ACTOR_NAME: given.get("name", ""),
        _wire.ACTOR_NAMESPACE: namespace_of(session, given.get("namespace")),
        _wire.GET_IF_EXISTS: given.get("get_if_exists", False),
        _wire.KEEP_ALIVE: is_detached,
        _wire.CONCURRENCY: min(concurrency, _MAX_CONCURRENCY),
        _wire.GROUPS: {name: min(n, _MAX_CONCURRENCY) for name, n in given.get("concurrency_groups", {}).items()},
        _wire.UNORDERED: given.get("allow_out_of_order_execution", concurrent),
        _wire.NEEDS_CPU: not names_any and not _groups.may_lack_cpu(shared, encoded.get(_groups.GROUP)),
        _wire.META: meta,
    }
    if given.get("_of_job"):
        encoded[_wire.ACTOR][_wire.OF_JOB] = True
    if given.get("_holds_drain"):
        encoded[_wire.ACTOR][_wire.HOLDS_DRAIN] = True
    if given.get("checkpoint"):
        overlap = concurrency > 1 or bool(given.get("concurrency_groups"))
        encoded[_wire.ACTOR] |= _encode_checkpoint(given["checkpoint"], interface.name, overlap)
    elif given.get("max_restarts") and given.get("max_task_retries") and "name" not in given:
        encoded[_wire.ACTOR][_wire.REVIVES] = True  # as in Ray; the pools of Data rely on it
    return encoded


def _encode_checkpoint(every: bool | float, name: str, calls_overlap: bool) -> dict[int, Any]:
    if every is True and calls_overlap:
        raise ValueError(
            f"checkpoint=True cannot save {name} after one call while others are changing it. Run one call at a time, "
            "with max_concurrency=1 and no concurrency_groups, or give an interval in seconds, as in checkpoint=10"
        )
    return {_wire.CHECKPOINT: True, _wire.CHECKPOINT_EVERY: 0 if every is True else max(1, int(every * 1e9))}


def check_method(options: Mapping[str, Any], yields: bool) -> None:
    """Raise ValueError or TypeError for a bad option of a method. `yields` says that it is a generator."""
    _check_each(options, MethodOptions.__annotations__, ("_labels", "tensor_transport"), "actor methods")
    shared = _shared(options)
    returns = shared.get("num_returns")
    if isinstance(returns, int) and returns < 0:
        raise ValueError(f"num_returns cannot be negative, got {returns}")
    if shared.pop("tensor_transport", None) not in (None, "object_store", "OBJECT_STORE"):
        raise ValueError("raygo has no tensor_transport: tensors are passed through the object store")
    _options.check(shared, yields)


def check_group(interface: Interface, group: str | None) -> None:
    """Raise ValueError unless an actor has this concurrency group."""
    known = interface.options.get("concurrency_groups", [])
    if group and group not in known and not group.startswith(_SYSTEM_GROUPS):
        raise ValueError(f"{interface.name} has no concurrency group {group!r}: its concurrency_groups are {known}")


def encode_method(session: Session, options: Mapping[str, Any], returns: int | str) -> dict[int, Any]:
    """Encode the checked options of a call."""
    shared = _shared(options) | {"num_cpus": 0, "name": options.get("name"), "scheduling_strategy": "DEFAULT"}
    shared["max_retries"] = min(options.get("max_task_retries") or 0, _MAX_COUNT)
    # A generator that waited for its consumer would hold up the actor's other calls, which that consumer may need.
    shared.setdefault("_generator_backpressure_num_objects", -1)
    method = {_wire.METHOD_GROUP: options.get("concurrency_group") or "", _wire.METHOD_CALLER: session.first_process}
    return _options.encode(shared, returns, {}) | {_wire.METHOD: method}
