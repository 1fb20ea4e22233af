"""Runs the script of a submitted job inside its worker, at a peer of the last release.

Such a peer gives a script no socket, so `_exec` cannot make it a process. This goes with the support for those peers.
"""

from __future__ import annotations

import atexit
import contextlib
import gc
import os
import sys
import threading
import traceback
from types import ModuleType

from raygo._objects import _repeatable, _session
from raygo._protocol import _failures


class ScriptFailed(Exception):
    """Ends the task of a script whose exit code is not 0. ScriptEnd of sdk/ipc reads the message."""


def run(source: bytes, argv: list[str]) -> None:
    """Do what `python SCRIPT` does. argv[0] is the script's path in the working directory."""
    session, pid = _session.current(), os.getpid()
    session.runs_script = session.awaits_init = True
    _repeatable.begin(session.job, os.getcwd())
    main = ModuleType("__main__")
    main.__file__ = argv[0]  # relative, so it is the same at every peer
    sys.modules["__main__"], sys.argv = main, argv
    sys.path.insert(0, os.path.dirname(os.path.abspath(argv[0])))
    code, why = _execute(source, main)
    _finalize(main)
    if os.getpid() != pid:  # a child that the script forked
        os._exit(code)
    session.report_unread()
    if code:
        raise ScriptFailed(f"the program ended with exit code {code}{why}")


def _execute(source: bytes, main: ModuleType) -> tuple[int, str]:
    """Return the exit code, and a few words on an exception that nobody caught."""
    task = _session.current().task
    try:
        exec(compile(source, sys.argv[0], "exec", dont_inherit=True), vars(main))
    except SystemExit as exit:
        if exit.code is None or isinstance(exit.code, int):
            return (exit.code or 0) & 0xFF, ""
        print(exit.code, file=sys.stderr)
        return 1, ""
    except BaseException as error:
        if task and task.cancelled:
            _finalize(main)
            raise
        error.__traceback__ = error.__traceback__ and error.__traceback__.tb_next  # without this frame
        sys.excepthook(type(error), error, error.__traceback__)
        last = "".join(traceback.format_exception_only(_failures.cause_of(error))).strip().splitlines()[-1]
        return 1, f": {_failures.text(last, 240)}"
    return 0, ""


def _finalize(main: ModuleType) -> None:
    """Do what the end of an interpreter does. The worker's own end comes too late, and skips all this."""
    threading._shutdown()  # type: ignore[attr-defined]  # waits for threads, as multiprocessing does
    atexit._run_exitfuncs()
    vars(main).clear()  # closes the files that the script has left open
    gc.collect()
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(OSError, ValueError):
            stream.flush()
