"""The pickler for arguments and results: the cloudpickle package, plus serializers from `register_serializer`."""

from typing import Any

import cloudpickle
from cloudpickle import CloudPickler, dump, dumps, load, loads, register_pickle_by_value, unregister_pickle_by_value
from cloudpickle.cloudpickle import list_registry_pickle_by_value

from raygo.util import inspect_serializability

__all__ = [
    "CloudPickler",
    "Pickler",
    "dump",
    "dump_debug",
    "dumps",
    "dumps_debug",
    "list_registry_pickle_by_value",
    "load",
    "loads",
    "register_pickle_by_value",
    "unregister_pickle_by_value",
]
__version__ = cloudpickle.__version__

Pickler = CloudPickler


def dumps_debug(obj: Any, *args: Any, **kwargs: Any) -> bytes:
    """`dumps`, which also prints the path to the part that cannot be pickled."""
    try:
        return bytes(dumps(obj, *args, **kwargs))
    except Exception:
        inspect_serializability(obj)
        raise


def dump_debug(obj: Any, file: Any, *args: Any, **kwargs: Any) -> None:
    """`dump`, which also prints the path to the part that cannot be pickled."""
    file.write(dumps_debug(obj, *args, **kwargs))


def __getattr__(name: str) -> Any:
    """Find the rest, such as `pickle` and `PicklingError`, which Ray's copy of the package shows too."""
    if not name.startswith("__"):
        for source in (cloudpickle, cloudpickle.cloudpickle, cloudpickle.cloudpickle.pickle):
            if hasattr(source, name):
                return getattr(source, name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
