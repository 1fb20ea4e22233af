"""Has a submitted script pickle equal things to equal bytes, whenever and wherever it starts.

Peers recognize a memoized call by the bytes of its function and arguments. Those would otherwise differ
between two runs of the script in four ways:

- Pickle writes a string once for each object that holds it, and which strings share an object depends on
  what the process ran earlier. So the script gets a worker of its own: see `variables`.
- The order of a set depends on the hash seed, which is random.
- cloudpickle gives each class of a script a random ID.
- A function names its file, and the working directory has another path at each peer.
"""

from __future__ import annotations

import itertools
import os
from typing import Any

import cloudpickle

_folder = ""  # the working directory with a final slash; empty unless this process runs a script


def variables(job: str, restarts: int) -> dict[str, str]:
    """Return the variables of the script's worker. No other class has them, so it runs nothing else."""
    seed = {"PYTHONHASHSEED": os.environ.get("PYTHONHASHSEED") or str(int(job[:8], 16))} if restarts else {}
    return {"RAYGO_SCRIPT_WORKER": "1", **seed}


def begin(job: str) -> None:
    """Call this in the script's worker, before the script."""
    global _folder
    _folder = os.path.join(os.getcwd(), "")
    module, pid = cloudpickle.cloudpickle, os.getpid()
    random_id = module._get_or_create_tracker_id

    def id_of(cls: Any) -> Any:
        if cls not in module._DYNAMIC_CLASS_TRACKER_BY_CLASS and os.getpid() == pid:  # a fork would count alike
            names = (f"{job}:{cls.__module__}.{cls.__name__}#{n}" for n in itertools.count())
            while module._lookup_class_or_track(next(names), cls) is not cls:
                pass  # another class has that name
        return random_id(cls)

    module._get_or_create_tracker_id = id_of


def path(file: Any) -> Any:
    """In a script, make the path of a file in the working directory relative. Tasks have the same files."""
    return file.removeprefix(_folder) if _folder and isinstance(file, str) else file


def of_function(reduced: Any) -> Any:
    """Amend cloudpickle's reduction of a function, which has its module's `__file__`."""
    if _folder and reduced is not NotImplemented and len(reduced) == 6:
        for names in (reduced[1][1], reduced[2][1]["__globals__"]):
            if "__file__" in names:
                names["__file__"] = path(names["__file__"])
    return reduced
