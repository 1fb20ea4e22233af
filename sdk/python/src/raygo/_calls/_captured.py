"""Gives each `remote()` its own copy of the variables that its function has captured.

A worker unpickles a function once, and knows it by the digest of its pickle. Two closures of one factory can have equal
pickles, so a *tag* follows the pickle. It travels with a remote function, whose calls then share one copy at a worker
whoever makes them.
"""

from __future__ import annotations

import contextlib
import dis
import functools
import itertools
import os
from collections.abc import Callable
from types import BuiltinFunctionType, CodeType, FunctionType, ModuleType
from typing import Any

import cloudpickle

from raygo._objects import _class_names, _reducers, _repeatable

_MAX_DEFINITIONS = 4096  # Further ones get a tag.
_MAX_HELPERS = 16  # functions that `may_change` looks into
_ASSIGNING = frozenset(
    dis.opmap[f"{verb}_{what}"] for verb in ("STORE", "DELETE") for what in ("GLOBAL", "DEREF", "ATTR")
)
_REFLECTING = frozenset({"globals", "vars", "setattr", "exec", "__dict__", "__globals__"})
_NAMED = (FunctionType, BuiltinFunctionType, type)

_definitions: set[tuple[str, str]] = set()  # the top-level functions that have got the empty tag, with their modules
_numbers = itertools.count(1)


def new_tag(function: Callable[..., Any]) -> str:
    """Return the tag for a `remote()`.

    A memoized call that refers to the remote function is recognized by its bytes. So a program's tags are alike in each
    run, and that of a top-level definition is empty in each process that imports it.
    """
    if _reducers.has_name(function):
        return ""
    is_task = _class_names.is_worker and not _repeatable.is_submitted()
    if type(function) is FunctionType and "<locals>" not in function.__qualname__:
        definition = function.__module__, function.__qualname__
        is_new = definition not in _definitions and len(_definitions) < _MAX_DEFINITIONS
        if is_new and not (is_task and function.__module__ == "__main__"):
            _definitions.add(definition)
            return ""
    return f"{of_process() if is_task else ''}#{next(_numbers)}"


def of_process() -> str:
    """Return a text that no other process has."""
    return _random_text(os.getpid())


@functools.cache
def _random_text(_pid: int) -> str:
    return os.urandom(8).hex()


def may_change(function: Callable[..., Any]) -> bool:
    """Say whether a call could change a function's copy. If not, equal functions can share one, which is faster."""
    copied: list[Any] = [function]
    for each in copied:
        if type(each) is not FunctionType or vars(each) or _assigns(each.__code__) or len(copied) > _MAX_HELPERS:
            return True
        values = *variables(each).values(), *(each.__defaults__ or ()), *(each.__kwdefaults__ or {}).values()
        copied += (value for value in values if not _is_fixed(value) and not any(value is seen for seen in copied))
    return False


def variables(function: FunctionType) -> dict[str, Any]:
    """Return the globals and the variables of its closure that a function reads."""
    names = cloudpickle.cloudpickle._extract_code_globals(function.__code__)
    found = {name: function.__globals__[name] for name in names if name in function.__globals__}
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        with contextlib.suppress(ValueError):  # it is not set yet
            found[name] = cell.cell_contents
    return found


def _assigns(code: CodeType) -> bool:
    inner = (each for each in code.co_consts if type(each) is CodeType)
    is_plain = _REFLECTING.isdisjoint(code.co_names) and _ASSIGNING.isdisjoint(code.co_code[::2])
    return not is_plain or any(map(_assigns, inner))


def _is_fixed(value: Any) -> bool:
    """Say whether a value cannot change, or is imported and not copied."""
    if type(value) is ModuleType:
        return _reducers.is_imported(value)
    return _reducers.is_constant(value) or (issubclass(type(value), _NAMED) and _reducers.has_name(value))
