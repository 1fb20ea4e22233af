"""How values travel that cloudpickle refuses, or would send wrongly or wastefully.

No library is imported here: a value of one exists only where the library is loaded already.
"""

from __future__ import annotations

import ast
import contextvars
import enum
import functools
import itertools
import operator
import pickle
import sys
import weakref
from collections.abc import Callable
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any, cast

import cloudpickle

from raygo._objects import _annotations, _lazy_imports, _sentinels, _tensors
from raygo._objects._steps import Call
from raygo._protocol._arena import shares_tensors
from raygo.exceptions import _blank, _fill, _members, _state

CACHED = type(functools.cache(abs))
# The attributes in which Python's wrappers keep their functions.
WRAPPED: dict[type, tuple[str, ...]] = {
    staticmethod: ("__func__",),
    classmethod: ("__func__",),
    MethodType: ("__func__",),
    property: ("fget", "fset", "fdel"),
    functools.cached_property: ("func",),
    functools.partial: ("func",),
    functools.partialmethod: ("func",),
    CACHED: ("__wrapped__",),
}
SCALARS = frozenset({type(None), bool, int, float, str, bytes})
_HEAP_TYPE, _IMMUTABLE_TYPE = 1 << 9, 1 << 8  # in a class's __flags__
_DISPATCHING = cast(FunctionType, functools.singledispatch(abs)).__code__
_SLACK = 4 << 10  # bytes beside an Arrow slice that are not worth a copy

# These track the classes that are pickled by value, as those of a script are. A class in `_sent` was defined in this
# process, so an arriving copy must not overwrite it.
_sent: weakref.WeakSet[type] = weakref.WeakSet()
# The classes that have arrived by value, each with its `full_name`.
# Sending one on does not make it this process's own.
_copies: weakref.WeakKeyDictionary[type, str] = weakref.WeakKeyDictionary()
# The latest of those for each qualified name.
received: weakref.WeakValueDictionary[str, type] = weakref.WeakValueDictionary()
# If this is set, it gets the members that a pickle has for each class in `_sent`.
members_sent: contextvars.ContextVar[dict[type, dict[str, Any]]] = contextvars.ContextVar("raygo_members_sent")

Reducer = Callable[[Any], Any]  # returns what __reduce__ does, or NotImplemented


@functools.lru_cache(1024)
def reducer_of(cls: type) -> Reducer | None:
    """Return how instances of a class travel, if that is not as pickle has it."""
    if issubclass(cls, BaseException):
        return _exception
    if issubclass(cls, enum.Enum) and not has_name(cls):
        return _member
    if cls is _lazy_imports.TYPE:
        return _lazy_imports.reduce
    if cls is itertools.count and sys.version_info >= (3, 14):
        return _count
    if cls is functools.partialmethod and sys.version_info >= (3, 14):  # Its __new__ needs the function there.
        return lambda method: (cls, (method.func,), vars(method))
    if cls is _sentinels.TYPE:
        return lambda sentinel: NotImplemented if has_name(sentinel) else _sentinels.reduce(sentinel)
    if cls is getattr(sys.modules.get("torch"), "Tensor", None) and shares_tensors():
        return _tensors.reduce_shared
    if cls.__module__ == "torch.storage" and cls.__name__ in ("TypedStorage", "UntypedStorage"):
        return _tensors.reduce_storage
    if cls.__module__ == "dataclasses" and cls.__name__.endswith("_TYPE"):
        return _marker_of_dataclasses
    names = {f"{getattr(base, '__module__', '')}.{base.__name__}" for base in cls.__mro__}
    if "pyarrow.lib.Array" in names:  # tables and batches are pickled as their arrays
        return _arrow
    if "typing.TypeAliasType" in names:
        return _alias
    if "annotationlib.ForwardRef" in names:
        return _annotations.reduce_forward_ref
    if "numpy.memmap" in names:
        return _memmap
    if any(name.startswith("scipy.sparse") and name.endswith("._cs_matrix") for name in names):
        return _sparse
    if "pydantic._internal._validate_call.ValidateCallWrapper" in names:
        return _validated_call
    if issubclass(cls, property) and cls not in cloudpickle.Pickler.dispatch_table:
        return _property
    own = {name for base in cls.__mro__[:-1] for name in vars(base)}
    if "__getattr__" in own and own.isdisjoint(("__reduce__", "__reduce_ex__", "__setstate__")):
        return _forwarding
    return {CACHED: _cached, functools.cached_property: _cached_property}.get(cls)


def has_own_rule(error: BaseException) -> bool:
    """Say whether the author of an exception's class, or its user, has said how it is pickled."""
    cls = type(error)
    if cls in cloudpickle.Pickler.dispatch_table:
        return True
    rules = {"__reduce__", "__reduce_ex__", "__setstate__"}
    return any(base.__module__ != "builtins" and rules & vars(base).keys() for base in cls.__mro__)


def _exception(error: BaseException) -> Any:
    # pickle would call the constructor with `args`, which are those of the base class.
    if has_own_rule(error) or not isinstance(type(error).__init__, FunctionType):
        return NotImplemented
    return _blank, (type(error), _members(error)), _state(error), None, None, _fill


def _member(member: Any) -> Any:
    # pickle would look it up by its value, whose copy may equal nothing, as that of a function does.
    cls = type(member)
    if cls._member_map_.get(member._name_) is not member:  # It is several flags.
        return NotImplemented
    return operator.getitem, (Call(getattr, cls, "_member_map_"), member._name_)


def _forwarding(value: Any) -> Any:
    # pickle asks the empty copy for __setstate__, and a __getattr__ that reads a field then recurses without end.
    make, args, state, *items = value.__reduce_ex__(5)
    fields, slots = state if type(state) is tuple and len(state) == 2 else (state, {})
    steps = [Call(object.__setattr__, value, *slot) for slot in slots.items()]
    if fields:
        steps.append(Call(dict.update, Call(object.__getattribute__, value, "__dict__"), fields))
    return make, args, steps, *items, operator.is_  # Loading the steps does the work, so the setter does nothing.


def _property(value: Any) -> Any:
    # pickle refuses a subclass of property, whose constructor may take other arguments.
    functions = Call(property.__init__, value, value.fget, value.fset, value.fdel, value.__doc__)
    steps = functions, Call(dict.update, Call(vars, value), vars(value)) if hasattr(value, "__dict__") else None
    return property.__new__, (type(value),), steps, None, None, operator.is_


def _validated_call(wrapper: Any) -> Any:
    # It keeps all globals of its module, which it needs only to make its validators.
    if not getattr(wrapper, "__pydantic_complete__", True):
        wrapper._create_validators()
    make, args, (fields, slots), *_ = wrapper.__reduce_ex__(5)
    return make, args, (fields, {name: value for name, value in slots.items() if name != "ns_resolver"})


def complete(cls: type) -> None:
    """Have a pydantic model look up the classes that it names. It would at its first use, but a worker lacks them."""
    if vars(cls).get("__pydantic_complete__") is False and not has_name(cls):
        rebuild = getattr(cls, "model_rebuild", None)
        rebuild = rebuild or functools.partial(sys.modules["pydantic.dataclasses"].rebuild_dataclass, cls)
        rebuild(raise_errors=False, _parent_namespace_depth=0)


def _count(count: Any) -> Any:
    # Python 3.14 no longer pickles one, and only its text has its state, as in "count(7, 2)".
    try:
        return itertools.count, ast.literal_eval(repr(count).removeprefix("count").removesuffix(")") + ",)")
    except (SyntaxError, ValueError):  # It counts in fractions or the like.
        return NotImplemented


def _marker_of_dataclasses(value: Any) -> Any:
    # MISSING and the like are compared by identity.
    module = sys.modules["dataclasses"]
    return next(((getattr, (module, name)) for name, each in vars(module).items() if each is value), NotImplemented)


def _alias(alias: Any) -> Any:
    # pickle looks for an alias at the top of its module, even for one in a class.
    is_found = has_name(alias) and "." not in getattr(alias, "__qualname__", "")
    return NotImplemented if is_found else _annotations.reduce_alias(alias)


def _arrow(array: Any) -> Any:
    try:
        if array.get_total_buffer_size() <= array.nbytes + _SLACK:
            return NotImplemented
        return sys.modules["pyarrow"].concat_arrays([array]).__reduce__()
    except (NotImplementedError, TypeError, ValueError):  # Arrow cannot measure or copy every type
        return NotImplemented


def _memmap(array: Any) -> Any:
    # A copy that could be written to would take writes that never reach the file.
    if array.mode not in ("r+", "w+"):
        return NotImplemented
    return _read_only, (array.view(sys.modules["numpy"].ndarray), type(array))


def _read_only(array: Any, cls: type) -> Any:
    view = array.view(cls)
    view.flags.writeable = False
    return view


def _sparse(matrix: Any) -> Any:
    # scipy sorts the indices in place before it computes, so an unsorted matrix must arrive as a copy.
    if matrix.has_canonical_format:
        return NotImplemented
    return pickle.loads, (cloudpickle.dumps(matrix, 4),)


def has_name(function: Any) -> bool:
    """Say whether another process finds a function by its name."""
    module = getattr(function, "__module__", "__main__")
    name = getattr(function, "__qualname__", getattr(function, "__name__", ""))
    return _find(module, name) is function and not _travels_by_value(module)


def is_decorated(cls: type) -> bool:
    """Say whether the name of a module's class stands for what `remote` has made of it."""
    return _actor_class_at(cls.__module__, cls.__qualname__) is cls


def _actor_class_at(module: str, name: str) -> type | None:
    found = None if module == "__main__" else _find(module, name)
    return None if isinstance(found, type) else getattr(found, "__ray_actor_class__", None)


def _find(module: str, name: str) -> object:
    found: object = sys.modules.get(module)
    for part in name.split("."):
        found = getattr(found, part, None)
    return found


def is_imported(module: ModuleType) -> bool:
    """Say whether another process imports a module, and gets no copy of its globals."""
    return sys.modules.get(module.__name__) is module and not _travels_by_value(module.__name__)


def _travels_by_value(module: str) -> bool:
    registered = cloudpickle.list_registry_pickle_by_value()
    return module == "__main__" or any(f"{module}.".startswith(f"{name}.") for name in registered)


def names_in(code: CodeType) -> set[str]:
    """Return the globals, attributes and modules that a function names, with those of the functions inside it."""
    return set(code.co_names).union(*(names_in(each) for each in code.co_consts if isinstance(each, CodeType)))


def functions_in(value: Any) -> list[FunctionType]:
    """List the functions that a value is or wraps, as a property does."""
    inner = [value, *(getattr(value, name) for name in WRAPPED.get(type(value), ()))]
    return [each for each in inner if type(each) is FunctionType]


def is_constant(value: Any) -> bool:
    """Say whether a value is a scalar, or a tuple of constants."""
    return type(value) in SCALARS or (type(value) is tuple and all(map(is_constant, value)))


def is_written_in_python(cls: type) -> bool:
    """Say whether a class statement or the like has made a class."""
    return cls.__flags__ & (_HEAP_TYPE | _IMMUTABLE_TYPE) == _HEAP_TYPE


def _cached(function: Any) -> Any:
    # A method of a decorated class has to share the copied globals of the others.
    if has_name(function) and not _actor_class_at(function.__module__, function.__qualname__.rpartition(".")[0]):
        return NotImplemented
    fields = {name: value for name, value in vars(function).items() if name != "cache_parameters"}
    return _cache, (function.__wrapped__, function.cache_parameters()), fields


def _cache(function: Callable[..., Any], parameters: dict[str, Any]) -> Any:
    return functools.lru_cache(**parameters)(function)


def _cached_property(value: Any) -> Any:
    return type(value), (value.func,), {"attrname": value.attrname}  # without the lock of Python 3.11


def of_function(function: Any) -> Any:
    """Reduce what `functools.singledispatch` made. Its cache holds weak references, which cannot be pickled."""
    if function.__code__ is not _DISPATCHING or has_name(function):
        return NotImplemented
    return functools.singledispatch, (function.__wrapped__,), dict(function.registry), None, None, _register


def _register(function: Any, registry: dict[type, Any]) -> None:
    for cls, implementation in registry.items():
        function.register(cls, implementation)


def of_class(cls: type, make: Any, arguments: Any, fill: Any, state: Any) -> Any:
    """Return a reduction of a class that does not overwrite the class when a copy of it comes home."""
    if cls not in _copies:
        _sent.add(cls)
    return make, arguments, (fill, state, full_name(cls)), None, None, _set_class


def full_name(cls: type) -> str:
    """Return the path by which a class's own program finds it, such as "Order.State".

    It has "<locals>" if a function has made the class. It ends with " as NAME" if only such a variable holds that.
    """
    if cls in _copies:
        return _copies[cls]
    name, scope = cls.__qualname__, getattr(sys.modules.get(cls.__module__), "__dict__", {})
    if "<locals>" in name:
        return f"{name} as {paths[0]}" if (paths := _paths_to(cls)) else name
    if scope.get(name) is cls or "." in name:
        return name
    # A call such as namedtuple() or Enum() has made it, or a notebook has defined it again. A variable of another name
    # may hold another class in the next run.
    paths = _paths_to(cls)
    if own := [path for path in paths if path.rpartition(".")[2].lower() == name.lower()]:
        return own[0]
    if paths:
        return f"{name} as {paths[0]}"
    return name if issubclass(type(scope.get(name)), type) else f"<locals>.{name}"


def _paths_to(cls: type) -> list[str]:
    """List what holds a class: globals of its module or of the script, and attributes of the script's classes."""
    modules = map(sys.modules.get, dict.fromkeys((cls.__module__, "__main__")))
    scopes: list[tuple[str, Any]] = [("", module) for module in modules if hasattr(module, "__dict__")]
    paths, seen = [], set()
    for prefix, scope in scopes:
        for name, value in vars(scope).copy().items():
            if value is cls:
                paths.append(f"{prefix}{name}")
            elif issubclass(type(value), type) and value.__module__ == "__main__" and id(value) not in seen:
                seen.add(id(value))
                scopes.append((f"{prefix}{name}.", value))
    return paths


def is_copy(cls: type) -> bool:
    """Say whether this process has got a class by value."""
    return cls in _copies


def load_sparing(pickled: bytes, classes: list[type]) -> Any:
    """Unpickle a value, and leave these classes as they are although it has copies of them."""
    spared = [cls for cls in classes if cls not in _sent]
    _sent.update(spared)
    try:
        return pickle.loads(pickled)
    finally:
        _sent.difference_update(spared)


def members_in(state: Any) -> dict[str, Any]:
    """Return the members of a class from the state that `of_class` gives it."""
    members: dict[str, Any] = state[1][0]
    return members


def _set_class(cls: type, how: tuple[Any, ...]) -> None:
    if cls not in _sent:
        _copies[cls] = how[2] if how[2:] else cls.__qualname__  # Releases before 0.7.0 do not say it.
        received[f"{cls.__module__}.{cls.__qualname__}"] = cls
        how[0](cls, how[1])
    else:
        members_sent.get({})[cls] = members_in(how)
