"""Prepares a module's decorated class in its actor's process.

Such a class travels by value, since its name stands for the decorated one. Its ordinary methods go by name, and have
the globals of the imported module. Pickle finds no name for the others, such as `__init__` and properties, so those are
*copied*, with the caller's values of the globals that they use.

The two sets of globals stay apart, because programs rely on each. The constructor sees what the driver has set, a
method may use a lock that no pickle could have, and a connection in the copies does not travel with the module's tasks.
"""

from __future__ import annotations

import dis
import functools
import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable
from types import CellType, CodeType, FunctionType
from typing import Any

from raygo._calls._own_code import ABSENT, WRAPPED, contents, is_own, uses, with_inner
from raygo._objects._reducers import names_in

_CONTAINERS = (dict, defaultdict, Counter, OrderedDict, list, set, deque)
_CONSTRUCTORS = ("__new__", "__init__", "__post_init__")


def allow_super(copy: type, original: type) -> None:
    """Have the ordinary methods call `super()` for the copy of their class. The module's would refuse its instances."""
    functions = _functions_of(copy)
    new = {each: _with_class(each, copy) for each in functions if _calls_super_for(each, original)}
    for cell in (cell for each in functions for cell in each.__closure__ or ()):  # of decorators
        inner = contents(cell)
        if type(inner) is FunctionType and inner in new:
            cell.cell_contents = new[inner]
    for name, member in list(vars(copy).items()):
        if type(member) is FunctionType and (method := new.get(member)):
            type.__setattr__(copy, name, method)
            if vars(original).get(name) is member:
                type.__setattr__(original, name, method)  # A pickle of the copy then still finds it by name.


def _calls_super_for(function: FunctionType, cls: type) -> bool:
    cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
    return "__class__" in cells and contents(cells["__class__"]) is cls and "super" in names_in(function.__code__)


def _with_class(function: FunctionType, cls: type) -> FunctionType:
    cells = zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)
    closure = tuple(CellType(cls) if name == "__class__" else cell for name, cell in cells)
    new = FunctionType(function.__code__, function.__globals__, None, function.__defaults__, closure)
    new.__kwdefaults__ = function.__kwdefaults__
    for name in (*functools.WRAPPER_ASSIGNMENTS, "__dict__"):
        setattr(new, name, getattr(function, name))
    return new


def watch_globals(cls: type, module: str) -> Callable[[], None]:
    """Return what warns, after the constructor, where one kind of method misses what the other does to a global."""
    functions = [each for each in _functions_of(cls) if each.__globals__.get("__name__") == module]
    named = [each for each in functions if each.__globals__ is vars(sys.modules[module])]
    copied = [each for each in functions if each.__globals__ is not vars(sys.modules[module])]
    copies = copied[0].__globals__ if copied and is_own(module) else {}
    first = {name: (value, _length(value)) for name, value in copies.items()}

    def warn() -> None:
        if copies and named:
            later = [each for each in copied if each.__name__ not in _CONSTRUCTORS]
            _warn(cls, named, _changed(copies, first) | _assigned_by(later))
            _warn(cls, later, _assigned_by(named) if later else set())

    return warn


def _functions_of(cls: type) -> list[FunctionType]:
    """List the functions of a class and its bases, with those inside decorators."""
    found: dict[int, FunctionType] = {}
    pending = [member for base in cls.__mro__ for member in vars(base).values()]
    for value in pending:
        pending += [getattr(value, name) for name in WRAPPED.get(type(value), ())]
        if type(value) is FunctionType and id(value) not in found:
            found[id(value)] = value
            pending += map(contents, value.__closure__ or ())
    return list(found.values())


def _length(value: Any) -> int | None:
    return len(value) if type(value) in _CONTAINERS else None


def _changed(copies: dict[str, Any], first: dict[str, tuple[Any, int | None]]) -> set[str]:
    changed = set()
    for name, value in copies.copy().items():
        first_value, first_length = first.get(name, (ABSENT, None))
        if value is not first_value or _length(value) != first_length:
            changed.add(name)
    return changed


def _assigned_by(functions: list[FunctionType]) -> set[str]:
    return {name for each in functions if _assigns_global(each.__code__) for name in uses(each.__code__).assigned}


def _assigns_global(code: CodeType) -> bool:
    """This is much faster than `uses`, for which every actor's start would wait."""
    return any(dis.opmap["STORE_GLOBAL"] in each.co_code[::2] for each in with_inner(code))


def _reads(code: CodeType, name: str) -> bool:
    return name in names_in(code) and name in uses(code).read


def _warn(cls: type, readers: list[FunctionType], changed: set[str]) -> None:
    for name in sorted(changed):
        reader = next((each for each in readers if _reads(each.__code__, name)), None)
        if reader:
            print(
                f"raygo: warning: {reader.__qualname__} does not see another method's change to the global {name}, "
                "because special methods of a module's decorated class get copies of the globals. Keep it in a field "
                f"of self, or leave the decorator out and start the actor with ray.remote({cls.__name__}).remote()",
                file=sys.stderr,
            )
