"""What the pickle of a checkpoint calls when it is loaded."""

from __future__ import annotations

import functools
import importlib
import operator
import pkgutil
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable
from types import CellType
from typing import Any, NamedTuple

from raygo._worker._state._code import Code

# These are set while a checkpoint is loaded.
code: Code = NotImplemented
arrays: list[Any] = []
loads: Callable[[Any, Any], Any] = NotImplemented  # takes a pickle with its manifest, and its buffers
upgrade: Any = None  # an `Upgrade`, or None if this code has saved the checkpoint

# What was found in the running code although the pickle has a copy, by id(). It must not get the copy's content.
spared: dict[int, Any] = {}


class Parts(NamedTuple):
    """A checkpoint that needs more than one pickle. Any other is the pickle of the instance."""

    pickled: Any  # the instance
    buffers: list[Any]  # of that pickle
    arrays: list[Any]  # to which it refers by `array`
    settings: dict[str, bytes]  # see `Settings.changed`


def last(*values: Any) -> Any:
    """Return the last value. The others were loaded for their effects."""
    return values[-1]


def assign(label: str, value: Any) -> None:
    """Set a variable of the code."""
    if upgrade:
        upgrade.assign(label, value)
    elif not code.assign(label, value):
        raise LookupError(f"the saved variable {label} has no place in the code")


def own_class() -> type:
    """Return the actor's class."""
    return code.cls


def loaded(label: str) -> Any:
    """Return a class, a function or a cell that came with the actor's class."""
    return upgrade.find(label) if upgrade else code.objects[label]


def loaded_globals(label: str) -> Any:
    """Return the globals of a module, or those that came with the actor's class."""
    return upgrade.globals(label) if upgrade else code.objects[label]


def copied_class(outline: Any, make: Callable[..., Any], args: tuple[Any, ...]) -> Any:
    """Begin a class of the user's that was saved with its code. New code has its own."""
    if not upgrade:
        return make(*args)
    cls, is_new = upgrade.copied_class(outline, lambda: make(*args))
    if is_new:
        spared[id(cls)] = cls
    return cls


def copied(label: str | None, make: Callable[..., Any], args: tuple[Any, ...]) -> Any:
    """Begin a function of the user's, or a cell. If it has a label, only other code needs the copy."""
    if label and not upgrade:
        return spared.setdefault(id(code.objects[label]), code.objects[label])
    made = make(*args)
    if upgrade and type(made) is not CellType:
        upgrade.note_function(made)
    return made


def fill_copy(value: Any, how: tuple[Callable[[Any, Any], object], Any]) -> None:
    """Complete what `copied_class` or `copied` has begun."""
    if id(value) not in spared:
        how[0](value, how[1])
    elif issubclass(type(value), type):
        upgrade.note_replaced(value, how[1])


def member(cls: Any, *names: str) -> Any:
    """Return a member of an enum, or several flags. New code may number them in another way."""
    for name in names:
        if name not in cls.__members__:
            raise LookupError(f"the state has {cls.__name__}.{name}, which the new code lacks")
    return functools.reduce(operator.or_, [cls.__members__[name] for name in names])


def instance(cls: type, base: Any, label: str | None, early: dict[str, Any]) -> Any:
    """Return the code's object of this label, or else an empty one, with the attributes that its hash may need."""
    found = code.objects.get(label) if label and not upgrade else None
    if type(found) is not cls:
        found = base.__new__(cls)
    set_fields(found, early)
    return upgrade.instance(label, found) if upgrade and label else found


def fill(value: Any, state: tuple[Any, dict[str, Any] | None, Any]) -> None:
    """Give an object its attributes, and the items of its built-in base. No method of its own class runs."""
    base, fields, items = state
    if fields is None:  # its items are its attributes
        object.__setattr__(value, "__dict__", value)
    else:
        set_fields(value, fields)
    if base is OrderedDict:
        OrderedDict.clear(value)
        for key, item in items[0]:
            OrderedDict.__setitem__(value, key, item)
    elif base in (dict, defaultdict, list, set, deque):
        base.clear(value)
        base.__init__(value, *items)


def set_fields(value: Any, fields: dict[str, Any]) -> None:
    """Set attributes, past any property or __setattr__."""
    for name, item in fields.items():
        if type(getattr(type(value), name, None)).__name__ == "member_descriptor":
            object.__setattr__(value, name, item)
        else:
            object.__getattribute__(value, "__dict__")[name] = item


def set_state_and_fields(value: Any, both: tuple[Any, dict[str, Any]]) -> None:
    """Give an object the state of its base class, and its own attributes."""
    state, fields = both
    if state is not None:
        value.__setstate__(state)
    set_fields(value, fields)


def marker(name: str, cls: type) -> Any:
    """Return a library's marker object. If this version of it has none, nothing can compare with it either."""
    try:
        return pkgutil.resolve_name(name)
    except (ImportError, AttributeError):
        return object.__new__(cls)


def cell() -> CellType:
    """Return an empty variable of a closure."""
    return CellType()


def fill_cell(cell: CellType, state: tuple[Any, ...]) -> None:
    """Set the variable of a closure, if it has a value."""
    if state:
        (cell.cell_contents,) = state


def array(index: int) -> Any:
    """Return a numpy array, or the storage of tensors."""
    return arrays[index]


def array_in(block: Any, offset: int, shape: Any, strides: Any, dtype: Any, writable: bool) -> Any:
    """Return an array whose memory others share."""
    view = importlib.import_module("numpy").ndarray(shape, dtype, block, offset, strides)
    view.flags.writeable = writable
    return view


def as_subclass(plain: Any, cls: type) -> Any:
    """Return an array of another class on the same memory."""
    return plain.view(cls)


def masked(data: Any, mask: Any, fill_value: Any, hard_mask: bool) -> Any:
    """Return a masked array on the memory of its data and its mask."""
    return importlib.import_module("numpy.ma").MaskedArray(data, mask, fill_value=fill_value, hard_mask=hard_mask)


def storage_in(block: Any, offset: int, size: int, shared: bool) -> Any:
    """Return the storage of tensors. One that shares its memory with no array can be resized."""
    torch = importlib.import_module("torch")
    storage = torch.frombuffer(block, dtype=torch.uint8, count=size, offset=offset).untyped_storage()
    return storage if shared else storage.clone()


def storage_of(tensor: Any) -> Any:
    """Return the storage of a tensor."""
    return tensor.untyped_storage()


def typed(storage: Any, dtype: Any) -> Any:
    """Wrap a storage as torch's own functions for unpickling want it."""
    return importlib.import_module("torch").TypedStorage(wrap_storage=storage, dtype=dtype, _internal=True)


def set_gradient(tensor: Any, state: tuple[Any]) -> None:
    """Give a tensor the gradient that it had gathered."""
    (tensor.grad,) = state
