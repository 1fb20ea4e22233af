"""Finds the exit handlers and temporary files of an import that forks cannot share.

Forks keep the import's handlers, because one may save a worker's results. But a handler may also remove what the other
workers still use, and nothing tells the two apart. So the user's code may leave neither a handler nor a temporary file,
and an installed package may not leave both.
"""

from __future__ import annotations

import atexit
import contextlib
import os
import sys
import tempfile
import weakref
from collections.abc import Iterator
from typing import Any

from raygo._calls import _own_code
from raygo._worker._shared._recording import recording


class Cleanups:
    """What an import has left to clean up, each with the name of the module that did so."""

    def __init__(self) -> None:
        self._registrars: list[str] = []
        self._finalizers: dict[Any, str] = {}
        self._temporaries: dict[str, str] = {}

    @contextlib.contextmanager
    def watching(self) -> Iterator[None]:
        """Record handlers and temporary files."""
        with (
            recording(atexit, "register", lambda _result, _args: self._registrars.append(_caller())),
            recording(weakref.finalize, "__init__", lambda _, args: self._finalizers.update({args[0]: _caller()})),
            recording(tempfile, "mkdtemp", lambda path, _: self._temporaries.update({path: _caller()})),
            recording(tempfile, "_mkstemp_inner", lambda file, _: self._temporaries.update({file[1]: _caller()})),
        ):
            yield
        # This finalizer is known to do nothing but remove. A package's folder, such as torch's, stays for the job.
        for finalizer, module in self._finalizers.items():
            folder = finalizer.alive and finalizer.peek()[0]
            if isinstance(folder, tempfile.TemporaryDirectory) and not _own_code.is_own(module):
                finalizer.detach()
                self._temporaries.pop(folder.name, None)

    def obstacle(self) -> str:
        """Say why each worker needs its own import, or return ""."""
        registrars = self._registrars + [module for each, module in self._finalizers.items() if each.atexit]
        packages = {module.partition(".")[0] for module in registrars}
        for path, module in self._temporaries.items():
            if os.path.exists(path) and (_own_code.is_own(module) or module.partition(".")[0] in packages):
                return (
                    f"they have made {path}, which one worker might overwrite or remove for all. Make it on first use"
                )
        for module in filter(_own_code.is_own, registrars):
            return (
                f"{module} has registered an exit handler, which might remove what other workers still use. "
                "Register it on first use"
            )
        return ""


def _caller() -> str:
    """Name the module that has made the recorded call, directly or through `tempfile`."""
    frame = sys._getframe()
    while frame.f_back and frame.f_globals.get("__name__") in (__name__, recording.__module__, "tempfile"):
        frame = frame.f_back
    return str(frame.f_globals.get("__name__"))
