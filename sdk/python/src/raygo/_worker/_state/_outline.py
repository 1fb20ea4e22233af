"""Describes the fields of a class, so that an upgrade can tell whether saved instances fit its new version."""

from __future__ import annotations

import dis
import enum
import functools
import inspect
import sys
from collections.abc import Iterable, Iterator
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from raygo._calls._own_code import contents, is_attribute, is_own, with_inner
from raygo._objects._reducers import WRAPPED, full_name


class Outline(NamedTuple):
    """A class, and the fields that it declares."""

    module: str
    name: str  # see `full_name`
    fields: list[str]
    # Whether an instance is saved as the values of its fields, without their names.
    is_positional: bool
    attributes: list[str]  # those that its methods set, or that have defaults


def of(cls: Any) -> Outline:
    """Describe a class."""
    fields: Iterable[str] = ()
    is_positional = False
    if issubclass(cls, tuple):
        fields, is_positional = getattr(cls, "_fields", ()), True
    elif hasattr(cls, "__dataclass_fields__"):
        fields = [field.name for field in sys.modules["dataclasses"].fields(cls)]
        is_positional = getattr(getattr(cls, "__getstate__", None), "__module__", "") == "dataclasses"
    elif hasattr(cls, "__attrs_attrs__"):
        fields = [field.name for field in cls.__attrs_attrs__]
    elif hasattr(cls, "__pydantic_fields__"):
        fields = cls.__pydantic_fields__
    return Outline(str(cls.__module__), full_name(cls), list(fields), is_positional, _expected(cls))


def of_actor(cls: type) -> Outline:
    """Describe an actor's class, under the name in its label. Its `attributes` include those that are only read."""
    return of(cls)._replace(name=cls.__qualname__, attributes=sorted(_used(cls)))


def before_slots(cls: type) -> Any:
    """Return the class from which a frozen dataclass with slots was made. Its methods still refer to that namesake."""
    cells = getattr(vars(cls).get("__setattr__"), "__closure__", None) if "__slots__" in vars(cls) else None
    classes = (each for each in map(contents, cells or ()) if issubclass(type(each), type) and each is not cls)
    return next((each for each in classes if each.__name__ == cls.__name__), None)


def misfit(old: Outline, cls: type) -> str:
    """Say why the instances of a class would not fit its new version, or return ""."""
    new = of(cls)
    added = [name for name in new.fields if name not in old.fields]
    if lost := [name for name in old.fields if name not in new.fields]:
        return f"lacks the saved field {lost[0]}"
    if old.is_positional != new.is_positional or (old.is_positional and new.fields != old.fields + added):
        return "keeps its fields in another order or form"
    if old.fields and (unset := [name for name in added if not _has_default(cls, name)]):
        return f"has no plain default for the field {unset[0]}"
    return renamed(old.attributes, old.attributes, cls)


def renamed(saved: list[str], known: list[str], cls: type) -> str:
    """Describe a saved attribute that a new class does not use, if it expects one that the old has not known."""
    used = _used(cls)
    unused = [name for name in saved if name not in used]
    missing = [name for name in _expected(cls) if name not in known]
    return f"does not use the saved attribute {unused[0]}, and expects {missing[0]}" if unused and missing else ""


def _has_default(cls: Any, field: str) -> bool:
    if issubclass(cls, tuple):
        return field in cls._field_defaults
    return hasattr(cls, field) and not inspect.ismemberdescriptor(getattr(cls, field))


def _expected(cls: type) -> list[str]:
    return sorted({step.argval for step in _on_self(cls) if step.opname == "STORE_ATTR"} | _with_defaults(cls))


def _used(cls: type) -> set[str]:
    return {*(step.argval for step in _on_self(cls)), *_with_defaults(cls), *getattr(cls, "__dataclass_fields__", ())}


def _with_defaults(cls: type) -> set[str]:
    """Return the attributes of a class that any code may set on an instance. A name in capitals is a constant's."""
    bases = [] if issubclass(cls, enum.Enum) else [base for base in cls.__mro__ if is_own(base.__module__)]
    members = [member for base in bases for member in vars(base).items()]
    return {name for name, value in members if is_attribute(name, value) and not name.isupper()}


def _on_self(cls: type) -> Iterator[dis.Instruction]:
    """List the steps in which methods use an attribute that an instance can hold, unlike a method or a property."""
    latest = {name: type(member) for base in reversed(cls.__mro__) for name, member in vars(base).items()}
    computed = {name for name, kind in latest.items() if kind in (property, FunctionType)}
    members = [
        member for base in cls.__mro__ if base is cls or is_own(base.__module__) for member in vars(base).values()
    ]
    for member in members:
        members += [getattr(member, name) for name in WRAPPED.get(type(member), ())]
        if type(member) is FunctionType:
            members.append(vars(member).get("__wrapped__"))
            for code in with_inner(member.__code__) if member.__code__.co_argcount else ():
                steps = _on(member.__code__.co_varnames[0], code)
                yield from (step for step in steps if step.argval not in computed)


@functools.lru_cache(1024)
def _on(variable: str, code: CodeType) -> list[dis.Instruction]:
    """List the steps that take or set an attribute of a variable."""
    steps, is_augmented = [], False
    loaded: tuple[Any, ...] = ()
    for step in dis.get_instructions(code):
        if step.opname in ("COPY", "DUP_TOP"):  # as in `self.sum += n`, whose later store has no load before it
            is_augmented = True
        elif step.opname != "EXTENDED_ARG":
            if step.opname in ("STORE_ATTR", "LOAD_ATTR", "LOAD_METHOD") and loaded[-1:] == (variable,):
                steps.append(step._replace(opname="STORE_ATTR") if is_augmented else step)
            loaded = step.argval if isinstance(step.argval, tuple) else (step.argval,)  # one step may load two
            is_augmented = False
    return steps
