"""The pickler that values travel with."""

from typing import Any

from cloudpickle import CloudPickler, dump, dumps, load, loads, register_pickle_by_value, unregister_pickle_by_value

from raygo.util import inspect_serializability

__all__ = [
    "CloudPickler",
    "dump",
    "dumps",
    "dumps_debug",
    "load",
    "loads",
    "register_pickle_by_value",
    "unregister_pickle_by_value",
]


def dumps_debug(obj: Any, *args: Any, **kwargs: Any) -> bytes:
    """`dumps`, which also prints the way to the part that cannot be pickled."""
    try:
        return bytes(dumps(obj, *args, **kwargs))
    except Exception:
        inspect_serializability(obj)
        raise
