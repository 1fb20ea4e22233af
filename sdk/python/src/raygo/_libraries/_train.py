"""Lets a run of Train outlast the drain of any of its peers."""

from __future__ import annotations

import contextlib
import logging
import uuid
from collections.abc import Callable
from typing import Any

from raygo.exceptions import RayActorError, RayTaskError
from raygo.runtime_context import RuntimeContext
from raygo.util import get_placement_group, placement_group_table, remove_placement_group

# A peer that drains waits for the actors of this module, so that they can save a checkpoint before its deadline.
WORKERS = "ray.train.v2._internal.execution.worker_group.worker"


def outlast_controller(original: Callable[..., Any], trainer: Any, **arguments: Any) -> Any:
    """Start another controller if a drain has ended one. It finds the run's checkpoints in its storage.

    Train expects its controller to last as long as the driver. But a laptop's bridge runs no actor, so the controller
    of its program is at a peer that may leave.
    """
    while True:
        try:
            return original(trainer, **arguments)
        except RayActorError as error:
            if isinstance(error, RayTaskError) or not error.preempted:
                raise
            logging.getLogger("ray.train").warning("The run continues from its last checkpoint: %s", error)
            _remove_groups(str(error.actor_id))


def name_group(original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    """Name the placement group of a run's workers after its controller, for `_remove_groups`."""
    if controller := RuntimeContext().get_actor_id():
        kwargs.setdefault("name", f"train-{controller}-{uuid.uuid4().hex[:8]}")
    return original(*args, **kwargs)


def _remove_groups(controller: str) -> None:
    """Free what a dead controller had reserved. Train's actor that would do so has left with the same peer."""
    for group in placement_group_table().values():
        if group["name"].startswith(f"train-{controller}-"):
            with contextlib.suppress(ValueError):  # it is removed already
                remove_placement_group(get_placement_group(group["name"]))
