"""Describes the user's modules that a worker has imported, and that a call's key does not have in that form.

Those are the modules that only the function imports, and those that were edited while the job ran.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping

from raygo._calls import _own_code
from raygo._env import _digests, _search
from raygo._worker._cache import _reads


class Modules:
    """Compares this worker's modules with those in the key of one function."""

    def __init__(self, in_key: Mapping[str, str]) -> None:
        self._in_key = in_key
        self._counts = 0, 0  # of sys.modules and of `_reads.executed`, when the rest was computed
        # The name, the file and the digest of each module that the key lacks.
        self.uncovered: list[tuple[str, str, str]] = []
        # The files that have run without becoming a module, as by `runpy`. They are inputs like any other.
        self.scripts: list[str] = []

    def update(self) -> None:
        """Take in what was imported since the last time."""
        if self._counts == (len(sys.modules), len(_reads.executed)):
            return
        self._counts = len(sys.modules), len(_reads.executed)
        files = _search.own_modules(sorted(sys.modules.copy()))
        own = ((name, file, _digest_of(file)) for name, file in files.items() if _reads.is_users_file(file))
        self.uncovered = [(name, file, digest) for name, file, digest in own if self._in_key.get(name) != digest]
        self.scripts = sorted(_reads.executed.keys() - files.values())


def is_unchanged(name: str, file: str, digest: str) -> bool:
    """Say whether this worker has, or would import, a module as `Modules.uncovered` has described it."""
    spec = _own_code.find_own(name)
    return _digest_of(spec.origin if spec and spec.origin else file) == digest


def _digest_of(file: str) -> str:
    return _reads.executed.get(file) or _digests.of_source(file)
