"""Shows the failures of tasks whose results nobody asked for."""

from __future__ import annotations

import os
import sys

from raygo._objects._repeats import write
from raygo._protocol import _failures

_MAX_SHOWN = 20  # failures that differ; further ones are counted
_HEAD = "Unhandled error, in a result that nobody read (RAY_IGNORE_UNHANDLED_ERRORS=1 hides these): "


class Call:
    """Tracks whether the failure of a call was read. The refs of a call with several results share one."""

    __slots__ = ("failure", "read", "refs")

    def __init__(self, refs: int, failure: bytes = b"") -> None:
        # The number of the call's results that this process has not released yet.
        self.refs = refs
        # The encoded failure. It is empty unless the call is known to have failed.
        self.failure = failure
        self.read = False  # its failure was raised or shown, or a ref went to somebody who will see it


class Reporter:
    """Shows each failure once, and counts those that repeat."""

    def __init__(self) -> None:
        self._shown: set[str] = set()
        # The number of failures that were not shown, because they repeat one or too many were shown already.
        self._more = 0

    def report(self, call: Call) -> None:
        """Show the failure of a call, if it has one that nobody has read."""
        if not call.failure or call.read or "RAY_IGNORE_UNHANDLED_ERRORS" in os.environ:
            return
        call.read = True
        text = _failures.report_of(call.failure)
        if text in self._shown or (text and len(self._shown) >= _MAX_SHOWN):
            self._more += 1
        elif text:
            self._shown.add(text)
            write(sys.stderr, f"{_HEAD}{text}\n")

    def finish(self) -> None:
        """Say how many failures were not shown."""
        more, self._more = self._more, 0
        if more:
            write(sys.stderr, f"{_HEAD}{more} more tasks failed whose results were never read\n")
