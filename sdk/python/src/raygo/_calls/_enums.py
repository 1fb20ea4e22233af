"""Finds what an enum may keep apart from its members' values. Their pickles have only the values.

Most attributes of a member follow from the statement that defines it, and that is compared in their place. They would
make poor keys, since methods fill them in, and some differ between processes.
"""

from __future__ import annotations

import dis
import enum
import functools
import itertools
from collections.abc import Iterable
from types import CodeType, FunctionType
from typing import Any

from raygo._calls import _own_code

_REMOVALS = frozenset(("pop", "popitem", "popleft", "remove", "clear"))
_CODE = (FunctionType, type, *_own_code.WRAPPED)
_SAMPLE = 8  # items of a container, which show whether it holds code


def has_constructor(cls: type) -> bool:
    """Say whether the user's code has run for each of an enum's members."""
    return any("__init__" in vars(base) for base in _own_bases(cls)) or chooses_values(cls)


def chooses_values(cls: type) -> bool:
    """Say whether an enum's own code makes its members' values."""
    for base in _own_bases(cls):
        new = "__new_member__" if isinstance(base, enum.EnumMeta) else "__new__"
        is_named_tuple = "_field_defaults" in vars(base)  # Its `__new__` is generated, and hides nothing.
        if new in vars(base) and not is_named_tuple:
            return True
    members = (member for base in _own_bases(cls) for member in vars(base).values())
    return any(_assigns_value(member.__code__) for member in members if type(member) is FunctionType)


def attributes(cls: Any) -> dict[str, dict[str, Any]]:
    """Return the attributes that the members' definitions may not explain, each with its value in each member.

    A decorator may have attached code. And a constructor that removes its input leaves it only in the attributes.
    """
    takes_all = any(map(_removes, _code_of_constructors(cls)))
    found: dict[str, dict[str, Any]] = {}
    for label, member in cls.__members__.items():
        for name, value in _own_code.fields_of(member).items():
            is_pythons = name.startswith("_") and name.endswith("_")
            if not is_pythons and (takes_all or _holds_code(value)):
                found.setdefault(name, {})[label] = value
    return found


def _holds_code(value: Any) -> bool:
    items: Iterable[Any] = ()
    if issubclass(type(value), dict):
        items = dict.values(value)
    elif type(value) in (list, tuple, set):
        items = value
    return any(issubclass(type(each), _CODE) for each in (value, *itertools.islice(items, _SAMPLE)))


def _code_of_constructors(cls: type) -> set[CodeType]:
    """Return the user's code that the constructors name, with the methods and functions that this names in turn."""
    scopes = [vars(base) for base in _own_bases(cls)]
    pending = [scope.get(name) for scope in scopes for name in ("__init__", "__new__", "__new_member__")]
    found: set[CodeType] = set()
    while pending:
        value = pending.pop()
        pending += [getattr(value, name) for name in _own_code.WRAPPED.get(type(value), ())]
        if type(value) is not FunctionType or value.__code__ in found or not _own_code.is_own(value.__module__):
            continue
        for code in _own_code.with_inner(value.__code__):
            found.add(code)
            pending += [scope.get(name) for scope in (*scopes, value.__globals__) for name in code.co_names]
    return found


@functools.lru_cache(1024)
def _removes(code: CodeType) -> bool:
    deletes = any(step.opname == "DELETE_SUBSCR" for step in dis.get_instructions(code))
    return deletes or not _REMOVALS.isdisjoint(code.co_names)


def _assigns_value(code: CodeType) -> bool:
    steps = dis.get_instructions(code) if "_value_" in code.co_names else ()
    return any(step.opname == "STORE_ATTR" and step.argval == "_value_" for step in steps)


def _own_bases(cls: type) -> list[type]:
    return [base for base in cls.__mro__ if _own_code.is_own(base.__module__)]
