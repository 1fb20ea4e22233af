"""Lets a program end without a traceback from what it leaves waiting: daemon threads, callbacks and finalizers."""

from __future__ import annotations

import logging
import sys
import threading
from collections.abc import Callable
from typing import Any

from raygo.exceptions import RayError, RaySystemError, RayTaskError

_begun = False


def begin() -> None:
    """From now on, show no uncaught error that the end of the job has caused."""
    global _begun
    _begun = True
    threading.excepthook = _quiet(threading.excepthook)
    sys.unraisablehook = _quiet(sys.unraisablehook)
    logging.getLogger("concurrent.futures").addFilter(lambda log: not (log.exc_info and _is_of_end(log.exc_info[1])))


def check_may_begin() -> None:
    """Raise if a call would begin a job that only such a leftover wants."""
    if _begun and (sys.is_finalizing() or threading.current_thread() is not threading.main_thread()):
        raise RaySystemError("the program is ending, and its job has ended")


def _is_of_end(error: object) -> bool:
    return isinstance(error, RayError) and not isinstance(error, RayTaskError)


def _quiet(hook: Callable[[Any], object]) -> Callable[[Any], object]:
    return lambda uncaught: None if _is_of_end(uncaught.exc_value) else hook(uncaught)
