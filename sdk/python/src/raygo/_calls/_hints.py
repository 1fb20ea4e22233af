"""Takes type hints apart. Programs read them at run time, as to parse a record or to describe a tool to a model."""

from __future__ import annotations

import contextlib
import functools
import sys
import typing
import warnings
from collections.abc import Iterator, Mapping
from types import FunctionType
from typing import Any

from raygo._calls import _own_code
from raygo._objects import _annotations

_MODULES = ("typing", "typing_extensions", "types", "annotationlib", "collections.abc")
# The attributes that say what a named type stands for, by its class.
_MEANINGS = {
    "NewType": ("__supertype__",),
    "ParamSpec": ("__bound__", "__default__"),
    "TypeAliasType": ("__value__", "__type_params__"),
    "TypeVar": ("__bound__", "__constraints__", "__default__"),
    "TypeVarTuple": ("__default__",),
}


def is_hint(value: Any) -> bool:
    """Say whether a value may be a type that is no class, such as `list[int]`."""
    return str(type(value).__module__) in _MODULES


def meanings(hint: Any) -> list[Any]:
    """List what a type variable or an alias stands for. Other values have nothing."""
    attributes = _MEANINGS.get(type(hint).__name__, ()) if is_hint(hint) else ()
    return [_evaluated(hint, attribute) for attribute in attributes]


def of_function(function: FunctionType) -> list[Any]:
    """List the annotations and the type parameters of a function."""
    return [_encoded(_annotations.of(function)), getattr(function, "__type_params__", ())]


def of_class(cls: type) -> list[Any]:
    """List the annotations and the type parameters of a class, and the arguments of its generic bases."""
    annotations = _annotations.of(cls) if _annotations.ARE_LAZY else vars(cls).get("__annotations__", {})
    return [_encoded(annotations), vars(cls).get("__type_params__", ()), vars(cls).get("__orig_bases__", ())]


def _encoded(annotations: Any) -> Any:
    """Turn quoted annotations into bytes. As a text, "pd.DataFrame" would be taken for the name of a file."""
    if type(annotations) is not dict:
        return annotations
    return {name: hint.encode(errors="replace") if type(hint) is str else hint for name, hint in annotations.items()}


def quoted_globals(hints: Any, scope: Mapping[str, Any]) -> Iterator[tuple[Mapping[str, Any], tuple[str, ...]]]:
    """List the globals that quoted types name, each with its scope. `hints` may be in lists, tuples and dicts."""
    pending, seen = [(hints, scope)], {}
    for hint, home in pending:
        if (id(hint), id(home)) in seen:
            continue
        seen[id(hint), id(home)] = hint  # It is kept, so that no other gets its id.
        if type(hint) in (str, bytes):
            yield from ((home, chain) for chain in _chains(hint))
        elif type(hint) in (dict, list, tuple):
            pending += [(each, home) for each in (hint.values() if type(hint) is dict else hint)]
        elif is_hint(hint):
            pending += [(each, home) for each in _inner(hint)]
            if inner := meanings(hint):
                pending.append((inner, getattr(sys.modules.get(hint.__module__), "__dict__", home)))


def _inner(hint: Any) -> list[Any]:
    if type(hint).__name__ == "ForwardRef":
        return [hint.__forward_arg__]
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if origin is typing.Literal:
        return []
    return [origin, *(arguments[:1] if origin is typing.Annotated else arguments), *meanings(hint)]


@functools.lru_cache(4096)
def _chains(text: str | bytes) -> list[tuple[str, ...]]:
    with contextlib.suppress(SyntaxError, ValueError), warnings.catch_warnings():
        warnings.simplefilter("ignore")
        code = compile(text.strip(), "a quoted type", "eval", dont_inherit=True)
        # The texts of these two are data. Any other is a type that was quoted twice.
        has_data = not {"Literal", "Annotated"}.isdisjoint(code.co_names)
        texts = [] if has_data else list(_texts(code.co_consts))
        return [*_own_code.uses(code).chains, *(chain for each in texts for chain in _chains(each))]
    return []


def _texts(constants: tuple[Any, ...]) -> Iterator[str]:
    for constant in constants:
        if type(constant) is str:
            yield constant
        elif type(constant) is tuple:
            yield from _texts(constant)


def _evaluated(value: Any, attribute: str) -> Any:
    """Return None for an attribute that names what only a type checker imports. No call can read that either."""
    try:
        return getattr(value, attribute)
    except Exception:
        return None
