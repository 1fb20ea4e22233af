"""Keeps a message from being logged again and again."""

from __future__ import annotations

import time
from collections.abc import Hashable

_PERIOD = 60.0  # seconds

_logged: dict[Hashable, float] = {}  # when each key was last let through
_disabled = False
_periodic = False


def log_once(key: Hashable) -> bool:
    """Return whether this is the first call with this key in this process."""
    now = time.monotonic()
    due = key not in _logged or (_periodic and now - _logged[key] > _PERIOD)
    if _disabled or not due:
        return False
    _logged[key] = now
    return True


def reset_log_once(key: Hashable = None) -> None:
    """Forget a key, or all keys."""
    if key is None:
        _logged.clear()
    _logged.pop(key, None)


def disable_log_once_globally() -> None:
    """Make `log_once` always return False."""
    global _disabled
    _disabled = True


def enable_periodic_logging() -> None:
    """Make `log_once` return True again once a minute."""
    global _periodic
    _periodic = True
