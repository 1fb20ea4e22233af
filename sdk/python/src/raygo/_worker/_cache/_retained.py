"""Tells whether the code that opens a file keeps something for later calls, as one that loads a model does.

Those calls depend on the file without opening it. The sign is that something changes which the functions on the stack
can name: a global, a class attribute, a container, a closure, an object or a `functools.cache`.
"""

from __future__ import annotations

import gc
import itertools
import operator
import sys
from types import CodeType, FrameType, FunctionType, ModuleType, NoneType
from typing import Any

from raygo._calls import _own_code
from raygo._calls._fingerprint import SERVICES
from raygo._objects._reducers import CACHED
from raygo._objects._values import SCALARS

_MAX_VALUES = 2000  # of one look. It goes by breadth, so it leaves out what is farthest from the functions.
_MAX_ITEMS = 16  # of a container that are looked at, beside its length
# The objects of these packages change as they are used.
_KEEP_NO_CONTENT = SERVICES | {"pathlib", "raygo"}

IMPORTING = object()  # stands for a task's function while that is being loaded


class Stack:
    """The functions that were running when a file was opened."""

    def __init__(self, frames: list[FrameType], function: object) -> None:
        """`function` is that of the task, which no global need name, or IMPORTING."""
        # The user's module whose import this is, or "". The call's key has the globals that it has made.
        self.importer = ""
        if function is IMPORTING:
            modules = [str(frame.f_globals.get("__name__")) for frame in frames if frame.f_code.co_name == "<module>"]
            self.importer = next(filter(_own_code.is_own, modules), "")
            frames = list(itertools.takewhile(lambda frame: frame.f_code.co_name != "<module>", frames))
        own = [frame for frame in frames if _own_code.is_own(frame.f_globals.get("__name__"))]
        self._scopes = [(frame.f_code, frame.f_globals) for frame in own]
        # The task's own function is left out, since `Use.note_skipped` covers it.
        inner = [(code, scope) for code, scope in self._scopes if code is not getattr(function, "__code__", None)]
        self.readers = {name for code, scope in inner for name in _names_in_key(code, scope)}
        self._codes = {frame.f_code for frame in frames}
        self._names = {name for frame in own for name in frame.f_code.co_names}
        self._function = function
        self._classes = _own_bases([cls for code, scope in self._scopes for cls in _receivers(code, scope)])
        self._is_kept = any(frame.f_code.co_name == "<module>" for frame in own)
        # Of a library's globals only the tables count, such as that of linecache.
        of_libraries = [
            frame.f_globals.get(name)
            for frame in frames
            if frame not in own
            for name in (frame.f_code.co_name, *frame.f_code.co_names)
        ]
        self._tables = [value for value in of_libraries if type(value) in (dict, CACHED)]
        # The `functools.cache`s around the running functions. They tell when they give out what they have kept.
        self.caches: set[Any] = set()
        self._before = self._look()

    def has_retained(self) -> bool:
        """Say whether they have kept something since, other than in `caches`."""
        return self._is_kept or self._look() != self._before

    def _look(self) -> list[object]:
        named = [
            self._function,
            *(scope.get(name) for code, scope in self._scopes for name in (code.co_name, *code.co_names)),
            *self._tables,
        ]
        return self._marks(named) + self._marks([value for cls in self._classes for value in _data_of(cls)])

    def _marks(self, queue: list[Any]) -> list[object]:
        marks: list[object] = []
        seen = set()
        for value in itertools.islice(queue, _MAX_VALUES):
            kind = type(value)
            marks.append(value > 0 if kind in (int, float) else id(value))  # a counter grows, and retains nothing
            if kind in SCALARS or id(value) in seen:
                continue
            seen.add(id(value))
            if issubclass(kind, (dict, list, set)):
                marks.append(_fullness(value))
            elif kind is CACHED and getattr(value.__wrapped__, "__code__", None) in self._codes:
                self.caches.add(value)
            elif kind is CACHED and self._may_be_running(value.__wrapped__):
                marks.append(value.cache_info().misses)
            queue += self._parts(value)
            queue += filter(self._has_running_method, _behind(value))
        return marks

    def _has_running_method(self, value: Any) -> bool:
        return any(code.co_name in vars(base) for base in type(value).__mro__[:-1] for code in self._codes)

    def _may_be_running(self, function: Any) -> bool:
        code: CodeType | None = getattr(function, "__code__", None)
        return code is None or code in self._codes or not _own_code.is_own(function.__globals__.get("__name__"))

    def _parts(self, value: Any) -> list[Any]:
        kind = type(value)
        if issubclass(kind, dict):
            return list(itertools.islice(dict.values(value), _MAX_ITEMS))
        if kind in (list, tuple):
            return list(value[:_MAX_ITEMS])
        if kind in _own_code.WRAPPED:
            return [getattr(value, name) for name in _own_code.WRAPPED[kind]]
        if kind is FunctionType:
            cells = map(_own_code.contents, value.__closure__ or ())
            return [*cells, *(value.__defaults__ or ()), *vars(value).values()] if self._may_be_running(value) else []
        if kind is ModuleType:
            return [vars(value).get(name) for name in self._names] if _own_code.is_own(value.__name__) else []
        if issubclass(kind, type):
            own = [base for base in (*value.__mro__, kind) if _own_code.is_own(base.__module__)]
            return [vars(base)[name] for base in own for name in self._names if name in vars(base)]
        if kind.__name__ == "_local":
            return list(vars(value).values())
        if str(kind.__module__).partition(".")[0] in _KEEP_NO_CONTENT:
            return []
        return [kind, *_own_code.fields_of(value).values()]


def _names_in_key(code: CodeType, scope: dict[str, Any]) -> list[str]:
    """Return the names that a function may have among the parts of a key. A lambda's would stand for many."""
    if code.co_name.startswith("<"):
        return []
    if sys.version_info >= (3, 11):
        names = [code.co_qualname]
    else:
        names = [code.co_name, *(f"{cls.__qualname__}.{code.co_name}" for cls in _receivers(code, scope))]
    return [f"{scope.get('__name__')}.{name}".removeprefix("__main__.") for name in names]


def _receivers(code: CodeType, scope: dict[str, Any]) -> list[type]:
    """Return the classes that a method may reach through `self` or `cls`: its own, and their subclasses.

    Its frame is not asked: before Python 3.13, reading `f_locals` changes what the user's `locals()` has returned.
    """
    if sys.version_info >= (3, 11):
        named: list[Any] = [scope.get(code.co_qualname.partition(".")[0])]
    else:  # A private name is mangled.
        classes = (value for value in list(scope.values()) if issubclass(type(value), type))
        named = [cls for cls in classes if {code.co_name, f"_{cls.__name__}{code.co_name}"} & vars(cls).keys()]
    found = [cls for cls in named if issubclass(type(cls), type) and _own_code.is_own(cls.__module__)]
    for cls in itertools.islice(found, _MAX_VALUES):
        found += type.__subclasses__(cls)
    return found


def _own_bases(classes: list[type]) -> list[type]:
    """List classes with their bases and metaclasses, each once."""
    bases = {id(base): base for cls in classes for base in (*cls.__mro__, type(cls))}
    return [base for base in bases.values() if _own_code.is_own(base.__module__)]


def _data_of(cls: type) -> list[Any]:
    """List the members of a class that may hold something, such as a singleton or a cached method."""
    members = list(vars(cls).items())
    return [value for name, value in members if not name.endswith("__") and type(value) not in (FunctionType, property)]


def _fullness(container: Any) -> tuple[int, int]:
    """Return a container's length and its free slots. A list or a set that keeps growing is a log, and no table."""
    is_table = isinstance(container, dict)
    items = itertools.islice(dict.values(container) if is_table else container, _MAX_VALUES)
    length = len(container) if is_table else min(len(container), _MAX_ITEMS)
    return length, operator.countOf(map(type, items), NoneType)


def _behind(accessor: Any) -> list[Any]:
    """List the objects that a function may have returned, as in `environment().get_template(name)`."""
    if type(accessor) is FunctionType:
        held = [accessor.__globals__.get(name) for name in accessor.__code__.co_names]
    elif type(accessor) is CACHED and accessor.cache_info().currsize <= _MAX_ITEMS:
        held = gc.get_referents(accessor)
    else:
        return []
    items = [item for table in held if type(table) is dict for item in itertools.islice(table.values(), _MAX_ITEMS)]
    return [value for value in (*held, *items) if type(value).__module__ != "builtins"]
