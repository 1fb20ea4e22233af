"""Reads and pickles the names that `lazy import` binds, from Python 3.15 on."""

from __future__ import annotations

import contextlib
import gc
import importlib
import sys
import types
from typing import Any

# The type of a name that was imported lazily and is not used yet. It is None in an older Python.
TYPE: type | None = getattr(types, "LazyImportType", None)


def resolve_for(function: types.FunctionType) -> None:
    """Do the lazy imports that a function names, so that it and its modules are sent as after ordinary ones.

    An import that fails stays lazy. The function may never reach it, or its worker may have the module.
    """
    names, words = function.__globals__, _words_of(function.__code__)
    for name in words & names.keys():
        with contextlib.suppress(Exception):
            if type(names[name]) is TYPE:
                names[name] = names[name].resolve()
            if isinstance(names[name], types.ModuleType):
                _import_submodules(names[name].__name__, words)


def _words_of(code: types.CodeType) -> set[str]:
    """Return the names of globals and attributes in some code, and in the code that it defines."""
    inner = [_words_of(constant) for constant in code.co_consts if isinstance(constant, types.CodeType)]
    return set(code.co_names).union(*inner)


def pending_in(package: str, words: set[str] | None = None) -> list[str]:
    """List the modules of a package that are imported on first use, or only those whose names consist of `words`.

    After `lazy import a.b`, the use of `a` leaves `a.b` for later, and no global tells of that. The list also has the
    names of `lazy from`, which may be no modules.
    """
    below = (name for name in list(getattr(sys, "lazy_modules", ())) if name.startswith(f"{package}."))
    return sorted(
        name
        for name in below
        if name not in sys.modules and (words is None or words.issuperset(name[len(package) + 1 :].split(".")))
    )


def _import_submodules(package: str, words: set[str]) -> None:
    for module in pending_in(package, words):
        with contextlib.suppress(ImportError):
            _import_module(module)


def _import_module(name: str) -> types.ModuleType:
    """Import a module without putting it in the place of a namesake, as of `lazy from .clean import clean`."""
    package, _, last = name.rpartition(".")
    if package and type(vars(_import_module(package)).get(last)) is TYPE:
        getattr(sys.modules[package], last)
    return importlib.import_module(name)


def is_hidden(module: types.ModuleType) -> bool:
    """Say whether its package has a namesake in a module's place. Importing it could replace one that is still lazy."""
    package, _, last = module.__name__.rpartition(".")
    return getattr(sys.modules.get(package), "__dict__", {}).get(last, module) is not module


def statement_of(lazy: Any) -> tuple[str, tuple[str, ...]]:
    """Return the module of a lazy import, and the name that it takes from that, if any. No attribute tells them."""
    path = repr(lazy).split("'")[1]
    module, _, last = path.rpartition(".")
    if module and any(type(held) is str and held == last for held in gc.get_referents(lazy)):
        return module, (last,)
    return path, ()


def reduce(lazy: Any) -> tuple[Any, ...]:
    """Reduce a lazy import to its statement."""
    module, names = statement_of(lazy)
    if names:
        return _import, (f"lazy from {module} import {names[0]}", names[0])
    return _import, (f"lazy import {module}", module.partition(".")[0])


def _import(statement: str, name: str) -> object:
    names: dict[str, object] = {"__name__": "__main__"}
    exec(statement, names)  # only the statement makes a lazy import
    return names[name]
