"""Lists what an enum holds beside its members' values, which are all that their pickles have."""

from __future__ import annotations

import enum
from typing import Any

from raygo._calls import _own_code

_BOOKKEEPING = frozenset(("_name_", "_value_", "_sort_order_", "_inverted_", "__objclass__"))  # of `enum`, in a member
_CONTAINERS = (dict, list, tuple, set, frozenset)


def state(cls: Any) -> list[Any]:
    """Return the enum's aliases, and each member's attributes and content.

    An attribute that looks lazily loaded counts too. It may have been filled at import, from what no other part covers.
    """
    # A Path fills its slots on first use, as with its hash. `_content` has its text.
    paths = (base for base in cls.__mro__ if base.__module__.partition(".")[0] == "pathlib")
    skipped = _BOOKKEEPING.union(*(vars(base).get("__slots__", ()) for base in paths))
    found: list[Any] = [_aliases(cls)]
    for member in cls.__members__.values():
        attributes = {name: value for name, value in _own_code.fields_of(member).items() if name not in skipped}
        found += [attributes, _content(member)]
    return found


def _aliases(cls: Any) -> frozenset[tuple[Any, str]]:
    """Return the other values that select a member. Those of a `Flag` are only the combinations that it has met."""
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
