"""Chooses the class attributes, globals and variables of closures that a checkpoint has: those that have changed.

A value of which the checkpoint has any part is saved too, since a restore would otherwise separate the two.
"""

from __future__ import annotations

import enum
import operator
import pickle
import sys
from collections.abc import Callable
from types import FunctionType, ModuleType
from typing import Any

from raygo._calls._own_code import ABSENT, fields_of
from raygo._objects import _lazy_imports
from raygo._objects._values import SCALARS
from raygo._worker._state import _fingerprint, _rebuild, _unsaved
from raygo._worker._state._code import Code, Variable, shown

_SMALL_BYTES = 2 << 10
_SIGNS_OF_STATE = ("__dict__", "__slots__", "__setstate__", "__next__")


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
        # The mutable parts of each value that is not kept, and how many references each part has had.
        self._parts: dict[_Watched, list[Any]] = {}
        self._references: list[list[int]] = []
        self.watch_new()

    def watch_new(self) -> None:
        """Note the present values of the variables that the code has gained."""
        for label, variable in self._code.variables.items():
            if label not in self._watched:
                self._watched[label] = _Watched(variable, self._code)
        self._is_prepared = False

    def _all(self) -> list[_Watched]:
        return list(self._watched.values())  # Another thread's import may add some.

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
        if self._count_references() != self._references:  # The instance may have taken a part.
            return False
        return all(_fingerprint.of(each.value, self._code) == each.fingerprint for each in self._parts)

    def note_references(self) -> None:
        """Call this after an audit, when that holds no values any more."""
        self._references = self._count_references()

    def _count_references(self) -> list[list[int]]:
        return [list(map(sys.getrefcount, parts)) for parts in self._parts.values()]

    def audit(self, can_pickle: Callable[[Any], bool]) -> None:
        """Set `kept` to the variables that have changed."""
        with self._code.lock:
            self._code.add_new_names()
            self.watch_new()
        if self._code.reloaded:
            _unsaved.refuse(
                self._code, f"{self._code.reloaded} was reloaded. Change an actor's code with raygo.upgrade"
            )
        self.kept, unchanged = [], []
        for watched in self._all():
            if self._differs(watched, watched.variable.read()):
                self._keep(watched, "has changed, and cannot be pickled. Set it again in __setstate__", can_pickle)
            else:
                unchanged.append(watched)
        self._prepare_look(unchanged)

    def parts(self) -> set[int]:
        """Return the id() of each mutable part of the values that are not kept."""
        return {id(part) for parts in self._parts.values() for part in parts}

    def keep_sharing(self, saved: set[int], can_pickle: Callable[[Any], bool]) -> bool:
        """Keep the variables that have one of these `parts` too. Say whether there were any."""
        sharing = [watched for watched, parts in self._parts.items() if not saved.isdisjoint(map(id, parts))]
        for watched in sharing:
            del self._parts[watched]
            why = "shares a part with the actor's state, and cannot be pickled. Give the actor a copy of that part"
            self._keep(watched, why, can_pickle)
        return bool(sharing)

    def _keep(self, watched: _Watched, if_unpicklable: str, can_pickle: Callable[[Any], bool]) -> None:
        variable, value = watched.variable, watched.variable.read()
        early = (each.variable.read() for each in self._all() if not each.variable.is_late)
        if variable.is_late and not (value is watched.value and any(value is each for each in early)):
            self._refuse(
                variable,
                "is state in a module that only a method or an argument imports, which a restore would not do. "
                "Import the module at the top of the actor's file, and use it in the actor's class",
            )
        elif value is ABSENT:
            self._refuse(variable, "was deleted. Set it to None instead")
        elif not can_pickle(value):
            self._refuse(variable, if_unpicklable)
        else:
            self.kept.append(variable)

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
        mutable = (watched for watched in unchanged if _may_change(watched.value))
        self._parts = {watched: _mutable_parts(watched.value, self._code) for watched in mutable}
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


def _mutable_parts(value: Any, code: Code) -> list[Any]:
    objects = _fingerprint.objects_in(value, code)
    samples = {type(each): each for each in objects}
    kinds = {kind for kind, each in samples.items() if _has_state(each)}
    return [each for each in objects if type(each) in kinds]


def _has_state(value: Any) -> bool:
    """Say whether an object itself can change, unlike a tuple, a time zone or a tensor's dtype."""
    if type(value) is tuple or not _may_change(value) or is_value(value):
        return False
    kind = type(value)
    return kind.__hash__ is None or any(name in vars(base) for base in kind.__mro__ for name in _SIGNS_OF_STATE)
