"""The interpreter's own threads and waits, whatever gevent has put in their place.

A task may call `gevent.monkey.patch_all()` at any time, and a program before it imports raygo. Frames are read by a
real thread, which can neither run greenlets nor wake them.
"""

from __future__ import annotations

import importlib
import sys
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING, Any


def _original(module: str, name: str) -> Any:
    if monkey := sys.modules.get("gevent.monkey"):
        return monkey.get_original(module, name)
    return getattr(importlib.import_module(module), name)


if TYPE_CHECKING:
    from _thread import allocate_lock as allocate_lock
    from _thread import get_ident as get_ident
    from _thread import start_new_thread as start_new_thread
    from queue import SimpleQueue as SimpleQueue
    from select import poll as poll
    from socket import socketpair as socketpair
    from time import sleep as sleep
else:
    from _queue import SimpleQueue as SimpleQueue
    from _socket import socketpair as socketpair

    allocate_lock = _original("_thread", "allocate_lock")
    get_ident = _original("_thread", "get_ident")
    start_new_thread = _original("_thread", "start_new_thread")
    poll = _original("select", "poll")
    sleep = _original("time", "sleep")


def start_daemon(name: str, target: Callable[..., object], *args: object) -> None:
    """Run a function in a real thread that does not keep the process alive."""
    monkey = sys.modules.get("gevent.monkey")
    if monkey and monkey.is_module_patched("threading"):
        start_new_thread(target, args)
    else:
        threading.Thread(target=target, args=args, name=name, daemon=True).start()
