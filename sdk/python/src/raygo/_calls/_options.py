"""Checks the options of a task, and encodes them as raygo.Options."""

from __future__ import annotations

import math
import os
from collections.abc import Mapping, Sequence
from typing import Any, Literal, TypedDict

from raygo._calls import _cluster, _groups, _inputs, _notices, _strategies
from raygo._env import _runtime_env
from raygo._protocol import _wire

Returns = int | Literal["streaming", "dynamic"] | None


class SameResult(TypedDict, total=False):
    """The options that leave the type of what a call returns as it is."""

    num_cpus: float | None
    num_gpus: float | None
    memory: float | None
    resources: Mapping[str, float] | None
    accelerator_type: str | None
    max_retries: int | None
    retry_exceptions: bool | Sequence[type[BaseException]] | None
    max_calls: int | None
    max_concurrent_calls: int | None
    name: str | None
    enable_task_events: bool
    timeout: float | None
    priority: int | None
    memoize: bool | str | None
    inputs: _inputs.Inputs | None
    scheduling_strategy: _strategies.SchedulingStrategyT
    label_selector: Mapping[str, str] | None
    fallback_strategy: Sequence[Mapping[str, Mapping[str, str]]] | None
    runtime_env: Mapping[str, Any] | None
    allow_changed_items: bool | None
    _generator_backpressure_num_objects: int | None


class Options(SameResult, total=False):
    """The keywords of `remote` and `options`. `remote` explains them."""

    num_returns: Returns


_TYPES = {
    "resources": Mapping,
    "label_selector": Mapping,
    "name": str,
    "accelerator_type": str,
    "enable_task_events": bool,
    "allow_changed_items": bool,
    "priority": int,
    "_labels": Mapping,
}
# The lowest value that each of these options may have.
_LEAST = {"max_retries": -1, "max_calls": 0, "max_concurrent_calls": 0, "_generator_backpressure_num_objects": -1}
_IGNORED = ("_metadata", "_labels")
# Options of Ray that are accepted only with this value, or None.
_DEFAULT_ONLY = {
    "object_store_memory": 0,
}
_ONLY_IN_GROUPS = ("placement_group", "placement_group_bundle_index", "placement_group_capture_child_tasks")
_LONGEST = 100 * 365 * 86400  # seconds; Go counts them in nanoseconds
_UNAVAILABLE_AFTER = 2 * 10**9  # nanoseconds in which a peer that has room has said so
_AHEAD_ITEMS, _AHEAD_BYTES = 64, 16 << 20


def check(options: Mapping[str, Any], yields: bool) -> None:
    """Raise ValueError or TypeError for a bad option. `yields` says that the function is a generator."""
    for name, value in options.items():
        if name in _DEFAULT_ONLY:
            if value not in (None, _DEFAULT_ONLY[name]):
                raise ValueError(f"raygo does not support {name}: use resources, memory or label_selector")
        elif name in _IGNORED:
            if value:
                _notices.no_effect(f"the option {name}", "peers keep no notes on a task")
        elif name not in Options.__annotations__ and name not in _ONLY_IN_GROUPS:
            raise ValueError(f"tasks have no option {name}. They have: {', '.join(Options.__annotations__)}")
        wanted = int if name in _LEAST else _TYPES.get(name, object)
        if value is not None and not isinstance(value, wanted):
            raise TypeError(f"{name} must be of type {wanted.__name__}, got {value!r}")
        if value is not None and name in _LEAST and options[name] < _LEAST[name]:
            raise ValueError(f"{name} must be at least {_LEAST[name]}, got {value}")
    if options.get("_generator_backpressure_num_objects") == 0:
        raise ValueError("_generator_backpressure_num_objects must be positive, or -1 for no limit")
    retry = options.get("retry_exceptions") or False
    if not isinstance(retry, bool) and not (
        isinstance(retry, (list, tuple)) and all(isinstance(c, type) and issubclass(c, BaseException) for c in retry)
    ):
        raise TypeError(f"retry_exceptions must be a bool or a list of exception classes, got {retry!r}")
    _check_returns(options.get("num_returns"), yields)
    _check_timeout(options.get("timeout"))
    if abs(options.get("priority") or 0) >= 1 << 31:
        raise ValueError(f"priority must fit in 32 bits, got {options['priority']}")
    _check_memoize(options.get("memoize"))
    if options.get("inputs") is not None:
        _inputs.check(options["inputs"])
        if options.get("memoize", True) is True:  # `options(memoize=False)` turns the cache off for some calls
            raise ValueError('inputs is for cached results: give the function a version too, as in memoize="v1"')
    returns = options.get("num_returns")
    if options.get("memoize") and (returns not in (None, 1) or (yields and returns is None)):
        raise ValueError("memoize needs a function with one result: it is not for generators or num_returns")
    group = getattr(options.get("scheduling_strategy"), "placement_group", options.get("placement_group"))
    if group not in (None, "default") and not isinstance(group, _groups.PlacementGroup):
        raise ValueError(f"placement_group must be what placement_group() returns, got {group!r}")
    if options.get("placement_group") not in (None, "default") and options.get("scheduling_strategy") is not None:
        raise ValueError(
            "placement_group and scheduling_strategy cannot both be given: "
            "use only scheduling_strategy=PlacementGroupSchedulingStrategy(...)"
        )
    _resources(options)
    _strategies.encode(options)
    _runtime_env.checked(options.get("runtime_env"))


def _check_returns(count: object, yields: bool) -> None:
    if count in ("streaming", "dynamic"):
        if not yields:
            raise ValueError(f"num_returns='{count}' needs a function that yields")
    elif count is not None and not isinstance(count, (int, str)):
        raise TypeError(f"num_returns must be of type int or str, got {count!r}")
    elif count is not None and not (isinstance(count, int) and 0 <= count <= _wire.MAX_REFS):
        raise ValueError(f"num_returns is a count from 0 to {_wire.MAX_REFS}, 'streaming' or 'dynamic', got {count!r}")


def _check_memoize(value: object) -> None:
    if not isinstance(value, bool | str | None):
        raise TypeError(f'memoize must be a bool, or a version such as "v1"; got {value!r}')
    if isinstance(value, str) and not 0 < len(value.encode(errors="backslashreplace")) <= _wire.MAX_MEMO_VERSION:
        raise ValueError(f"the version in memoize must have 1 to {_wire.MAX_MEMO_VERSION} bytes, got {value!r:.80}")


def _check_timeout(seconds: Any) -> None:
    if seconds is None:
        return
    if not hasattr(seconds, "__float__"):
        raise TypeError(f"timeout must be a number of seconds, got {seconds!r}")
    if not seconds > 0:
        raise ValueError(f"timeout must be a positive number of seconds, or None for no limit; got {seconds}")


def _quantity(name: str, amount: Any, unit: int = _wire.UNIT) -> int:
    if not hasattr(amount, "__float__"):
        raise TypeError(f"{name} must be a number, got {amount!r}")
    if unit == 1 and 0 < amount < math.inf:
        amount = int(amount)  # as Ray does with bytes
    if amount != 0 and not 1 <= amount * unit <= _wire.UNIT << 40:
        raise ValueError(f"{name} must be 0, or finite and at least {1 / unit:g}, got {amount}")
    return round(float(amount) * unit)


def _resources(options: Mapping[str, Any]) -> dict[int, Any]:
    custom, cpus = options.get("resources") or {}, options.get("num_cpus")
    if any(not isinstance(name, str) or name in ("", "CPU", "GPU", "memory") for name in custom):
        raise ValueError(
            "resources is for custom resources only: use num_cpus, num_gpus and memory for the built-in ones"
        )
    gpus = _quantity("num_gpus", options.get("num_gpus") or 0)
    if gpus > _wire.UNIT and gpus % _wire.UNIT:
        raise ValueError(f"num_gpus above 1 must be a whole number, got {options['num_gpus']}")
    return {
        _wire.CPU: _quantity("num_cpus", 1 if cpus is None else cpus),
        _wire.GPU: gpus,
        _wire.MEMORY: _quantity("memory", options.get("memory") or 0, unit=1),
        _wire.CUSTOM: {name: _quantity(name, amount) for name, amount in sorted(custom.items()) if amount},
    }


def encode(options: Mapping[str, Any], returns: int | str, env: dict[str, str], what: str = "a task") -> dict[int, Any]:
    """Encode checked options. `env` has the variables that choose the workers. `what` names the call in errors."""
    given = {name: value for name, value in options.items() if value is not None}
    encoded = _resources(given)
    env = env | _take_implicit(encoded[_wire.CUSTOM], given)
    implied = _take_places(encoded[_wire.CUSTOM])
    encoded |= {
        _wire.STRATEGY: _strategies.encode(given, implied),
        _wire.MAX_RETRIES: given.get("max_retries", int(os.environ.get("RAY_TASK_MAX_RETRIES", 3))),
        _wire.RETRY_EXCEPTIONS: given.get("retry_exceptions") is True,
        _wire.NUM_RETURNS: returns if isinstance(returns, int) else 1,
        _wire.NO_EVENTS: not given.get("enable_task_events", True),
        _wire.NAME: given.get("name", ""),
        _wire.ENV: env,
        # Many libraries give a GPU's memory back only when their process ends.
        _wire.MAX_CALLS: given.get("max_calls", 1 if given.get("num_gpus") else 0),
    }
    needs = {name: amount / _wire.UNIT for name, amount in encoded[_wire.CUSTOM].items()}
    needs |= {"CPU": encoded[_wire.CPU] / _wire.UNIT, "GPU": encoded[_wire.GPU] / _wire.UNIT}
    membership = _groups.membership(options, needs | {"memory": encoded[_wire.MEMORY]}, what)
    if membership:
        encoded[_groups.GROUP] = membership
    if timeout := given.get("timeout"):
        encoded[_wire.TIMEOUT] = math.ceil(min(timeout, _LONGEST) * 1e9)
    if priority := given.get("priority"):
        encoded[_wire.PRIORITY] = int(priority)
    if limit := given.get("max_concurrent_calls"):
        encoded[_wire.MAX_CONCURRENT] = int(limit)
    if given.get("memoize"):
        encoded[_wire.MEMOIZE] = True
    if getattr(given.get("scheduling_strategy"), "_fail_on_unavailable", False):
        encoded[_wire.PENDING_TIMEOUT] = _UNAVAILABLE_AFTER
    if delay := int(os.environ.get("RAY_task_retry_delay_ms", 0)):
        encoded[_wire.RETRY_BASE] = encoded[_wire.RETRY_MAX] = delay * 10**6
    if isinstance(returns, str):
        ahead = given.get("_generator_backpressure_num_objects")
        encoded[_wire.GENERATOR] = True
        encoded[_wire.AHEAD_ITEMS] = _wire.UNBOUNDED if ahead == -1 else ahead or _AHEAD_ITEMS
        encoded[_wire.AHEAD_BYTES] = _wire.UNBOUNDED if ahead else _AHEAD_BYTES
        if given.get("allow_changed_items"):
            encoded[_wire.RETRY_ON] = [_wire.CHANGED_ITEMS]
    return encoded


def _take_implicit(custom: dict[str, int], options: Mapping[str, Any]) -> dict[str, str]:
    """Take out the resource behind Serve's max_replicas_per_node, and return it as raygo.PerPeerVariable."""
    names = [name for name in custom if name.startswith(_cluster.IMPLICIT)]
    if not names:
        return {}
    name = names[0]
    if len(names) > 1 or custom[name] > _wire.UNIT:
        raise ValueError(f"resources may name one {_cluster.IMPLICIT}*, and ask for up to 1 of it")
    del custom[name]
    limit = int(1 / options["resources"][name] + 1e-6)  # six rounded sixths would not fit into one
    return {"RAYGO_PER_PEER": f"{limit} {name.removeprefix(_cluster.IMPLICIT)}"}


def _take_places(custom: dict[str, int]) -> list[dict[str, str]]:
    """Take out the resources that only choose a peer, and return the label selectors that they stand for."""
    selectors = []
    for name in [name for name in custom if name.startswith(_cluster.PLACES)]:
        selector = _cluster.selector_of(name)
        if selector:
            selectors.append(selector)
            if custom.pop(name) >= _wire.UNIT // 10:
                _notices.warn(f"the resource {name} chooses a peer, but does not limit how many tasks run there")
    return selectors
