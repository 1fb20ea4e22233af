"""Draws the progress bars that tasks report as marked lines of their output."""

from __future__ import annotations

import json
import threading
from typing import Any

BAR = "raygo progress: "  # begins a line with the state of a task's progress bar

# Bars on the screen at most. A killed task never closes its bar, so the stalest one makes room.
_MAX_BARS = 64
_lock = threading.Lock()  # guards _bars
_bars: dict[str, Any] = {}


def draw(report: str) -> bool:
    """Shows a bar's report. Returns False if tqdm is not installed or the text is no report."""
    try:
        from tqdm.auto import tqdm as Bar

        state = json.loads(report)
        with _lock:
            bar = _bars.pop(state["id"], None)
            if bar is None:
                bar = Bar(desc=state["desc"], total=state["total"], unit=state["unit"], position=state["position"])
            bar.desc, bar.total = state["desc"] or "", state["total"]
            bar.update(state["n"] - bar.n)
            if state["closed"]:
                bar.close()
            else:
                _bars[state["id"]] = bar
            if len(_bars) > _MAX_BARS:
                _bars.pop(next(iter(_bars))).close()
    except (ImportError, ValueError, KeyError, TypeError):
        return False
    return True


def safe_print(*args: Any, **kwargs: Any) -> None:
    """Print without disturbing the progress bars."""
    if not _bars:
        return print(*args, **kwargs)
    from tqdm.auto import tqdm as Bar

    with Bar.external_write_mode():
        print(*args, **kwargs)
