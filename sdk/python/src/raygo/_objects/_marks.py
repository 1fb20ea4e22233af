"""Describes a class of a script alike in each process and run, so that `_namesakes` can find it for a cached result.

One `class` statement in a function or a loop makes many classes. Their *marks* are a digest of the values that they
have captured.
"""

from __future__ import annotations

import enum
import inspect
import itertools
import weakref
import zlib
from types import BuiltinFunctionType, EllipsisType, FunctionType, ModuleType, NoneType
from typing import Any

ABOUT = "raygo.about"  # the key under which the pickle of a class has its description
# Whether this process has to do with cached results. Only then do its pickles have the marks of their classes.
are_needed = False

# The marks of classes, the latest last. Those of a copy come from the process that has defined the class.
known: weakref.WeakKeyDictionary[type, str] = weakref.WeakKeyDictionary()

_INEXACT = "?"
_MAX_PARTS, _MAX_BYTES = 5000, 16 << 20
_DESCRIPTORS = ("member_descriptor", "getset_descriptor", "_tuplegetter", "_abc_data")
_HAVE_FULL_REPR = ("datetime", "decimal", "fractions", "pathlib", "re")  # modules
_WRAPPED = ("__func__", "fget", "func", "__wrapped__")  # the attributes in which a method's wrapper has it


def fields(cls: Any) -> list[str]:
    """List the fields of a class. One with other fields could not hold the instances of this one."""
    if isinstance(cls, enum.EnumMeta):
        return list(cls.__members__)
    for attribute in ("__dataclass_fields__", "_fields", "__slots__"):
        names = inspect.getattr_static(cls, attribute, None)
        if type(names) in (dict, list, tuple) and names:
            return [str(name) for name in names]
    return []


def of(cls: type) -> str:
    """Return the marks of a class, as it was when they were first needed. See `are_exact`."""
    if cls not in known:
        known[cls] = _computed(cls)
    return known[cls]


def _computed(cls: type) -> str:
    import hashlib  # workers start faster without it

    sketch = _Sketch(cls.__module__)
    try:
        sketch.add_class(cls)
        digest = hashlib.sha256(ascii(sketch.parts).encode()).hexdigest()[:16]
    except (ValueError, RuntimeError):  # an empty cell, a huge number, deep nesting, or another thread's change
        return _INEXACT
    return digest if sketch.is_whole else digest + _INEXACT


def are_exact(marks: str) -> bool:
    """Say whether marks stand for all that a class has captured. A large or opaque value counts only by its type."""
    return bool(marks) and not marks.endswith(_INEXACT)


class _Sketch:
    """Lists all that is in some small values. The code of other modules counts by its name."""

    def __init__(self, module: str) -> None:
        self._module = module
        self._seen: set[int] = set()
        self.parts: list[Any] = []
        self.is_whole = True

    def add_class(self, cls: type) -> None:
        for base in cls.__mro__:
            if base.__module__ == self._module and id(base) not in self._seen:
                self._seen.add(id(base))
                self._add_members(base)

    def _add_members(self, cls: type) -> None:
        scope = {str(name): value for name, value in vars(cls).copy().items()}
        for name, value in sorted(scope.items()):
            is_special = name.startswith("_") and name.endswith("_")
            if not is_special or (type(value) is FunctionType and value.__code__.co_filename[:1] != "<"):
                self.parts.append(name)
                self._add(value)
        self._add(getattr(scope.get("__init__"), "__defaults__", None))  # those of a dataclass

    def _add(self, value: Any) -> None:
        kind = type(value)
        if len(self.parts) > _MAX_PARTS or (kind in (str, bytes) and len(value) > _MAX_BYTES):
            self.is_whole = False
        elif kind in (str, bytes):
            data = value if kind is bytes else value.encode(errors="surrogatepass")
            self.parts.append((kind.__name__, zlib.crc32(data), zlib.adler32(data)))
        elif kind in (NoneType, EllipsisType, bool, int, float, complex, range):
            self.parts.append(value)
        elif issubclass(kind, type):
            self.parts.append((value.__module__, value.__name__))
            self.add_class(value)
        elif kind in (BuiltinFunctionType, ModuleType) or (kind is FunctionType and id(value) in self._seen):
            self.parts.append((getattr(value, "__module__", ""), value.__name__))
        else:
            if kind is FunctionType:
                self._seen.add(id(value))
            self.parts.append(kind.__name__)
            for part in itertools.islice(self._parts_of(value), _MAX_PARTS):
                self._add(part)
            self.parts.append(")")

    def _parts_of(self, value: Any) -> Any:
        kind = type(value)
        if kind in (list, tuple):
            return value
        if kind is dict:
            return value.items()
        if kind in (set, frozenset) and len(value) < _MAX_PARTS:
            return sorted(map(ascii, value))
        if kind is FunctionType:
            if value.__module__ != self._module or value.__globals__.get("__name__") != self._module:
                return value.__module__, value.__name__
            code = value.__code__
            constants = [each for each in code.co_consts if not inspect.iscode(each)]
            captured = [cell.cell_contents for cell in value.__closure__ or ()]
            return code.co_code, code.co_names, constants, value.__defaults__, value.__kwdefaults__, captured
        if issubclass(kind, enum.Enum):
            return value._name_, value._value_
        if kind.__module__.partition(".")[0] in _HAVE_FULL_REPR:
            return [repr(value)]
        if kind is slice:
            return value.start, value.stop, value.step
        is_array = kind.__module__ == "numpy" and hasattr(kind, "tobytes")
        if is_array and value.nbytes <= _MAX_BYTES and not value.dtype.hasobject:
            return value.dtype.str, value.shape, value.tobytes()
        if kind is object or kind.__name__ in _DESCRIPTORS or kind.__module__ == "logging":
            return ()
        if kind.__module__ in ("builtins", "functools", "enum") and hasattr(kind, "__get__"):
            return [getattr(value, name, None) for name in _WRAPPED]
        is_plain = (
            kind.__module__ in (self._module, "__main__", "argparse", "dataclasses", "types")
            and kind.__base__ is object
        )
        if is_plain and kind.__dictoffset__:
            return [vars(value)]
        self.is_whole = False
        return ()
