"""Remembers in which of the user's functions this worker has read files that no argument has named.

A call that reaches such a function, and reads no file in it, may have found that content in memory. This holds
wherever the content is kept, and whichever task has loaded it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field

from raygo._worker._cache._conditions import Version

_MAX_FUNCTIONS = 1024  # Further ones are left to `_retained`.
_MANY = 32  # files. A function that has read so many reads inputs, and loads no model.


@dataclass
class Loaded:
    """What one function has read."""

    files: dict[str, Version] = field(default_factory=dict)  # each as it was at first
    code: set[str] = field(default_factory=set)  # the user's classes in their pickles, as in `Use.code`


# By the name that the function has among the parts of a key, such as "models.Model.predict".
_loaded: dict[str, Loaded] = {}


def note(readers: Iterable[str], files: Mapping[str, Version], code: set[str]) -> None:
    """Record what was read while these functions were running."""
    for reader in readers:
        if reader not in _loaded and len(_loaded) >= _MAX_FUNCTIONS:
            continue
        known = _loaded.setdefault(reader, Loaded())
        for path, version in files.items():
            if len(known.files) < _MANY:
                known.files.setdefault(path, version)
                known.code |= code


def skipped(parts: Collection[str], readers: set[str]) -> list[Loaded]:
    """Return what the functions among the `parts` of a key have loaded, apart from the `readers` of a call."""
    reached = (known for reader, known in _loaded.items() if reader in parts and reader not in readers)
    return [known for known in reached if len(known.files) < _MANY]
