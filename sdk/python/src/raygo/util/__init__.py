"""Helpers around tasks. Import `state`, `multiprocessing`, `joblib` and `dask` by their own names."""

from raygo._objects._values import deregister_serializer, register_serializer
from raygo.util import scheduling_strategies
from raygo.util.check_serialize import inspect_serializability
from raygo.util.helpers import as_completed, get_node_ip_address, map_unordered, progress

__all__ = [
    "as_completed",
    "deregister_serializer",
    "get_node_ip_address",
    "inspect_serializability",
    "map_unordered",
    "progress",
    "register_serializer",
    "scheduling_strategies",
]
