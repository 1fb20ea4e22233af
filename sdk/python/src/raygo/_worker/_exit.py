"""The orderly end of a worker's process: threads, exit handlers, finalizers and open files, in Python's order.

The interpreter's own shutdown has no time limit, and would free memory that the session's threads still use.
"""

from __future__ import annotations

import atexit
import contextlib
import ctypes
import gc
import io
import os
import sys
import threading
from collections.abc import Callable
from time import monotonic
from typing import Any, NoReturn

from raygo._env import _runtime_env
from raygo._platform import _native

RETIREMENT = 30.0  # seconds after which the peer kills a worker that it has dismissed: raygo.ActorShutdown
_THREADS_SHARE = 0.8  # of a worker's time for its end; the rest is for exit handlers and files
_CHILDREN = 2.0  # seconds that an actor waits for the children of `multiprocessing`; then the peer kills them
_FILE = io.IOBase.__base__  # the base of all files that is not abstract, and so is quick to test for


def after_threads(seconds: float, finish: Callable[[float], NoReturn]) -> NoReturn:
    """Wait for the threads that are no daemons, but not for all of `seconds`. Then end the process by `finish`.

    `finish` gets the time that is left for waiting. If a thread does not end, it runs outside the main thread.
    """
    first, deadline = _native.allocate_lock(), monotonic() + seconds * _THREADS_SHARE

    def give_up() -> None:
        _native.sleep(seconds * _THREADS_SHARE)
        if first.acquire(False):
            names = [each.name for each in threading.enumerate() if not each.daemon and each is not main]
            with contextlib.suppress(Exception):
                print(
                    f"raygo: this worker ends while threads of its tasks still run ({', '.join(names)}). "
                    "Join them in the task, or give them daemon=True",
                    file=sys.stderr,
                )
            finish(0)

    main = threading.main_thread()
    if threading.active_count() > 1:
        _native.start_new_thread(give_up, ())
    with contextlib.suppress(BaseException):
        threading._shutdown()  # type: ignore[attr-defined]
    first.acquire()
    finish(max(deadline - monotonic(), 0))


def run_handlers(wait: float = _CHILDREN) -> None:
    """Run what `atexit` has. The handler of `multiprocessing` waits for every child, so it gets `wait` seconds."""
    join_children = getattr(sys.modules.get("multiprocessing.util"), "_exit_function", None)
    if join_children:
        atexit.unregister(join_children)
    atexit._run_exitfuncs()
    if join_children:
        joining = threading.Thread(target=join_children, daemon=True)
        joining.start()
        joining.join(wait)


def close_files(drop: Callable[[], object]) -> None:
    """Run the finalizers of the objects that `drop` lets go of, and then close the files that are open for writing."""
    if _runtime_env.SHARED_MODULES in os.environ:
        gc.unfreeze()  # the fork server may have opened a log
    # The list keeps them from the collector, which may close a file before the buffer that writes to it.
    files: list[Any] = [each for each in gc.get_objects() if issubclass(type(each), _FILE)]  # type: ignore[arg-type]
    drop()
    gc.collect()
    for file in sorted(files, key=_layer):
        with contextlib.suppress(Exception):  # it is closed or detached
            if file.writable():
                _close(file)
    ctypes.CDLL(None).fflush(None)


def _layer(file: object) -> int:
    """Order files so that each comes before the one that it writes to: text, compression, buffer, descriptor."""
    if issubclass(type(file), io.TextIOWrapper):
        return 0
    if type(file) in (io.BufferedWriter, io.BufferedRandom):
        return 2
    return 3 if type(file) is io.FileIO else 1


def _close(file: Any) -> None:
    """Close a file, or only flush it if that is enough: another thread may still use it, as `print` does."""
    inner = file.buffer if type(file) is io.TextIOWrapper else file
    try:
        if _layer(inner) > 1 or isinstance(inner, (io.RawIOBase, io.BytesIO, io.StringIO)):
            file.flush()
        else:
            file.close()
    except OSError as error:
        print(f"raygo: {file!r} was left open, and cannot be written: {error}", file=sys.stderr)
