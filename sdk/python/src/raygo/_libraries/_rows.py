"""The kinds of row in the table, beside a plain value."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple


class Computed(NamedTuple):
    """An attribute of a module that is found anew at each use."""

    get: Callable[[], object]


class Around(NamedTuple):
    """A function that is called in the place of the one of that name, which it gets as its first argument."""

    call: Callable[..., Any]
