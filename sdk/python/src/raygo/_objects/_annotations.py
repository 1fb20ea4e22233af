"""Reads and pickles annotations that Python evaluates late: `type` statements, and from 3.14 on all of them.

They may name what is imported only for type checkers, so evaluating them can fail in a correct program.
"""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable
from types import FunctionType
from typing import Any, cast

ARE_LAZY = sys.version_info >= (3, 14)
_FORWARD_REFS: dict[str, Any] = {}
if sys.version_info >= (3, 14):
    import annotationlib

    _FORWARD_REFS["annotation_format"] = annotationlib.Format.FORWARDREF


def signature(function: Callable[..., Any]) -> inspect.Signature:
    """The signature of a function itself, not of what it wraps."""
    return inspect.signature(function, follow_wrapped=False, **_FORWARD_REFS)


def of(owner: Any) -> dict[str, Any]:
    """The annotations of a function or class, with a forward reference for each name that is not defined."""
    if sys.version_info >= (3, 14):
        return annotationlib.get_annotations(owner, format=annotationlib.Format.FORWARDREF)
    return inspect.get_annotations(owner)


def evaluated(function: FunctionType) -> FunctionType:
    """The function to pickle in the place of this one: its `__annotations__` can be read."""
    if sys.version_info >= (3, 14) and function.__code__.co_name == "__annotate__":
        # `update_wrapper` puts this among an object's fields. Its closure has all the namespace of a class.
        return _giving(annotationlib.call_annotate_function(function, annotationlib.Format.FORWARDREF))
    if not getattr(function, "__annotate__", None):
        return function
    copy = FunctionType(function.__code__, function.__globals__, None, function.__defaults__, function.__closure__)
    for name in ("__name__", "__qualname__", "__module__", "__doc__", "__kwdefaults__", "__dict__"):
        setattr(copy, name, getattr(function, name))
    copy.__annotations__ = of(function)
    return copy


def _giving(annotations: dict[str, Any]) -> FunctionType:
    def annotate(format: int) -> dict[str, Any]:
        if format > 3:  # annotationlib.Format.STRING, which Python derives from the others
            raise NotImplementedError
        return dict(annotations)

    return cast(FunctionType, annotate)


def reduce_forward_ref(ref: Any) -> Any:
    """Leave out the globals that a forward reference holds."""
    return type(ref), (ref.__forward_arg__,)


def reduce_alias(alias: Any) -> Any:
    """Reduce what a `type` statement made. Its value is filled in afterwards, since it may name the alias."""
    try:
        value = alias.__value__
    except (NameError, ImportError):  # the second is of a lazy import
        value = Any
    cell: list[object] = []
    stars = {"TypeVarTuple": "*", "ParamSpec": "**"}
    parameters = ", ".join(stars.get(type(p).__name__, "") + p.__name__ for p in alias.__type_params__)
    return _alias, (alias.__name__, parameters, alias.__module__, cell), (cell, value), None, None, _fill_alias


def _alias(name: str, parameters: str, module: str, cell: list[object]) -> object:
    names = {"__name__": module, "_cell": cell}
    head = f"{name}[{parameters}]" if parameters else name
    exec(f"type {head} = _cell[0]", names)  # only the statement makes an alias whose value comes later
    return names[name]


def _fill_alias(_: object, state: tuple[list[object], object]) -> None:
    state[0].append(state[1])
