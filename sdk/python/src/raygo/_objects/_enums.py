"""Makes the copy of an enum that travels by value: see `_classes`.

An enum does not keep the arguments of its members. So their constructors do not run again, and each member is made as
an instance of its built-in base, which then gets the original's attributes.
"""

from __future__ import annotations

import contextlib
import enum
from types import MemberDescriptorType
from typing import Any

from raygo._objects._reducers import is_constant, is_written_in_python

_OF_ENUM = ("_value_", "_name_", "__objclass__", "_sort_order_", "_inverted_")  # attributes that it sets on a member

Attributes = dict[str, dict[str, Any]]  # by the name of the member


def describe(cls: Any) -> tuple[dict[str, Any], dict[str, Any], Attributes]:
    """Return the values and the `extra` for `skeleton`, and the attributes for `fill`."""
    members = cls.__members__
    values = {name: member._value_ for name, member in members.items()}
    slots = _own_slots(cls)
    attributes = {name: _attributes(member, slots) for name, member in members.items() if name == member._name_}
    # The other attributes may lead back to the enum. These are there in time for a hash.
    constants = {name: {k: v for k, v in each.items() if is_constant(v)} for name, each in attributes.items()}
    lookups = () if issubclass(cls, enum.Flag) else cls._value2member_map_.items()  # A flag's is a cache.
    extra = {
        "metaclass": type(cls),
        "members": [(_arguments(member), constants.get(name, {})) for name, member in members.items()],
        "keywords": {"boundary": cls._boundary_} if issubclass(cls, enum.Flag) and hasattr(cls, "_boundary_") else {},
        "other values": [(key, m._name_) for key, m in lookups if m._name_ in members and key is not m._value_],
    }
    return values, extra, {name: each for name, each in attributes.items() if each}


def skeleton(bases: Any, name: str, names: dict[str, str], values: dict[str, Any], extra: dict[str, Any]) -> type:
    """Make an enum with its members, and without its methods. The metaclass finds the aliases by their values."""
    members = zip(values.values(), extra["members"], strict=True)

    def new(cls: type, *_: object) -> Any:
        value, (arguments, attributes) = next(members)
        base = _built_in_base(cls)
        member = base.__new__(cls, *arguments)
        if base in (list, dict, set):
            base.__init__(member, *arguments)
        _set_attributes(member, attributes | {"_value_": value})
        return member

    metaclass = extra["metaclass"]
    namespace = metaclass.__prepare__(name, bases)
    constructors = {"__new__": new, "__init__": lambda *_: None, "__setattr__": object.__setattr__} if values else {}
    for key, item in (names | constructors | dict.fromkeys(values, 0)).items():
        namespace[key] = item
    cls: Any = metaclass.__new__(metaclass, name, bases, namespace, **extra["keywords"])
    for key in vars(cls).keys() & {"__init__", "__setattr__", "__new_member__"} if values else ():
        type.__delattr__(cls, key)
    cls._value2member_map_.update((value, cls._member_map_[name]) for value, name in extra["other values"])
    return cls  # type: ignore[no-any-return]


def fill(cls: Any, attributes: Attributes) -> None:
    """Give the members their attributes."""
    for name, each in attributes.items():
        _set_attributes(cls._member_map_[name], each)


def _built_in_base(cls: type) -> Any:
    return next(base for base in cls.__mro__ if not is_written_in_python(base))


def _arguments(member: Any) -> Any:
    """Return the arguments with which the built-in base of a member makes an equal object."""
    base = _built_in_base(type(member))
    if base is object:
        return ()
    if base in (list, dict, set):
        return (base.copy(member),)
    return base.__getnewargs__(member) if hasattr(base, "__getnewargs__") else base.__reduce__(member)[1]


def _own_slots(cls: type) -> dict[str, Any]:
    """Return the slots that the classes of a mixin have declared."""
    members = (each for base in cls.__mro__ if "__slots__" in vars(base) for each in vars(base).items())
    return {name: slot for name, slot in members if type(slot) is MemberDescriptorType}


def _attributes(member: Any, slots: dict[str, Any]) -> dict[str, Any]:
    found = {name: value for name, value in vars(member).items() if name not in _OF_ENUM}
    for name, slot in slots.items():
        with contextlib.suppress(AttributeError):  # it was never set
            found[name] = slot.__get__(member)
    return found


def _set_attributes(member: Any, attributes: dict[str, Any]) -> None:
    slots = _own_slots(type(member))
    for name, value in attributes.items():
        if name in slots:
            slots[name].__set__(member, value)
        else:
            vars(member)[name] = value
