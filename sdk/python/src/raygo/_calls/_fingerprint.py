"""Hashes functions and values so that equal ones give the same digest in every process.

A pickle would not do. It depends on the order of sets, on which equal strings are one object, on the lines of a
function, and on a random ID for each class of a script. So this walks over the parts of a value, as pickle would.

Importable functions, classes and modules count by name here. `_definitions` follows those that travel by value.
"""

from __future__ import annotations

import contextlib
import copyreg
import dis
import functools
import gc
import hashlib
import io
import itertools
import marshal
import pickle
import re
import sys
import types
from collections.abc import Callable, Iterable, Set
from typing import Any

from raygo._calls import _own_code
from raygo._objects import _lazy_imports, _random, _reducers, _repeatable, _values
from raygo._objects._refs import ObjectRef

_FLAT = _values.SCALARS | {complex}
_MARSHAL = 2  # the last version of the format that does not note which objects are shared
_NEW: object = vars(copyreg)["__newobj__"]  # makes an instance whose class says nothing about pickling
_CODE_FLAGS = 0x2AC  # those of *args, **kwargs, generators and coroutines
_CHUNK = 16 << 20  # bytes of an array that are copied at a time, if it is not contiguous
_SHORT = 64  # characters or bytes
_NESTED = frozenset((tuple, list, dict))
# A list of more items is a table.
_MANY_ITEMS = 128
# A table of plain data is hashed at once. marshal copies it with each repetition of a part, and these bound that copy.
_MAX_LEVELS, _MAX_REPEATS, _MAX_CHARACTERS = 8, 2, 16 << 20
# The objects of these packages, and of these classes, serve a process. They have no bearing on a result.
_SERVICES = frozenset("_thread asyncio concurrent logging loguru rich structlog threading tqdm".split())
_SERVICE_CLASSES = ("multiprocessing.synchronize.", "os._Environ", "weakref.Weak", "_weakrefset.", "filelock.")
# The classes of those packages that hold data, apart from exceptions.
_DATA_CLASSES = tuple(
    "logging.LogRecord logging.Formatter logging.PercentStyle logging.Str "
    "rich.markdown. rich.panel. rich.table. rich.text. rich.tree.".split()
)
# These hold a schema of pydantic's, in which a class goes by its name and its address.
_SCHEMA_CLASSES = ("pydantic_core._pydantic_core.Schema", "pydantic.type_adapter.")
# The `repr` of these has all their content.
_PRINTED = ("datetime.date", "datetime.timedelta", "decimal.Decimal", "uuid.UUID")
_OF_NUMPY = ("number", "bool_", "character", "datetime64")  # The type and the bytes of these scalars have it too.
_OF_NAMED_TYPES = ("__value__", "__bound__", "__constraints__", "__supertype__")
_OF_REMOTE = ("memoize", "inputs", "runtime_env")  # the options that count
_ADDRESS = re.compile(r"(?<=\w):\d{7,}")


class IncomparableError(Exception):
    """A value has no content by which a later run could recognize it."""


def of_scalars(values: Iterable[Any]) -> bytes:
    """Encode a sequence of None, numbers, text and bytes."""
    return marshal.dumps([_repeatable.original(each) if type(each) is str else each for each in values], _MARSHAL)


class Walk:
    """Computes the digests of some values, and lists the refs inside them."""

    def __init__(self, content_of: Callable[[ObjectRef[Any]], bytes | None]) -> None:
        """`content_of` returns the digest of a ref's value, or None to leave that to the peer."""
        self._content_of = content_of
        self._schemas = 0  # that the walk is inside of
        # The refs whose values the digests do not cover, each with its number.
        self.refs: dict[ObjectRef[Any], int] = {}
        # The objects that have a digest, by id(). They are kept, so that no other gets that id. Each digest is
        # in a tuple, as `_ordered` needs it.
        self._done: dict[int, tuple[object, tuple[bytes]]] = {}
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
        if type(value) is str:
            value = _repeatable.original(value)
        if type(value) in _FLAT:
            return _hash(b"scalar", marshal.dumps(value, _MARSHAL))
        key = id(value)
        if key in self._done:
            return self._done[key][1][0]
        if encoded := _simple(value):
            digest = _hash(b"simple", encoded)
            self._done[key] = value, (digest,)
            return digest
        if key in self._open:
            return _hash(b"cycle", b"%d" % (len(self._open) - self._open[key]))
        self._open[key] = len(self._open)
        try:
            digest = self._of_compound(value)
        finally:
            del self._open[key]
        self._done[key] = value, (digest,)
        return digest

    def _of_compound(self, value: Any) -> bytes:
        cls = type(value)
        if cls in (tuple, list) and len(value) > _MANY_ITEMS:
            return self._of_plain_data(value) or self._ordered(cls.__name__, value)
        if cls in (tuple, list):
            kinds = set(map(type, value))
            if kinds <= _FLAT:
                return self._of_scalars(value, str in kinds)
            return self._ordered(cls.__name__, value)
        if cls in (set, frozenset):
            return self._unordered(cls.__name__, value)
        if cls is dict and self._schemas:
            value = _without_addresses(value)
        if cls in (dict, types.MappingProxyType):
            return self._ordered("dict", [list(value), list(value.values())])
        if cls in (bytearray, memoryview, pickle.PickleBuffer):
            view = value.raw() if cls is pickle.PickleBuffer else memoryview(value)
            layout = f"{cls.__name__} {view.format} {view.shape}".encode()
            return _hash(layout, view if view.c_contiguous else view.tobytes())
        if cls is types.UnionType:
            return self._ordered("union", value.__args__)
        if cls is types.FunctionType:
            return self._of_function(value)
        if cls is types.CodeType:
            return _of_code(value)
        if cls is types.ModuleType:
            return self._of_module(value)
        if isinstance(value, type):
            return self._of_class(value)
        if isinstance(value, ObjectRef):
            content = self._content_of(value)
            return content or _hash(b"ref", b"%d" % self.refs.setdefault(value, len(self.refs)))
        return self._of_instance(value)

    def _of_scalars(self, values: Any, has_texts: bool) -> bytes:
        if has_texts and _repeatable.changes_paths():
            values = type(values)(_repeatable.original(each) if type(each) is str else each for each in values)
        return _hash(b"scalars", marshal.dumps(values, _MARSHAL))

    def _of_plain_data(self, table: Any) -> bytes:
        """Hash nested lists, tuples and dicts of scalars, or return no bytes. Item by item that takes far longer.

        A table that repeats much is pickled. Its digest then also depends on which of its equal parts are one object.
        """
        items, is_repetitive, size = table, False, 0
        for _ in range(_MAX_LEVELS):
            kinds = set(map(type, items))
            if not kinds <= _FLAT | _NESTED:
                return b""
            texts = _among(items, kinds, {str})
            paths = (text for text in texts if text[:1] == "/")
            if _repeatable.changes_paths() and any(_repeatable.original(path) != path for path in paths):
                return b""
            size += sum(map(len, texts)) + sum(map(len, _among(items, kinds, {bytes})))
            nested = _among(items, kinds, _NESTED)
            if not nested:
                if is_repetitive or size > _MAX_CHARACTERS:
                    return _of_pickle(table)
                return _hash(b"plain data", marshal.dumps(table, _MARSHAL))
            distinct = {id(each): each for each in nested}.values()
            is_repetitive |= sum(map(len, nested)) > _MAX_REPEATS * (len(nested) + sum(map(len, distinct)))
            if is_repetitive:
                nested = list(distinct)
            items = list(itertools.chain(*nested, *(each.values() for each in nested if type(each) is dict)))
        return b""

    def _ordered(self, kind: str, parts: Iterable[Any]) -> bytes:
        """Short scalars stand for themselves, which saves most of the hashes."""
        encoded: list[Any] = []
        for part in parts:
            done = self._done.get(id(part))
            if done:  # A table may have a few dates or labels a million times.
                encoded.append(done[1])
                continue
            cls = type(part)
            if cls in _FLAT and (cls not in (str, bytes) or len(part) <= _SHORT):
                encoded.append(_repeatable.original(part) if cls is str else part)
            else:
                encoded.append((self._of(part),))
        return _hash(kind.encode(), marshal.dumps(encoded, _MARSHAL))

    def _unordered(self, kind: str, parts: Iterable[Any]) -> bytes:
        return _hash(kind.encode(), b"".join(sorted([self._of(part) for part in parts])))

    def _of_function(self, function: types.FunctionType) -> bytes:
        """A decorator's wrapper has the name of the function inside, and counts with what it has captured."""
        module = function.__globals__.get("__name__")
        if module == function.__module__ and _reducers.has_name(function):
            return self._ordered("function", [f"{module}:{function.__qualname__}".encode()])
        if module == "functools" and hasattr(function, "registry"):
            return self._ordered("dispatcher", [function.registry])
        captured = function.__defaults__, function.__kwdefaults__, function.__closure__
        return self._ordered("closure", [function.__code__, *captured, vars(function).get("__wrapped__")])

    def _of_class(self, cls: type) -> bytes:
        return self._ordered("class", [f"{cls.__module__}:{cls.__qualname__}".encode()])

    def _of_module(self, module: types.ModuleType) -> bytes:
        return self._ordered("module", [module.__name__.encode()])

    def _of_instance(self, value: Any) -> bytes:
        cls = type(value)
        module = str(cls.__module__)  # Cython's functions have a descriptor there.
        if cls is types.CellType:
            return self._ordered("cell", [_own_code.contents(value)])
        if cls is _lazy_imports.TYPE:
            return self._ordered("lazy import", [_lazy_imports.statement_of(value)])
        if _is_service(value):
            return self._ordered("service", [])
        if module.startswith("pathlib") and hasattr(cls, "__fspath__"):
            return self._ordered("path", [cls, str(value)])
        if module in ("typing", "annotationlib"):  # their pickles have random IDs
            if hasattr(value, "__args__"):
                return self._ordered("type", [value.__args__, getattr(value, "__metadata__", ()), value.__origin__])
            name = getattr(value, "__forward_arg__", None) or repr(value)
            return self._ordered("type", [name, *(_evaluated(value, each) for each in _OF_NAMED_TYPES)])
        if cls is getattr(sys.modules.get("numpy"), "ndarray", None):
            return self._of_array(value)
        if issubclass(cls, getattr(sys.modules.get("torch"), "Tensor", ())):
            return self._of_tensor(value)
        if _is_raygos(value, "ActorHandle"):
            raise IncomparableError("an actor's state cannot be compared")
        if _is_raygos(value, "RemoteFunction"):
            return self._ordered("remote", [value._function, *map(value._options.get, _OF_REMOTE)])
        if cls in (_reducers.CACHED, functools.cached_property):
            return self._ordered("cached", [getattr(value, name) for name in _reducers.WRAPPED[cls]])
        if module.startswith("numba.") and hasattr(value, "py_func"):  # its pickle has a random ID
            return self._ordered("compiled", [value.py_func, getattr(value, "targetoptions", None)])
        if cls is getattr(sys.modules.get("numpy"), "ufunc", None) and value.__name__.endswith("(vectorized)"):
            functions = list(filter(callable, gc.get_referents(value)))  # No attribute has the user's function.
            return self._ordered("ufunc", [functions, value.nin, value.nout, value.identity])
        if f"{module}.{cls.__name__}" in _random.GLOBAL and _random.global_name(value):
            return self._ordered("random", [cls])  # as after `from random import choice`
        if isinstance(value, set | frozenset):
            return self._ordered("set", [cls, set(value), getattr(value, "__dict__", None)])
        reducer = _values.Pickler.dispatch_table.get(cls)
        reduced = reducer(value) if reducer else value.__reduce_ex__(5)
        if isinstance(reduced, str):
            if "<locals>" in reduced:
                raise IncomparableError(f"{reduced} is compiled, and does not show what it has captured")
            return self._ordered(
                "global", [cls, getattr(value, "__module__", None), reduced, getattr(value, "__wrapped__", None)]
            )
        return self._of_reduced(cls, *reduced[:5])

    def _of_reduced(
        self, cls: type, make: Any, arguments: Any, state: Any = None, items: Any = None, pairs: Any = None
    ) -> bytes:
        is_schema = f"{cls.__module__}.{cls.__name__}".startswith(_SCHEMA_CLASSES)
        has_only_fields = make is _NEW and len(arguments) == 1 and type(state) is dict and not items and not pairs
        if has_only_fields and len(state) <= _MANY_ITEMS and not is_schema and not self._schemas:
            return self._ordered("fields", [cls, arguments[0], *state, *state.values()])  # One hash, and not seven.
        has_only_arguments = state is None and not items and not pairs  # as an enum's member does
        if has_only_arguments and len(arguments) <= _MANY_ITEMS and not is_schema:
            return self._ordered("made", [cls, make, *arguments])
        self._schemas += is_schema
        try:
            return self._ordered("object", [cls, make, arguments, state, list(items or ()), list(pairs or ())])
        finally:
            self._schemas -= is_schema

    def _of_tensor(self, tensor: Any) -> bytes:
        """The pickle of a tensor has the address of its storage."""
        flat = tensor.detach().cpu().contiguous().reshape(-1).view(sys.modules["torch"].uint8).numpy()
        layout = type(tensor), str(tensor.dtype), [*tensor.shape], tensor.requires_grad
        return self._ordered("tensor", [*layout, flat, tensor.grad if tensor.is_leaf else None])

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


def _simple(value: Any) -> bytes:
    """Encode a date or a scalar quickly, since those come in long lists. Return no bytes for other values."""
    cls: Any = type(value)
    encode = _encoder_of(cls) if type(cls) is type else None  # A metaclass may have no hash.
    return encode(value) if encode else b""


@functools.lru_cache(1024)
def _encoder_of(cls: Any) -> Callable[[Any], bytes] | None:
    name = f"{cls.__module__}.{cls.__name__}"
    if name in _PRINTED:
        return lambda value: repr(value).encode()
    if name == "datetime.datetime":
        return lambda value: b"" if value.tzinfo else repr(value).encode()
    if cls.__module__ == "numpy" and issubclass(cls, tuple(getattr(sys.modules["numpy"], each) for each in _OF_NUMPY)):
        return lambda value: f"{name} {value.dtype.str} ".encode() + value.tobytes()
    return None


def _hash(kind: bytes, data: bytes | memoryview) -> bytes:
    digest = hashlib.sha256(b"%d %s" % (len(kind), kind))
    digest.update(data)
    return digest.digest()


@functools.lru_cache(4096)
def _of_code(code: types.CodeType) -> bytes:
    """Return the digest of some code. Each call with a function among its arguments needs it."""
    counts = code.co_argcount, code.co_posonlyargcount, code.co_kwonlyargcount, code.co_flags & _CODE_FLAGS
    names = code.co_names, code.co_varnames, code.co_freevars, code.co_cellvars
    steps, constants = _without_line(code) if "__firstlineno__" in code.co_names else (code.co_code, code.co_consts)
    layout = marshal.dumps((steps, getattr(code, "co_exceptiontable", b""), counts, names), _MARSHAL)
    return Walk(lambda _ref: None)._ordered("code", [layout, constants])


def _without_line(body: types.CodeType) -> tuple[bytes, tuple[Any, ...]]:
    """Return the instructions and constants of a class's body, without the number of its line that Python 3.13 adds."""
    steps = [step for step in dis.get_instructions(body) if step.opname != "EXTENDED_ARG"]
    kept = [step for step, following in itertools.pairwise([*steps, steps[0]]) if following.argval != "__firstlineno__"]
    # The line may share its place among the constants with an equal number, so those are listed by their use.
    operations = [(step.opname, None if step.opcode in dis.hasconst else step.arg) for step in kept]
    return marshal.dumps(operations, _MARSHAL), tuple(step.argval for step in kept if step.opcode in dis.hasconst)


def _evaluated(hint: Any, attribute: str) -> Any:
    """Return None for an attribute that names what only a type checker imports. No call can read that either."""
    with contextlib.suppress(Exception):
        return getattr(hint, attribute)
    return None


def _without_addresses(schema: dict[Any, Any]) -> dict[Any, Any]:
    refs = {key: schema[key] for key in ("ref", "schema_ref") if "type" in schema and type(schema.get(key)) is str}
    return schema | {key: _ADDRESS.sub("", ref) for key, ref in refs.items()}


def _among(items: Any, kinds: set[type], wanted: Set[type]) -> Any:
    """Return the items of some types. `kinds` has the types of all."""
    if kinds.isdisjoint(wanted):
        return ()
    return items if kinds <= wanted else [each for each in items if type(each) in wanted]


def _of_pickle(value: Any) -> bytes:
    """Hash a pickle as it is written, so that it is never in memory."""
    digest = hashlib.sha256(b"pickle")
    pickle.dump(value, types.SimpleNamespace(write=digest.update), 5)
    return digest.digest()


def _is_raygos(value: object, name: str) -> bool:
    """Those classes are in modules above this one."""
    return any(base.__name__ == name and str(base.__module__).startswith("raygo.") for base in type(value).__mro__)


def _is_service(value: Any) -> bool:
    cls = type(value)
    if str(cls.__module__).partition(".")[0] in _SERVICES:
        return not (issubclass(cls, BaseException) or f"{cls.__module__}.{cls.__name__}".startswith(_DATA_CLASSES))
    if issubclass(cls, io.IOBase):  # a log, or the standard output
        return not value.closed and not value.readable()
    is_logger = issubclass(cls, getattr(sys.modules.get("logging"), "Filterer", ()))
    return is_logger or f"{cls.__module__}.{cls.__name__}".startswith(_SERVICE_CLASSES)
