"""Lets a run of Train outlast the drain of any of its peers."""

from __future__ import annotations

import logging
from collections.abc import Callable
from typing import Any

from raygo.exceptions import RayActorError, RayTaskError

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
            logging.getLogger("ray.train").warning("The run goes on from its last checkpoint: %s", error)
