"""Hashes a value together with the functions and classes that its pickle carries by value, as those of a script.

Such a *definition* counts by its name inside a value. Its content, and each global that it reads, become *parts* with
digests of their own, so a message can say which has changed. What a worker imports counts only by its name.
"""

from __future__ import annotations

import enum
import functools
import hashlib
import re
import types
from collections import Counter, deque
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from raygo._calls import _own_code
from raygo._calls._fingerprint import IncomparableError, Walk
from raygo._objects import _annotations, _reducers
from raygo._objects._cached import is_of_script
from raygo._objects._refs import ObjectRef

# Python and libraries keep these in a class. They differ between runs, or between a class and its pickled copy.
# `_fields` has what counts of them.
_BOOKKEEPING = re.compile(
    r"__(module|qualname|firstlineno|static_attributes|classdictcell|slotnames|slots|annotat\w+|signature)__"
    r"|__(dataclass|attrs|pydantic)_\w+__|_abc_impl|_(member_map|value2member_map|\w*hashable_values\w*)_"
)


class Definitions(Walk):
    """A walk that follows the definitions that travel by value."""

    def __init__(self, content_of: Callable[[ObjectRef[Any]], bytes | None] = lambda _ref: None) -> None:
        super().__init__(content_of)
        self.parts: dict[str, bytes] = {}
        self._waiting: deque[tuple[str, Callable[[], Any]]] = deque()
        self._namesakes: Counter[str] = Counter()
        self._by_names = Walk(lambda _ref: b"ref")  # follows no definitions, and so numbers none
        self._is_walking_again = False  # see `_unordered`
        self._globals: set[tuple[int, str]] = set()  # those that have a part, by the id() of their scope

    def whole(self, value: Any) -> bytes:
        """Return the digest of a value with all its parts. Raises IncomparableError."""
        digest = hashlib.sha256(self.digest(value))
        while self._waiting:
            name, content = self._waiting.popleft()
            try:
                self.parts[name] = self.digest(content())
            except Exception as error:
                raise IncomparableError(f"{name} cannot be compared: {error}") from None
            digest.update(ascii(name).encode() + self.parts[name])
        return digest.digest()

    def _add(self, name: str, content: Callable[[], Any]) -> bytes:
        """Make a part, and return the digest of its name."""
        name = name.removeprefix("__main__.")
        self._namesakes[name] += 1
        if self._namesakes[name] > 1:
            name += f" ({self._namesakes[name]})"
        self._waiting.append((name, content))
        return self._ordered("definition", [name.encode(errors="backslashreplace")])

    def _unordered(self, kind: str, parts: Iterable[Any]) -> bytes:
        """Namesakes are numbered in the order of the walk, and that of a set differs between runs."""
        if self._is_walking_again:
            return super()._unordered(kind, sorted(parts, key=self._by_names.digest))
        done, waiting = len(self._done), len(self._waiting)
        digest = super()._unordered(kind, parts)
        met = [self._waiting.pop() for _ in range(len(self._waiting) - waiting)]
        names = [re.sub(r" \(\d+\)$", "", name) for name, _ in met]
        if len(set(names)) == len(names):
            self._waiting += sorted(met, key=lambda part: part[0])
            return digest
        # The set has numbered some itself, such as lambdas. Undo that, and walk it again in the order of its content.
        self._namesakes.subtract(names)
        while len(self._done) > done:
            self._done.popitem()
        self._is_walking_again = True
        try:
            return self._unordered(kind, parts)
        finally:
            self._is_walking_again = False

    def _follows(self, definition: Any) -> bool:
        """A library's wrapper counts by its code and its closure, without the library's globals."""
        if isinstance(definition, type):
            return is_of_script(definition)
        return not _reducers.has_name(definition) and _own_code.is_own(definition.__globals__.get("__name__"))

    def _value(self, value: Any) -> Any:
        """Return what counts of a value that a definition holds."""
        return value

    def _of_function(self, function: types.FunctionType) -> bytes:
        if not self._follows(function):
            return super()._of_function(function)
        return self._add(f"{function.__module__}.{function.__qualname__}", lambda: self._function(function))

    def _of_class(self, cls: type) -> bytes:
        if not self._follows(cls):
            return super()._of_class(cls)
        return self._add(f"{cls.__module__}.{cls.__qualname__}", lambda: self._class(cls))

    def _of_module(self, module: types.ModuleType) -> bytes:
        if _reducers.is_imported(module):
            return super()._of_module(module)
        members = [member for member in vars(module).items() if not member[0].endswith("__")]
        return self._add(module.__name__, lambda: members)

    def _function(self, function: types.FunctionType) -> Any:
        scope = function.__globals__
        for name in sorted(_own_code.uses(function.__code__).globals):
            if name in scope and (id(scope), name) not in self._globals:
                self._globals.add((id(scope), name))
                self._add(f"{scope.get('__name__')}.{name}", functools.partial(self._value, scope[name]))
        values = [function.__defaults__, function.__kwdefaults__, function.__doc__, _annotations.of(function)]
        values += [*map(_own_code.contents, function.__closure__ or ()), *vars(function).values()]
        return function.__code__, function.__name__, list(vars(function)), list(map(self._value, values))

    def _members(self, cls: type) -> Mapping[str, Any]:
        return vars(cls)

    def _class(self, cls: type) -> Any:
        """The order of the members does not count here."""
        members = {name: self._value(value) for name, value in self._members(cls).items() if _counts(cls, name, value)}
        return type(cls), cls.__bases__, sorted(members.items()), self._value(_fields(cls))


class CodeOnly(Definitions):
    """A walk over the code of a class, and of what it uses in its own module. Values do not count."""

    def __init__(self, content_of: Callable[[ObjectRef[Any]], bytes | None], root: object) -> None:
        super().__init__(content_of)
        bases = (base.__module__ for base in getattr(root, "__mro__", ()))
        self._modules = {root.__module__, *filter(_own_code.is_own, bases)}

    def _follows(self, definition: Any) -> bool:
        is_class = isinstance(definition, type)
        return (definition.__module__ if is_class else definition.__globals__.get("__name__")) in self._modules

    def _value(self, value: Any) -> Any:
        kinds = (type, types.FunctionType, staticmethod, classmethod, property)
        return value if issubclass(type(value), kinds) else None

    def _of_function(self, function: types.FunctionType) -> bytes:
        if self._follows(function):
            return super()._of_function(function)
        return self._ordered("function", [function.__qualname__, self._value(vars(function).get("__wrapped__"))])


def digest_of(cls: type) -> str:
    """Hash a class alike in each run. Return "" if it leads to a ref, or cannot be compared."""
    walk = Definitions()
    try:
        whole = walk.whole(cls)
    except IncomparableError:
        return ""
    return "" if walk.refs else whole.hex()[:24]


def _counts(cls: type, name: str, value: Any) -> bool:
    """Say whether a member of a class counts."""
    if _BOOKKEEPING.fullmatch(name) or type(value) in (types.MemberDescriptorType, types.GetSetDescriptorType):
        return False
    if name == "__doc__":
        return not str(value).startswith(f"{cls.__name__}(")  # not the one that a dataclass makes of its defaults
    if name == "__hash__" and hasattr(cls, "__attrs_attrs__"):  # its code has the hash of a string
        return False
    return not (isinstance(cls, enum.EnumMeta) and name in cls.__members__)


def _fields(cls: Any) -> list[Any]:
    """List the fields of a class, which libraries keep under special names."""
    names = vars(cls)
    annotations = _annotations.of(cls) if _annotations.ARE_LAZY else names.get("__annotations__", {})
    declared: list[Any] = [annotations, names.get("__pydantic_config__")]
    if parameters := names.get("__dataclass_params__"):
        declared.append(repr(parameters))
    if isinstance(cls, enum.EnumMeta):
        members: Any = cls.__members__
        declared += [(name, member.value) for name, member in members.items()]
    for field in names.get("__dataclass_fields__", {}).values():
        declared.append((field.name, field.default, field.default_factory, field.metadata))
    for field in names.get("__attrs_attrs__", ()):
        declared.append((field.name, field.default, field.converter, field.validator, field.metadata, field.type))
    if decorators := names.get("__pydantic_decorators__"):
        tables = _own_code.fields_of(decorators).values()
        declared += [(name, each.info) for table in tables for name, each in table.items()]
    return [*declared, names.get("__pydantic_fields__"), names.get("__private_attributes__")]
