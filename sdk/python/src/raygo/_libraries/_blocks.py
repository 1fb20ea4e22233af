"""Lets the tasks of Ray Data run beside their blocks."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

_LARGE_BLOCKS = 100 << 10  # bytes


def task_options(original: Callable[..., dict[str, Any]], operator: Any, input_bundle: Any = None) -> dict[str, Any]:
    """Leave the place of a task with large inputs to the scheduler, unless the user has chosen a strategy.

    Data asks for SPREAD for inputs of up to 50 MiB, to balance the load. raygo's default does that too, and moves
    a block only when that saves time.
    """
    options = original(operator, input_bundle)
    if "scheduling_strategy" in operator._ray_remote_args or options.get("scheduling_strategy") != "SPREAD":
        return options
    if input_bundle and input_bundle.size_bytes() > _LARGE_BLOCKS:
        return options | {"scheduling_strategy": "DEFAULT"}
    return options
