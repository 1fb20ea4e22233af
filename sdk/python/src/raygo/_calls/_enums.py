"""Finds what an enum's own constructor may keep apart from its members' values. Their pickles have only the values."""

from __future__ import annotations

import dis
import enum
import functools
from collections.abc import Iterable
from types import CodeType, FunctionType
from typing import Any

from raygo._calls import _own_code

_CONSTRUCTORS = ("__init__", "__new__", "__new_member__")  # An enum renames its `__new__`.


def has_constructor(cls: type) -> bool:
    """Say whether a class is an enum for each of whose members the user's code has run."""
    if not isinstance(cls, enum.EnumMeta):
        return False
    return any("__init__" in vars(base) for base in _own_bases(cls)) or chooses_values(cls)


def chooses_values(cls: type) -> bool:
    """Say whether an enum's own code makes its members' values."""
    for base in _own_bases(cls):
        new = "__new_member__" if isinstance(base, enum.EnumMeta) else "__new__"
        is_named_tuple = "_field_defaults" in vars(base)  # Its `__new__` is generated, and hides nothing.
        if new in vars(base) and not is_named_tuple:
            return True
    return "_value_" in _assigned(code for codes in _methods(cls).values() for code in codes)


def attributes(cls: Any) -> dict[str, dict[str, Any]]:
    """Return each attribute with its value in each member, apart from those that are filled in later."""
    later = _filled_in_later(cls)
    found: dict[str, dict[str, Any]] = {}
    for label, member in cls.__members__.items():
        for name, value in _own_code.fields_of(member).items():
            is_pythons = name.startswith("_") and name.endswith("_") and name != "__doc__"
            if not is_pythons and name not in later:
                found.setdefault(name, {})[label] = value
    return found


def _filled_in_later(cls: type) -> set[str]:
    """Return the cached properties, and what the methods assign that no constructor calls."""
    methods = _methods(cls)
    called = list(_CONSTRUCTORS)
    for name in called:
        for code in methods.pop(name, ()):
            called += code.co_names
    methods.pop("_new_member_", None)  # another name of `__new__`
    members = (member for base in _own_bases(cls) for member in vars(base).items())
    properties = {name for name, value in members if isinstance(value, functools.cached_property)}
    return properties | _assigned(code for codes in methods.values() for code in codes)


def _methods(cls: type) -> dict[str, list[CodeType]]:
    """Return the user's code of each method and property."""
    found: dict[str, list[CodeType]] = {}
    for base in _own_bases(cls):
        for name, member in list(vars(base).items()):
            inner = [getattr(member, attribute) for attribute in _own_code.WRAPPED.get(type(member), ())]
            if type(member) is FunctionType:
                inner = [member, vars(member).get("__wrapped__")]
            for function in inner:
                if type(function) is FunctionType:
                    found.setdefault(name, []).extend(_own_code.with_inner(function.__code__))
    return found


def _assigned(codes: Iterable[CodeType]) -> set[str]:
    return {name for code in codes for name in _assigned_by(code)}


@functools.lru_cache(1024)
def _assigned_by(code: CodeType) -> list[str]:
    return [step.argval for step in dis.get_instructions(code) if step.opname == "STORE_ATTR"]


def _own_bases(cls: type) -> list[type]:
    return [base for base in cls.__mro__ if _own_code.is_own(base.__module__)]
