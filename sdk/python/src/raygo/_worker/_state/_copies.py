"""Lists the data that travels with a class of a script: its attributes, and the variables of its methods.

An actor that is passed an instance gets its own copy of all that, and may change it. An upgrade replaces the class.
"""

from __future__ import annotations

import enum
import functools
import operator
from collections.abc import Callable, Mapping
from types import FunctionType, ModuleType
from typing import Any, NamedTuple

from raygo._calls._own_code import contents, is_attribute
from raygo._objects._reducers import WRAPPED, names_in


class Place(NamedTuple):
    """A value, and what replaces it."""

    value: Any
    write: Callable[[Any], object]


def places(cls: type, members: Mapping[str, Any]) -> dict[str, Place]:
    """Return the data of a class with these members, by name."""
    found: dict[str, Place] = {}
    pending: list[Any] = []

    def add(name: str, value: Any, write: Callable[..., object], *args: Any) -> None:
        if type(value) is FunctionType or type(value) in WRAPPED:
            pending.append(value)
        elif not issubclass(type(value), (type, ModuleType)) and is_attribute(name.rpartition(".")[2], value):
            found.setdefault(name, Place(value, functools.partial(write, *args)))

    for name, value in sorted(members.items()):
        if not issubclass(cls, enum.Enum) or type(value) is FunctionType:
            add(f"{cls.__name__}.{name}", value, type.__setattr__, cls, name)
    seen = set()
    for each in pending:
        pending += [getattr(each, name) for name in WRAPPED.get(type(each), ())]
        if type(each) is not FunctionType or each in seen or each.__globals__.get("__name__") != cls.__module__:
            continue
        seen.add(each)
        code, scope, function = each.__code__, each.__globals__, each.__name__
        for name in sorted(names_in(code) & scope.keys()):
            add(name, scope[name], operator.setitem, scope, name)
        for name, cell in zip(code.co_freevars, each.__closure__ or (), strict=True):
            add(f"{function}.{name}", contents(cell), setattr, cell, "cell_contents")
        for name, value in vars(each).items():
            add(f"{function}.{name}", value, setattr, each, name)
        if any(type(value) in (list, dict, set) for value in each.__defaults__ or ()):
            add(f"{function}.defaults", each.__defaults__, setattr, each, "__defaults__")
    return found
