"""Makes the skeleton of an arriving class, which runs its *hooks*: its metaclass, and `__init_subclass__` of its bases.

They have run where the class was defined, and the pickle has all that they did to the class and to the script's data.
They run here only for what they do to imported modules, such as a library's registry. So their changes to the script's
data are undone, and their failure does not count: Python does not keep the keywords of a class statement.
"""

from __future__ import annotations

import abc
import contextlib
import functools
import inspect
import operator
import types
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterator
from typing import Any

from raygo._objects._reducers import WRAPPED, functions_in, has_name, names_in

_MAX_VALUES = 10_000  # that are looked into. The walk goes by breadth, so it leaves out what is farthest from a hook.
_TABLES = (dict, defaultdict, OrderedDict, Counter)
_CONTAINERS = (*_TABLES, list, set, deque)
_OF_METACLASS = ("__prepare__", "__new__", "__init__")


def new_class(metaclass: type, name: str, bases: Any, namespace: dict[str, Any]) -> type:
    """Do what a class statement does."""
    return types.new_class(name, bases, {"metaclass": metaclass}, lambda names: names.update(namespace))


def skeleton(metaclass: Any, name: str, bases: Any, namespace: dict[str, Any]) -> type:
    """Do the same, and get a class even if a hook fails."""
    with sparing_copies(metaclass, types.resolve_bases(bases)):
        if not has_name(metaclass):
            with contextlib.suppress(Exception):
                return _despite_bases(functools.partial(new_class, metaclass, name, bases), namespace)
            imported = next(each for each in metaclass.__mro__ if has_name(each) and issubclass(each, type))
            make = functools.partial(imported.__new__, metaclass, name, types.resolve_bases(bases))
            return _despite_bases(make, namespace)
        return _despite_bases(functools.partial(new_class, metaclass, name, bases), namespace)


def _despite_bases(make: Callable[[dict[str, Any]], type], namespace: dict[str, Any]) -> type:
    """Python puts the class into this cell before it calls `__init_subclass__`."""
    cell = types.CellType(None)
    try:
        return make(namespace | {"__classcell__": cell})
    except Exception:
        cls: type | None = cell.cell_contents
        if cls is None:
            raise
    if isinstance(cls, abc.ABCMeta) and "_abc_impl" not in vars(cls):
        vars(abc)["_abc_init"](cls)
    return cls


@contextlib.contextmanager
def sparing_copies(metaclass: type, bases: tuple[type, ...]) -> Iterator[None]:
    """Undo what the hooks of a new class do to the variables and containers that travel by value."""
    hooks = [(each, "__init_subclass__") for base in bases for each in base.__mro__]
    hooks += [(each, name) for each in metaclass.__mro__ if each is not abc.ABCMeta for name in _OF_METACLASS]
    snapshot = _Snapshot()
    snapshot.take([(owner, name) for owner, name in hooks if functions_in(vars(owner).get(name))], [metaclass, *bases])
    try:
        yield
    finally:
        snapshot.restore()


class _Snapshot:
    """The data that some hooks name."""

    def __init__(self) -> None:
        self._variables: list[tuple[Callable[[], Any], Callable[[Any], object], Any]] = []  # read, write and value
        self._containers: list[tuple[Any, Any]] = []  # each with a shallow copy
        self._owners: list[tuple[Any, set[str]]] = []  # classes and instances, each with the attributes that are noted
        self._words: set[str] = set()
        self._pending: deque[Any] = deque()

    def take(self, hooks: list[tuple[type, str]], classes: list[type]) -> None:
        """Note what these methods can reach, also through the attributes of these classes."""
        if not hooks:
            return
        for owner, name in hooks:
            for function in functions_in(vars(owner)[name]):
                self._words |= names_in(function.__code__)
                self._pending += [] if has_name(owner) else [function]
        self._pending += classes
        seen: dict[int, Any] = {}
        while self._pending and len(seen) < _MAX_VALUES:
            value = self._pending.popleft()
            if id(value) not in seen:
                seen[id(value)] = value
                self._visit(value)
            if not self._pending:
                self._note_attributes()

    def restore(self) -> None:
        """Put back what has changed."""
        for read, write, value in self._variables:
            with contextlib.suppress(KeyError, ValueError):  # it was deleted
                if read() is not value:
                    write(value)
        for container, copy in self._containers:
            if len(container) != len(copy) or (type(copy) is not set and _differ(container, copy)):
                container.clear()
                (container.extend if type(copy) in (list, deque) else container.update)(copy)

    def _visit(self, value: Any) -> None:
        kind = type(value)
        if kind is types.FunctionType:
            self._visit_function(value)
        elif kind in WRAPPED:
            self._pending += functions_in(value)
        elif kind in _CONTAINERS:
            copy = value.copy()
            self._containers.append((value, copy))
            self._pending += (each for each in _items(copy) if type(each) in _CONTAINERS)
        elif issubclass(kind, type):
            if not has_name(value):
                self._owners.append((value, set()))
                self._pending += value.__bases__
        elif kind.__dictoffset__ and kind.__module__ != "builtins" and not has_name(kind):
            self._owners.append((value, set()))
            self._pending.append(kind)

    def _visit_function(self, function: types.FunctionType) -> None:
        if has_name(function):
            return
        words = names_in(function.__code__)
        self._words |= words
        for name in words & function.__globals__.keys():
            self._note_item(function.__globals__, name, functools.partial(operator.setitem, function.__globals__, name))
        for cell in function.__closure__ or ():
            with contextlib.suppress(ValueError):  # it is empty
                read = functools.partial(getattr, cell, "cell_contents")
                self._note(read, functools.partial(setattr, cell, "cell_contents"))

    def _note_attributes(self) -> None:
        for owner, noted in self._owners:
            assign: Any = type.__setattr__ if inspect.isclass(owner) else object.__setattr__
            for name in (self._words & vars(owner).keys()) - noted:
                noted.add(name)
                self._note_item(vars(owner), name, functools.partial(assign, owner, name))

    def _note_item(self, names: Any, name: str, write: Callable[[Any], object]) -> None:
        self._note(functools.partial(operator.getitem, names, name), write)

    def _note(self, read: Callable[[], Any], write: Callable[[Any], object]) -> None:
        self._variables.append((read, write, read()))
        self._pending.append(read())


def _items(container: Any) -> Any:
    return container.values() if type(container) in _TABLES else container


def _differ(container: Any, copy: Any) -> bool:
    return any(map(operator.is_not, _items(container), _items(copy)))
