"""Hashes functions and values so that equal ones give the same digest in every process.

A pickle would not do. It depends on the order of sets, on which equal strings are one object, on the lines of a
function, and on a random ID for each class of a script. So this walks over the parts of a value, as pickle would.

A function counts with its code, its defaults, its closure, and the data among the globals that it names. Functions
and modules that it finds among its globals count only by name.
"""

from __future__ import annotations

import collections
import enum
import functools
import hashlib
import marshal
import pickle
import sys
import types
from collections.abc import Callable, Iterable
from typing import Any

from raygo._objects import _cached, _reducers, _repeatable, _values
from raygo._objects._refs import ObjectRef

_FLAT = _values.SCALARS | {complex}
_MARSHAL = 2  # the last version of the format that does not note which objects are shared
_CODE_FLAGS = 0x2AC  # those of *args, **kwargs, generators and coroutines
_CHUNK = 16 << 20  # bytes of an array that are copied at a time, if it is not contiguous
_CALLED = (types.FunctionType, types.BuiltinFunctionType, types.ModuleType, _reducers.CACHED)
# What a class holds that says something about its instances. Libraries add much else, which may differ between runs.
_SETTINGS = (*_FLAT, tuple, list, set, frozenset, dict, enum.Enum)


class IncomparableError(Exception):
    """A value has no content by which a later run could recognize it."""


def of_scalars(values: tuple[Any, ...]) -> bytes:
    """Encode a tuple of None, numbers, text and bytes."""
    return marshal.dumps(values, _MARSHAL)


class Walk:
    """Computes the digests of some values, and lists the refs inside them."""

    def __init__(self, content_of: Callable[[ObjectRef[Any]], bytes | None], root: object = None) -> None:
        """`content_of` returns the digest of a ref's value, or None to leave that to the peer.

        `root` is the memoized function. It counts in full even if other processes import it.
        """
        self._content_of = content_of
        self._root = root
        # The refs whose values the digests do not cover, each with its number.
        self.refs: dict[ObjectRef[Any], int] = {}
        # The objects that have a digest, by id(). They are kept, so that no other gets that id.
        self._done: dict[int, tuple[object, bytes]] = {}
        # The objects that the walk is inside of, by id(), with their depth.
        self._open: dict[int, int] = {}

    def digest(self, value: Any) -> bytes:
        """Return the digest of a value. Raises IncomparableError."""
        try:
            return self._of(value)
        except IncomparableError:
            raise
        except RecursionError:
            raise IncomparableError("a value is nested too deeply") from None
        except Exception as error:
            raise IncomparableError(repr(error)) from None

    def _of(self, value: Any) -> bytes:
        if type(value) in _FLAT:
            return _hash(b"scalar", marshal.dumps(value, _MARSHAL))
        key = id(value)
        if key in self._done:
            return self._done[key][1]
        if key in self._open:
            return _hash(b"cycle", b"%d" % (len(self._open) - self._open[key]))
        self._open[key] = len(self._open)
        try:
            digest = self._of_compound(value)
        finally:
            del self._open[key]
        self._done[key] = value, digest
        return digest

    def _of_compound(self, value: Any) -> bytes:
        cls = type(value)
        if cls in (tuple, list):
            if _FLAT.issuperset(map(type, value)):
                return _hash(b"scalars", marshal.dumps(value, _MARSHAL))
            return self._ordered(cls.__name__, value)
        if cls in (set, frozenset):
            return self._unordered(cls.__name__, value)
        if cls in (dict, types.MappingProxyType):
            return self._of_items(value.items())
        if cls in (bytearray, memoryview, pickle.PickleBuffer):
            view = value.raw() if cls is pickle.PickleBuffer else memoryview(value)
            layout = f"{cls.__name__} {view.format} {view.shape}".encode()
            return _hash(layout, view if view.c_contiguous else view.tobytes())
        if cls is types.FunctionType:
            return self._of_function(value)
        if cls is types.CodeType:
            return self._of_code(value)
        if cls is types.ModuleType:
            return self._ordered("module", [value.__name__])
        if isinstance(value, type):
            return self._of_class(value)
        if isinstance(value, ObjectRef):
            content = self._content_of(value)
            return content or _hash(b"ref", b"%d" % self.refs.setdefault(value, len(self.refs)))
        return self._of_instance(value)

    def _ordered(self, kind: str, parts: Iterable[Any]) -> bytes:
        return _hash(kind.encode(), b"".join([self._of(part) for part in parts]))

    def _unordered(self, kind: str, parts: Iterable[Any]) -> bytes:
        return _hash(kind.encode(), b"".join(sorted([self._of(part) for part in parts])))

    def _of_items(self, items: Iterable[tuple[Any, Any]]) -> bytes:
        """The values are walked in the order of their keys' digests, so that refs get the same numbers."""
        by_key = sorted([(self._of(key), value) for key, value in items], key=lambda item: item[0])
        return _hash(b"dict", b"".join([key + self._of(value) for key, value in by_key]))

    def _of_code(self, code: types.CodeType) -> bytes:
        counts = code.co_argcount, code.co_posonlyargcount, code.co_kwonlyargcount, code.co_flags & _CODE_FLAGS
        names = code.co_names, code.co_varnames, code.co_freevars, code.co_cellvars
        handlers = getattr(code, "co_exceptiontable", b"")
        return self._ordered("code", [code.co_code, handlers, counts, *names, code.co_consts])

    def _of_function(self, function: types.FunctionType) -> bytes:
        parts: list[Any] = [function.__module__, function.__qualname__, function.__code__]
        is_imported = _reducers.has_name(function)
        if is_imported and function is not self._root:
            return self._ordered("function", parts)
        scope = function.__globals__
        names = _reducers.names_in(function.__code__) & scope.keys() - {"__file__"}
        data = {name: _as_global(scope[name]) for name in names}
        if is_imported:  # workers have their own locks, clients and the like
            data = {name: value for name, value in data.items() if self._is_comparable(value)}
        parts += function.__defaults__, function.__kwdefaults__, function.__closure__, data
        return self._ordered("function", parts)

    def _is_comparable(self, value: Any) -> bool:
        try:
            self.digest(value)
        except IncomparableError:
            return False
        return True

    def _of_class(self, cls: type) -> bytes:
        """A class of a script counts with its methods, because a result carries them. Any other counts by name."""
        parts: list[Any] = [cls.__module__, cls.__qualname__]
        if _cached.is_of_script(cls):
            members: dict[str, Any] = {}
            for name, member in vars(cls).items():
                if functions := _functions_in(member):
                    members[name] = [(each.__code__, _settings_in(each.__defaults__ or ())) for each in functions]
                elif not (name.startswith("_") and name.endswith("_")):
                    members[name] = _settings_in([member])
            if isinstance(cls, enum.EnumMeta):
                named: Any = cls.__members__
                members |= {name: member.value for name, member in named.items()}
            parts += cls.__bases__, members, list(getattr(cls, "__dataclass_fields__", getattr(cls, "_fields", ())))
        return self._ordered("class", parts)

    def _of_instance(self, value: Any) -> bytes:
        cls = type(value)
        if cls is types.CellType:
            return self._ordered("cell", _contents(value))
        if cls is getattr(sys.modules.get("numpy"), "ndarray", None):
            return self._of_array(value)
        if issubclass(cls, getattr(sys.modules.get("torch"), "Tensor", ())):
            return self._of_tensor(value)
        if _is_raygos(value, "ActorHandle"):
            raise IncomparableError("an actor's state cannot be compared")
        if _is_raygos(value, "RemoteFunction"):
            return self._ordered("remote", [value._function])
        if cls is _reducers.CACHED:
            return self._ordered("cached", [value.__wrapped__])
        if isinstance(value, set | frozenset):
            return self._ordered("set", [cls, set(value), getattr(value, "__dict__", None)])
        reducer = _values.Pickler.dispatch_table.get(cls)
        reduced = reducer(value) if reducer else value.__reduce_ex__(5)
        if isinstance(reduced, str):
            return self._ordered("global", [cls, getattr(value, "__module__", None), reduced])
        make, arguments, state, items, pairs = (*reduced, None, None, None)[:5]
        pairs = list(pairs or ())
        if isinstance(value, dict) and not isinstance(value, collections.OrderedDict):
            pairs = dict(pairs)
        return self._ordered("object", [make, arguments, state, list(items or ()), pairs])

    def _of_tensor(self, tensor: Any) -> bytes:
        """The pickle of a tensor has the address of its storage."""
        flat = tensor.detach().cpu().contiguous().reshape(-1).view(sys.modules["torch"].uint8).numpy()
        return self._ordered("tensor", [type(tensor), str(tensor.dtype), [*tensor.shape], tensor.requires_grad, flat])

    def _of_array(self, array: Any) -> bytes:
        layout = self._ordered("array", [array.dtype.str, repr(array.dtype), array.shape])
        if array.dtype.hasobject or array.dtype.kind == "T":  # it holds addresses
            return _hash(layout, self._of(array.tolist()))
        content = hashlib.sha256(layout)
        if array.nbytes and array.flags.c_contiguous:
            content.update(array.reshape(-1).view("u1"))
        elif array.nbytes:
            rows = max(1, _CHUNK * len(array) // array.nbytes)
            for start in range(0, len(array), rows):
                content.update(array[start : start + rows].tobytes())
        return content.digest()


def _hash(kind: bytes, data: bytes | memoryview) -> bytes:
    digest = hashlib.sha256(b"%d %s" % (len(kind), kind))
    digest.update(data)
    return digest.digest()


def _is_raygos(value: object, name: str) -> bool:
    """Those classes are in modules above this one."""
    return any(base.__name__ == name and base.__module__.startswith("raygo.") for base in type(value).__mro__)


def _as_global(value: Any) -> Any:
    """Return what counts of a global."""
    if isinstance(value, _CALLED) or _is_raygos(value, "RemoteFunction") or _is_raygos(value, "ActorClass"):
        return "called", getattr(value, "__name__", "")
    return _repeatable.original(value)


def _contents(cell: types.CellType) -> list[Any]:
    try:
        return [cell.cell_contents]
    except ValueError:  # the variable has no value yet
        return []


def _functions_in(member: Any) -> list[types.FunctionType]:
    """List the functions behind a method or a property."""
    inner: list[Any] = [member]
    if isinstance(member, property):
        inner = [member.fget, member.fset, member.fdel]
    elif isinstance(member, staticmethod | classmethod):
        inner = [member.__func__]
    elif isinstance(member, functools.cached_property):
        inner = [member.func]
    return [each for each in inner if isinstance(each, types.FunctionType)]


def _settings_in(values: Iterable[Any]) -> list[Any]:
    return [value if isinstance(value, _SETTINGS) else type(value).__qualname__ for value in values]
