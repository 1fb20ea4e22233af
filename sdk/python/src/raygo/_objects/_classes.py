"""Sends a class that other processes cannot import, such as a script's, so that it arrives as it is.

A pickle first makes a *skeleton* of the class, to which its members can refer, and then fills that. cloudpickle's
functions for this are replaced here. They keep their names and arguments, and raygo's additions go into two that
cloudpickle ignores. So stored pickles load, and the workers of a job of an earlier release read the new ones.
"""

from __future__ import annotations

import abc
import enum
import functools
import inspect
import operator
import sys
import threading
import types
import weakref
from collections.abc import Callable
from typing import Any

from cloudpickle import cloudpickle

from raygo._objects import _annotations, _class_hooks, _class_names, _enums, _reducers
from raygo._objects._reducers import functions_in, is_constant
from raygo._objects._steps import Call

_PLAIN_METACLASSES = (object, type, abc.ABCMeta)
_OF_LAYOUT = ("__dict__", "__weakref__", "_abc_impl")  # Python makes these for each class.
_CONSTRUCTING = ("__reduce__", "__reduce_ex__", "__getnewargs__", "__getnewargs_ex__")

_reduce = cloudpickle._dynamic_class_reduce
_make_enum = cloudpickle._make_skeleton_enum
_set_state = cloudpickle._class_setstate
_skeletons: weakref.WeakSet[type] = weakref.WeakSet()  # the classes that no pickle has filled yet
_filling = threading.RLock()


class Writer:
    """Reduces the classes of one pickle.

    A member can lead to instances of its own class, as when a method reads a global set of them. Pickle makes and
    hashes those while the class is still a skeleton, so the members that this takes are sent *early*.
    """

    def __init__(self) -> None:
        # The classes that are being written, each with the members that have not been sent early.
        self.open: dict[type, dict[str, Any]] = {}
        self._needs: dict[type, list[str]] = {}  # see `_needed_by_instances`

    def of_class(self, cls: type, reduced: Any) -> Any:
        """Amend cloudpickle's reduction of a class that travels by value."""
        make, (*definition, id, _), (theirs, _) = reduced[:3]
        members = _members(cls, theirs)
        more: dict[str, Any] = {}
        if isinstance(cls, enum.EnumMeta):
            definition[3], extra, more["attributes"] = _enums.describe(cls)
            members = {name: value for name, value in members.items() if name not in definition[3]}
        else:
            definition[2:], extra = _statement(cls, members, *definition[2:]), {}
        self.open[cls] = dict(members)
        self._needs.clear()
        more["end"] = _Step(self._close, cls)
        arguments = *definition, _class_names.for_pickle(cls, id), extra
        return _reducers.of_class(cls, make, arguments, _fill, (members, more))

    def of_instance(self, value: Any) -> Any:
        """Reduce a value to the early members of its class and then itself, or return NotImplemented."""
        kind = type(value)
        if self.open.keys().isdisjoint(kind.__mro__):
            return NotImplemented
        if kind not in self._needs:
            self._needs[kind] = _needed_by_instances(kind)
        places = [
            (base, name) for base in kind.__mro__ for name in self._needs[kind] if name in self.open.get(base, ())
        ]
        if not places:
            return NotImplemented
        return operator.getitem, ((*(_Step(self._send_early, *place) for place in places), value), -1)

    def _send_early(self, cls: type, name: str) -> Any:
        # An earlier step may have led to another instance, which has then taken all the steps that were left.
        if name not in self.open.get(cls, ()):
            return tuple, ()
        return _fill, (cls, ({}, {"early": (name, self.open[cls].pop(name))}))

    def _close(self, cls: type) -> Any:
        self.open.pop(cls, None)
        return tuple, ()


class _Step:
    """Is reduced by a function at the moment when the pickler reaches it."""

    def __init__(self, reduce: Callable[..., Any], *args: Any) -> None:
        self._reduce = functools.partial(reduce, *args)

    def __reduce__(self) -> Any:
        return self._reduce()


def _members(cls: type, theirs: dict[str, Any]) -> dict[str, Any]:
    """Return the members of a class in their order. cloudpickle's are sorted, and lack those that a base has too."""
    members = {}
    for name, value in vars(cls).copy().items():
        if name in theirs:
            members[name] = theirs[name]
        elif name == "_generate_next_value_" and not all(map(_reducers.has_name, functions_in(value))):
            members[name] = value
        elif name not in _OF_LAYOUT and not (isinstance(cls, enum.EnumMeta) and name.endswith("_")):
            for base in cls.__bases__:
                if name in vars(base) and vars(base)[name] is value:
                    is_shared = _reducers.has_name(base) and not is_constant(value)
                    members[name] = Call(inspect.getattr_static, base, name, None) if is_shared else value
    if _annotations.ARE_LAZY and vars(cls).get("__annotate_func__"):  # cloudpickle drops that function
        members["__annotations__"] = _annotations.of(cls)
    return members


def _statement(cls: type, members: dict[str, Any], bases: Any, namespace: dict[str, Any]) -> tuple[Any, dict[str, Any]]:
    """Return the bases and the namespace of a skeleton. A library's metaclass may take any member for a field."""
    names, metaclass = vars(cls), type(cls)
    namespace = namespace | {"__qualname__": cls.__qualname__}
    if names.get("__slots__") or ("__slots__" in names and "__dict__" not in names):
        namespace["__slots__"] = names["__slots__"]
    if metaclass.__name__ == "_TypedDictMeta":  # It adds this base itself, and refuses it as an argument.
        bases = tuple(base for base in bases if base is not dict)
    if all(each in _PLAIN_METACLASSES or not _reducers.has_name(each) for each in inspect.getmro(metaclass)):
        bases = cls.__bases__
        namespace |= {name: each for name, each in members.items() if is_constant(each) or name == "__orig_bases__"}
    return bases, namespace


def _needed_by_instances(cls: type) -> list[str]:
    """List the members that may be used while an instance is unpickled and put into a set."""
    tables = [vars(base) for base in cls.__mro__ if not _reducers.has_name(base)]
    members = [member for table in tables for member in table.items()]
    needed = {name for name, _ in members if name in ("__hash__", "__eq__", "__setstate__", *_CONSTRUCTING)}
    if not needed:
        return []
    if not needed.isdisjoint(_CONSTRUCTING):
        needed |= {"__new__", "__init__"}
    seen: set[types.FunctionType] = set()
    inherited = [member for base in cls.__mro__ for member in vars(base).items()]
    while pending := {each for name, value in inherited if name in needed for each in functions_in(value)} - seen:
        while pending:
            function = pending.pop()
            seen.add(function)
            words = _reducers.names_in(function.__code__)
            needed |= words
            if not _reducers.has_name(function):
                used = [*map(function.__globals__.get, words), vars(function).get("__wrapped__")]
                pending |= {each for value in used for each in functions_in(value)} - seen
    # Libraries read their tables, such as __dataclass_fields__, without naming them in code.
    is_table = {name: name.endswith("__") and type(value) in (dict, tuple) for name, value in members}
    return list(
        dict.fromkeys(name for name, value in members if name in needed or is_constant(value) or is_table[name])
    )


def _replaces(original: Callable[..., Any]) -> Callable[[Callable[..., Any]], Callable[..., Any]]:
    def replace(function: Callable[..., Any]) -> Callable[..., Any]:
        setattr(cloudpickle, original.__name__, functools.wraps(original)(function))
        return function

    return replace


def _class_for(id: str | None, make: Callable[[], type]) -> Any:
    """Return this process's class for an ID. Making one runs the hooks of its bases, so that is the last resort."""
    cls = _class_names.class_for(id, None)
    if cls is None:
        new = make()
        if getattr(new, "__abstractmethods__", None):  # Its members may have instances of it.
            type.__setattr__(new, "__abstractmethods__", frozenset())
        _skeletons.add(new)
        cls = _class_names.class_for(id, new)
    return cls


@_replaces(_reduce)
def _reduce_plainly(cls: type) -> Any:
    """Have plain cloudpickle name a class, which a cached result may bring to the same process."""
    make, (*arguments, _), *rest = _reduce(cls)
    extra = _Step(lambda: (dict, (_class_names.for_plain_pickle(cls),)))  # `Writer` replaces it unread.
    return make, (*arguments, extra), *rest


def _is_plain(extra: dict[str, Any] | None) -> bool:
    """Say whether a pickle is of plain cloudpickle, or of an earlier release."""
    return extra is None or "job" in extra


@_replaces(cloudpickle._make_skeleton_class)
def _begin_class(metaclass: type, name: str, bases: Any, namespace: dict[str, Any], id: str | None, extra: Any) -> Any:
    namespace = {sys.intern(key): value for key, value in namespace.items()}
    if _is_plain(extra):  # Nothing will replace what the hooks do to this class.
        id = _class_names.in_plain_pickle(id, extra)
        return _class_for(id, lambda: _class_hooks.new_class(metaclass, name, bases, namespace))
    return _class_for(id, lambda: _class_hooks.skeleton(metaclass, name, bases, namespace))


@_replaces(_make_enum)
def _begin_enum(bases: Any, name: str, qualname: str, values: Any, module: str, id: str | None, extra: Any) -> Any:
    def make() -> Any:
        if _is_plain(extra):
            return _make_enum(bases, name, qualname, values, module, None, None)
        with _class_hooks.sparing_copies(extra["metaclass"], bases):
            return _enums.skeleton(bases, name, {"__module__": module, "__qualname__": qualname}, values, extra)

    return _class_for(_class_names.in_plain_pickle(id, extra) if _is_plain(extra) else id, make)


@_replaces(_set_state)
def _fill(cls: type, state: tuple[dict[str, Any], dict[str, Any]]) -> Any:
    members, more = state
    with _filling:
        if "early" in more:
            if cls in _skeletons:
                _setter_of(cls).__setattr__(cls, *more["early"])
            return cls
        if more:
            _set_members(cls, members)
            _enums.fill(cls, more.get("attributes", {}))
        else:  # The pickle is of plain cloudpickle, or of an earlier release.
            _set_state(cls, state)
        _skeletons.discard(cls)
    return cls


def _set_members(cls: Any, members: dict[str, Any]) -> None:
    setter, is_skeleton = _setter_of(cls), cls in _skeletons
    if is_skeleton and not isinstance(cls, enum.EnumMeta):
        # What the skeleton has by now is out of order, and its hooks may have added what the class lacks.
        for name, value in list(vars(cls).items()):
            is_pythons = name in _OF_LAYOUT or type(value) is types.MemberDescriptorType or name in vars(type)
            if not is_pythons and (name in members or not name.endswith("__")) and setter is type:
                type.__delattr__(cls, name)
    for name, value in members.items():
        if name != "_abc_impl":
            setter.__setattr__(cls, name, value)
    if "__firstlineno__" in members:  # Setting __module__ deletes it.
        type.__setattr__(cls, "__firstlineno__", members["__firstlineno__"])
    for subclass in members.get("_abc_impl", ()):
        abc.ABCMeta.register(cls, subclass)


def _setter_of(cls: type) -> Any:
    """Return the metaclass whose __setattr__ fills a class. That of a script has had its say, and may refuse."""
    setters = (each for each in inspect.getmro(type(cls)) if "__setattr__" in vars(each) and each is not enum.EnumMeta)
    return next(filter(_reducers.has_name, setters))
