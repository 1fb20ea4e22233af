"""Checks the options of a task, and encodes them as raygo.Options."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Any, Literal, TypedDict

from raygo._calls import _strategies
from raygo._env import _runtime_env
from raygo._protocol import _wire


class Options(TypedDict, total=False):
    """The keywords of `remote` and `options`. `remote` explains them."""

    num_cpus: float | None
    num_gpus: float | None
    memory: float | None
    resources: Mapping[str, float] | None
    accelerator_type: str | None
    num_returns: int | Literal["streaming", "dynamic"] | None
    max_retries: int | None
    retry_exceptions: bool | Sequence[type[BaseException]] | None
    max_calls: int | None
    name: str | None
    enable_task_events: bool
    scheduling_strategy: object
    label_selector: Mapping[str, str] | None
    fallback_strategy: Sequence[Mapping[str, Mapping[str, str]]] | None
    runtime_env: Mapping[str, Any] | None
    _generator_backpressure_num_objects: int | None


_TYPES = {
    "resources": Mapping,
    "label_selector": Mapping,
    "name": str,
    "accelerator_type": str,
    "enable_task_events": bool,
}
_LEAST = {"max_retries": -1, "max_calls": 0, "_generator_backpressure_num_objects": -1}
_IGNORED = ("_metadata", "_labels")
_DEFAULT_ONLY = {
    "placement_group": "default",
    "placement_group_bundle_index": -1,
    "placement_group_capture_child_tasks": False,
    "object_store_memory": 0,
}
_AHEAD_ITEMS, _AHEAD_BYTES = 64, 16 << 20
_UNBOUNDED = 1 << 60


def check(options: Mapping[str, Any], yields: bool) -> None:
    """Raise ValueError or TypeError for a bad option. `yields` says that the function is a generator."""
    for name, value in options.items():
        if name in _DEFAULT_ONLY:
            if value not in (None, _DEFAULT_ONLY[name]):
                raise ValueError(f"raygo does not support {name}: use resources, memory or label_selector")
        elif name not in Options.__annotations__ and name not in _IGNORED:
            raise ValueError(
                f"Invalid option keyword {name} for remote functions. There are: {', '.join(Options.__annotations__)}"
            )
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
    _resources(options)
    _strategies.encode(options)
    _runtime_env.checked(options.get("runtime_env"))


def _check_returns(count: object, yields: bool) -> None:
    if count in ("streaming", "dynamic"):
        if not yields:
            raise ValueError(f"num_returns='{count}' can only be used with generator functions")
    elif count is not None and not (isinstance(count, int) and 0 <= count <= _wire.MAX_REFS):
        raise ValueError(
            f"num_returns must be a non-negative integer up to {_wire.MAX_REFS}, 'streaming' or 'dynamic', "
            f"got {count!r}"
        )


def _quantity(name: str, amount: Any, unit: int = _wire.UNIT) -> int:
    if not hasattr(amount, "__float__"):
        raise TypeError(f"{name} must be a number, got {amount!r}")
    if amount != 0 and not 1 <= amount * unit <= _wire.UNIT << 40:
        raise ValueError(f"{name} must be 0, or finite and at least {1 / unit:g}, got {amount}")
    return round(float(amount) * unit)


def _resources(options: Mapping[str, Any]) -> dict[int, Any]:
    custom, cpus = options.get("resources") or {}, options.get("num_cpus")
    if any(not isinstance(name, str) or name in ("", "CPU", "GPU", "memory") for name in custom):
        raise ValueError("resources takes names of your own: use num_cpus, num_gpus and memory for those")
    gpus = _quantity("num_gpus", options.get("num_gpus") or 0)
    if gpus > _wire.UNIT and gpus % _wire.UNIT:
        raise ValueError(f"num_gpus above 1 must be a whole number, got {options['num_gpus']}")
    return {
        _wire.CPU: _quantity("num_cpus", 1 if cpus is None else cpus),
        _wire.GPU: gpus,
        _wire.MEMORY: _quantity("memory", options.get("memory") or 0, unit=1),
        _wire.CUSTOM: {name: _quantity(name, amount) for name, amount in sorted(custom.items()) if amount},
    }


def encode(options: Mapping[str, Any], returns: int | str, env: dict[str, str]) -> dict[int, Any]:
    """Encode checked options. `env` chooses the workers."""
    given = {name: value for name, value in options.items() if value is not None}
    encoded = _resources(given) | {
        _wire.STRATEGY: _strategies.encode(given),
        _wire.MAX_RETRIES: given.get("max_retries", int(os.environ.get("RAY_TASK_MAX_RETRIES", 3))),
        _wire.RETRY_EXCEPTIONS: given.get("retry_exceptions") is True,
        _wire.NUM_RETURNS: returns if isinstance(returns, int) else 1,
        _wire.NO_EVENTS: not given.get("enable_task_events", True),
        _wire.NAME: given.get("name", ""),
        _wire.ENV: env,
        # Many libraries give a GPU's memory back only when their process ends.
        _wire.MAX_CALLS: given.get("max_calls", 1 if given.get("num_gpus") else 0),
    }
    if isinstance(returns, str):
        ahead = given.get("_generator_backpressure_num_objects")
        encoded[_wire.GENERATOR] = True
        encoded[_wire.AHEAD_ITEMS] = _UNBOUNDED if ahead == -1 else ahead or _AHEAD_ITEMS
        encoded[_wire.AHEAD_BYTES] = _UNBOUNDED if ahead else _AHEAD_BYTES
    return encoded
