"""Remembers in which of the user's functions this worker has read files.

A call that reaches such a function, and reads nothing in it, may have found that content in memory. This holds wherever
the content is kept, and whichever task has loaded it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from raygo._worker._cache._conditions import Version

_MAX_FUNCTIONS = 1024  # Further ones are left to `_retained`.
_MANY = 32  # files. A function that has read so many reads inputs, and loads no model.

Reader = tuple[str, str]  # a function's module, and its name without its class

_files: dict[Reader, dict[str, Version]] = {}


def note(readers: Iterable[Reader], files: Mapping[str, Version]) -> None:
    """Record the files that were read while these functions were running."""
    for reader in readers:
        if reader in _files or len(_files) < _MAX_FUNCTIONS:
            known = _files.setdefault(reader, {})
            for path, version in files.items():
                if len(known) < _MANY:
                    known.setdefault(path, version)


class Reached:
    """The readers that the code of one cached function leads to."""

    def __init__(self, parts: Iterable[str]) -> None:
        """`parts` are the names of the parts of its key, such as "models.Model.predict"."""
        self._parts = list(parts)
        self._readers: list[Reader] = []
        self._checked = 0  # entries of `_files`

    def skipped(self, running: set[Reader]) -> dict[str, Version]:
        """Return the files of those that were not `running` at any read of a call."""
        if self._checked < len(_files):
            self._readers += filter(self._has, list(_files)[self._checked :])
            self._checked = len(_files)
        tables = (_files[reader] for reader in self._readers if reader not in running)
        return {path: version for table in tables if len(table) < _MANY for path, version in table.items()}

    def _has(self, reader: Reader) -> bool:
        module, name = reader
        prefix = "" if module == "__main__" else f"{module}."
        return any(part.startswith(prefix) and part.rpartition(".")[2] == name for part in self._parts)
