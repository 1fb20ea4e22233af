"""Helpers around tasks."""

from raygo import _lazy
from raygo._objects._values import deregister_serializer, register_serializer
from raygo.client_builder import connect, disconnect
from raygo.util import accelerators, scheduling_strategies
from raygo.util.actor_pool import ActorPool, list_named_actors
from raygo.util.check_serialize import inspect_serializability
from raygo.util.debug import disable_log_once_globally, enable_periodic_logging, log_once
from raygo.util.helpers import as_completed, get_node_instance_id, get_node_ip_address, map_unordered, progress
from raygo.util.placement_group import (
    get_current_placement_group,
    get_placement_group,
    placement_group,
    placement_group_table,
    remove_placement_group,
)

__all__ = [
    "ActorPool",
    "accelerators",
    "as_completed",
    "connect",
    "deregister_serializer",
    "disable_log_once_globally",
    "disconnect",
    "enable_periodic_logging",
    "get_current_placement_group",
    "get_node_instance_id",
    "get_node_ip_address",
    "get_placement_group",
    "inspect_serializability",
    "list_named_actors",
    "log_once",
    "map_unordered",
    "placement_group",
    "placement_group_table",
    "progress",
    "register_serializer",
    "remove_placement_group",
    "scheduling_strategies",
]

__getattr__ = _lazy.attributes(
    __name__,
    "actor_group annotations client dask joblib metrics multiprocessing pdb queue rpdb serialization state".split(),
)
