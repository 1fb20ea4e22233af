"""Folds a line that many workers print at about the same time into one."""

from __future__ import annotations

import contextlib
import os
import re
import threading
from dataclasses import dataclass
from typing import TextIO

_WINDOW = 5.0  # seconds
_MAX_LINES = 1000  # kinds of line that are remembered in a window; others are just shown
_MAX_LENGTH = 1000
_NOTE = " (RAY_DEDUP_LOGS=0 shows each)"


def write(out: TextIO, text: str) -> None:
    """Write to a stream of the user's. What its encoding lacks is escaped."""
    with contextlib.suppress(Exception):  # a closed stream must not end the session
        try:
            out.write(text)
        except UnicodeEncodeError:
            out.write(text.encode(out.encoding, "backslashreplace").decode(out.encoding))
        out.flush()


def _window() -> float:
    try:
        return float(os.environ["RAY_DEDUP_LOGS_AGG_WINDOW_S"])
    except (KeyError, ValueError):
        return _WINDOW


def _matches(variable: str, line: str) -> bool:
    pattern = os.environ.get(variable)
    try:
        return bool(pattern and re.search(pattern, line))
    except re.error:
        return False


@dataclass
class _Seen:
    # The worker that printed this kind of line first in the window. Its own lines are never held back.
    source: str
    # The number of such lines from other workers that were held back.
    held: int = 0
    # The latest of those, with its worker's prefix.
    last: str = ""


class Repeats:
    """Holds back the lines that repeat another worker's within a window of time, and then prints their number.

    Lines count as the same if they differ in numbers only. The first worker's are all shown.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()  # guards the fields below
        # The kinds of line in this window, by stream and by text with each number replaced by 0.
        self._seen: dict[tuple[TextIO, str], _Seen] = {}
        self._timer: threading.Timer | None = None
        self._note = _NOTE

    def holds(self, out: TextIO, source: str, line: str) -> bool:
        """Says whether the line is a repeat, which flush will account for."""
        if len(line) > _MAX_LENGTH or not any(map(str.isalpha, line)):
            return False
        if _matches("RAY_DEDUP_LOGS_SKIP_REGEX", line):
            return True
        if _matches("RAY_DEDUP_LOGS_ALLOW_REGEX", line):
            return False
        key = out, re.sub(r"\d+", "0", line)
        with self._lock:
            if self._timer is None:
                self._timer = threading.Timer(_window(), self.flush)
                self._timer.daemon = True
                try:
                    self._timer.start()
                except RuntimeError:
                    pass  # the interpreter is ending, and the end of the session flushes
            seen = self._seen.get(key)
            if seen is None and len(self._seen) < _MAX_LINES:
                self._seen[key] = _Seen(source)
            if seen is None or seen.source == source:
                return False
            seen.held, seen.last = seen.held + 1, f"({source}) {line}"
            return True

    def flush(self) -> None:
        """Shows the last of each kind of repeat with their number, and begins a new window."""
        with self._lock:
            if self._timer:
                self._timer.cancel()
            window, self._seen, self._timer = self._seen, {}, None
            for (out, _), seen in window.items():
                if seen.held > 1:
                    seen.last += f" [repeated {seen.held}x by other workers]{self._note}"
                    self._note = ""
                if seen.held:
                    write(out, seen.last + "\n")
