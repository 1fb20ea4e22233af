"""Finds the user's code that an actor's class leads to, with its variables.

Every incarnation walks its class before the constructor or the restore runs. So a label, such as "shop.Ledger.orders",
means the same in all that have the same code, and checkpoints refer to the code by labels. After an upgrade, `_names`
says what they stand for.
"""

from __future__ import annotations

import contextlib
import enum
import functools
import importlib.util
import itertools
import operator
import pkgutil
import sys
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from types import FunctionType, ModuleType
from typing import Any

from raygo._calls._own_code import ABSENT, WRAPPED, contents, find_own, is_attribute, is_own, uses
from raygo._objects import _lazy_imports
from raygo._objects._reducers import names_in
from raygo._objects._values import SCALARS
from raygo._protocol._dicts import DICTS

_MAX_STEPS = 20_000  # of one walk. It goes by breadth, so it leaves out what is farthest from the class.
MAX_ITEMS = 64  # of a container in which code and markers are looked for
_RESTORERS = ("__setstate__", "__reduce__", "__reduce_ex__")


@dataclass(eq=False)
class Variable:
    """A place outside the instance in which code can keep a value."""

    label: str
    kind: str  # as a message calls it
    read: Callable[[], Any]
    write: Callable[[Any], object]
    is_new: bool = False  # the actor has added it to its scope
    is_seen_late: bool = False  # A call may have changed it before its first value was noted.
    was_changed: bool = False  # since then, even if the actor has undone that


@dataclass(eq=False)
class Scope:
    """The globals of a module, or the attributes of a class or a function."""

    label: str
    kind: str
    names: Mapping[str, Any]
    assign: Callable[[str, Any], object]
    known: set[str]  # the names that it had at the last look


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
        # The importable modules and classes that were found after the first walk, as `pkgutil.resolve_name` takes them.
        self.late: list[str] = []
        # The user's modules behind lazy imports. They are not followed: importing one early would change the program.
        self.lazy_modules: set[str] = set()
        self.unassigned: list[str] = []  # the labels for which `assign` has found no place
        self._package = str(cls.__module__).partition(".")[0]
        self._scopes: dict[str, Scope] = {}
        self._namespaces: list[Mapping[str, Any]] = []
        self._name_count = 0
        self._modules: list[Scope] = []  # those whose attributes the code may use
        self._imported: set[str] = set()
        self._at_start = set(sys.modules.copy())
        self._words_by_function: dict[str, set[str]] = {}
        self._methods: dict[int, dict[str, FunctionType]] = {}  # of each class, by id()
        self._seen: dict[int, Any] = {}
        self._queue: deque[tuple[str, Any]] = deque()
        # The items of dicts whose keys are no scalars. They come last, so the other labels are as in earlier releases.
        self._deferred: deque[tuple[str, Any]] = deque()
        self._walk(cls)
        # The labels of the first walk. A later one also meets what the actor has made, which a restore would not find.
        self.loaded = dict(self.labels)

    def is_own(self, module: object) -> bool:
        """Say whether the module of this name is the user's: not installed, or of the package of the actor's class."""
        return is_own(module, self._package)

    def is_intact(self, cls: type) -> bool:
        """Say whether a class has the methods that it was loaded with. A copy in a call's arguments replaces them."""
        return all(vars(cls).get(name) is method for name, method in self._methods[id(cls)].items())

    @functools.cached_property
    def restoring_words(self) -> set[str]:
        """The names in the functions that run at a restore. What they name is taken to be made again."""
        by_function = self._words_by_function
        words = {name for name in by_function if "was_current_actor_restored" in by_function[name]}
        words.discard("__init__")
        words.update(_RESTORERS)
        if "__setstate__" not in by_function and any(name in vars(self.cls) for name in _RESTORERS):
            words.add("__init__")
        pending = list(words)
        while pending:
            further = by_function.get(pending.pop(), set()) - words
            words |= further
            pending += further
        return words

    def add_late(self, name: str) -> None:
        """Walk a module or a class that the actor's class did not lead to, unless it cannot be imported."""
        try:
            root = pkgutil.resolve_name(name)
        except (ImportError, AttributeError, ValueError):
            return
        if id(root) not in self._seen:
            self.late.append(name)
            self._walk(root)

    def unlisted_modules(self) -> set[str]:
        """Return the modules that a restore may not import.

        `late` lacks one that a function takes from a package, so a restore leaves that out, with what it imports.
        """
        listed = self._at_start | {name.partition(":")[0] for name in self.late}
        unlisted = (self._scopes.keys() & sys.modules.keys()) - listed
        return unlisted if any("." in module for module in unlisted & self._named_by_imports()) else set()

    def _named_by_imports(self) -> set[str]:
        named = set()
        for function in (each for each in self.objects.values() if type(each) is FunctionType):
            for statement in uses(function.__code__).imports:
                with contextlib.suppress(ImportError):  # a relative import outside of a package
                    module = importlib.util.resolve_name(statement.module, function.__globals__.get("__package__"))
                    named |= {module, *(f"{module}.{name}" for name in statement.names)}
        return named

    def add_imported(self) -> None:
        """Walk the user's modules that functions have imported since the last look."""
        if len(sys.modules) == len(self._imported):
            return
        names = set(sys.modules.copy())
        for name in sorted(names - self._imported):
            is_named = name in self.words or name.rpartition(".")[2] in self.words
            if is_named and self.is_own(name):
                self.add_late(f"{name}:")
        self._imported = names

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

    def assign(self, label: str, value: Any) -> None:
        """Set a variable, which need not exist yet. Its scope may be gone, or in a module that is not imported yet."""
        scope, _, name = label.rpartition(".")
        if label in self.variables:
            self.variables[label].write(value)
        elif scope in self._scopes:
            self._scopes[scope].assign(name, value)
        else:
            self.unassigned.append(label)

    def _walk(self, root: object) -> None:
        self._queue.append(("", root))
        for _ in range(_MAX_STEPS):
            if not self._queue:
                for module in self._modules:
                    self._add_names(module, self.words)
            if not self._queue:
                self._queue, self._deferred = self._deferred, self._queue
            if not self._queue:
                break
            path, value = self._queue.popleft()
            if type(value) not in SCALARS and id(value) not in self._seen:
                self._seen[id(value)] = value
                with contextlib.suppress(Exception):  # a proxy may answer any question with an error
                    self._visit(path, value)
        self._queue.clear()
        self._deferred.clear()

    def _visit(self, path: str, value: Any) -> None:
        kind = type(value)
        if kind is FunctionType:
            self._visit_function(value)
        elif issubclass(kind, type):
            self._visit_class(value)
        elif kind is ModuleType:
            if self.is_own(value.__name__):
                self._modules.append(self._globals(vars(value)))
        elif kind is _lazy_imports.TYPE:
            module, _ = _lazy_imports.statement_of(value)
            if module.partition(".")[0] == self._package or find_own(module):
                self.lazy_modules.add(module)
        elif kind in WRAPPED:
            self._queue += ((path, getattr(value, name)) for name in WRAPPED[kind])
        elif kind in (list, tuple):
            self._queue += ((f"{path}[{index}]", item) for index, item in enumerate(value[:MAX_ITEMS]))
        elif kind in DICTS:
            for key, item in itertools.islice(value.items(), MAX_ITEMS):
                if name := name_of_key(key):
                    (self._queue if type(key) in SCALARS else self._deferred).append((f"{path}[{name}]", item))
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
        self._words_by_function.setdefault(cls.__name__, set()).update(_words_of_constructor(cls))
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
        self._words_by_function.setdefault(function.__name__, set()).update(words, code.co_freevars)
        self._add_names(self._globals(function.__globals__), words)
        attributes = self._scope(label, "function attribute", vars(function), vars(function).__setitem__)
        self._add_names(attributes, attributes.known)
        for name, cell in zip(code.co_freevars, function.__closure__ or (), strict=True):
            if id(cell) not in self.labels and name != "__class__":
                self._label(f"the cell of {label}.{name}", cell)
                if name == "__classdict__":  # Python 3.14 keeps a class's own namespace there for its annotations
                    continue
                write = functools.partial(setattr, cell, "cell_contents")
                self._add(Variable(f"{label}.{name}", "variable", functools.partial(contents, cell), write))
        for name in ("__defaults__", "__kwdefaults__"):
            defaults = getattr(function, name) or ()
            if not SCALARS.issuperset(map(type, defaults.values() if isinstance(defaults, dict) else defaults)):
                read = functools.partial(getattr, function, name)
                write = functools.partial(setattr, function, name)
                self._add(Variable(f"{label}.{name}", "default argument in", read, write))

    def _label(self, wanted: str, value: object) -> str:
        numbered = (f"{wanted}#{number}" for number in itertools.count(2))
        label = next(each for each in itertools.chain([wanted], numbered) if each not in self.objects)
        self.objects[label] = value
        self.labels[id(value)] = label
        return label

    def _globals(self, names: dict[str, Any]) -> Scope:
        if id(names) in self.labels:
            return self._scopes[self.labels[id(names)]]
        label = self._label(str(names.get("__name__")), names)
        return self._scope(label, "global", names, functools.partial(operator.setitem, names))

    def _scope(self, label: str, kind: str, names: Mapping[str, Any], assign: Callable[[str, Any], object]) -> Scope:
        scope = self._scopes[label] = Scope(label, kind, names, assign, set(names))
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
            self._add(Variable(label, scope.kind, read, functools.partial(scope.assign, name)))
        return self.variables[label]

    def _add(self, variable: Variable) -> None:
        self.variables[variable.label] = variable
        self._queue.append((variable.label, variable.read()))


def name_of_key(key: Any) -> str:
    """Name the key of a dict alike in each version of the code, or return ""."""
    if type(key) in SCALARS:
        return repr(key)
    if issubclass(type(key), enum.Enum):
        return f"{type(key).__qualname__}.{key._name_}" if key._name_ else ""
    if issubclass(type(key), type):
        return str(key.__qualname__)
    parts = list(map(name_of_key, key)) if type(key) is tuple else [""]
    return ", ".join(parts) + "," if all(parts) else ""


def _is_variable(scope: Scope, name: str) -> bool:
    value = scope.names.get(name)
    if issubclass(type(value), ModuleType) and name in scope.known:
        return False
    return is_attribute(name, value if scope.kind == "class attribute" else None)


def _words_of_constructor(cls: type) -> set[str]:
    constructor = vars(cls).get("__init__")
    return names_in(constructor.__code__) - {"__init__"} if isinstance(constructor, FunctionType) else set()
