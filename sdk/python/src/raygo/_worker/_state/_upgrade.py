"""Loads a checkpoint that other code has saved: by name, or not at all."""

from __future__ import annotations

import contextlib
import enum
import functools
import gc
import inspect
import io
import pickle
import zlib
from collections.abc import Callable, Hashable
from importlib import import_module
from types import FrameType, FunctionType, ModuleType
from typing import Any

from raygo._calls import _recipes
from raygo._calls._fingerprint import SERVICES
from raygo._calls._interface import KEEP, SCRIPT_CLASSES
from raygo._calls._own_code import fields_of
from raygo._objects import _reducers
from raygo._objects._values import SCALARS
from raygo._worker._state import _copies, _names
from raygo._worker._state._manifest import Manifest, MismatchError, how_to_keep
from raygo._worker._state._names import Names, Outline

_MAX_DEPTH = 16  # of the containers in a setting that stay shared with the instance
_OF_PROCESS = SERVICES | {"raygo"}  # packages


class Upgrade:
    """Finds in this code what a checkpoint of other code refers to."""

    def __init__(self, names: Names, manifest: Manifest, keywords: dict[str, Any]) -> None:
        """`keywords` are what the new program has sent with its class."""
        self._names = names
        self._code = names.code
        self._saved = manifest
        # The names and the pickle of the new program's classes. The actor's class need not lead to them.
        self._script_names, self._script_pickle = keywords.get(SCRIPT_CLASSES, ([], b""))
        self._keep: list[str] = keywords.get(KEEP, [])
        # The new classes that stand for saved copies, each with the members of such a copy.
        self._copies: list[tuple[type, dict[str, Any]]] = []
        self._staying: list[str] = []  # the names of the saved copies that have no such class
        # The objects of the new code that must not get the saved content, by id().
        self.untouched: dict[int, Any] = {}
        # The label that each matched object has had, by id().
        self._matched: dict[int, str] = {}
        # The labels of the objects that are no mere values, and that differ in the new code, by id().
        self._edited: dict[int, str] = {}
        # The saved and the new values of the settings that come from the new code, and whether they are edited
        # constants, by label.
        self._replaced: dict[str, tuple[Any, Any, bool]] = {}
        self._assigned: list[Any] = []
        self._source_digest = functools.cache(_names.source_digest)
        self.unchecked: list[str] = []  # see `_goes_unchecked`
        self.lost: list[str] = []  # the variables that have no place here, and would have none after a refusal either

    def load(self, data: Any, buffers: Any) -> Any:
        """Return the saved instance."""
        for name, outline in self._saved.classes.items():
            if ":" in name:
                with contextlib.suppress(ImportError, AttributeError):  # pickle reports those
                    path = outline.name.split(".")  # not only identifiers: pydantic has "Box[int]"
                    self._check_fields(outline, functools.reduce(getattr, path, import_module(outline.module)))
        for scope, name in sorted(self._saved.needs):
            if name not in self.find(scope):
                raise MismatchError(f"a function in the state reads {name}, which the new code does not use")
        data = bytes(data)
        if b"copied_class" in data:  # Two of those may become one, and their instances equal.
            instance = _CountingUnpickler(io.BytesIO(data), buffers=buffers).load()
        else:
            instance = pickle.loads(data, buffers=buffers)
        self._check_attributes(instance)
        self._check_held(instance)
        labels = [*self._saved.initial, *self._saved.objects, *self._staying]
        held = functools.cache(lambda: _data_in(instance))
        for cls, members in self._copies:
            labels += _copies.carry(cls, members, self._saved.recipes, self._is_kept, held)
        for name in self._keep:
            if not any(_has_name(label, name) for label in labels):
                raise MismatchError(f"cannot keep {name}: the state has no such global or class attribute")
        return instance

    def find(self, label: str) -> Any:
        """Return the one object that has the names of a saved one."""
        about = self._saved.objects[label]
        outline = self._saved.classes.get(label)
        found = self._names.candidates(about.names)
        if about.is_definition:
            found = self._names.candidates(about.names[:1])  # What a table has in its place is something else.
        if len(found) > 1:
            found = [each for each in found if self._names.about(each).digest == about.digest]
        if not found and outline:
            found = self._in_script(outline)
        if len(found) != 1 or self._matched.setdefault(id(found[0]), label) != label:
            shown = about.names[0] if about.names else label
            raise MismatchError(f"the state has {shown}, which has no certain match in the new code: keep its name")
        if outline:
            self._check_fields(outline, found[0])
        return found[0]

    @functools.cached_property
    def _script(self) -> Any:
        classes = [each for each in self._code.objects.values() if issubclass(type(each), type)]
        return _reducers.load_sparing(zlib.decompress(self._script_pickle), classes)

    def _in_script(self, outline: Outline) -> list[Any]:
        name = outline.defined_as or outline.name
        outer, *inner = name.split(".")
        if outline.module != "__main__" or outer not in self._script_names or not outline.has_path:
            return []
        if outer not in self._script:
            raise MismatchError(f"the state has {outer}, which could not be sent: name it in the actor's class")
        try:
            found = functools.reduce(getattr, inner, self._script[outer])
        except AttributeError:
            raise MismatchError(f"the state has {name}, which the new {outer} lacks: keep its name") from None
        return [found] if getattr(found, "__name__", "") == outline.name.rpartition(".")[2] else []

    def namesake(self, outline: Outline, is_needed: bool) -> Any:
        """Return the new class for one that was saved with its code, or None if that is to stay."""
        if not is_needed and not outline.has_certain_name:
            return None
        name = f"{outline.module}.{outline.name}"
        named = [each for each in self._names.candidates([name]) if issubclass(type(each), type)]
        same = [each for each in named if _reducers.full_name(each) == outline.defined_as]
        found = same or self._in_script(outline) or (named if is_needed else [])
        if len(found) > 1 or (is_needed and not found):
            raise MismatchError(f"the state has {name}, which has no certain match in the new code: keep its name")
        if not found:
            self._check_may_stay(outline)
            return None
        self._check_fields(outline, found[0])
        self.untouched[id(found[0])] = found[0]
        return found[0]

    def _check_may_stay(self, outline: Outline) -> None:
        """A caller's class that was renamed or moved would have two kinds of instances, which are never equal."""
        name = (outline.defined_as or outline.name).partition(" as ")[0]
        self._staying.append(f"{outline.module}.{name}")
        if outline.module == "__main__" and not self._is_kept(self._staying[-1]):
            raise MismatchError(
                f"the state has {name}, which the new script does not define under that name. If it has moved to a "
                f"module or has another variable, name it in the actor's class. Otherwise {how_to_keep(name)}"
            )

    def check_unmatched(self, name: str) -> None:
        """Refuse a class that was made after the actor's code was loaded, unless the user wants it to stay."""
        self._staying.append(name)
        if not self._is_kept(name):
            raise MismatchError(
                f"the state has a class {name} that a lazy import, a reload or a call has made, and the new code's "
                f"may be another: {how_to_keep(name)}"
            )

    def note_replaced(self, cls: type, state: Any) -> None:
        """Take the saved state of a class for which `namesake` has returned a new one."""
        self._copies.append((cls, _reducers.members_in(state)))

    def function(self, label: str) -> Any:
        """Return the new function for a saved copy of one of the old code's."""
        found = self.find(label)
        self.untouched[id(found)] = found
        return found

    def instance(self, cls: type, label: str) -> Any:
        """Return the new code's object for one that the old code has made, or None if the state keeps its own."""
        module, _ = self._saved.late.get(label, ("", b""))
        if module and (module not in self._code.objects or self._is_kept(label) or self._is_unchecked(label)):
            found = self._find_late(label, module)
            if self._names.about(found).digest != self._saved.objects[label].digest and not self._is_kept(label):
                self.unchecked.append(label)
            return found
        if module and [type(each) for each in self._names.candidates(self._saved.objects[label].names)] != [cls]:
            raise MismatchError(f"the state has {label}, and {module} is edited: {how_to_keep(label)}")
        found = self.find(label)
        if type(found) is not cls:
            if id(cls) not in self._code.labels and not _reducers.has_name(cls) and id(found) not in self._code.loaded:
                return None  # Its class has stayed: see `check_unmatched`.
            raise MismatchError(f"the state has {label}, which is of another class in the new code")
        target = self._code.labels[id(found)]
        differs = self._names.about(found).digest != self._saved.objects[label].digest
        if differs and not self._stays(label, target) and not self._goes_unchecked(label):
            self._check_unchanged(label)
            is_value = inspect.getattr_static(cls, "__hash__") not in (None, object.__hash__)
            if is_value and self._is_edited_constant(label, target):
                return None  # It was edited, like a number.
            self.untouched[id(found)] = found
            self._edited[id(found)] = label
        return found

    def _find_late(self, label: str, module: str) -> Any:
        """Find an object that was first seen after a call as a restore does, or under a new alias, or return None."""
        if label in self._code.objects:
            return self._code.objects[label]
        names = self._saved.objects[label].names
        for each in self._names.candidates(names):
            own_names = {_names.plain(name) for name in self._names.about(each).names if name.startswith(f"{module}.")}
            # One with a further name may be a default, in whose place the call has put the saved object.
            is_same = own_names <= set(map(_names.plain, names))
            has_other_label = self._code.labels[id(each)] in self._saved.objects
            if is_same and not has_other_label and self._matched.setdefault(id(each), label) == label:
                return each
        return None

    def assign(self, label: str, value: Any) -> None:
        """Give a variable its saved value, unless it is a setting that only the new code has changed."""
        old_owner, _, name = label.rpartition(".")
        owners = self._names.candidates(self._saved.objects[old_owner].names)
        targets = [f"{self._code.labels[id(owner)]}.{name}" for owner in owners]
        existing = [target for target in targets if target in self._code.variables]
        initial = self._saved.initial[label]
        if not existing and (not initial or label in self._saved.late) and name in self._code.words:
            existing, initial = targets, b""  # The actor has made it, perhaps in the call that brought it into view.
        if len(existing) != 1:
            if type(value) is ModuleType and (not initial or name in self._code.words):
                return  # An import has set it, as in its package.
            if label in self._saved.endangered:
                self.lost.append(label)
            elif self._may_have_changed(label):
                raise MismatchError(f"the actor has changed {label}, which the new code does not use: keep its name")
            return
        (target,) = existing
        if initial and self._names.initial.get(target) != initial and not self._stays(label, target):
            is_replaced = self._saved.changed is not None and label in self._saved.changed and _is_whole(value)
            if not is_replaced and not self._goes_unchecked(label):
                # Unless an edit explains the difference, the call that has brought it into view may have made that.
                self._check_unchanged(label, label in self._saved.late and not self._is_edited_constant(label, target))
                new = self._with_equal_parts(value, self._code.variables[target].read(), _MAX_DEPTH)
                self._replaced[label] = value, new, self._is_edited_constant(label, target)
                self._code.assign(target, new)
                return
        self._assigned.append(value)
        self._code.assign(target, value)

    def _stays(self, label: str, target: str) -> bool:
        """Say whether the user wants a saved value, or the new one differs only as it does in each run."""
        return self._is_kept(label) or _recipes.is_unedited(self._saved.recipes.get(label), self._names.recipe(target))

    def _is_kept(self, label: str) -> bool:
        return any(_has_name(label, name) for name in self._keep)

    def _is_edited_constant(self, label: str, target: str) -> bool:
        return _recipes.is_edited_constant(self._saved.recipes.get(label), self._names.recipe(target))

    def _may_have_changed(self, label: str) -> bool:
        return self._saved.changed is None or label in self._saved.changed

    def _check_unchanged(self, label: str, is_changed: bool = False) -> None:
        if self._saved.changed is None:
            raise MismatchError(f"the new code changes {label}, and the actor may have too: upgrade it while it runs")
        if is_changed or label in self._saved.changed:
            raise MismatchError(
                f"the actor has changed {label}, which is another in the new code: "
                f"{how_to_keep(label)}, and make any edit of it in a method"
            )

    def _goes_unchecked(self, label: str) -> bool:
        """Say whether a saved value stays although the new code has another, and note it if so."""
        if not self._is_unchecked(label):
            return False
        self.unchecked.append(label)
        return True

    def _is_unchecked(self, label: str) -> bool:
        # What a call has brought into view has no known first value. So only its module's source tells an edit.
        module, digest = self._saved.late.get(label, ("", b""))
        is_unedited = digest and digest == self._source_digest(module)
        refusal_could_lose_values = self._saved.endangered and (module or self._may_have_changed(label))
        return bool(is_unedited or refusal_could_lose_values)

    def _check_held(self, instance: Any) -> None:
        """An upgrade never edits the state. Nothing tells whether `self.plan = USUAL` means that value or that name."""
        if not self._edited and not self._replaced:
            return
        held = _data_in(instance, *self._assigned)
        labels = [self._edited[key] for key in self._edited.keys() & held]
        for label, (old, new, is_constant) in self._replaced.items():
            retained = _data_in(new)
            lost = [part for key, part in _data_in(old).items() if key in held and key not in retained]
            # One object would become two. That is harmless only for a constant that was edited.
            if any(not is_constant or not isinstance(part, Hashable) for part in lost):
                labels.append(label)
        if labels:
            raise MismatchError(
                f"the state has the object {min(labels)}, which is another in the new code: "
                f"{how_to_keep(min(labels))}, or give the new one another name"
            )

    def _with_equal_parts(self, old: Any, new: Any, depth: int) -> Any:
        """Return the new value of a setting with those of the old one's parts that are equal. It changes none."""
        if type(new) in SCALARS or type(old) is not type(new) or not depth or id(new) in self._code.labels:
            return new
        if self._names.digest(old) == self._names.digest(new) and id(old) not in self._code.labels:
            return old
        if type(new).__name__.endswith("Namespace"):
            self._with_equal_parts(vars(old), vars(new), depth)
        elif type(new) is dict:
            new.update({key: self._with_equal_parts(old.get(key), item, depth - 1) for key, item in new.items()})
        return new

    def _converts(self, cls: type) -> bool:
        """Say whether the user has given a class a __setstate__, which then answers for its fields."""
        return self._code.is_own(getattr(getattr(cls, "__setstate__", None), "__module__", "builtins"))

    def _check_fields(self, old: Outline, cls: Any) -> None:
        if not issubclass(type(cls), type):
            return
        new = _names.outline(cls)
        if old.variable and new.variable and old.variable != new.variable:  # One function may have made both.
            raise MismatchError(f"the state has {old.variable}, which the new actor does not name: keep its name")
        if self._converts(cls):
            return
        added = [name for name in new.fields if name not in old.fields]
        if lost := [name for name in old.fields if name not in new.fields]:
            problem = f"lacks the saved field {lost[0]}"
        elif old.is_positional != new.is_positional or (old.is_positional and new.fields != old.fields + added):
            problem = "keeps its fields in another order or form"
        elif old.fields and (unset := [name for name in added if not _has_default(cls, name)]):
            problem = f"has no plain default for the field {unset[0]}"
        elif renamed := _renamed(old.attributes, cls, old):
            problem = renamed
        else:
            return
        raise MismatchError(f"the new {old.name} {problem}: undo that, or convert the state in __setstate__")

    def _check_attributes(self, instance: Any) -> None:
        cls, old = type(instance), self._saved.classes.get(_names.ACTOR)
        saved = list(fields_of(instance))
        renamed = _renamed([name for name in saved if name in old.attributes] if old else saved, cls, old)
        if renamed and not self._converts(cls):
            raise MismatchError(f"the new {cls.__name__} {renamed}: convert the state in __setstate__")


def _has_name(label: str, name: str) -> bool:
    """Say whether a variable or an object has a name such as "STATS" or "shop.Ledger.stats", or is a part of that."""
    return f".{name}." in f".{_names.plain(label)}."


def _data_in(*roots: Any) -> dict[int, Any]:
    """Return by id() all that some values lead to, without entering code or the process's own objects."""
    found: dict[int, Any] = {}
    stack = list(roots)
    while stack:
        value = stack.pop()
        kind = type(value)
        if kind in SCALARS or id(value) in found or issubclass(kind, (type, ModuleType, FunctionType, FrameType)):
            continue
        found[id(value)] = value
        if getattr(vars(kind).get("__dataclass_params__"), "frozen", False):
            stack += fields_of(value).values()  # Its __dict__ cannot change.
        elif str(kind.__module__).partition(".")[0] not in _OF_PROCESS:
            stack += gc.get_referents(value)
    return found


def _renamed(saved: list[str], cls: type, old: Outline | None = None) -> str:
    """Describe an attribute that no new method uses, if the class has one that is not saved.

    `old` lists the attributes of the old class, with those that had only a default, if those are known.
    """
    assigned, defaults = _names.assigned_by_methods(cls), _names.with_defaults(cls)
    used = {*_names.used_by_methods(cls), *defaults, *getattr(cls, "__dataclass_fields__", ())}
    unread = [name for name in saved if name not in used]
    expected, known = (assigned + defaults, old.attributes) if old else (assigned, saved)
    missing = [name for name in expected if name not in known]
    return f"does not use the saved attribute {unread[0]}, and expects {missing[0]}" if unread and missing else ""


def _has_default(cls: Any, field: str) -> bool:
    if issubclass(cls, tuple):
        return field in cls._field_defaults
    return hasattr(cls, field) and not inspect.ismemberdescriptor(getattr(cls, field))


def _is_whole(value: Any) -> bool:
    """Say whether a value has no parts that the actor could have left as they were."""
    return type(value) in (*SCALARS, FunctionType, object) or issubclass(type(value), (type, enum.Enum))


def _counting(opcode: bytes, width: int) -> Callable[[Any], None]:
    """Wrap the step that adds the keys on the stack, `width` entries each, to the container below them."""
    load = pickle._Unpickler.dispatch[opcode[0]]

    def counted(unpickler: Any) -> None:
        if opcode == pickle.SETITEM:
            container, keys = unpickler.stack[-3], unpickler.stack[-2:-1]
        else:
            container = () if opcode == pickle.FROZENSET else unpickler.metastack[-1][-1]
            keys = unpickler.stack[::width]
        own = [key for key in keys if type(key) not in SCALARS]
        if len(set(own)) < len(own) or any(key in container for key in own):
            raise MismatchError(f"different keys of the class {type(own[0]).__name__} are equal in the new code")
        load(unpickler)

    return counted


class _CountingUnpickler(pickle._Unpickler):
    """Refuses to drop a key of a dict or a set because it equals another. It is much slower than pickle's own."""

    dispatch = pickle._Unpickler.dispatch | {
        opcode[0]: _counting(opcode, width)
        for opcode, width in ((pickle.SETITEM, 2), (pickle.SETITEMS, 2), (pickle.ADDITEMS, 1), (pickle.FROZENSET, 1))
    }
