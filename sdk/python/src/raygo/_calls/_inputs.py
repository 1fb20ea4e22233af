"""Checks the option `inputs`, and what its function returns."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterable
from typing import Any

from raygo._protocol import _wire

Name = str | os.PathLike[str]
Inputs = Collection[Name] | Callable[..., Iterable[Name] | Name]


def check(inputs: Any) -> None:
    """Raise TypeError or ValueError unless the option has a list of paths, or a function."""
    if callable(inputs):
        return
    if not isinstance(inputs, list | tuple | set | frozenset):
        raise TypeError(
            'inputs must be a list of files, folders and globs, such as ["data/"], or a function that returns one; '
            f"got {inputs!r:.80}"
        )
    if sum(len(os.fsencode(name)) + 1 for name in names(inputs)) > _wire.MAX_MEMO_INPUTS:
        raise ValueError(f"inputs has over {_wire.MAX_MEMO_INPUTS:,} bytes of paths: name their folder, or a glob")


def names(inputs: Iterable[Any]) -> list[str]:
    """Return some paths as text, sorted. Raises TypeError or ValueError for one that is no local path."""
    return sorted(set(map(_name, inputs)))


def returned_names(returned: Any) -> list[str]:
    """The same for the result of the option's function."""
    if isinstance(returned, str | os.PathLike):
        return names([returned])
    if not isinstance(returned, Iterable):
        raise TypeError(f"the function in inputs must return a list of files, folders and globs; got {returned!r:.80}")
    return names(returned)


def _name(path: Any) -> str:
    if not isinstance(path, str | os.PathLike):
        raise TypeError(f"each of inputs must be a str or a Path; got {path!r:.80}")
    name = os.fsdecode(path)
    if not name or "\0" in name:
        raise ValueError(f"inputs has {name!r:.80}, which is not a path")
    if "://" in name:
        raise ValueError(f"inputs has {name}, which is not a local path: change the version when its content changes")
    return name
