"""Warns when the driver's code or folder is no longer what its tasks see."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping
from time import monotonic

# The seconds between two checks of the working directory, so that a burst of calls shares one.
_FOLDER_EVERY = 0.0001
# The least seconds between two scans of the modules' files.
_FILES_EVERY = 1.0
_SCANNING = 0.01  # the share of its time that a driver may spend on them, as on a slow file system


class Drift:
    """Knows the folder in which a job began, and the files of the driver's own modules as they were imported.

    It is in `sys.meta_path` to hear of reloads, and finds nothing.
    """

    def __init__(self, shares_folder: bool) -> None:
        self._folder = _folder() if shares_folder else None
        self._stamps: dict[str, tuple[str, object]] = {}  # the file of each module, and its state
        # The earliest times, by monotonic(), of the next check of the folder and of the next scan of the files.
        self._next_check = self._next_scan = 0.0
        sys.meta_path[:] = [self, *(finder for finder in sys.meta_path if not isinstance(finder, Drift))]

    def add(self, modules: Mapping[str, str]) -> None:
        """Watch the files of some modules."""
        self._stamps = {name: (file, _stamp(file)) for name, file in modules.items()} | self._stamps

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        """Have the next call look at the files, if a module is imported once more."""
        if name in self._stamps:
            self._next_check = self._next_scan = 0.0

    def check(self, thorough: bool) -> None:
        """Warn, once, of each thing that has changed. This runs for every call."""
        now = monotonic()
        if now < self._next_check and not thorough:
            return
        self._next_check = now + _FOLDER_EVERY
        if self._folder and _folder() != self._folder:
            _warn(
                f"the driver has changed its working directory to {_folder()}, and tasks do not follow: the job "
                f"began in {self._folder}. Pass absolute paths, or call os.chdir() before init()."
            )
            self._folder = None
        if now >= self._next_scan:
            self._scan()
            self._next_scan = now + max(_FILES_EVERY, (monotonic() - now) / _SCANNING)

    def _scan(self) -> None:
        for name, (file, before) in list(self._stamps.items()):
            stamp = _stamp(file)
            if stamp and stamp != before:
                self._stamps[name] = file, stamp
                _warn(
                    f"the module {name} ({file}) has changed since the job began, so tasks and actors may run other "
                    "code than the driver. After reloading it, call shutdown() and init() to get new workers."
                )


def _folder() -> str | None:
    try:
        return os.getcwd()
    except OSError:  # it was removed
        return None


def _stamp(file: str) -> tuple[int, int] | None:
    try:
        status = os.stat(file)
    except OSError:  # as in a zip file
        return None
    return status.st_mtime_ns, status.st_size


def _warn(text: str) -> None:
    import logging  # workers start faster without it

    logging.getLogger("raygo").warning("raygo: %s", text)
