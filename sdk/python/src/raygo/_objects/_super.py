"""Lets a method that is sent by name call `super()` in a class that travels by value, as after `@ray.remote`.

The method of that name belongs to the module's class, and would refuse the instances of the copy. So the receiver makes
one that has the module's code and globals, and the copy as its class.
"""

from __future__ import annotations

import contextvars
import functools
import importlib
import inspect
import weakref
from types import CellType, FunctionType
from typing import Any

# What `method_for` has returned. These are sent on in the same way, although their names stand for others.
made: weakref.WeakSet[FunctionType] = weakref.WeakSet()
# This is False while a class is pickled for an actor of 0.6.0, whose raygo lacks this module.
is_available = contextvars.ContextVar("raygo_super_is_available", default=True)


def class_of(function: FunctionType) -> type | None:
    """Return the class for which a method, or the one inside its decorators, calls `super()`."""
    inner = inspect.unwrap(function, stop=lambda each: type(each) is not FunctionType)
    if type(inner) is not FunctionType or "__class__" not in inner.__code__.co_freevars:
        return None
    cls: type = (inner.__closure__ or ())[inner.__code__.co_freevars.index("__class__")].cell_contents
    return cls


def method_for(name: str, cls: type) -> FunctionType:
    """Return the method of a name such as "module:Class.method", for a copy of its class."""
    module, _, path = name.rpartition(":")
    function: Any = functools.reduce(getattr, path.split("."), importlib.import_module(module))
    method = _for_copy(function, cls)
    made.add(method)
    return method


def _for_copy(function: FunctionType, cls: type) -> FunctionType:
    inner = vars(function).get("__wrapped__")
    if inner is None:
        return _with_captured(function, class_of(function), cls)
    method = _for_copy(inner, cls)
    wrapper = _with_captured(function, inner, method)
    vars(wrapper)["__wrapped__"] = method
    return wrapper


def _with_captured(function: FunctionType, old: Any, new: Any) -> FunctionType:
    """Copy a function, with another value in those variables of its closure that have `old`."""
    itself = CellType()  # A wrapper may name itself, as in `wrapper.calls += 1`.
    cells = (CellType(new) if _holds(cell, old) else cell for cell in function.__closure__ or ())
    closure = tuple(itself if _holds(cell, function) else cell for cell in cells)
    copy = FunctionType(function.__code__, function.__globals__, None, function.__defaults__, closure)
    copy.__kwdefaults__ = function.__kwdefaults__
    functools.update_wrapper(copy, function)
    del vars(copy)["__wrapped__"]
    itself.cell_contents = copy
    return copy


def _holds(cell: CellType, value: Any) -> bool:
    try:
        return cell.cell_contents is value
    except ValueError:  # The variable is not set.
        return False
