"""Tells a program what of Ray's is absent or has no effect. docs/reference/ray-compatibility.md lists them."""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import NoReturn

# The settings that `no_effect` does not warn about in this process.
unsaid: set[str] = set()


@functools.lru_cache(256)
def warn(text: str) -> None:
    """Log a warning, once in a process."""
    import logging  # workers start faster without it

    logging.getLogger("raygo").warning("raygo: %s", text)


def no_effect(what: str, why: str) -> None:
    """Warn that a setting or a call does nothing."""
    if what not in unsaid:
        warn(f"{what} has no effect: {why}")


def refusing(name: str, why: str) -> Callable[..., NoReturn]:
    """Make a function that can be imported, and that raises NotImplementedError when it is called."""

    def function(*_args: object, **_kwargs: object) -> NoReturn:
        raise NotImplementedError(f"{name}(): {why}")

    function.__name__ = function.__qualname__ = name
    function.__doc__ = f"Raise NotImplementedError: {why}"
    return function
