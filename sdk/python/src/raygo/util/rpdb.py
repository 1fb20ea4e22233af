"""A breakpoint in a task."""

import sys

from raygo._worker import _breakpoints


def set_trace(breakpoint_uuid: object = None) -> None:
    """Stop in the caller, as `breakpoint()` does, whatever PYTHONBREAKPOINT says."""
    _breakpoints.stop_in(sys._getframe(1))
