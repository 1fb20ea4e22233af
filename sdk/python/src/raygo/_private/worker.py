"""Describes this process under the names that libraries import from `ray._private.worker`."""

from raygo import _lazy
from raygo import cloudpickle as pickle
from raygo._driver._driver import RayContext
from raygo._driver._driver import RayContext as BaseContext
from raygo.runtime_context import RESTORE_WORKER_MODE, SCRIPT_MODE, SPILL_WORKER_MODE, WORKER_MODE, RuntimeContext

__all__ = [
    "RESTORE_WORKER_MODE",
    "SCRIPT_MODE",
    "SPILL_WORKER_MODE",
    "WORKER_MODE",
    "BaseContext",
    "RayContext",
    "global_worker",
    "pickle",
]

global_worker = RuntimeContext.worker

# Ray defines its main functions here.
_PUBLIC = "cancel get get_actor get_gpu_ids init is_initialized kill put remote shutdown wait".split()
__getattr__ = _lazy.attributes(__name__, (), dict.fromkeys(_PUBLIC, "raygo"))
