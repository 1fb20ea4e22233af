"""Says, at the end of a checkpoint, which code has saved it and what its labels stand for.

    the pickle · the pickle of a Manifest · its length (uint32) · the code's identity (8) · _MARK

Only other code reads the manifest. A checkpoint of 0.6.0 or earlier ends with its pickle.
"""

from __future__ import annotations

import pickle
import struct
from collections.abc import Mapping
from types import MappingProxyType, ModuleType
from typing import Any, NamedTuple

from raygo._worker._state import _names
from raygo._worker._state._names import About, Names, Outline

_MARK = b"\xffM"  # a pickle ends with a full stop
_END = struct.Struct("<I8s2s")


class MismatchError(Exception):
    """Something in a checkpoint has no certain match in the new code."""


def how_to_keep(label: str) -> str:
    """Advise the user whose upgrade was refused for a variable."""
    return f'pass keep=["{_names.plain(label).removeprefix("__main__.")}"] to go on with the saved one'


class Manifest(NamedTuple):
    """Describes the parts of the code that a checkpoint refers to. Stored checkpoints have this."""

    objects: dict[str, About]  # by label, with the owners of the variables
    initial: dict[str, bytes]  # the digest of each saved variable as the code has made it; empty if the actor has
    # The labels of the objects and variables that the actor has changed. Only the checkpoint that an actor saves as it
    # retires has them. In any other this is None.
    changed: set[str] | None
    classes: dict[str, Outline]  # by label, or by "module:name" if they are importable
    needs: set[tuple[str, str]]  # the globals that saved functions read, each with the label of its scope
    recipes: dict[str, bytes]  # see `Names.recipe`, and `Names.data_of` for the classes that are saved whole
    # The labels in `Code.unlisted_modules`, known along with `changed`. A refusal may lose them: it ends in a restore.
    endangered: frozenset[str] = frozenset()
    # The `Names.source_of` each label that was first seen after a call. Its digest may include that call's changes.
    late: Mapping[str, tuple[str, bytes]] = MappingProxyType({})


class Used(NamedTuple):
    """What a pickle refers to."""

    objects: set[str]
    variables: set[str]
    importable: set[type]
    needs: set[tuple[str, str]]
    copied: set[str]  # the names of the classes that are saved whole


class Writer:
    """Makes the ends of an actor's checkpoints."""

    def __init__(self, names: Names, identity: bytes) -> None:
        self._names = names
        self._identity = identity
        self._latest: tuple[Used | None, bytes] = None, b""
        # Whether the next checkpoint is the last of this incarnation, from which an upgrade starts.
        self.is_last = False

    def end(self, used: Used) -> bytes:
        """Return what follows a pickle."""
        if self.is_last or used != self._latest[0]:
            data = pickle.dumps(self._describe(used), 5) if any(used) or self.is_last else b""
            self._latest = None if self.is_last else used, data + _END.pack(len(data), self._identity, _MARK)
        return self._latest[1]

    def _describe(self, used: Used) -> Manifest:
        names, code = self._names, self._names.code
        names.add_new()
        labels = used.objects | {label.rpartition(".")[0] for label in used.variables}
        objects = {label: names.about(code.objects[label]) for label in labels}
        initial = {label: names.initial[label] for label in used.variables}
        values = {label: code.objects[label] for label in used.objects if type(code.objects[label]) is not dict}
        classes = {label: _names.outline(value) for label, value in values.items() if issubclass(type(value), type)}
        classes |= {f"{cls.__module__}:{cls.__qualname__}": _names.outline(cls) for cls in used.importable}
        changed, endangered = None, frozenset[str]()
        if self.is_last:
            known = [*_names.used_by_methods(code.cls), *_names.with_defaults(code.cls)]
            classes[_names.ACTOR] = _names.outline(code.cls)._replace(attributes=known)
            changed = {label for label, value in values.items() if names.digest(value) != objects[label].digest}
            changed |= set(filter(self._has_changed, initial))
            prefixes = tuple(f"{module}." for module in code.unlisted_modules())
            endangered = frozenset(label for label in (*values, *initial) if label.startswith(prefixes))
        recipes = {label: recipe for label in (*values, *initial) if (recipe := names.recipe(label)) is not None}
        recipes |= names.data_of(used.copied)
        seen_late = [label for label, value in values.items() if id(value) not in code.loaded]
        seen_late += [label for label in initial if code.variables[label].is_seen_late]
        late = {label: names.source_of(label) for label in seen_late}
        return Manifest(objects, initial, changed, classes, used.needs, recipes, endangered, late)

    def _has_changed(self, label: str) -> bool:
        names = self._names
        variable = names.code.variables[label]
        value = variable.read()
        if type(value) is ModuleType and f"{names.lazy.get(label)}.".startswith(f"{value.__name__}."):
            return False  # The lazy import has only been used.
        # What looks like the first value may be the actor's. But those of a caller's script come anew with each call.
        if variable.is_seen_late and variable.was_changed and not label.startswith("__main__"):
            return True
        return names.digest(value) != names.initial[label]


def of_other_code(checkpoint: Any, identity: bytes) -> Manifest | None:
    """Return the manifest of a checkpoint that other code has saved, and otherwise None."""
    data = memoryview(checkpoint)
    if data[-len(_MARK) :] != _MARK:
        return None
    length, saver, _ = _END.unpack(data[-_END.size :])
    if saver == identity:
        return None
    return pickle.loads(data[-_END.size - length :]) if length else Manifest({}, {}, None, {}, set(), {})
