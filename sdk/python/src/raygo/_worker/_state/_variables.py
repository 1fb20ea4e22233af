"""Chooses the class attributes, globals and variables of closures that a checkpoint has: those that have changed."""

from __future__ import annotations

import enum
import operator
import pickle
import sys
from collections import deque
from collections.abc import Callable, Container
from types import FunctionType, ModuleType
from typing import Any

from raygo._calls._own_code import ABSENT, fields_of
from raygo._objects import _lazy_imports
from raygo._objects._values import SCALARS
from raygo._worker._state import _fingerprint, _memory, _rebuild, _unsaved
from raygo._worker._state._code import Code, Variable, shown

_SMALL_BYTES = 2 << 10
_CONTAINERS = (dict, list, set, deque)


class _Watched:
    """A variable, and what it was at first."""

    def __init__(self, variable: Variable, code: Code) -> None:
        self.variable = variable
        self.note(ABSENT if variable.is_new else variable.read(), code)

    def note(self, value: Any, code: Code) -> None:
        self.value = value
        self.fingerprint = _fingerprint.of(value, code)


class Variables:
    """Watches the variables of an actor's code."""

    def __init__(self, code: Code) -> None:
        self._code = code
        self._watched: dict[str, _Watched] = {}
        self.kept: list[Variable] = []
        self.watch_new()

    def watch_new(self) -> None:
        """Note the present values of the variables that the code has gained."""
        for label, variable in self._code.variables.items():
            if label not in self._watched:
                self._watched[label] = _Watched(variable, self._code)
        self._is_prepared = False

    def _all(self) -> list[_Watched]:
        return list(self._watched.values())  # Another thread's import may add some.

    def mutable_values(self) -> set[int]:
        """Return the id() of each value that the instance could change by way of a field."""
        values = (watched.variable.read() for watched in self._all())
        return {id(value) for value in values if _may_change(value) and not is_value(value)}

    def sharing_parts(self, fields: _unsaved.Fields) -> list[Any]:
        """Return the small values of which the instance has a part, such as an item or a view."""
        values = (watched.value for watched in self._all() if watched.fingerprint.size <= _SMALL_BYTES)
        small = [value for value in values if _may_change(value) and not is_value(value)]
        in_instance = _changing_parts(fields) if small else set()
        return [value for value in small if in_instance & _changing_parts(_unsaved.fields(value, self._code))]

    def share_constants(self, instance: Any) -> None:
        """Make each field that equals a constant of the code that very object. Programs compare with `is`."""
        values = (watched.variable.read() for watched in self._all())
        constants = {pickle.dumps(value): value for value in values if _is_small_constant(value)}
        for name, value in fields_of(instance).items():
            if _is_small_constant(value):
                _rebuild.set_fields(instance, {name: constants.get(pickle.dumps(value), value)})

    def seem_unchanged(self) -> bool:
        """Say whether `kept` still holds. Any name may lead to a value, so this looks into all that can change."""
        if not self._is_prepared or self._code.has_new_names():
            return False
        if self._readers and not all(map(operator.is_, [read() for read in self._readers], self._values)):
            return False
        return all(_fingerprint.of(each.value, self._code) == each.fingerprint for each in self._looked_into)

    def audit(self, in_instance: Container[int], can_pickle: Callable[[Any], bool]) -> None:
        """Bring `kept` up to date. A value that the instance has too must stay one object, so it is kept as well."""
        with self._code.lock:
            self._code.add_new_names()
            self.watch_new()
        if self._code.reloaded:
            _unsaved.refuse(
                self._code, f"{self._code.reloaded} was reloaded. Change an actor's code with raygo.upgrade"
            )
        kept, unchanged = [], []
        early = {id(w.variable.read()) for w in self._all() if not w.variable.is_late}
        for watched in self._all():
            variable, value = watched.variable, watched.variable.read()
            if not self._differs(watched, value) and id(value) not in in_instance:
                unchanged.append(watched)
            elif variable.is_late and not (id(value) in early and value is watched.value):
                self._refuse(
                    variable,
                    "is state in a module that only a method or an argument imports, which a restore would not do. "
                    "Import the module at the top of the actor's file, and use it in the actor's class",
                )
            elif value is ABSENT:
                self._refuse(variable, "was deleted. Set it to None instead")
            elif id(value) not in in_instance and not can_pickle(value):
                self._refuse(variable, "has changed, and cannot be pickled. Set it again in __setstate__")
            else:
                kept.append(variable)
        self.kept = kept
        self._prepare_look(unchanged)

    def _refuse(self, variable: Variable, why: str) -> None:
        _unsaved.refuse(self._code, f"the {variable.kind} {shown(variable.label)} {why}")

    def _differs(self, watched: _Watched, value: Any) -> bool:
        if type(watched.value) is _lazy_imports.TYPE and _is_imported_by(watched.value, value):
            watched.note(value, self._code)
        if _fingerprint.of(value, self._code) != watched.fingerprint:
            return True
        if value is not watched.value and (_is_constant(value) or self._is_reset(watched.variable)):
            watched.value = value
        return value is not watched.value

    def _is_reset(self, variable: Variable) -> bool:
        """Say whether it is an attribute of a script's class of which a caller has passed a copy."""
        owner = self._code.objects.get(variable.label.rpartition(".")[0])
        return isinstance(owner, type) and not self._code.is_intact(owner)

    def _prepare_look(self, unchanged: list[_Watched]) -> None:
        self._readers = [watched.variable.read for watched in unchanged]
        self._values = [watched.value for watched in unchanged]
        self._looked_into = [watched for watched in unchanged if _may_change(watched.value)]
        self._is_prepared = True


def is_value(value: Any) -> bool:
    """Say whether a copy is as good as the object itself, as for a path, a pattern or a frozen dataclass."""
    kind: Any = type(value)
    is_hashed_by_content = kind.__hash__ not in (None, object.__hash__) and not hasattr(kind, "untyped_storage")
    return is_hashed_by_content and kind is not tuple


def _is_imported_by(lazy: Any, value: Any) -> bool:
    module, names = _lazy_imports.statement_of(lazy)
    if not names:
        return type(value) is ModuleType
    return value is getattr(sys.modules.get(module), "__dict__", {}).get(names[0], ABSENT)


def _may_change(value: Any) -> bool:
    kind = type(value)
    if kind is tuple:
        return not SCALARS.issuperset(map(type, value))
    if kind in SCALARS or kind in (FunctionType, object) or issubclass(kind, (type, enum.Enum, ModuleType)):
        return False
    return kind.__module__ != "logging"  # A logger is pickled by its name, and `_logging` saves its setup.


def _is_constant(value: Any) -> bool:
    return (type(value) in SCALARS or type(value) is tuple) and not _may_change(value)


def _is_small_constant(value: Any) -> bool:
    return _is_constant(value) and sys.getsizeof(value) <= _SMALL_BYTES


def _changing_parts(fields: _unsaved.Fields) -> set[int]:
    ndarray = getattr(sys.modules.get("numpy"), "ndarray", None)
    values = (field.value for field in fields.values() if type(field.value) in (*_CONTAINERS, ndarray))
    return {id(_memory.owner_of(value)) for value in values}
