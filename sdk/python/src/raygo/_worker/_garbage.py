"""Frees the large values of earlier calls.

A model has reference cycles, so only the garbage collector frees it. That counts objects and not bytes, and would let
dozens of dead models pile up.
"""

from __future__ import annotations

import gc

from raygo import _platform

CHECK_AFTER = 16 << 20  # bytes of values that the worker has loaded
_LEAST_GROWTH = 64 << 20
_GROWTH_SHARE = 8  # a process whose live data grow is searched once for each eighth

_level = 0  # the least memory that the process has had since the last collection
_alive = 0  # the memory that the last collection has found in use, if it has freed little


def collect_if_grown() -> None:
    """Collect garbage if the process has grown. A worker whose values are freed at once never pays for that."""
    global _level, _alive
    used = _platform.private_memory()
    _level = max(min(_level, used), _alive)
    if used - _level >= max(_LEAST_GROWTH, _level // _GROWTH_SHARE) and gc.isenabled():
        if gc.collect():
            _platform.release_freed_memory()
        _level = _platform.private_memory()
        _alive = _level if used - _level < CHECK_AFTER else 0
