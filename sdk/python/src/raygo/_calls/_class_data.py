"""Lists the data that travels with a class of a script: its attributes, and the globals that its methods read.

An actor that is passed an instance gets its own copy of all that, and may change it. An upgrade replaces the class, so
it must tell such changes from edits. For that, each program gives its actors the digests of its own values.
"""

from __future__ import annotations

import dis
import enum
import functools
import gc
import sys
import time
from collections import deque
from collections.abc import Container, Iterator, Mapping
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Any

from raygo._calls._fingerprint import IncomparableError, Walk
from raygo._calls._own_code import WRAPPED, contents, is_attribute
from raygo._objects._reducers import full_name, names_in

# A value gets a digest in advance only if it is small, and made by the script or these modules. An upgrade needs any
# other to be equal.
_MAX_DIGESTS, _MAX_BYTES = 1024, 64 << 10
_PLAIN = frozenset("__main__ builtins collections dataclasses datetime decimal fractions itertools pathlib re".split())
_MUTABLE = (list, dict, set, deque, Iterator)
IN_FUNCTIONS = "(in functions)"  # the label of `in_functions`
_CODE = (type, FunctionType, ModuleType, enum.Enum)


def places(cls: type, members: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any], str]]:
    """List the data of a class with these members. Each has a label, and the mapping and the name that hold it."""
    if not issubclass(cls, enum.Enum):
        for name, value in list(members.items()):  # Another thread that pickles the class adds a member.
            if is_attribute(name, value):
                yield f"{full_name(cls)}.{name}", members, name
    for function in _functions(cls, members):
        scope = function.__globals__
        for name in sorted(names_in(function.__code__) & scope.keys()):
            if not _is_code(scope[name]) and not name.endswith("__"):
                yield name, scope, name


def in_functions(cls: type, members: Mapping[str, Any]) -> list[Any]:
    """List what the functions of a class keep that may change, and that has no name by which new code could take it."""
    found: list[Any] = []
    for function in _functions(cls, members):
        code, scope = function.__code__, function.__globals__
        rebound = {step.argval for step in _stores(code)}
        cells = dict(zip(code.co_freevars, map(contents, function.__closure__ or ()), strict=True))
        defaults = [*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()]
        found += [value for value in (*cells.values(), *defaults) if _may_change(value, cls.__module__)]
        found += [cells[name] for name in sorted(rebound & cells.keys())]
        found += [scope[name] for name in sorted(rebound & scope.keys()) if _is_code(scope[name])]
        found += [value for name, value in vars(function).items() if not name.endswith("__") and not callable(value)]
    return found


@functools.lru_cache(1024)
def _stores(code: CodeType) -> list[dis.Instruction]:
    return [step for step in dis.get_instructions(code) if step.opname in ("STORE_GLOBAL", "STORE_DEREF")]


def _may_change(value: Any, module: str) -> bool:
    return isinstance(value, _MUTABLE) or (type(value).__module__ == module and not issubclass(type(value), _CODE))


def _is_code(value: Any) -> bool:
    return issubclass(type(value), (type, FunctionType, ModuleType, *WRAPPED))


def _functions(cls: type, members: Mapping[str, Any]) -> Iterator[FunctionType]:
    """List the functions of a class's module that its members lead to, in the same order for each copy of the class."""
    pending, seen = [value for _, value in sorted(dict(members).items())], set()
    for value in pending:
        if id(value) in seen:
            continue
        seen.add(id(value))
        pending += [getattr(value, name) for name in WRAPPED.get(type(value), ())]
        if type(value) is not FunctionType:
            pending += [part for part in small_parts(value) if type(part) is FunctionType or type(part) in WRAPPED]
            continue
        pending += [vars(value).get("__wrapped__"), *(value.__closure__ or ()), *(value.__defaults__ or ())]
        scope = value.__globals__
        if scope.get("__name__") == cls.__module__:
            pending += [scope[name] for name in sorted(names_in(value.__code__) & scope.keys())]
            yield value


def small_parts(whole: Any, plain: Container[str] = ()) -> list[Any]:
    """List a value and all that is in it, without entering code. Return nothing if it is large, or not plain.

    The objects of the packages in `plain` count as plain too.
    """
    parts, seen, room = [whole], {id(whole)}, _MAX_BYTES
    for part in parts:
        if issubclass(type(part), _CODE):
            continue
        package = str(type(part).__module__).partition(".")[0]
        if package not in _PLAIN and package not in plain and type(part) not in (CellType, *WRAPPED):
            return []
        room -= sys.getsizeof(part)
        if room < 0:
            return []
        inner = {id(each): each for each in gc.get_referents(part) if id(each) not in seen}
        seen.update(inner)
        parts += inner.values()
    return parts


class _Content(Walk):
    def _of_compound(self, value: Any) -> bytes:
        is_raygos = str(type(value).__module__).startswith("raygo")  # a handle or a remote function
        return self._of(repr(value)) if is_raygos else super()._of_compound(value)


def digest(value: Any) -> bytes:
    """Hash a value alike in each process. Return no bytes if that is impossible."""
    try:
        return _Content(lambda ref: ref.binary()).digest(value)[:8]
    except IncomparableError:
        return b""


def of_script() -> dict[str, bytes]:
    """Return the digests of the data of the script's classes, by keys such as "Store:BALANCES"."""
    return _of_script(int(time.monotonic()), len(vars(sys.modules["__main__"])))


@functools.lru_cache(1)
def _of_script(_second: int, _globals: int) -> dict[str, bytes]:
    """The actors that are created in one burst share an answer."""
    digests: dict[str, bytes] = {}
    by_label: dict[str, bytes] = {}
    pending, seen = list(vars(sys.modules["__main__"]).values()), set()
    for cls in pending:
        if not issubclass(type(cls), type) or cls.__module__ != "__main__" or cls in seen:
            continue
        seen.add(cls)
        pending += vars(cls).values()
        kept = in_functions(cls, vars(cls))
        if kept and small_parts(kept):
            digests[f"{full_name(cls)}:{IN_FUNCTIONS}"] = digest(kept)
        for label, scope, name in places(cls, vars(cls)):
            if len(digests) >= _MAX_DIGESTS:
                return digests
            if label not in by_label:
                by_label[label] = digest(scope[name]) if small_parts(scope[name]) else b""
            digests[f"{full_name(cls)}:{label}"] = by_label[label]
    return digests
