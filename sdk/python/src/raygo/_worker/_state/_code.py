"""Finds the user's code that an actor's class leads to, with its variables.

Every incarnation walks its class before the constructor or the restore runs. So a label, such as "shop.Ledger.orders",
means the same in all that have the same code, and checkpoints refer to the code by labels. Namesakes are numbered, as
in "shop.<lambda>#2".

The user's other modules are *late*: a method or an argument imports them, so a restore has none of them. They are
walked too, but only to refuse a change of their variables.
"""

from __future__ import annotations

import contextlib
import contextvars
import enum
import functools
import importlib
import itertools
import operator
import re
import sys
import threading
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from importlib.machinery import SourceFileLoader
from types import FunctionType, ModuleType
from typing import Any

from raygo._calls._own_code import ABSENT, contents, is_attribute, is_own
from raygo._env import _search
from raygo._objects._reducers import WRAPPED, names_in
from raygo._objects._values import SCALARS
from raygo._protocol._dicts import DICTS

_MAX_STEPS = 20_000  # of one walk. It goes by breadth, so it leaves out what is farthest from the class.
_MAX_ITEMS = 64  # of a container in which code and markers are looked for
_RESTORERS = ("__setstate__", "__reduce__", "__reduce_ex__")

# The user's modules that the running import has executed so far.
_importing: contextvars.ContextVar[list[ModuleType] | None] = contextvars.ContextVar("raygo_importing", default=None)


@dataclass(eq=False)
class Variable:
    """A place outside the instance in which code can keep a value."""

    label: str
    kind: str  # as a message calls it
    read: Callable[[], Any]
    write: Callable[[Any], object]
    is_late: bool
    is_new: bool = False  # the actor has added it to its scope


@dataclass(eq=False)
class Scope:
    """The globals of a module, or the attributes of a class or a function."""

    label: str
    kind: str
    names: Mapping[str, Any]
    assign: Callable[[str, Any], object]
    known: set[str]  # the names that it had at the last look
    is_late: bool


class Code:
    """The user's classes, functions and variables that an actor can reach."""

    def __init__(self, cls: type) -> None:
        self.cls = cls
        self.variables: dict[str, Variable] = {}
        # What the code has made while it was loaded, by label: functions, classes, globals, markers and instances.
        self.objects: dict[str, Any] = {}
        self.labels: dict[int, str] = {}  # the same by id()
        # Every name of a global, an attribute or a module in the functions.
        self.words: set[str] = set()
        self.reloaded = ""  # a module that has been executed twice
        self.lock = threading.RLock()  # Any thread may import a module.
        self._package = str(cls.__module__).partition(".")[0]
        self._scopes: dict[str, Scope] = {}
        self._namespaces: list[Mapping[str, Any]] = []
        self._name_count = 0
        self._modules: list[Scope] = []  # those whose attributes the code may use
        self._methods: dict[int, dict[str, FunctionType]] = {}  # of each class, by id()
        self._seen: dict[int, Any] = {}
        self._queue: deque[tuple[str, Any]] = deque()
        self._is_late = False
        self._walk([cls])
        self._is_late = True
        self.loaded = dict(self.labels)  # the labels of the first walk, which a restore finds again
        self.is_rebuilt = self.rebuilds(cls)

    def is_own(self, module: object) -> bool:
        """Say whether the module of this name is the user's: not installed, or of the package of the actor's class."""
        return is_own(module, self._package)

    def is_intact(self, cls: type) -> bool:
        """Say whether a class has the methods that it was loaded with. A copy in a call's arguments replaces them."""
        return all(vars(cls).get(name) is method for name, method in self._methods[id(cls)].items())

    def rebuilds(self, cls: type) -> bool:
        """Say whether the user has given a class a __setstate__ or the like, and so promised to rebuild the rest."""
        methods = (getattr(cls, name, None) for name in _RESTORERS)
        return any(type(method) is FunctionType and self.is_own(method.__module__) for method in methods)

    def follow_imports(self, on_walk: Callable[[], None]) -> None:
        """Walk the late modules, and each further one as its import ends, before a call can change its variables."""
        execute = SourceFileLoader.exec_module

        def walk(modules: list[ModuleType]) -> None:
            with self.lock:
                members = (each for module in modules for each in list(vars(module).values()))
                # The actor may call a method of an argument, whose class it never names.
                called = {word for word in self.words if not word.endswith("__")}
                classes = [each for each in members if issubclass(type(each), type) and called & vars(each).keys()]
                self._walk([*modules, *classes])
                on_walk()

        def execute_and_walk(loader: SourceFileLoader, module: ModuleType) -> None:
            outer = _importing.get()
            modules = [] if outer is None else outer
            name = getattr(module, "__name__", "")
            if name in sys.modules and self.is_own(name):
                if id(vars(module)) in self.labels:
                    self.reloaded = name
                modules.append(module)
            token = _importing.set(modules)
            try:
                execute(loader, module)
            finally:
                _importing.reset(token)
                if outer is None and modules:  # not earlier, since the import of one module may fill another's tables
                    walk(modules)

        SourceFileLoader.exec_module = execute_and_walk  # type: ignore[method-assign, assignment]
        walk([sys.modules[name] for name in sorted(_search.own_modules(sys.modules.copy()))])

    def has_new_names(self) -> bool:
        """Say cheaply whether `add_new_names` may find any."""
        return sum(map(len, self._namespaces)) != self._name_count

    def add_new_names(self) -> None:
        """Make variables of the names that the actor has added to the scopes."""
        self._name_count = sum(map(len, self._namespaces))
        for scope in self._scopes.values():
            for name in set(scope.names) - scope.known:
                if name in self.words and _is_variable(scope, name):
                    self._variable(scope, name).is_new = True
                scope.known.add(name)
        self._queue.clear()  # the next incarnation would not find their values under any label

    def assign(self, label: str, value: Any) -> bool:
        """Set a variable, which need not exist yet. Say whether this code has a place for it."""
        owner, _, name = label.rpartition(".")
        module = owner
        while module and owner not in self._scopes:  # The worker that has saved it may have had the module already.
            with contextlib.suppress(ImportError):
                importlib.import_module(module)
            module = module.rpartition(".")[0]
        with self.lock:
            if label not in self.variables and owner in self._scopes:
                self._variable(self._scopes[owner], name).is_new = True
                self._queue.clear()
        if label not in self.variables:
            return False
        self.variables[label].is_late = False
        self.variables[label].write(value)
        return True

    def _walk(self, roots: list[Any]) -> None:
        self._queue += (("", root) for root in roots)
        for _ in range(_MAX_STEPS):
            if not self._queue:
                for module in self._modules:
                    self._add_names(module, self.words)
            if not self._queue:
                break
            path, value = self._queue.popleft()
            if type(value) not in SCALARS and id(value) not in self._seen:
                self._seen[id(value)] = value
                with contextlib.suppress(Exception):  # a proxy may answer any question with an error
                    self._visit(path, value)
        self._queue.clear()

    def _visit(self, path: str, value: Any) -> None:
        kind = type(value)
        if kind is FunctionType:
            self._visit_function(value)
        elif issubclass(kind, type):
            self._visit_class(value)
        elif kind is ModuleType:
            if self.is_own(value.__name__):
                self._modules.append(self._globals(vars(value)))
        elif kind in WRAPPED:
            self._queue += ((path, getattr(value, name)) for name in WRAPPED[kind])
        elif kind in (list, tuple):
            self._queue += ((f"{path}[{index}]", item) for index, item in enumerate(value[:_MAX_ITEMS]))
        elif kind in DICTS:
            items = enumerate(itertools.islice(value.items(), _MAX_ITEMS))
            self._queue += ((f"{path}[{key if type(key) in SCALARS else n!r}]", item) for n, (key, item) in items)
        elif kind is object:
            self._label(path, value)
        elif self.is_own(kind.__module__):
            self._label(path, value)
            self._queue.append((path, kind))
            self._queue += ((f"{path}.{name}", item) for name, item in vars(value).items())

    def _visit_class(self, cls: type) -> None:
        if not self.is_own(cls.__module__):
            return
        label = self._label(f"{cls.__module__}.{cls.__qualname__}", cls)
        self._methods[id(cls)] = {name: value for name, value in vars(cls).items() if type(value) is FunctionType}
        self._queue += ((f"{label}.{name}", value) for name, value in vars(cls).items())
        self._queue += (("", base) for base in (*cls.__bases__, type(cls)))
        if not issubclass(cls, enum.Enum):
            scope = self._scope(label, "class attribute", vars(cls), functools.partial(type.__setattr__, cls))
            self._add_names(scope, scope.known)

    def _visit_function(self, function: FunctionType) -> None:
        self._queue.append(("", vars(function).get("__wrapped__")))
        if not self.is_own(function.__globals__.get("__name__")):
            return
        code = function.__code__
        label = self._label(f"{function.__module__}.{function.__qualname__}", function)
        words = names_in(code)
        self.words |= words
        self._add_names(self._globals(function.__globals__), words)
        attributes = self._scope(label, "function attribute", vars(function), vars(function).__setitem__)
        self._add_names(attributes, attributes.known)
        for name, cell in zip(code.co_freevars, function.__closure__ or (), strict=True):
            if id(cell) not in self.labels and name != "__class__":
                self._label(f"the cell of {label}.{name}", cell)
                if name == "__classdict__":  # Python 3.14 keeps a class's own namespace there for its annotations
                    continue
                read, write = functools.partial(contents, cell), functools.partial(setattr, cell, "cell_contents")
                self._add(Variable(f"{label}.{name}", "variable", read, write, self._is_late))
        for name in ("__defaults__", "__kwdefaults__"):
            defaults = getattr(function, name) or ()
            if not SCALARS.issuperset(map(type, defaults.values() if isinstance(defaults, dict) else defaults)):
                read = functools.partial(getattr, function, name)
                write = functools.partial(setattr, function, name)
                self._add(Variable(f"{label}.{name}", "default argument in", read, write, self._is_late))

    def _label(self, wanted: str, value: object) -> str:
        numbered = (f"{wanted}#{number}" for number in itertools.count(2))
        label = next(each for each in itertools.chain([wanted], numbered) if each not in self.objects)
        self.objects[label] = value
        self.labels[id(value)] = label
        return label

    def _globals(self, names: dict[str, Any]) -> Scope:
        if id(names) in self.labels:
            return self._scopes[self.labels[id(names)]]
        module = str(names.get("__name__"))
        # A class that has come by value has a copy of its module's globals, beside those of the imported module.
        is_copy = module != "__main__" and getattr(sys.modules.get(module), "__dict__", names) is not names
        label = self._label(f"{module}#copy" if is_copy else module, names)
        return self._scope(label, "global", names, functools.partial(operator.setitem, names))

    def _scope(self, label: str, kind: str, names: Mapping[str, Any], assign: Callable[[str, Any], object]) -> Scope:
        scope = self._scopes[label] = Scope(label, kind, names, assign, set(names), self._is_late)
        if not self._is_late or kind == "global":
            self._namespaces.append(names)
        return scope

    def _add_names(self, scope: Scope, names: set[str]) -> None:
        for name in sorted(names & scope.known):
            if _is_variable(scope, name):
                self._variable(scope, name)
            elif type(scope.names.get(name)) is ModuleType and id(scope.names[name]) not in self._seen:
                self._queue.append(("", scope.names[name]))

    def _variable(self, scope: Scope, name: str) -> Variable:
        label = f"{scope.label}.{name}"
        if label not in self.variables:
            read = functools.partial(scope.names.get, name, ABSENT)
            self._add(Variable(label, scope.kind, read, functools.partial(scope.assign, name), scope.is_late))
        return self.variables[label]

    def _add(self, variable: Variable) -> None:
        self.variables[variable.label] = variable
        self._queue.append((variable.label, variable.read()))


def shown(label: str) -> str:
    """Return the name by which the user knows what has a label."""
    return re.sub(r"^__main__(#\w+)?\.|#\w+|\[.*", "", label)


def _is_variable(scope: Scope, name: str) -> bool:
    value = scope.names.get(name)
    if issubclass(type(value), ModuleType) and (name in scope.known or scope.is_late):
        return False
    return is_attribute(name, value if scope.kind == "class attribute" else None)
