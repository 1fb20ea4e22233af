"""Ray's tasks without a head node. Write `import raygo as ray`; there are no actors.

>>> import raygo as ray
>>> @ray.remote
... def square(x):
...     return x * x
>>> ray.get([square.remote(n) for n in range(4)])
[0, 1, 4, 9]

The private packages are layers, and each imports only those before it: `_protocol`, `_objects`,
`_env`, `_calls`, `_worker` and `_driver`, then the public modules and `_pools`. To read the code,
follow a call: `remote_function` and `_calls._call` send it, `_worker._task` runs it, and
`_calls._api` and `_objects._store` get its result.
"""

import importlib
from typing import TYPE_CHECKING

from raygo import exceptions
from raygo._calls._api import cancel, get, put, wait
from raygo._calls._cluster import available_resources, cluster_resources, nodes, timeline
from raygo._objects import _session
from raygo._objects._generators import ObjectRefGenerator
from raygo._objects._refs import DynamicObjectRefGenerator, ObjectRef
from raygo.actor import get_actor, kill, method
from raygo.remote_function import remote
from raygo.runtime_context import get_gpu_ids, get_runtime_context, is_initialized

__version__ = "0.1.0"
__all__ = [
    "DynamicObjectRefGenerator",
    "Executor",
    "ObjectID",
    "ObjectRef",
    "ObjectRefGenerator",
    "Pool",
    "available_resources",
    "cancel",
    "cluster_resources",
    "exceptions",
    "get",
    "get_actor",
    "get_gpu_ids",
    "get_runtime_context",
    "go",
    "init",
    "is_initialized",
    "keep",
    "kill",
    "method",
    "nodes",
    "put",
    "release",
    "remote",
    "shutdown",
    "timeline",
    "wait",
]

ObjectID = ObjectRef

# These are imported at their first use, so that a worker starts without them.
_LAZY_NAMES = {
    "Executor": "_pools._executor",
    "Pool": "_pools._pool",
    "init": "_driver._driver",
    "shutdown": "_driver._driver",
    "go": "_calls._go",
    "keep": "_calls._detached",
    "release": "_calls._detached",
}
_LAZY_MODULES = ("cloudpickle", "cluster_utils", "runtime_env", "types", "util")

# The first call of a program begins its job.
_session.begin_with(lambda: importlib.import_module("raygo._driver._driver").ensure())

if TYPE_CHECKING:
    from raygo import util as util
    from raygo._calls._detached import keep, release
    from raygo._calls._go import go
    from raygo._driver._driver import init, shutdown
    from raygo._pools._executor import Executor
    from raygo._pools._pool import Pool
else:

    def __getattr__(name: str) -> object:
        if name in _LAZY_MODULES:
            return importlib.import_module(f"raygo.{name}")
        if name in _LAZY_NAMES:
            return getattr(importlib.import_module(f"raygo.{_LAZY_NAMES[name]}"), name)
        raise AttributeError(f"module 'raygo' has no attribute {name!r}")

    def __dir__() -> list[str]:
        return [*__all__, *_LAZY_MODULES]
