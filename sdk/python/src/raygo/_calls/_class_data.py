"""Lists the data that travels with a class of a script: its attributes, and the globals that its methods read.

An actor that is passed an instance gets its own copy of all that, and may change it. An upgrade replaces the class, so
it must tell such changes from edits. For that, each program gives its actors the digests of its own values.
"""

from __future__ import annotations

import enum
import sys
from collections.abc import Iterator, Mapping
from types import FunctionType, ModuleType
from typing import Any

from raygo._calls._fingerprint import IncomparableError, Walk
from raygo._calls._own_code import WRAPPED, is_attribute
from raygo._objects._reducers import names_in

# Beyond these bounds a value gets no digest in advance, and an upgrade needs it to be equal.
_MAX_DIGESTS, _MAX_PARTS, _MAX_ITEMS, _MAX_BYTES = 1024, 2000, 10_000, 1 << 20


def places(cls: type, members: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any], str]]:
    """List the data of a class with these members. Each has a label, and the mapping and the name that hold it."""
    if not issubclass(cls, enum.Enum):
        for name, value in list(members.items()):  # Another thread that pickles the class adds a member.
            if is_attribute(name, value):
                yield f"{cls.__qualname__}.{name}", members, name
    pending, seen = list(members.values()), set()
    for value in pending:
        pending += [getattr(value, name) for name in WRAPPED.get(type(value), ())]
        if type(value) is not FunctionType or value in seen:
            continue
        seen.add(value)
        pending.append(vars(value).get("__wrapped__"))
        scope = value.__globals__
        for name in sorted(names_in(value.__code__) & scope.keys()) if scope.get("__name__") == cls.__module__ else ():
            if type(scope[name]) is FunctionType or type(scope[name]) in WRAPPED:
                pending.append(scope[name])
            elif not issubclass(type(scope[name]), (type, ModuleType)) and not name.endswith("__"):
                yield name, scope, name


class _Content(Walk):
    def __init__(self, room: float) -> None:
        super().__init__(lambda ref: ref.binary())
        self._room = room

    def _of_compound(self, value: Any) -> bytes:
        if str(type(value).__module__).startswith("raygo"):  # a handle or a remote function
            return self._of(repr(value))
        is_large = len(value) > _MAX_ITEMS if isinstance(value, (list, tuple, set)) else False
        is_large |= type(value).__name__ in ("ndarray", "Tensor", "Parameter") and value.nbytes > _MAX_BYTES
        self._room -= _MAX_PARTS if is_large else 1
        if self._room <= 0:
            raise IncomparableError
        return super()._of_compound(value)


def digest(value: Any, room: float = float("inf")) -> bytes:
    """Hash a value alike in each process. Return no bytes if that is impossible, or it has over `room` parts."""
    try:
        return _Content(room).digest(value)[:8]
    except IncomparableError:
        return b""


def of_script() -> dict[str, bytes]:
    """Return the digests of the data of the script's classes, by keys such as "Store:BALANCES"."""
    digests: dict[str, bytes] = {}
    by_label: dict[str, bytes] = {}
    pending, seen = list(vars(sys.modules["__main__"]).values()), set()
    for cls in pending:
        if not issubclass(type(cls), type) or cls.__module__ != "__main__" or cls in seen:
            continue
        seen.add(cls)
        pending += vars(cls).values()
        for label, scope, name in places(cls, vars(cls)):
            if len(digests) == _MAX_DIGESTS:
                return digests
            if label not in by_label:
                by_label[label] = digest(scope[name], _MAX_PARTS)
            digests[f"{cls.__qualname__}:{label}"] = by_label[label]
    return digests
