"""Lets the ordinary methods of a module's decorated class see what its constructor does to globals.

Such a class travels by value, since its name stands for the decorated one. Its ordinary methods go by name, and have
the globals of the imported module. Pickle finds no name for the others, such as `__init__` and properties, so those are
*copied*, with the caller's values of the globals that they use. Programs rely on both: the constructor sees what the
driver has set, and a method may use a lock that no pickle could have. So neither side may lose a value that it has.
"""

from __future__ import annotations

import dis
import sys
from types import CodeType, FunctionType
from typing import Any

from raygo._calls._own_code import ABSENT, WRAPPED, contents, is_own, uses, with_inner
from raygo._objects._reducers import names_in
from raygo._objects._values import SCALARS


class Globals:
    """The two sets of globals of one class, in its actor's process. This is made before the instance."""

    def __init__(self, cls: type) -> None:
        self._module = module = vars(sys.modules[cls.__module__])
        functions = [each for each in _functions_of(cls) if each.__globals__.get("__name__") == cls.__module__]
        self._named = [each for each in functions if each.__globals__ is module]
        copied = [each for each in functions if each.__globals__ is not module]
        self._copies = copied[0].__globals__ if copied else {}
        self._share_blank_containers()
        self._first_copies, self._first_in_module = self._copies.copy(), module.copy()
        if is_own(cls.__module__):
            _warn_of_assignments(cls, copied, self._named)

    def publish(self) -> None:
        """Give the module what the constructor has assigned, unless a method that it called has assigned that too."""
        for name, value in self._copies.copy().items():
            is_assigned = value is not self._first_copies.get(name, ABSENT)
            is_as_imported = self._module.get(name, ABSENT) is self._first_in_module.get(name, ABSENT)
            if is_assigned and is_as_imported and self._is_needed(name):
                self._module[name] = value

    def _share_blank_containers(self) -> None:
        """Drop the copy of a container such as `CACHE = {}`, unless a default argument or the like has it too."""
        copies, alone = self._copies, {"": [None]}
        for name in copies.keys() & self._module.keys():
            own = self._module[name]
            is_equal = _is_blank(own) and _is_blank(copies[name]) and own == copies[name]
            if is_equal and sys.getrefcount(copies[name]) == sys.getrefcount(alone[""]) and self._is_needed(name):
                copies[name] = own

    def _is_needed(self, name: str) -> bool:
        """Say whether an ordinary method reads a global. Others stay out of the module, whose tasks would send them."""
        codes = (each.__code__ for each in self._named if name in names_in(each.__code__))
        return any(chain[0] == name for code in codes for chain in uses(code).chains)


def _is_blank(value: Any) -> bool:
    """Say whether it is a plain container with no items but None, zeros and empty texts."""
    if type(value) not in (dict, list, set):
        return False
    return all(type(item) in SCALARS and not item for item in (value.values() if type(value) is dict else value))


def _functions_of(cls: type) -> list[FunctionType]:
    """List the functions of a class, with those inside decorators."""
    found: dict[int, FunctionType] = {}
    pending = list(vars(cls).values())
    for value in pending:
        pending += [getattr(value, name) for name in WRAPPED.get(type(value), ())]
        if type(value) is FunctionType and id(value) not in found:
            found[id(value)] = value
            pending += map(contents, value.__closure__ or ())
    return list(found.values())


def _warn_of_assignments(cls: type, copied: list[FunctionType], named: list[FunctionType]) -> None:
    """Warn of each global that one kind of method assigns after the constructor, and that the other kind uses."""
    later = [each for each in copied if each.__name__ not in ("__new__", "__init__", "__post_init__")]
    for writers, readers in (later, named), (named, later):
        codes = [each.__code__ for each in writers if readers and _assigns_global(each.__code__)]
        for name in sorted({name for code in codes for name in uses(code).assigned}):
            if reader := next((each for each in readers if name in uses(each.__code__).globals), None):
                print(
                    f"raygo: warning: {cls.__name__}.{reader.__name__} does not see what another method assigns to the "
                    f"global {name}, since special methods and properties have copies of the globals. "
                    "Keep it in a field of self",
                    file=sys.stderr,
                )


def _assigns_global(code: CodeType) -> bool:
    """This is much faster than `uses`, for which every actor's start would wait."""
    return any(dis.opmap["STORE_GLOBAL"] in each.co_code[::2] for each in with_inner(code))
