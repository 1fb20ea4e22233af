"""Decorators by which libraries that are built on Ray mark how stable a name is."""

from __future__ import annotations

import functools
import inspect
import sys
import warnings
from collections.abc import Callable
from typing import Any


class RayDeprecationWarning(DeprecationWarning):
    """Shown once for each module that causes it, unless the user has set filters of warnings."""


if not sys.warnoptions:
    warnings.filterwarnings("module", category=RayDeprecationWarning)


def PublicAPI(obj: Any = None, /, *, stability: str = "stable", api_group: str = "", **_notes: object) -> Any:
    """Mark a name as public. `stability` is "stable", "beta" or "alpha"."""
    if obj is None:
        return functools.partial(PublicAPI, stability=stability)
    return obj if stability == "stable" else _noted(obj, f"Its stability is {stability}: it may change.")


def DeveloperAPI(obj: Any = None, /, **_notes: object) -> Any:
    """Mark a name as meant for the authors of libraries."""
    return DeveloperAPI if obj is None else _noted(obj, "It is for developers, and may change in any release.")


def Deprecated(obj: Any = None, /, *, message: str = "", warning: bool = False) -> Any:
    """Mark a function or a class as deprecated. With `warning`, each call gives a RayDeprecationWarning."""
    if obj is None or isinstance(obj, str):
        return functools.partial(Deprecated, message=obj or message, warning=warning)
    text = f"{getattr(obj, '__name__', 'This')} is deprecated. {message}".rstrip()
    _noted(obj, text)
    if not warning:
        return obj
    if inspect.isclass(obj):
        obj.__init__ = _warning(obj.__init__, text)  # type: ignore[method-assign]
        return obj
    return _warning(obj, text)


def _noted(obj: Any, note: str) -> Any:
    obj.__doc__ = f"{inspect.cleandoc(obj.__doc__ or '')}\n\n{note}".lstrip()
    return obj


def _warning(function: Callable[..., Any], text: str) -> Callable[..., Any]:
    @functools.wraps(function)
    def call(*args: Any, **kwargs: Any) -> Any:
        warnings.warn(text, RayDeprecationWarning, stacklevel=2)
        return function(*args, **kwargs)

    return call
