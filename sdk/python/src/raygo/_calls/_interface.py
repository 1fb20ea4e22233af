"""What a handle knows of its actor's class: the methods, their parameters and their options.

It travels as the actor's `Meta`, and with each handle. Reading it needs neither the class nor its modules.
"""

from __future__ import annotations

import functools
import inspect
import pickle
import zlib
from collections.abc import Callable, Mapping
from types import MethodDescriptorType, WrapperDescriptorType
from typing import Any, NamedTuple

import cloudpickle

from raygo._calls._source import yields
from raygo._objects import _annotations, _session
from raygo._objects._attempt import Resident
from raygo._objects._reducers import CACHED

_MAX_META = 64 << 10  # raygo.MaxMeta
_COMPRESS_ABOVE = 1 << 10
_PICKLE = b"\x80"  # how every pickle begins, and nothing that zlib writes

# The options that `raygo.method` stores in attributes of a function, under the names that Ray gives those.
ATTRIBUTES = {
    name: f"__ray_{name.removeprefix('_')}__"
    for name in (
        "num_returns",
        "concurrency_group",
        "max_task_retries",
        "retry_exceptions",
        "enable_task_events",
        "timeout",
        "allow_changed_items",
        "_generator_backpressure_num_objects",
    )
}
# The keywords under which an upgrade sends these.
SCRIPT_CLASSES, KEEP, DROP = "classes of the script", "names to keep", "names to drop"
# An actor keeps the raygo of its job, also through an upgrade. This number changes with the rules by which that judges.
UPGRADE_RULES = 2
READ_ONLY = "__ray_read_only__"  # only the actor's worker looks at it
DECORATOR = "__ray_invocation_decorator__"


def _terminate(self: object) -> None:
    resident().exit()


# The methods that every actor has.
BUILT_IN: dict[str, Callable[..., Any]] = {
    "__ray_ready__": lambda self: True,
    "__ray_call__": lambda self, fn, *args, **kwargs: fn(self, *args, **kwargs),
    "__ray_terminate__": _terminate,
}

# The special methods of a built-in base that a handle offers. The others serve the interpreter.
_OF_CONTAINERS = frozenset({"__contains__", "__delitem__", "__getitem__", "__len__", "__setitem__"})

Parameters = tuple[tuple[str, int, bool], ...]  # name, kind, and whether it has a default


class Method(NamedTuple):
    """One method."""

    parameters: Parameters | None  # without self; None if they are not known
    yields: bool
    options: bytes  # a pickled dict, which may name exceptions and functions; empty for none


class Interface(NamedTuple):
    """The class of an actor, and the options of the actor that hold for its calls."""

    name: str
    is_async: bool
    methods: dict[str, Method]
    options: dict[str, Any]
    code: str = ""  # see `_identity.of_class`; it is empty for an actor without a name, and before 0.6.0

    def groups(self) -> set[str | None]:
        """Return the concurrency groups that methods name."""
        return {pickle.loads(m.options).get("concurrency_group") for m in self.methods.values() if m.options}

    def encode(self) -> bytes:
        """Return the `Meta`. Parameters are left out if there is no room for them."""
        for keep in (True, False):
            methods = {name: (m.parameters if keep else None, m.yields, m.options) for name, m in self.methods.items()}
            data = pickle.dumps((self.name, self.is_async, methods, self.options, self.code), 5)
            if len(data) > _COMPRESS_ABOVE:
                data = zlib.compress(data, 1)
            if len(data) <= _MAX_META:
                return data
        raise ValueError(
            f"the names and options of the methods of {self.name} take {len(data)} bytes; the limit is {_MAX_META}"
        )


@functools.lru_cache(256)
def parse(meta: bytes) -> Interface:
    """Undo `Interface.encode`."""
    if not meta or meta.startswith(b"go:"):
        raise ValueError(f"Python cannot call the methods of an actor that is written in Go: {meta[3:].decode()}")
    name, is_async, methods, options, *more = pickle.loads(meta if meta[:1] == _PICKLE else zlib.decompress(meta))
    methods = {name: Method(*fields[:3]) for name, fields in methods.items()}
    return Interface(name, is_async, methods, options, *more[:1])


def describe(cls: type) -> Interface:
    """Find the methods of a class."""
    functions = dict(inspect.getmembers(cls, _is_method))
    methods = {name: _method(function, takes_self=True) for name, function in BUILT_IN.items()}
    methods["__init__"] = Method(() if _takes_nothing(cls) else None, False, b"")
    for name, function in functions.items():
        is_static = isinstance(inspect.getattr_static(cls, name, None), staticmethod)
        methods[name] = _method(function, takes_self=not is_static and not inspect.ismethod(function))
    if type(cls).__call__ is not type.__call__:  # the metaclass decides what the constructor gets
        methods["__init__"] = methods["__init__"]._replace(parameters=None)
    is_async = any(inspect.iscoroutinefunction(f) or inspect.isasyncgenfunction(f) for f in functions.values())
    return Interface(cls.__name__, is_async, methods, {})


def _takes_nothing(cls: Any) -> bool:
    return cls.__init__ is object.__init__ and cls.__new__ is object.__new__


def _is_method(member: object) -> bool:
    if isinstance(member, (MethodDescriptorType, WrapperDescriptorType)):  # of a built-in base, such as set
        return not member.__name__.startswith("__") or member.__name__ in _OF_CONTAINERS
    is_compiled = type(member).__name__ == "cython_function_or_method"
    return inspect.isfunction(member) or inspect.ismethod(member) or is_compiled or isinstance(member, CACHED)


def _method(function: Callable[..., Any], takes_self: bool) -> Method:
    inner = inspect.unwrap(function)
    options = {
        name: getattr(layer, attribute)
        for layer in (inner, function)
        for name, attribute in (*ATTRIBUTES.items(), (DECORATOR, DECORATOR))
        if getattr(layer, attribute, None) is not None
    }
    pickled = cloudpickle.dumps(options) if options else b""
    return Method(parameters_of(function, takes_self), yields(function) or yields(inner), pickled)


def parameters_of(function: Callable[..., Any], takes_self: bool) -> Parameters | None:
    """Return the parameters of a function, or None if it does not tell them."""
    try:
        found = list(_annotations.signature(function).parameters.values())
    except (TypeError, ValueError):
        return None
    if takes_self and found and found[0].kind <= inspect.Parameter.POSITIONAL_OR_KEYWORD:
        del found[0]
    return tuple((each.name, int(each.kind), each.default is not each.empty) for each in found)


def check(name: str, parameters: Parameters | None, args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> None:
    """Raise TypeError if a method cannot be called with these arguments."""
    if parameters is None:
        return
    make: Any = inspect.Parameter
    declared = [make(each, kind, default=None if optional else make.empty) for each, kind, optional in parameters]
    try:
        inspect.Signature(declared).bind(*args, **kwargs)
    except TypeError as error:
        raise TypeError(f"{name}(): {error}") from None


def resident() -> Resident:
    """Return the actor that lives in this process. Raises TypeError if there is none."""
    session = _session.active()
    if session is None or session.actor is None:
        raise TypeError("exit_actor() was called outside an actor: kill(handle) ends one from there")
    return session.actor


class Named:
    """Takes the place of a function when a method is called. The actor's worker unpickles it as the bound method."""

    def __init__(self, owner: str, method: str) -> None:
        self.__name__ = f"{owner}.{method}"
        self._method = method

    def __call__(self) -> None:
        raise TypeError(f"only an actor can run {self.__name__}")

    def __reduce__(self) -> tuple[Any, ...]:
        return _bound, (self._method,)


def _bound(name: str) -> Any:
    return resident().method(name)
