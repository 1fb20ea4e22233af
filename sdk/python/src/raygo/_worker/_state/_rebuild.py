"""What the pickle of a checkpoint calls when it is loaded. Stored checkpoints name these, so they must not move."""

from __future__ import annotations

import functools
import importlib
import operator
import os
import pkgutil
import weakref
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

# What `unmatched_class` has made, with its name. The next checkpoint must not take it for a caller's class.
unmatched: weakref.WeakKeyDictionary[type, str] = weakref.WeakKeyDictionary()


class Call:
    """Is unpickled as the result of a call."""

    def __init__(self, function: Callable[..., Any], *args: Any) -> None:
        self._reduced = function, args

    def __reduce__(self) -> tuple[Any, ...]:
        return self._reduced


class Parts(NamedTuple):
    """A checkpoint that needs more than one pickle. Any other is the pickle of the instance."""

    pickled: Any  # the instance
    buffers: list[Any]  # of that pickle
    arrays: list[Any]  # to which it refers by `array`
    settings: dict[str, bytes]  # see `Settings.changed`
    late: list[str]  # see `Code.late`
    told: set[str]  # see `Losses.told`


def last(*values: Any) -> Any:
    """Return the last value. The others were loaded for their effects."""
    return values[-1]


def assign(label: str, value: Any) -> None:
    """Set a variable of the code."""
    (upgrade or code).assign(label, value)


def own_class() -> type:
    """Return the actor's class."""
    return code.cls


def loaded(label: str) -> Any:
    """Return a class, a function, a cell or the globals that came with the actor's class."""
    return upgrade.find(label) if upgrade else code.objects[label]


def copied_class(outline: Any, is_of_code: bool, make: Callable[..., Any], args: tuple[Any, ...]) -> Any:
    """Begin a class that was saved with its methods. New code has its own."""
    found = upgrade.namesake(outline, is_of_code) if upgrade else None
    return make(*args) if found is None else found


def unmatched_class(name: str, make: Callable[..., Any], args: tuple[Any, ...]) -> Any:
    """Begin a class that stays as it was saved. It has a name if the user may expect it to follow upgrades."""
    if upgrade and name:
        upgrade.check_unmatched(name)
    cls = make(*args)
    unmatched[cls] = name
    return cls


def copied_function(label: str, make: Callable[..., Any], args: tuple[Any, ...]) -> Any:
    """Begin a caller's copy of a function that the actor's code has too. New code has its own."""
    return upgrade.function(label) if upgrade else make(*args)


def fill_copy(value: Any, how: tuple[Callable[[Any, Any], object], Any]) -> None:
    """Complete what `copied_class` or `copied_function` has begun."""
    if not _is_of_new_code(value):
        how[0](value, how[1])
    elif issubclass(type(value), type):
        upgrade.note_replaced(value, how[1])


def _is_of_new_code(value: Any) -> bool:
    return upgrade is not None and id(value) in upgrade.untouched


def member(cls: Any, *names: str) -> Any:
    """Return a member of an enum, or several flags. New code may number them in another way."""
    for name in names:
        if name not in cls.__members__:
            raise LookupError(f"the state has {cls.__name__}.{name}, which the new code lacks")
    return functools.reduce(operator.or_, [cls.__members__[name] for name in names])


def instance(cls: type, base: Any, label: str | None, early: dict[str, Any]) -> Any:
    """Return the code's object of this label, or else an empty one, with the attributes that its hash may need."""
    found = upgrade.instance(cls, label) if upgrade and label else code.objects.get(label or "")
    if type(found) is not cls:
        found = base.__new__(cls)
    if not _is_of_new_code(found):
        set_fields(found, early)
    return found


def fill(value: Any, state: tuple[Any, dict[str, Any] | None, Any]) -> None:
    """Give an object its attributes, and the items of its built-in base. No method of its own class runs."""
    base, fields, items = state
    if _is_of_new_code(value):
        return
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


def fill_cell(cell: CellType, state: tuple[Any]) -> None:
    """Set the variable of a closure."""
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


def mapped(copy: Any, file: str, offset: int, size: int, start: int, strides: Any) -> Any:
    """Map the file of a numpy.memmap again. Where it is missing, the saved values can still be read."""
    numpy = importlib.import_module("numpy")
    if not os.access(file, os.W_OK) or os.path.getsize(file) < offset + size:
        view = copy.view(numpy.memmap)
        view.flags.writeable = False
        return view
    whole = numpy.memmap(file, "u1", "r+", offset, (size,))
    view = numpy.ndarray.__new__(numpy.memmap, copy.shape, copy.dtype, whole, start, strides)
    vars(view).update(vars(whole))
    return view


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
