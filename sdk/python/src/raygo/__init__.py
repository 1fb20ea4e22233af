"""Ray's tasks and actors without a head node. Write `import raygo as ray`.

>>> import raygo as ray
>>> @ray.remote
... def square(x):
...     return x * x
>>> ray.get([square.remote(n) for n in range(4)])
[0, 1, 4, 9]

The private packages are layers, and each imports only those before it: `_protocol`, `_objects`,
`_env`, `_calls`, `_worker` and `_driver`, then the public modules and `_pools`. On top,
`_libraries` makes raygo pass for Ray.

To read the code, follow a call: `remote_function` and `_calls._call` send it,
`_worker._task` runs it, and `_calls._api` and `_objects._store` get its result.
"""

import importlib
import os
from typing import TYPE_CHECKING

from raygo import _lazy, exceptions
from raygo._calls._api import cancel, get, put, wait
from raygo._calls._cluster import available_resources, cluster_resources, nodes, timeline
from raygo._objects import _session
from raygo._objects._generators import ObjectRefGenerator
from raygo._objects._refs import DynamicObjectRefGenerator, ObjectRef
from raygo._protocol._ids import (
    ActorClassID,
    ActorID,
    ClusterID,
    FunctionID,
    JobID,
    NodeID,
    PlacementGroupID,
    TaskID,
    UniqueID,
    WorkerID,
)
from raygo.actor import get_actor, kill, method, upgrade
from raygo.remote_function import remote
from raygo.runtime_context import SCRIPT_MODE, WORKER_MODE, get_gpu_ids, get_runtime_context, is_initialized

__version__ = "0.8.0"
__commit__ = ""
__all__ = [
    "ActorClassID",
    "ActorID",
    "ClusterID",
    "DynamicObjectRefGenerator",
    "Executor",
    "FunctionID",
    "JobID",
    "LoggingConfig",
    "NodeID",
    "ObjectID",
    "ObjectRef",
    "ObjectRefGenerator",
    "PlacementGroupID",
    "Pool",
    "SCRIPT_MODE",
    "TaskID",
    "UniqueID",
    "WORKER_MODE",
    "WorkerID",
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
    "upgrade",
    "wait",
]

ObjectID = ObjectRef

# These are imported at their first use, so that a worker starts without them.
_LAZY_NAMES = {
    "Executor": "raygo._pools._executor",
    "Pool": "raygo._pools._pool",
    "LoggingConfig": "raygo._calls._logging",
    "logger": "raygo._calls._logging",
    "go": "raygo._calls._go",
    **dict.fromkeys(("init", "shutdown"), "raygo._driver._driver"),
    **dict.fromkeys(("keep", "release"), "raygo._calls._detached"),
    **dict.fromkeys(("SPILL_WORKER_MODE", "RESTORE_WORKER_MODE"), "raygo.runtime_context"),
    **dict.fromkeys(("client", "ClientBuilder"), "raygo.client_builder"),
    **dict.fromkeys(("Language", "cpp_function", "java_actor_class", "java_function"), "raygo.cross_language"),
    **dict.fromkeys(("ray_constants", "state", "worker"), "raygo._private"),
}
_LAZY_MODULES = (
    "_private _raylet autoscaler client_builder cloudpickle cluster_utils cross_language dag data experimental "
    "internal job_config job_submission runtime_env types util"
).split()

# The first call of a program begins its job.
_session.begin_with(lambda: importlib.import_module("raygo._driver._driver").ensure())

# A worker may have a copy of all the variables of a submitted program: vLLM makes one.
if "RAYGO_SCRIPT_SETUP" in os.environ and os.environ.keys().isdisjoint(("RAYGO_WORKER_FD", "RAYGO_PARENT_WORKER")):
    importlib.import_module("raygo._in_script").install()
if os.environ.keys().isdisjoint(("RAYGO_WORKER_FD", "RAYGO_AS_RAY")):
    importlib.import_module("raygo._calls._two_cores").watch()
del os

if TYPE_CHECKING:
    from raygo import dag as dag
    from raygo import experimental as experimental
    from raygo import job_config as job_config
    from raygo import util as util
    from raygo._calls._detached import keep, release
    from raygo._calls._go import go
    from raygo._calls._logging import LoggingConfig
    from raygo._driver._driver import init, shutdown
    from raygo._pools._executor import Executor
    from raygo._pools._pool import Pool
else:
    __getattr__ = _lazy.attributes(__name__, _LAZY_MODULES, _LAZY_NAMES)

    def __dir__() -> list[str]:
        return list({*globals(), *__all__, *_LAZY_MODULES})
