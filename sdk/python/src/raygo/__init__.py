"""Ray's tasks without a head node. Write `import raygo as ray`; there are no actors.

>>> import raygo as ray
>>> @ray.remote
... def square(x):
...     return x * x
>>> ray.get([square.remote(n) for n in range(4)])
[0, 1, 4, 9]

To read the code, follow a call: `remote_function` and `_call` send it, `_worker` and `_task` run
it, `_api` and `_objects` get its result. Below them `_session` counts refs, `_values` encodes,
`_arena` maps shared memory and `_connection` owns the socket. `_driver` begins and ends a job.
"""

import importlib
from typing import TYPE_CHECKING

from . import exceptions
from ._api import cancel, get, put, wait
from ._cluster import available_resources, cluster_resources, nodes, timeline
from ._generators import ObjectRefGenerator
from ._refs import DynamicObjectRefGenerator, ObjectRef
from .actor import get_actor, kill, method
from .remote_function import remote
from .runtime_context import get_gpu_ids, get_runtime_context, is_initialized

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
    "Executor": "_executor",
    "Pool": "_pool",
    "init": "_driver",
    "shutdown": "_driver",
    "go": "_go",
    "keep": "_detached",
    "release": "_detached",
}
_LAZY_MODULES = ("cloudpickle", "cluster_utils", "runtime_env", "types", "util")

if TYPE_CHECKING:
    from . import util as util
    from ._detached import keep, release
    from ._driver import init, shutdown
    from ._executor import Executor
    from ._go import go
    from ._pool import Pool
else:

    def __getattr__(name: str) -> object:
        if name in _LAZY_MODULES:
            return importlib.import_module(f"raygo.{name}")
        if name in _LAZY_NAMES:
            return getattr(importlib.import_module(f"raygo.{_LAZY_NAMES[name]}"), name)
        raise AttributeError(f"module 'raygo' has no attribute {name!r}")

    def __dir__() -> list[str]:
        return [*__all__, *_LAZY_MODULES]
