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
from collections.abc import Iterable
from types import CodeType, FunctionType
from typing import Any

from raygo._calls._own_code import ABSENT, WRAPPED, contents, is_own, uses, with_inner
from raygo._objects._reducers import CACHED, names_in
from raygo._objects._super import remade
from raygo._objects._values import SCALARS


def join(cls: type, decorated: Any) -> None:
    """Join the copy of a class with its module. `decorated` is what the module has under the class's name."""
    module = vars(sys.modules[cls.__module__])
    functions = [each for each in _functions_in(vars(cls).values()) if _is_of(each, module)]
    named = [each for each in functions if each.__globals__ is module]
    copied = [each for each in functions if each.__globals__ is not module]
    if not named:
        return
    decorated._ray_template.cls = cls  # for class variables, as in `Counter.made += 1`
    if not copied:
        return
    copies = copied[0].__globals__
    assigned = {name for each in functions if _assigns_global(each.__code__) for name in uses(each.__code__).assigned}
    names = _used(copied, copies.keys() | assigned) - {cls.__name__}
    # This must not depend on values: the labels of a checkpoint's globals are the same in each incarnation.
    if _used(named, names & assigned):
        for name in names & copies.keys():
            if not _is_same(cls, copies[name], module.get(name, ABSENT)):
                module[name] = copies[name]
        _move_members(cls, module)
        return
    for name in sorted(_used(named, {name for name in names if copies.get(name) is not module.get(name)})):
        is_same = _is_same(cls, copies.get(name, ABSENT), module.get(name, ABSENT))
        if is_same:
            copies[name] = module[name]
        elif is_same is not None and is_own(cls.__module__):
            print(
                f"raygo: warning: the global {cls.__module__}.{name} has two values in the actor {cls.__name__}. "
                "Special methods such as __init__ have the caller's, and ordinary ones that of the actor's own import. "
                "Keep it in a field of self",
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
    """Say whether a copy has the content of the module's own value. Return None if it is too large or opaque."""
    if copy is own or type(copy) is not type(own):
        return copy is own
    if type(copy) in SCALARS:
        return bool(copy == own or repr(copy) == repr(own))  # The texts are for NaN.
    from raygo._calls import _class_data  # other actors start faster without it

    packages = {"numpy", *(str(each.__module__).partition(".")[0] for each in (cls, type(copy)))}
    if not (_class_data.small_parts(copy, packages) and _class_data.small_parts(own, packages)):
        return None
    digest = _class_data.digest(copy)
    return digest == _class_data.digest(own) if digest else None


def _move_members(cls: type, module: dict[str, Any]) -> None:
    moved: dict[FunctionType, FunctionType] = {}
    for name, member in list(vars(cls).items()):
        if any(_is_of(each, module) and each.__globals__ is not module for each in _functions_in([member])):
            type.__setattr__(cls, name, _moved(member, module, moved))


def _moved(value: Any, module: dict[str, Any], moved: dict[FunctionType, FunctionType]) -> Any:
    """Return a member whose copied functions have the module's globals. `moved` has those that are done."""
    kind = type(value)
    if kind in (property, classmethod, staticmethod):
        return kind(*(_moved(getattr(value, name), module, moved) for name in WRAPPED[kind]))
    if kind is CACHED:
        inner = _moved(value.__wrapped__, module, moved)
        return value if inner is value.__wrapped__ else functools.lru_cache(**value.cache_parameters())(inner)
    if kind in (functools.cached_property, functools.partialmethod):
        value.func = _moved(value.func, module, moved)
    if kind is not FunctionType or value.__globals__ is module:
        return value
    if value not in moved:
        moved[value] = remade(value, module, value.__closure__) if _is_of(value, module) else value
        for cell in value.__closure__ or ():
            if contents(cell) is not ABSENT:
                cell.cell_contents = _moved(cell.cell_contents, module, moved)
        if "__wrapped__" in vars(value):
            vars(moved[value])["__wrapped__"] = _moved(value.__wrapped__, module, moved)
    return moved[value]
