"""Lists what an enum holds beside its members' values, which are all that their pickles have."""

from __future__ import annotations

import dis
import enum
import functools
from collections.abc import Iterator
from types import CodeType, FunctionType
from typing import Any

from raygo._calls import _own_code

_PYTHONS = frozenset(("_name_", "_value_", "_sort_order_", "_inverted_", "__objclass__"))  # attributes of a member
_CONTAINERS = (dict, list, tuple, set, frozenset)
_CONSTRUCTORS = ("__init__", "__new__", "__new_member__")  # An enum renames its `__new__`.
_MAX_DEPTH = 4  # of the calls of methods that are followed from those


def state(cls: Any) -> list[Any]:
    """Return the other values that select a member, and each member's attributes and content."""
    skipped = _PYTHONS | _lazy_attributes(cls)
    found: list[Any] = [_aliases(cls)]
    for member in cls.__members__.values():
        attributes = {name: value for name, value in _own_code.fields_of(member).items() if name not in skipped}
        found += [attributes, _content(member)]
    return found


def _aliases(cls: Any) -> frozenset[tuple[Any, str]]:
    """A `Flag` adds each combination that it meets to this table."""
    table = {} if issubclass(cls, enum.Flag) else dict(cls._value2member_map_)
    return frozenset((value, member._name_) for value, member in table.items() if value is not member._value_)


def _content(member: Any) -> Any:
    """Return what a member is as an instance of a type such as `float`. Its own `__reduce__` would give its value."""
    for container in _CONTAINERS:
        if isinstance(member, container):
            return container(member)
    for base in type(member)._member_type_.__mro__[:-1]:
        describe = vars(base).get("__getnewargs__") or vars(base).get("__reduce__")
        if describe and not _own_code.is_own(base.__module__):
            return describe(member)
    return None


def _lazy_attributes(cls: type) -> set[str]:
    """Return those that are like `self._model = None`, which a method fills in. Each process makes its own value.

    Such a method has no parameters and looks at the attribute first, and no constructor uses it. All other methods
    assign only None.
    """
    members = [each for base in cls.__mro__ if _own_code.is_own(base.__module__) for each in vars(base).items()]
    methods = [(name, code) for name, member in members for code in _code_of(member)]
    in_constructors = set(_CONSTRUCTORS)
    for _depth in range(_MAX_DEPTH):
        in_constructors |= {used for name, code in methods if name in in_constructors for used in code.co_names}
    lazy = {name for name, member in members if isinstance(member, functools.cached_property)} - in_constructors
    given: set[str] = set()
    for name, code in methods:
        for attribute, is_lazy in _assignments(code):
            (lazy if is_lazy and name not in in_constructors else given).add(attribute)
    return lazy - given


def _code_of(member: Any) -> list[CodeType]:
    inner = (getattr(member, name) for name in _own_code.WRAPPED.get(type(member), ()))
    return [function.__code__ for function in (member, *inner) if type(function) is FunctionType]


def _assignments(code: CodeType) -> Iterator[tuple[str, bool]]:
    """List the attributes to which a method assigns more than None, and whether it fills each in lazily."""
    steps = list(dis.get_instructions(code))
    seen = set()
    for index, step in enumerate(steps):
        if step.opname == "STORE_ATTR":
            value = steps[index - 2]
            if value.opname != "LOAD_CONST" or value.argval is not None:
                yield step.argval, code.co_argcount == 1 and step.argval in seen
        elif step.opname in ("LOAD_ATTR", "LOAD_CONST") and type(step.argval) is str:  # `hasattr` takes a text.
            seen.add(step.argval)
