"""Tells whether a call has changed something that outlasts it, such as a global, a class attribute or a closure.

It compares two looks at the objects that the user's modules, classes and functions hold. A look runs none of their
code. It keeps no reference to them, not even a weak one, which would forbid an array's `resize`. Nor does it read
native memory: an array's may have been unmapped.
"""

from __future__ import annotations

import collections
import enum
import functools
import gc
import itertools
import operator
import sys
import threading
from collections.abc import Iterable
from types import CodeType, FunctionType, ModuleType, NoneType
from typing import Any

from cloudpickle import cloudpickle

from raygo._calls import _own_code
from raygo._calls._fingerprint import SERVICES
from raygo._env import _search
from raygo._objects._reducers import CACHED
from raygo._objects._values import SCALARS
from raygo._protocol import _dicts

# A look goes by breadth through the user's own objects, then the insides of libraries' objects, and then the later
# items of containers. These bound the values that it reads in each of the three.
_MAX_OWN, _MAX_IN_LIBRARIES, _MAX_LATER = 50_000, 10_000, 10_000
_FIRST_ITEMS, _MAX_ITEMS = 16, 1024  # of a container
_LOG = 8  # items. A list or a set that grows further is taken for a log.
# The objects of these packages change as they are used.
_KEEP_NO_CONTENT = SERVICES | {"pathlib", "raygo"}
_SEQUENCES: tuple[Any, ...] = (list, tuple, collections.deque, set)
_BY_VALUE = frozenset((int, float, str, bytes))
_OF_LOOKUPS = ("_cache", "_item_cache")  # the attributes that an object of pandas fills when it is read


class Change(enum.IntEnum):
    """How much two looks differ."""

    NONE = 0
    AMOUNT = 1  # only as with a counter or a log: in a number that keeps its sign, or in the length of a long list
    CONTENT = 2


class Memory:
    """What some objects hold now, at any depth."""

    def __init__(self, roots: list[Any], is_importing: bool = False) -> None:
        """While a function is being imported, a further global or module is no change."""
        self._roots, self._is_importing = roots, is_importing
        self._modules = _own_modules(len(sys.modules))
        look = _Look(roots)
        self._marks, self._cached_codes = look.marks, look.cached_codes

    def has_cache_around(self, codes: set[CodeType]) -> bool:
        """Say whether a `functools.cache` keeps the result of one of these."""
        return not self._cached_codes.isdisjoint(codes)

    @functools.cached_property
    def change(self) -> Change:
        """How what they hold by now differs."""
        if not self._is_importing and _own_modules(len(sys.modules)) != self._modules:
            return Change.CONTENT  # The first look has not seen what a new module held.
        now = _Look(self._roots).marks
        change = Change.NONE
        for holder, before in self._marks.items():
            after = now.get(holder, before)
            if self._is_importing:
                after = after[: len(before)]
            if after == before:
                continue
            if _roughly(after) != _roughly(before):
                return Change.CONTENT
            change = Change.AMOUNT
        return change


def of_user(others: Iterable[Any], is_importing: bool) -> Memory:
    """Look at the user's modules, at the classes that have come from the script, and at `others`."""
    modules = [sys.modules.get(name) for name in _own_modules(len(sys.modules))]
    namespaces = [object.__getattribute__(module, "__dict__") for module in modules if module is not None]
    return Memory([*others, *namespaces, *cloudpickle._DYNAMIC_CLASS_TRACKER_BY_ID.values()], is_importing)


@functools.lru_cache(1)
def _own_modules(_module_count: int) -> list[str]:
    return list(_search.own_modules(sys.modules.copy()))


class _Look:
    def __init__(self, roots: list[Any]) -> None:
        self.marks: dict[int, list[object]] = {}  # for each object's id(), what differs once it holds something else
        self.cached_codes: set[CodeType] = set()
        self._is_own = functools.cache(_own_code.is_own)
        self._values_read = 0
        self._next: list[Any] = []  # the queue that is being visited
        self._in_libraries: list[Any] = []
        self._later: list[Any] = []
        self._visit(list(roots), _MAX_OWN)
        self._visit(self._in_libraries, _MAX_IN_LIBRARIES)
        self._in_libraries = self._later
        self._visit(self._later, _MAX_LATER)

    def _visit(self, queue: list[Any], limit: int) -> None:
        self._next, self._values_read = queue, 0
        for value in queue:
            if self._values_read > limit:
                return
            if id(value) not in self.marks:
                self._values_read += 1
                self.marks[id(value)] = self._open(value)

    def _open(self, value: Any) -> list[object]:
        """Queue what an object holds, and return its marks."""
        kind = type(value)
        if kind is FunctionType:
            is_own = self._is_own(str(value.__globals__.get("__name__")))
            cells = map(_own_code.contents, value.__closure__ or ())
            defaults = [*(value.__defaults__ or ()), *(value.__kwdefaults__ or {}).values()]
            self._next += [value.__globals__] if is_own else []
            return self._hold([*cells, *defaults, *vars(value).values()], is_own)
        if kind is dict and "__builtins__" in value:
            return self._hold(_without_python_s(value), is_own=True)
        if kind is CACHED:
            return self._open_cache(value)
        if issubclass(kind, type):
            own = [base for base in (*value.__mro__, kind) if self._is_own(str(base.__module__))]
            self._next += own
            members = _without_python_s(vars(value)) if own and own[0] is value else []
            return [len(members), *self._hold(members, is_own=True)]
        if kind in _own_code.WRAPPED:
            self._next += gc.get_referents(value)  # its function, with a method's object or a partial's arguments
            return []
        if issubclass(kind, threading.local):
            return self._hold(gc.get_referents(value), is_own=True)
        module = str(kind.__module__)
        if issubclass(kind, ModuleType) or module.partition(".")[0] in _KEEP_NO_CONTENT:
            return []
        if module.startswith("pandas") and kind.__name__ == "BlockManager":  # the native part of a DataFrame
            return _marks(value.axes)
        marks = self._open_container(value)
        if kind not in _dicts.DICTS and kind not in _SEQUENCES:
            self._next.append(kind)
            ignored = _OF_LOOKUPS if module.partition(".")[0] == "pandas" else ()
            fields = [field for name, field in _own_code.fields_of(value).items() if name not in ignored]
            marks += [len(fields), *self._hold(fields, self._is_own(module))]
        return marks

    def _open_container(self, value: Any) -> list[object]:
        table = _dicts.base_of(value)
        if table:
            items = list(itertools.islice(table.values(value), _MAX_ITEMS))
            # A new value may have the address of the one that it replaces, and then only its key differs.
            keys = [hash(key) for key in itertools.islice(table.keys(value), _FIRST_ITEMS) if type(key) in _BY_VALUE]
            marks = [table.__len__(value), *keys, *_marks(items)]
        else:
            base = next((base for base in _SEQUENCES if issubclass(type(value), base)), None)
            if base is None:
                return []
            items = list(itertools.islice(base.__iter__(value), _MAX_ITEMS))
            free_slots = operator.countOf(map(type, items), NoneType)
            length = base.__len__(value)
            marks = [(min(length, _LOG), length), free_slots, *_marks([] if base is set else items[:_LOG])]
        self._values_read += len(items)
        self._next += _holders(items[:_FIRST_ITEMS])
        self._later += _holders(items[_FIRST_ITEMS:])
        return marks

    def _open_cache(self, cache: Any) -> list[object]:
        """A cache that keeps growing says nothing of files, unless it is around the code that reads them."""
        function = cache.__wrapped__
        results = _results_in(cache) if cache.cache_info().currsize <= _MAX_ITEMS else []
        self._next += [function, *results[:_FIRST_ITEMS]]
        if type(function) is not FunctionType:
            return [cache.cache_info().currsize, *_marks(results)]
        self.cached_codes.add(function.__code__)
        return []

    def _hold(self, values: list[Any], is_own: bool) -> list[object]:
        self._values_read += len(values)
        (self._next if is_own else self._in_libraries).extend(_holders(values))
        return _marks(values)


def _holders(values: list[Any]) -> list[Any]:
    return [value for value in values if type(value) not in SCALARS]


def _marks(values: list[Any]) -> list[object]:
    """The mark of an amount is a tuple, which begins with its rough value."""
    return [id(value) if type(value) not in _BY_VALUE else _mark_of_scalar(value) for value in values]


def _mark_of_scalar(value: Any) -> object:
    """A new value may have the address of the one that it replaces, or equal that."""
    if type(value) in (str, bytes):
        return id(value) ^ hash(value)
    return (value > 0) - (value < 0), value, id(value)


def _roughly(marks: list[object]) -> list[object]:
    return [mark[0] if isinstance(mark, tuple) else mark for mark in marks]


def _without_python_s(namespace: Any) -> list[Any]:
    """List the values of a module or a class, apart from those that Python or an import may add at any time."""
    members = namespace.copy().items()
    return [value for name, value in members if str(name)[-2:] != "__" and type(value) is not ModuleType]


def _results_in(cache: Any) -> list[Any]:
    """A bounded cache refers to its keys and results, and then to its function. An unbounded one has them in a dict."""
    held = gc.get_referents(cache)
    at = next((index for index, value in enumerate(held) if value is cache.__wrapped__), len(held))
    if cache.cache_info().maxsize is not None:
        return held[:at]
    return [value for table in held[at + 1 : at + 2] if type(table) is dict for value in list(table.values())]
