"""Gives all methods of a module's decorated class the same globals, in its actor's process.

Such a class travels by value, since its name stands for the decorated one. Its ordinary methods go by name, and have
the globals of the imported module. Pickle finds no name for the others, such as `__init__` and properties, so those are
*copied*, with the caller's values of the globals that they use. Programs rely on both: the constructor sees what the
driver has set, and a method may use a lock that no pickle could have. So the two are joined only where they overlap.
"""

from __future__ import annotations

import dis
import functools
import sys
from collections.abc import Container, Iterable
from types import CodeType, FunctionType
from typing import Any

from raygo._calls._own_code import WRAPPED, contents, is_own, uses, with_inner
from raygo._objects._reducers import CACHED, names_in
from raygo._objects._super import remade
from raygo._objects._values import SCALARS


def join(cls: type) -> None:
    """Join the copy of a class with its module."""
    module = vars(sys.modules[cls.__module__])
    functions = [each for each in _functions_in(vars(cls).values()) if _is_of(each, module)]
    named = [each for each in functions if each.__globals__ is module]
    copied = [each for each in functions if each.__globals__ is not module]
    if not named or not copied:
        return
    copies = copied[0].__globals__
    assigned = {name for each in functions if _assigns_global(each.__code__) for name in uses(each.__code__).assigned}
    # This must not depend on values: the labels of a checkpoint's globals are the same in each incarnation.
    if _used(named, _used(copied, assigned)):
        moving = [each for each in copied if _used([each], assigned)]
        _send_to_module(cls, _used(moving, set(copies)), copies, named)
        _move(cls, moving, module)
    apart = {name for name in copies.keys() & module.keys() if copies[name] is not module[name]}
    for name in sorted(_used(named, apart)):
        is_same = _is_same(cls, copies[name], module[name])
        if is_same:
            copies[name] = module[name]
        elif is_same is False:
            _warn(cls, name, "Special methods such as __init__ use the caller's value, and ordinary ones the actor's")


def _send_to_module(cls: type, names: set[str], copies: dict[str, Any], named: list[FunctionType]) -> None:
    """Leave one value for each of some globals. The caller's replaces none that an ordinary method reads."""
    module = vars(sys.modules[cls.__module__])
    for name in sorted(names):
        if name not in module:
            module[name] = copies[name]
        elif _is_same(cls, copies[name], module[name]) is False:
            readers = (each.__code__ for each in named if name in names_in(each.__code__))
            if any(chain[0] == name for code in readers for chain in uses(code).chains):
                _warn(cls, name, "All methods use the actor's value")
            else:
                module[name] = copies[name]
        copies[name] = module[name]


def _warn(cls: type, name: str, outcome: str) -> None:
    if is_own(cls.__module__):
        print(
            f"raygo: warning: the global {cls.__module__}.{name} differs between the actor {cls.__name__} and its "
            f"caller. {outcome}. To use the caller's everywhere, pass it to the constructor",
            file=sys.stderr,
        )


def _functions_in(members: Iterable[Any]) -> list[FunctionType]:
    """List the functions of some members, with those inside decorators."""
    found: dict[int, FunctionType] = {}
    pending = list(members)
    for value in pending:
        pending += [getattr(value, name) for name in WRAPPED.get(type(value), ())]
        if type(value) is FunctionType and id(value) not in found:
            found[id(value)] = value
            pending += map(contents, value.__closure__ or ())
    return list(found.values())


def _is_of(function: FunctionType, module: dict[str, Any]) -> bool:
    return bool(function.__globals__.get("__name__") == module["__name__"])


def _assigns_global(code: CodeType) -> bool:
    """This is much faster than `uses`, for which every actor's start would wait."""
    return any(dis.opmap["STORE_GLOBAL"] in each.co_code[::2] for each in with_inner(code))


def _used(functions: list[FunctionType], names: set[str]) -> set[str]:
    """Return those of some globals that the functions read or assign."""
    codes = [each.__code__ for each in functions if names & names_in(each.__code__)]
    return names & {name for code in codes for name in uses(code).globals}


def _is_same(cls: type, copy: Any, own: Any) -> bool | None:
    """Say whether a copy has the content of the module's own value. Return None if both are large or opaque."""
    if copy is own or (type(copy) is type(own) and type(copy) in SCALARS):
        return copy is own or copy == own or repr(copy) == repr(own)  # The texts are for NaN.
    from raygo._calls import _class_data  # other actors start faster without it

    # A remote function or class is opaque, since its digest would not cover the globals that it has brought.
    packages = {"numpy", *(str(each.__module__).partition(".")[0] for each in (cls, type(copy)))} - {"raygo"}
    digests = [_class_data.digest(each) if _class_data.small_parts(each, packages) else b"" for each in (copy, own)]
    return digests[0] == digests[1] if any(digests) else None


def _move(cls: type, functions: list[FunctionType], module: dict[str, Any]) -> None:
    """Give some functions of a class the module's globals."""
    new = {each: remade(each, module, each.__closure__) for each in functions}
    for function in _functions_in(vars(cls).values()):
        for cell in function.__closure__ or ():
            if _leads_to(contents(cell), new):
                cell.cell_contents = _replaced(cell.cell_contents, new)
        if "__wrapped__" in vars(function):
            vars(new.get(function, function))["__wrapped__"] = _replaced(vars(function)["__wrapped__"], new)
    for name, member in list(vars(cls).items()):
        if _leads_to(member, new):
            type.__setattr__(cls, name, _replaced(member, new))


def _leads_to(value: Any, functions: Container[FunctionType]) -> bool:
    return any(each in functions for each in _functions_in([value]))


def _replaced(value: Any, new: dict[FunctionType, FunctionType]) -> Any:
    """Return the new function for an old one, or a wrapper of Python's that has the new one inside."""
    kind = type(value)
    if kind in (property, classmethod, staticmethod):
        return kind(*(_replaced(getattr(value, name), new) for name in WRAPPED[kind]))
    if kind is CACHED and _leads_to(value, new):
        return functools.lru_cache(**value.cache_parameters())(_replaced(value.__wrapped__, new))
    if kind in (functools.cached_property, functools.partialmethod):
        value.func = _replaced(value.func, new)
    return new.get(value, value) if kind is FunctionType else value
