"""Keeps track of all that this worker has read. Any of it may still be in memory, so each call depends on it."""

from __future__ import annotations

import glob
import os

from raygo._calls._fingerprint import IncomparableError
from raygo._worker._cache import _conditions
from raygo._worker._cache._audit import Use
from raygo._worker._cache._conditions import CODE, FILE, MANY, MATCHES, MAX_FILES, NAMES, Condition


class History:
    """What the calls of a worker have read, each file as its first reader has left it."""

    def __init__(self) -> None:
        self.has_relative = False
        # What the import of shared modules has read. It waits here, since most workers never run a cached call.
        self.shared_import: Use | None = None
        self._stamps: dict[Condition, str] = {}
        # Full blocks never change, so they are encoded once, and many calls can share one comparison of them.
        self._full = b""
        self._rest: dict[Condition, str] = {}
        self._problem = ""

    def add(self, use: Use) -> set[Condition]:
        """Take what a call or an import has read, and return that."""
        waiting, self.shared_import = self.shared_import, None
        if waiting:
            self.add(waiting)
        self._problem = self._problem or use.problem
        if self._problem:
            return set()
        try:
            read = _read_by(use)
            for condition in sorted(read):
                self._add(condition)
        except Exception as error:  # it must not fail the call
            self._problem = str(error) or repr(error)
            return set()
        self.has_relative |= use.has_relative
        return read

    def _add(self, condition: Condition) -> None:
        stamp = _conditions.stamp(*condition)
        if condition in self._stamps:
            if self._stamps[condition] != stamp:
                raise IncomparableError(f"{condition[1]} has changed since its worker has read it")
            return
        if len(self._stamps) >= MAX_FILES:
            raise IncomparableError(f"its worker has read over {MAX_FILES:,} files: give the function max_calls")
        self._stamps[condition] = self._rest[condition] = stamp
        if len(self._rest) == MANY:
            self._full += _conditions.encode(self._rest, is_shared=True)
            self._rest = {}

    def encoded(self) -> bytes:
        """Return the conditions. Raises IncomparableError if they are incomplete."""
        if self._problem:
            raise IncomparableError(self._problem)
        return self._full + _conditions.encode(self._rest)


def _read_by(use: Use) -> set[Condition]:
    read = {(CODE, name) for name in use.code}
    read |= {(FILE, path) for path, was in use.may_have_read.items() if was == _conditions.version(path)}
    for path, version in use.read.items():
        now = _conditions.version(path)
        if path in use.written:
            if now is not None:  # otherwise it was temporary
                read.add((FILE, path))
        elif now is not None and now != version:
            raise IncomparableError(f"{path} has changed since its worker has read it")
        elif path in use.listed and os.path.isdir(path):
            read.add((NAMES, path))
        else:
            read.add((MATCHES if path in use.listed and glob.has_magic(path) else FILE, path))
    return read


of_worker = History()
