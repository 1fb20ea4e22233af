"""Finds the classes that a lazily imported module makes by a call, as in `Small = make(1)`, again at a restore.

No import leads to such a class, and a checkpoint cannot tell whether the module or the call that has first imported it
has made it. So it is saved whole, and stands for the module's class only if the next import makes an equal one.
"""

from __future__ import annotations

import enum
from collections.abc import Mapping
from typing import Any, NamedTuple

from raygo._calls import _class_data
from raygo._calls._definitions import ScriptOnly
from raygo._calls._fingerprint import IncomparableError
from raygo._calls._own_code import is_attribute
from raygo._objects import _reducers
from raygo._objects._cached import is_of_script
from raygo._worker._state._names import Names


class Made(NamedTuple):
    """Such a class, as it was first met. Stored checkpoints have this."""

    names: list[str]
    digest: bytes
    variable: str  # the label of one that holds it, if any does


class MadeClasses:
    """Those of one actor."""

    def __init__(self, names: Names) -> None:
        self._names = names
        self.known: dict[type, Made] = {}
        self._object_count = len(names.code.loaded)  # They are in the order of the walks.

    def add_new(self) -> None:
        """Describe those that the code has gained."""
        code = self._names.code
        if len(code.objects) == self._object_count:
            return
        gained, self._object_count = list(code.objects.values())[self._object_count :], len(code.objects)
        for cls in gained:
            if issubclass(type(cls), type) and is_of_script(cls) and not _reducers.is_copy(cls):
                self._names.add_new()
                holders = (label for label, variable in code.variables.items() if variable.read() is cls)
                self.known[cls] = Made(self._names.about(cls).names, _digest(cls), next(holders, ""))

    def find(self, saved: Made) -> type | None:
        """Return the one class that has a name and the content of a saved one."""
        named = (each for each in self._names.candidates(saved.names) if issubclass(type(each), type))
        equal = [cls for cls in named if cls in self.known and self.known[cls].digest == saved.digest]
        return equal[0] if len(equal) == 1 and saved.digest else None

    @staticmethod
    def take_data(cls: type, members: Mapping[str, Any]) -> None:
        """Give a class those attributes of its saved copy that the actor has changed."""
        for name, value in () if issubclass(cls, enum.Enum) else members.items():
            if is_attribute(name, value):
                saved = _class_data.digest(value)
                if name not in vars(cls) or (saved and saved != _class_data.digest(vars(cls)[name])):
                    type.__setattr__(cls, name, value)


class _WithoutGlobals(ScriptOnly):
    """The first call may have changed those, and a restore gives the class the module's own."""

    def _global(self, scope: Mapping[str, Any], chain: tuple[str, ...]) -> None:
        pass


def _digest(cls: type) -> bytes:
    """Hash a class with what it has captured. Return no bytes if that cannot be compared."""
    walk = _WithoutGlobals(lambda ref: ref.binary(), cls)
    try:
        return walk.digest(walk.whole([cls, cls.__name__]))
    except IncomparableError:
        return b""
