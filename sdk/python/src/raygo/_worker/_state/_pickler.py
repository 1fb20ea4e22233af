"""Pickles an actor's state so that it comes back as it was, and notes the values for which that is impossible.

No library is imported here: a value of one exists only where the library is loaded already.
"""

from __future__ import annotations

import enum
import functools
import io
import mmap
import operator
import pickle
import pkgutil
import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable
from types import CellType, FunctionType, MappingProxyType, ModuleType
from typing import Any, NamedTuple

from raygo._calls._own_code import ABSENT, contents, fields_of
from raygo._objects import _random, _reducers, _values
from raygo._objects._reducers import is_constant, is_written_in_python
from raygo._objects._refs import ObjectRef, pickling
from raygo._objects._steps import Call
from raygo._worker._state import _manifest, _memory, _outline, _rebuild
from raygo._worker._state._code import Code
from raygo._worker._state._unsaved import Loss, Suspects

Rule = Callable[[Any], Any]  # returns what __reduce__ does, or NotImplemented

_MAX_RULES = 1024
_PROTOCOL = {"__reduce__", "__reduce_ex__", "__getstate__", "__setstate__", "__getnewargs__", "__getnewargs_ex__"}
_VIEWS: tuple[type, ...] = (memoryview, MappingProxyType, type({}.keys()), type({}.values()), type({}.items()))
# The classes whose names begin so leave the attributes of a subclass out of their pickles.
_FORGETFUL = ("datetime.date", "datetime.timedelta", "decimal.", "fractions.", "random.")

# The built-in bases that `_rebuild.fill` knows, each with the arguments that make it again.
_ITEMS: dict[type, Callable[[Any], tuple[Any, ...]]] = {
    object: lambda value: (),
    list: lambda value: (list.copy(value),),
    set: lambda value: (list(set.__iter__(value)),),
    deque: lambda value: (list(deque.__iter__(value)), value.maxlen),
    dict: lambda value: (dict(dict.items(value)),),
    defaultdict: lambda value: (value.default_factory, dict(dict.items(value))),
    OrderedDict: lambda value: (list(OrderedDict.items(value)),),
}


class Pickled(NamedTuple):
    """A pickle, and what was met while it was made."""

    data: bytes
    buffers: list[pickle.PickleBuffer]
    refs: list[ObjectRef[Any]]
    table: _memory.Table | None
    suspects: Suspects


class Pickler(_values.Pickler):
    """Refers to what came with the actor's class instead of copying it. Each incarnation gets that class."""

    def __init__(self, code: Code, manifest: _manifest.Writer) -> None:
        self._file = io.BytesIO()
        super().__init__(self._file, 5, lambda buffer: self._buffers.append(buffer))
        self._code = code
        self._manifest = manifest
        self._rules: dict[type, Rule | None] = {}
        self._is_last = False
        self._met: dict[type, bool] = {}  # says of each importable class that was met whether it is the user's
        self._reset()

    def _reset(self) -> None:
        self._buffers: list[pickle.PickleBuffer] = []
        # The user's classes that the pickle refers to, by label or by name.
        self._loaded: set[type] = set()
        self._importable: set[type] = set()
        self._twins: list[Any] = []  # see `_outline.before_slots`
        self._table: _memory.Table | None = None
        self._suspects: Suspects = {}
        self.classes = None
        self._private: dict[int, Any] = {}  # the arrays that must share no memory, by id()

    def pickle(self, value: Any, is_last: bool = False, among: set[int] | None = None) -> Pickled:
        """Pickle a value. Of the id()s in `among`, only those are left whose objects are in the pickle.

        The last checkpoint of an incarnation also has the code of its lambdas and closures, for an upgrade to keep.
        """
        refs: list[ObjectRef[Any]] = []
        pickling.refs = refs
        self._is_last = is_last
        try:
            self.dump(value)
            if among:
                among.intersection_update(self.memo.copy())
            self._file.write(self._manifest.end(self._loaded, self._importable, is_last))
            return Pickled(self._file.getvalue(), self._buffers, refs, self._table, self._suspects)
        finally:
            pickling.refs = None
            self._reset()
            self.clear_memo()
            self.globals_ref.clear()
            self._file.seek(0)
            self._file.truncate()

    def can_pickle(self, value: Any) -> bool:
        """Say whether `pickle` takes a value."""
        try:
            self.pickle(value)
        except Exception:
            return False
        return True

    def reducer_override(self, value: Any) -> Any:
        """Say how a value is pickled, or return NotImplemented."""
        kind = type(value)
        if self.classes and self.classes.open and (reduced := self.classes.of_instance(value)) is not NotImplemented:
            return reduced
        try:
            rule = self._rules[kind]
        except KeyError:
            if len(self._rules) >= _MAX_RULES:
                self._rules.clear()
            rule = self._rules[kind] = self._rule_for(kind)
        return rule(value) if rule else NotImplemented

    def _rule_for(self, kind: Any) -> Rule | None:
        if issubclass(kind, type):
            return self._class
        if issubclass(kind, _VIEWS):
            return functools.partial(self._suspect, Loss.VIEW)
        exact: dict[type, Rule] = {
            FunctionType: self._function,
            CellType: self._cell,
            object: self._marker,
            io.TextIOWrapper: self._file_object,
        }
        if kind in exact:
            return exact[kind]
        if kind in self.dispatch_table:
            return None
        if issubclass(kind, enum.Enum) and self._code.is_own(kind.__module__):
            return _member
        # The classes that say how instances of this one are pickled.
        authors = [base for base in kind.__mro__[:-1] if _PROTOCOL & vars(base).keys()]
        if any(self._code.is_own(base.__module__) for base in authors):
            return None
        of_library = self._rule_of_library(kind, _name(authors[0])) if authors else None
        if of_library:
            return of_library
        if _reducers.reducer_of(kind):
            return super().reducer_override
        base = next(base for base in kind.__mro__ if not is_written_in_python(base))
        if base not in _ITEMS or not {*authors} <= {*_ITEMS, Counter}:
            return None
        if self._code.is_own(kind.__module__):
            return self._rule_of_own(kind, base)
        if base is object and hasattr(kind, "__getattr__"):  # Pickle could not load it. A progress bar has one.
            return functools.partial(self._filled, base)
        return self._marker if base is object and kind.__init__ is object.__init__ else None

    def _rule_of_library(self, kind: type, author: str) -> Rule | None:
        if author == "numpy.ndarray":
            if issubclass(kind, sys.modules["numpy"].memmap):
                return self._memmap
            return self._array if _name(kind) == author else self._array_subclass
        if author.startswith("numpy.ma.") and kind.__name__ == "MaskedArray":
            return lambda each: (_rebuild.masked, (each.data, each._mask, each._fill_value, each.hardmask))
        if author.startswith(_FORGETFUL) and self._code.is_own(kind.__module__):
            return _with_fields
        if author.startswith("pandas."):
            return self._of_pandas
        if _name(kind) in _random.GLOBAL:
            return self._generator
        if "torch.optim.optimizer.Optimizer" in map(_name, kind.__mro__):
            return self._optimizer
        rules: dict[str, Rule] = {
            "torch.Tensor": self._tensor,
            "torch.nn.parameter.Parameter": self._tensor,
            "torch.storage.TypedStorage": lambda each: (_rebuild.typed, (each._untyped_storage, each.dtype)),
            "torch.storage._StorageBase": lambda each: self._arrays().add_storage(each),
        }
        return rules.get(author)

    def _rule_of_own(self, kind: Any, base: type) -> Rule | None:
        """Pickle would run these classes' methods on an object that has no attributes yet."""
        if base is not object or hasattr(kind, "__getattr__"):
            return functools.partial(self._filled, base)
        if kind.__hash__ not in (None, object.__hash__):
            return self._hashable
        if any(type(each) is kind for each in list(self._code.objects.values())):
            return lambda value: self._filled(base, value) if id(value) in self._code.loaded else NotImplemented
        return None

    def _hashable(self, value: Any) -> Any:
        is_flat = hasattr(value, "__dict__") and _values.SCALARS.issuperset(map(type, vars(value).values()))
        return NotImplemented if is_flat and id(value) not in self._code.loaded else self._filled(object, value)

    def _filled(self, base: type, value: Any) -> Any:
        fields = fields_of(value)
        early = {name: fields.pop(name) for name, item in list(fields.items()) if is_constant(item)}
        made = type(value), base, self._code.loaded.get(id(value)), early
        is_own_dict = type(value).__dictoffset__ and vars(value) is value
        state = base, None if is_own_dict else fields, _ITEMS[base](value)
        return _rebuild.instance, made, state, None, None, _rebuild.fill

    def _class(self, cls: type) -> Any:
        code = self._code
        if cls is code.cls:
            return _rebuild.own_class, ()
        if cls not in self._met:
            is_loaded = id(cls) in code.loaded and code.is_intact(cls)
            if is_loaded and not _reducers.has_name(cls):
                self._loaded.add(cls)
                return _rebuild.loaded, (code.loaded[id(cls)],)
            reduced = NotImplemented if is_loaded else super().reducer_override(cls)
            if reduced is not NotImplemented:
                return self._copied_class(cls, reduced)
            self._met[cls] = code.is_own(cls.__module__)
        if self._met[cls]:
            self._importable.add(cls)
        return NotImplemented

    def _copied_class(self, cls: type, reduced: Any) -> Any:
        code = self._code
        if len(reduced) < 6 or not code.is_own(cls.__module__) or cls in self._twins:
            return reduced
        self._twins.append(_outline.before_slots(cls))
        if id(cls) in code.labels and id(cls) not in code.loaded and not _reducers.is_copy(cls):
            self._suspect(Loss.CLASS, cls)
        made = _outline.of(cls), *reduced[:2]
        return _rebuild.copied_class, made, (reduced[5], reduced[2]), None, None, _rebuild.fill_copy

    def _function(self, function: FunctionType) -> Any:
        if function.__globals__ is vars(_rebuild):
            return NotImplemented
        loaded = self._code.loaded
        label = loaded.get(id(function))
        if label and not _reducers.has_name(function) and not (self._is_last and "<" in label):
            return _rebuild.loaded, (label,)
        reduced = super().reducer_override(function)
        if reduced is NotImplemented or reduced[0].__name__ != "_make_function":
            return reduced
        # cloudpickle would give the function copies of the globals and the cells that it shares with others.
        code, names, name, defaults, _ = reduced[1]
        slots = reduced[2][1]
        slots["__closure__"] = None
        if id(function.__globals__) in loaded:
            names = Call(_rebuild.loaded_globals, loaded[id(function.__globals__)])
            slots["__globals__"] = {}
        made = reduced[0], (code, names, name, defaults, function.__closure__)
        if not self._code.is_own(function.__globals__.get("__name__")):
            return *made, *reduced[2:]
        return _rebuild.copied, (label, *made), (reduced[5], reduced[2]), None, None, _rebuild.fill_copy

    def _cell(self, cell: CellType) -> Any:
        label, value = self._code.loaded.get(id(cell)), contents(cell)
        if label and not self._is_last:
            return _rebuild.loaded, (label,)
        state = _rebuild.fill_cell, () if value is ABSENT else (value,)
        return _rebuild.copied, (label, _rebuild.cell, ()), state, None, None, _rebuild.fill_copy

    def _marker(self, value: Any) -> Any:
        kind: Any = type(value)
        if id(value) in self._code.loaded:
            return _rebuild.instance, (kind, object, self._code.loaded[id(value)], {})
        found = _markers(kind, len(sys.modules)).get(id(value))
        return (_rebuild.marker, (found[0], kind)) if found and not fields_of(value) else NotImplemented

    def _generator(self, generator: Any) -> Any:
        name = _random.global_name(generator)
        return (pkgutil.resolve_name, (name,)) if name else NotImplemented

    def _suspect(self, loss: Loss, value: Any) -> Any:
        self._suspects.setdefault(loss, []).append(value)
        return NotImplemented

    def _file_object(self, file: io.TextIOWrapper) -> Any:
        return self._suspect(Loss.FILE, file) if "+" in getattr(file, "mode", "") else NotImplemented

    def _arrays(self) -> _memory.Table:
        self._table = self._table or _memory.Table()
        return self._table

    def _array(self, array: Any) -> Any:
        if id(array) in self._private:
            return NotImplemented
        if array.dtype.hasobject:
            return NotImplemented if array.base is None else self._suspect(Loss.VIEW, array)
        if array.dtype.metadata:
            return NotImplemented
        owner = _memory.owner_of(array)
        if type(owner) is mmap.mmap and array.flags.writeable:
            self._suspect(Loss.MAPPING, array)
        return self._arrays().add_array(array, owner)

    def _array_subclass(self, array: Any) -> Any:
        ndarray = sys.modules["numpy"].ndarray
        made = ndarray.view(array, ndarray), type(array)
        return _rebuild.as_subclass, made, fields_of(array), None, None, _rebuild.set_fields

    def _memmap(self, array: Any) -> Any:
        if array.mode in ("r+", "w+"):
            self._suspect(Loss.MAPPING, array)
        return super().reducer_override(array)

    def _of_pandas(self, value: Any) -> Any:
        """Frames share memory only until one is written to, and their pickles do not say which do."""
        reduced = value.__reduce_ex__(5)
        self._keep_apart(reduced, depth=8)
        return reduced

    def _keep_apart(self, value: Any, depth: int) -> None:
        if type(value) is sys.modules["numpy"].ndarray:
            self._private[id(value)] = value
        elif depth and type(value) in (tuple, list, dict):
            for item in value.values() if type(value) is dict else value:
                self._keep_apart(item, depth - 1)

    def _tensor(self, tensor: Any) -> Any:
        if not tensor.is_leaf:
            return self._suspect(Loss.GRAPH, tensor)
        if tensor._backward_hooks or getattr(tensor, "_post_accumulate_grad_hooks", None):
            self._suspect(Loss.HOOK, tensor)
        if tensor.grad is None:
            return NotImplemented
        return *tensor.__reduce_ex__(5)[:2], (tensor.grad,), None, None, _rebuild.set_gradient

    def _optimizer(self, optimizer: Any) -> Any:
        """torch saves three attributes, and neither hooks nor what a subclass has added."""
        if type(optimizer).__getstate__ is not sys.modules["torch"].optim.Optimizer.__getstate__:
            return NotImplemented
        fields = fields_of(optimizer)
        fields.pop("step", None)  # a scheduler's wrapper, which only serves its warnings
        return *optimizer.__reduce_ex__(5)[:2], fields


def _member(value: Any) -> Any:
    """Pickle would save the value of an enum's member, which `auto()` takes from its position."""
    members = type(value).__members__
    if value._name_ in members:
        return _rebuild.member, (type(value), value._name_)
    names = [name for name, flag in members.items() if isinstance(value, enum.Flag) and flag and flag in value]
    is_whole = names and functools.reduce(operator.or_, map(members.get, names)) == value
    return (_rebuild.member, (type(value), *names)) if is_whole else NotImplemented


def _with_fields(value: Any) -> Any:
    make, args, *rest = value.__reduce_ex__(5)
    state = rest[0] if rest else None
    return make, args, (state, fields_of(value)), None, None, _rebuild.set_state_and_fields


def _name(cls: type) -> str:
    return f"{cls.__module__}.{cls.__name__}"


@functools.lru_cache(64)
def _markers(kind: type, _module_count: int) -> dict[int, tuple[str, object]]:
    """Find the globals of a class without state, such as dataclasses.MISSING. Each has its name, by its id()."""
    modules = sys.modules.copy() if kind is object else {kind.__module__: sys.modules.get(kind.__module__)}
    return {
        id(value): (f"{module_name}:{name}", value)
        for module_name, module in modules.items()
        if type(module) is ModuleType
        for name, value in vars(module).copy().items()
        if type(value) is kind
    }
