"""Has numeric libraries use as many threads as a task has CPUs.

They read their variables once, when they are loaded. So tasks that differ in that number get different workers.
"""

from __future__ import annotations

import os

# OpenBLAS, MKL, BLIS, numexpr, Arrow and torch follow the first unless a variable of their own is set.
_VARIABLES = ("OMP_NUM_THREADS", "NUMBA_NUM_THREADS", "POLARS_MAX_THREADS", "RAYON_NUM_THREADS")


def of_class(cpus: float | None) -> dict[str, str]:
    """Return what keeps the workers of a class apart from those with another number of threads."""
    return {"RAYGO_THREADS": str(int(cpus))} if cpus and cpus >= 2 else {}


def of_worker() -> int:
    """Return the number of threads for the classes that this worker can get."""
    return int(os.environ.get("RAYGO_THREADS", 1))


def limit(cpus: float) -> None:
    """In a worker, before its first task: set the variables, unless the user has."""
    if not cpus and "RAYGO_SCRIPT" in os.environ:
        return  # a submitted program that has asked for no number
    if not os.environ.get(_VARIABLES[0]):
        for name in _VARIABLES:
            os.environ[name] = os.environ.get(name) or str(max(int(cpus), 1))
