"""Loads a checkpoint that other code has saved.

An upgrade carries the instance, and finds its classes, functions and markers by name. Anything else that belongs to
the old code is refused, unless the user has named it in `keep` or `drop`.
"""

from __future__ import annotations

import builtins
import contextlib
import functools
import gc
import importlib
import io
import pickle
import re
import sys
import zlib
from collections.abc import Callable, Iterator
from types import FrameType, FunctionType, ModuleType
from typing import Any

from raygo._calls._interface import DROP, KEEP, SCRIPT_CLASSES
from raygo._calls._own_code import fields_of, uses
from raygo._objects import _reducers
from raygo._objects._values import SCALARS
from raygo._worker._state import _copies, _fingerprint, _outline
from raygo._worker._state._code import Code, shown
from raygo._worker._state._manifest import Manifest
from raygo._worker._state._outline import Outline
from raygo._worker._state._variables import is_value

_MAX_NAMED = 20  # in one refusal
_OF_PROCESS = ("raygo.", "logging", "threading", "asyncio")  # modules whose objects are not searched


class MismatchError(Exception):
    """Something in a checkpoint has no place in the new code."""


class Upgrade:
    """Finds in this code what a checkpoint of other code refers to."""

    def __init__(self, code: Code, manifest: Manifest, keywords: dict[str, Any]) -> None:
        """`keywords` are what the new program has sent with its class."""
        self._code = code
        self._saved = manifest
        # The names and the pickle of the new program's classes. The actor's class need not lead to them.
        self._script_names, self._script_pickle = keywords.get(SCRIPT_CLASSES, ([], b""))
        self._keep: list[str] = keywords.get(KEEP, [])
        self._drop: list[str] = keywords.get(DROP, [])
        # The new classes that stand for saved copies, each with the members of such a copy.
        self._replaced: list[tuple[type, dict[str, Any]]] = []
        # What was loaded with its old code, by id(). Each has its name, and the words that a refusal uses for it.
        self._old: dict[int, tuple[Any, str, str]] = {}
        self._kept_values: list[Any] = []
        self._refusals: dict[str, str] = {}  # what the user has to keep or drop, each with the reason

    def load(self, data: Any, buffers: Any) -> Any:
        """Return the saved instance."""
        for outline in self._saved.importable:
            with contextlib.suppress(ImportError, AttributeError):  # pickle reports those
                path = outline.name.split(".")  # not only identifiers: pydantic has "Box[int]"
                self._check_fields(outline, functools.reduce(getattr, path, importlib.import_module(outline.module)))
        data = bytes(data)
        if b"copied_class" in data:  # Two of those may become one, and their instances equal.
            instance = _CountingUnpickler(io.BytesIO(data), buffers=buffers).load()
        else:
            instance = pickle.loads(data, buffers=buffers)
        for cls, members in self._replaced:
            self._check_data(cls, members)
        self._check_instance(instance)
        if self._refusals:
            named = [f"{name} ({why})" for name, why in self._refusals.items()][:_MAX_NAMED]
            first = next(iter(self._refusals))
            raise MismatchError(
                f"part of the state belongs to the old code: {'; '.join(named)}. Name each in keep=[...] to go on with "
                f'what is saved, or in drop=[...] to discard that, as in drop=["{first}"]'
            )
        self._check_attributes(instance)
        return instance

    def assign(self, label: str, value: Any) -> None:
        """Give a variable its saved value if the user keeps it."""
        if type(value) is ModuleType:  # An import has set it.
            return
        name = shown(label)
        if self._is_kept(name, "the actor has changed it, or holds it in a field"):
            target = self._in_new_code(label)
            owner, _, last = target.rpartition(".")
            is_used = target in self._code.variables or last in self._code.words
            if not (self._is_certain(owner) and is_used and self._code.assign(target, value)):
                raise MismatchError(f"cannot keep {name}, which has no certain place in the new code: drop it")
            self._kept_values.append(value)

    def find(self, label: str) -> Any:
        """Return the new class, function or globals for a label of the old code."""
        if outline := self._saved.loaded.get(label):
            found = self._namesake(outline) if _has_path(outline) or self._is_certain(label) else None
        elif "<" in label:
            raise MismatchError(f"the state has {shown(label)}, whose code is not saved: upgrade a running actor")
        else:
            found = self._code.objects.get(self._in_new_code(label)) if self._is_certain(label) else None
        if found is None:
            raise MismatchError(f"the state has {shown(label)}, which the new code lacks: keep its name and its use")
        return found

    def globals(self, label: str) -> dict[str, Any]:
        """Return the globals for a function that keeps its old code."""
        found = self._code.objects.get(label, getattr(sys.modules.get(label), "__dict__", None))
        return found if type(found) is dict else {"__name__": label.partition("#")[0], "__builtins__": builtins}

    def copied_class(self, outline: Outline, make: Callable[[], type]) -> tuple[type, bool]:
        """Return the class for one that was saved with its code, and whether it is one of the new code."""
        if _has_path(outline) and (found := self._namesake(outline)):
            return found, True
        cls = make()
        if id(cls) in self._code.loaded:  # One program has sent both.
            return cls, True
        self._old[id(cls)] = cls, cls.__name__, f"an instance of {cls.__name__}, which the new code does not define"
        return cls, False

    def note_replaced(self, cls: type, state: Any) -> None:
        """Take the saved state of a class for which `copied_class` has returned a new one."""
        self._replaced.append((cls, _reducers.members_in(state)))

    def note_function(self, function: FunctionType) -> None:
        """Take a function of the user's that was saved with its code."""
        self._old[id(function)] = function, function.__name__, f"the function {function.__qualname__}"

    def instance(self, label: str, value: Any) -> Any:
        """Take an empty copy of an object that the old code has made. Return it, or the new code's marker."""
        found = self._code.objects.get(self._in_new_code(label))
        if type(found) is type(value) is object and "[" not in label and self._is_certain(label):
            return found
        if not is_value(value):
            self._old[id(value)] = value, shown(label), f"the object {shown(label)}"
        return value

    def _in_new_code(self, label: str) -> str:
        """An upgrade may rename the actor's class, or make it a base of the new one."""
        old = self._saved.actor
        prefix = f"{old.module}.{old.name}." if old else None
        if not prefix or not label.startswith(prefix):
            return label
        renamed = f"{self._code.loaded[id(self._code.cls)]}.{label.removeprefix(prefix)}"
        known = self._code.objects.keys() | self._code.variables.keys()
        return label if label in known and renamed not in known else renamed

    def _is_certain(self, label: str) -> bool:
        """Say whether a label means the same in both versions. An edit shifts the numbers of namesakes."""
        return not re.search(r"#\d", label) and not ("<" in label and f"{label}#2" in self._code.objects)

    def _namesake(self, outline: Outline) -> Any:
        classes = (each for each in list(self._code.objects.values()) if issubclass(type(each), type))
        found = [c for c in classes if c.__module__ == outline.module and _reducers.full_name(c) == outline.name]
        found = [cls for cls in found if cls not in map(_outline.before_slots, found)]
        if not found and outline.module == "__main__":
            found = self._in_script(outline.name)
        if len(found) != 1:
            return None
        self._check_fields(outline, found[0])
        return found[0]

    @functools.cached_property
    def _script(self) -> Any:
        classes = [each for each in self._code.objects.values() if issubclass(type(each), type)]
        return _reducers.load_sparing(zlib.decompress(self._script_pickle), classes)

    def _in_script(self, name: str) -> list[Any]:
        outer, *inner = name.rpartition(" as ")[2].split(".")
        if outer not in self._script_names:
            return []
        if outer not in self._script:
            raise MismatchError(f"the state has {outer}, which could not be sent: name it in the actor's class")
        found = functools.reduce(lambda whole, part: getattr(whole, part, None), inner, self._script[outer])
        return [found] if isinstance(found, type) and _reducers.full_name(found) == name else []

    def _is_kept(self, name: str, why: str) -> bool:
        """Say whether the user keeps something. Note a refusal unless they keep or drop it."""
        if not _is_among(name, self._keep + self._drop):
            self._refusals[name] = why
        return _is_among(name, self._keep)

    def _check_data(self, cls: type, members: dict[str, Any]) -> None:
        """Nothing tells whether the actor or an edit has changed the data of a caller's class."""
        new = _copies.places(cls, vars(cls))
        for name, (value, _) in _copies.places(cls, members).items():
            if name in new and _fingerprint.of(value, self._code) == _fingerprint.of(new[name].value, self._code):
                continue
            if self._is_kept(name, f"a caller has passed it with the class {cls.__name__}, and the new one differs"):
                if name not in new:
                    raise MismatchError(f"cannot keep {name}, which the new {cls.__name__} does not use: drop it")
                new[name].write(value)
                self._kept_values.append(value)

    def _check_instance(self, instance: Any) -> None:
        """Look for old code in the fields. This comes after __setstate__, which may have replaced it."""
        for field, value in fields_of(instance).items():
            path = f"self.{field}"
            old = list(self._old_in(value, instance))
            # A global may have the name of a field, so a bare name must not delete a field that is not in question.
            if path in self._drop or (old and field in self._drop):
                object.__delattr__(instance, field)
                continue
            for each, name, what in old:
                is_variable = not issubclass(type(each), (type, FunctionType))
                if _is_among(path, self._keep) or _is_among(name, self._keep):
                    _check_globals(each, path)
                elif not (is_variable and (name in self._refusals or _is_among(name, self._drop))):
                    self._refusals[path] = f"it has {what}"
        items = [base(instance) for base in (dict, list, set) if isinstance(instance, base)]
        for _, name, what in self._old_in(items, instance):
            if not _is_among(name, self._keep):
                raise MismatchError(f'the actor has {what} among its items: pass keep=["{name}"] to go on with it')
        for each, name, _ in self._old_in(self._kept_values, instance):
            _check_globals(each, name)
        if id(type(instance)) in self._old:
            raise MismatchError(f"the actor is {self._old[id(type(instance))][2]}")

    def _old_in(self, root: Any, instance: Any) -> Iterator[tuple[Any, str, str]]:
        """List the old code that a value leads to, without entering other code, the process or the instance."""
        seen = {id(instance)}
        stack = [root] if self._old else []
        while stack:
            value = stack.pop()
            kind = type(value)
            if kind in SCALARS or id(value) in seen:
                continue
            seen.add(id(value))
            if id(value) in self._old:
                yield self._old[id(value)]
            if kind is FunctionType:
                stack += value.__closure__ or ()
            elif kind.__name__ == "ndarray" and value.dtype.hasobject:
                stack += value.flat
            elif not issubclass(kind, (type, ModuleType, FrameType)) and not _module(value).startswith(_OF_PROCESS):
                stack += (kind, *gc.get_referents(value))

    def _check_fields(self, old: Outline, cls: Any) -> None:
        if issubclass(type(cls), type) and not self._code.rebuilds(cls) and (why := _outline.misfit(old, cls)):
            raise MismatchError(f"the new {cls.__name__} {why}: undo that, or convert the state in __setstate__")

    def _check_attributes(self, instance: Any) -> None:
        cls, old, saved = type(instance), self._saved.actor, list(fields_of(instance))
        known = old.attributes if old else saved
        why = _outline.renamed([name for name in saved if name in known], known, cls)
        if why and not self._code.rebuilds(cls):
            raise MismatchError(f'the new {cls.__name__} {why}: convert it in __setstate__, or pass drop=["self.NAME"]')


def _has_path(outline: Outline) -> bool:
    """Say whether a name stands for one class. A function may have made many of one name."""
    return "<locals>" not in outline.name or " as " in outline.name


def _check_globals(kept: Any, name: str) -> None:
    if type(kept) is FunctionType:
        missing = uses(kept.__code__).read - kept.__globals__.keys() - vars(builtins).keys()
        if missing:
            raise MismatchError(f"cannot keep {name}, which reads {min(missing)}: the new code does not use that")


def _module(value: Any) -> str:
    return str(type(value).__module__)


def _is_among(name: str, names: list[str]) -> bool:
    """Say whether the user has named something. "STATS" stands for "shop.STATS" too."""
    return any(f".{name}".endswith(f".{each}") for each in names)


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
