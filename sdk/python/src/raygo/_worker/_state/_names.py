"""Names the parts of an actor's code so that another version of that code can find them.

The labels of `_code` count positions, which an edit shifts. A name here is made only of identifiers, keys and content.
An object has one for each place in which the code keeps it.
"""

from __future__ import annotations

import contextlib
import dis
import enum
import functools
import hashlib
import itertools
import re
import sys
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from raygo._calls import _recipes
from raygo._calls._fingerprint import IncomparableError, Walk
from raygo._calls._own_code import ABSENT, WRAPPED, contents, fields_of, find_own, is_attribute, is_own, with_inner
from raygo._objects import _lazy_imports
from raygo._objects._reducers import full_name
from raygo._objects._values import SCALARS
from raygo._protocol._dicts import DICTS
from raygo._worker._state import _fingerprint
from raygo._worker._state._code import MAX_ITEMS, Code, name_of_key

ACTOR = "the actor's class"  # an upgrade may rename it
_MAX_NAMES = 16  # of one object
_MAX_STEPS = 100_000  # of one search. What it has not reached has no name, so a state with that cannot be upgraded.
# A value with more items or bytes counts by a checksum, which is quicker.
_MANY_ITEMS, _MANY_BYTES = 1000, 1 << 20
_MAX_PARTS = 20_000  # of one value, likewise
_CONTAINERS: tuple[type[Any], ...] = (*DICTS, list, tuple, set, frozenset, deque)


class Outline(NamedTuple):
    """A class, and the fields that it declares. Stored checkpoints have this."""

    module: str
    name: str
    fields: list[str]
    # Whether an instance is saved as the values of its fields, without their names.
    is_positional: bool
    attributes: list[str]  # those that its methods set, or that have defaults
    defined_as: str = ""  # see `full_name`

    @property
    def has_path(self) -> bool:
        """Whether its name stands for no other class. A function may make many classes of one name."""
        return "<locals>" not in self.defined_as

    @property
    def has_certain_name(self) -> bool:
        """Whether all its copies are one class. If a module holds it under another name, each process has its own."""
        is_misnamed = self.defined_as.rpartition(".")[2] != self.name.rpartition(".")[2]
        return self.has_path and not (is_misnamed and self.module != "__main__")

    @property
    def variable(self) -> str:
        """The name under which the script holds the class, if that is not its own."""
        return self.defined_as.partition(" as ")[2]


class About(NamedTuple):
    """An object of the code, as it was loaded. Stored checkpoints have this."""

    names: list[str]
    digest: bytes
    is_definition: bool  # the first name is that of its `class` or `def` statement


def outline(cls: Any) -> Outline:
    """Describe a class."""
    fields: Iterable[str] = ()
    is_positional = False
    if issubclass(cls, tuple):
        fields, is_positional = getattr(cls, "_fields", ()), True
    elif hasattr(cls, "__dataclass_fields__"):
        fields = [field.name for field in sys.modules["dataclasses"].fields(cls)]
        is_positional = getattr(getattr(cls, "__getstate__", None), "__module__", "") == "dataclasses"
    elif hasattr(cls, "__attrs_attrs__"):
        fields = [field.name for field in cls.__attrs_attrs__]
    elif hasattr(cls, "__pydantic_fields__"):
        fields = cls.__pydantic_fields__
    attributes = sorted({*assigned_by_methods(cls), *with_defaults(cls)})
    return Outline(str(cls.__module__), cls.__qualname__, list(fields), is_positional, attributes, full_name(cls))


def with_defaults(cls: type) -> list[str]:
    """List the attributes of a class that any code may set on an instance. A name in capitals is a constant's."""
    bases = [] if issubclass(cls, enum.Enum) else [base for base in cls.__mro__ if is_own(base.__module__)]
    members = [member for base in bases for member in vars(base).items()]
    return sorted({name for name, value in members if is_attribute(name, value) and not name.isupper()})


def assigned_by_methods(cls: type) -> list[str]:
    """List the attributes that the methods of a class and its bases set on `self`."""
    return sorted({step.argval for step in _on_self(cls) if step.opname == "STORE_ATTR"})


def used_by_methods(cls: type) -> set[str]:
    """Return those that they read or set."""
    return {step.argval for step in _on_self(cls)}


def _on_self(cls: type) -> Iterator[dis.Instruction]:
    """List the steps in which methods use an attribute that an instance can hold, unlike a method or a property."""
    latest = {name: type(member) for base in reversed(cls.__mro__) for name, member in vars(base).items()}
    computed = {name for name, kind in latest.items() if kind in (property, FunctionType)}
    members = [
        member for base in cls.__mro__ if base is cls or is_own(base.__module__) for member in vars(base).values()
    ]
    for member in members:
        members += [getattr(member, name) for name in WRAPPED.get(type(member), ())]
        if type(member) is FunctionType:
            members.append(vars(member).get("__wrapped__"))
            for code in with_inner(member.__code__) if member.__code__.co_argcount else ():
                steps = _on(member.__code__.co_varnames[0], code)
                yield from (step for step in steps if step.argval not in computed)


@functools.lru_cache(1024)
def _on(variable: str, code: CodeType) -> list[dis.Instruction]:
    """List the steps that take or set an attribute of a variable."""
    steps, is_augmented = [], False
    loaded: tuple[Any, ...] = ()
    for step in dis.get_instructions(code):
        if step.opname in ("COPY", "DUP_TOP"):  # as in `self.sum += n`, whose later store has no load before it
            is_augmented = True
        elif step.opname != "EXTENDED_ARG":
            if step.opname in ("STORE_ATTR", "LOAD_ATTR", "LOAD_METHOD") and loaded[-1:] == (variable,):
                steps.append(step._replace(opname="STORE_ATTR") if is_augmented else step)
            loaded = step.argval if isinstance(step.argval, tuple) else (step.argval,)  # one step may load two
            is_augmented = False
    return steps


def of_definition(value: Any) -> str:
    """Return the name under which a class or a function was defined."""
    return f"{value.__module__}.{value.__qualname__}"


def source_digest(module: str) -> bytes:
    """Hash the source of one of the user's modules, without importing it. Return no bytes if there is none."""
    with contextlib.suppress(Exception):  # A finder or a loader may raise anything.
        spec: Any = find_own(module)
        return hashlib.sha256(spec.loader.get_source(module).encode()).digest()[:8]
    return b""


def plain(label: str) -> str:
    """Return a label without its positions and keys."""
    return re.sub(r"#\d+|\[.*", "", label)


def predecessor(value: Any) -> Any:
    """Return what has given its name to a value: a decorated function, or a frozen dataclass before it got slots."""
    if type(value) is FunctionType:
        return vars(value).get("__wrapped__")
    if not issubclass(type(value), type) or "__slots__" not in vars(value):
        return None
    captured = map(contents, getattr(vars(value).get("__setattr__"), "__closure__", None) or ())
    classes = (each for each in captured if issubclass(type(each), type) and each is not value)
    return next((each for each in classes if each.__name__ == value.__name__), None)


class _Content(Walk):
    """Hashes a value alike in each version of the code. It runs none of the user's methods."""

    def __init__(self, code: Code) -> None:
        super().__init__(lambda ref: ref.binary())
        self._code = code
        self.room = 0

    def _of_function(self, function: FunctionType) -> bytes:
        if "<" not in function.__qualname__:
            return self._ordered("function", [function.__module__, function.__qualname__])
        return self._ordered("closure", [function.__code__, function.__defaults__, function.__closure__])

    def _of_compound(self, value: Any) -> bytes:
        kind = type(value)
        self.room -= 1
        if self.room < 0:
            raise IncomparableError
        if value is self._code.cls or self._code.cls in kind.__mro__:
            return self._of(ACTOR)
        if issubclass(kind, enum.Enum):
            return self._ordered("member", [kind, value._name_ or value._value_])
        if kind is object:
            return self._ordered("marker", [self._code.labels.get(id(value), "").rpartition(".")[2]])
        if not _is_large(value):
            with contextlib.suppress(TypeError, AttributeError, ValueError):  # pickle refuses it
                return super()._of_compound(value)
        return self._of(tuple(_fingerprint.of(value, self._code)))

    def _of_instance(self, value: Any) -> bytes:
        kind = type(value)
        if not self._code.is_own(kind.__module__):
            return super()._of_instance(value)
        items = [base(value) for base in (*_CONTAINERS, int, float, str) if issubclass(kind, base)]
        return self._ordered("own", [kind, sorted(fields_of(value).items()), items])


def _is_large(value: Any) -> bool:
    kind = type(value)
    if issubclass(kind, _CONTAINERS):
        return len(value) > _MANY_ITEMS
    return kind.__name__ in ("ndarray", "memmap", "Tensor", "Parameter") and value.nbytes > _MANY_BYTES


class Names:
    """The names of the objects in an actor's code, and digests of how the code has made them."""

    def __init__(self, code: Code, recipes: dict[str, bytes]) -> None:
        self.code = code
        self._recipes = recipes  # see `_recipes.of_module`
        self._of: dict[int, list[str]] = defaultdict(list)  # by id()
        self._named: dict[str, list[Any]] = defaultdict(list)
        # The digests of the objects, by id(), and of the values of the variables, by label.
        self._digests: dict[int, bytes] = {}
        self.initial: dict[str, bytes] = {}
        self.lazy: dict[str, str] = {}  # what each variable that began as a lazy import has imported, by label
        self._sources: dict[str, bytes] = {}  # the `source_digest` of each module, from when it was first seen
        self._labels: set[str] = set()
        self.add_new()

    def digest(self, value: Any, walk: _Content | None = None) -> bytes:
        """Hash a value as it is now."""
        walk = walk or _Content(self.code)
        walk.room = _MAX_PARTS
        try:
            return walk.digest(value)[:8]
        except IncomparableError:
            return repr(tuple(_fingerprint.of(value, self.code))).encode()

    def recipe(self, label: str) -> bytes | None:
        """Return the digest of the source that has made a variable or an object, if that differs in each run."""
        name = plain(label)
        while name and name not in self._recipes:
            name = name.rpartition(".")[0]
        return self._recipes.get(name)

    def source_of(self, label: str) -> tuple[str, bytes]:
        """Return the module of a variable or an object, and the digest of its source. A script's are empty."""
        module = plain(label)
        while module and module not in self._sources:
            module = module.rpartition(".")[0]
        return module, self._sources.get(module, b"")

    def data_of(self, classes: set[str]) -> dict[str, bytes]:
        """Return the digests that the actor's program has of the data of some classes: see `_class_data.of_script`."""
        return {key: digest for key, digest in self._recipes.items() if key.partition(":")[0] in classes}

    def about(self, value: Any) -> About:
        """Describe an object of the code by the names that it alone has."""
        names = [name for name in self._of.get(id(value), ()) if len(self._named[name]) == 1]
        is_definition = issubclass(type(value), (type, FunctionType)) and names[:1] == [of_definition(value)]
        return About(names, self._digests.get(id(value), b""), is_definition and not _is_of(self.code.cls, value))

    def candidates(self, names: Iterable[str]) -> list[Any]:
        """List the objects that have any of these names."""
        return list({id(value): value for name in names for value in self._named.get(name, ())}.values())

    def add_new(self) -> None:
        """Name what the code has gained."""
        code = self.code
        if len(self._labels) == len(code.objects) and len(self.initial) == len(code.variables):
            return
        walk = _Content(self.code)
        queue: deque[tuple[str, Any]] = deque([(ACTOR, code.cls)])
        replaced = {id(predecessor(each)) for each in code.objects.values()}
        for label in [label for label in code.objects if label not in self._labels]:
            self._labels.add(label)
            value = code.objects[label]
            if type(value) is dict:
                queue.append((_of_globals(value), value))
                module = str(value.get("__name__"))
                if module != "__main__":
                    self._recipes |= _recipes.of_module(module, code.cls.__name__)
                    self._sources[module] = source_digest(module)
                continue
            self._digests[id(value)] = self.digest(value, walk)
            has_name = type(value) is FunctionType and "<" not in value.__qualname__
            if (has_name or issubclass(type(value), type)) and id(value) not in replaced:
                queue.append((of_definition(value), value))
        for label, variable in code.variables.items():
            if label not in self.initial:
                self.initial[label] = b"" if variable.is_new else self.digest(variable.read(), walk)
                if type(variable.read()) is _lazy_imports.TYPE:
                    module, names = _lazy_imports.statement_of(variable.read())
                    self.lazy[label] = ".".join([module, *names])
                owner, _, name = label.rpartition(".")
                if variable.kind == "global" and not variable.is_new:
                    queue.append((f"{code.objects[owner].get('__name__')}.{name}", variable.read()))
                    queue.append((f"{_of_globals(code.objects[owner])}.{name}", variable.read()))
        self._search(queue, walk)

    def _search(self, queue: deque[tuple[str, Any]], walk: _Content) -> None:
        passed: dict[int, list[Any]] = defaultdict(list)
        for _ in range(_MAX_STEPS):
            if not queue:
                return
            name, value = queue.popleft()
            if len(passed[id(value)]) >= _MAX_NAMES or name in self._of.get(id(value), ()):
                continue
            passed[id(value)].append(value)
            is_labelled = id(value) in self.code.labels
            if is_labelled:
                self._of[id(value)].append(name)
                self._named[name].append(value)
            with contextlib.suppress(Exception):  # a proxy may answer any question with an error
                parts = self._members(value) if is_labelled else self._items(value, walk)
                queue += ((name + step, part) for step, part in parts if self._may_lead_on(part))

    def _may_lead_on(self, value: Any) -> bool:
        kind = type(value)
        if id(value) in self.code.labels:
            return True
        if kind in (list, tuple, *DICTS):
            items = itertools.islice(value.values() if kind in DICTS else value, MAX_ITEMS)
            return not SCALARS.issuperset(map(type, items))
        return kind is FunctionType or kind in WRAPPED

    def _members(self, value: Any) -> Iterator[tuple[str, Any]]:
        if type(value) is FunctionType:
            code = value.__code__
            for name, cell in zip(code.co_freevars, value.__closure__ or (), strict=True):
                if name != "__class__" and contents(cell) is not ABSENT:
                    yield f".{name}", contents(cell)
                yield f".{name}'s cell", cell
            parameters = reversed(code.co_varnames[: code.co_argcount])
            defaults = dict(zip(parameters, reversed(value.__defaults__ or ()), strict=False))
            yield from ((f"({name})", item) for name, item in (defaults | (value.__kwdefaults__ or {})).items())
        if type(value) is not dict and not isinstance(value, enum.Enum):
            yield from ((f".{name}", item) for name, item in vars(value).items())

    def _items(self, value: Any, walk: _Content) -> Iterator[tuple[str, Any]]:
        kind = type(value)
        if kind in DICTS:
            items = itertools.islice(value.items(), MAX_ITEMS)
            yield from ((f"[{name_of_key(key)}]", item) for key, item in items if name_of_key(key))
        elif kind in (list, tuple):
            for index, item in enumerate(value[:MAX_ITEMS]):
                if self._may_lead_on(item):  # Its position counts only in a list that is as it was.
                    yield f"[{index} of {self.digest(value, walk).hex()}]", item
                    yield f"[{self.digest(item, walk).hex()}]", item
        elif kind is FunctionType:
            yield ".__wrapped__", vars(value).get("__wrapped__")
        else:
            yield from ((f".{name}", getattr(value, name)) for name in WRAPPED.get(kind, ()))


def _is_of(cls: type, value: Any) -> bool:
    return str(value.__qualname__).startswith(f"{cls.__qualname__}.")


def _of_globals(names: dict[str, Any]) -> str:
    """A class that has come by value has a copy of its module's globals, beside those of the imported module."""
    module = str(names.get("__name__"))
    is_imported = getattr(sys.modules.get(module), "__dict__", None) is names
    return f"the {'module' if is_imported else 'globals of'} {module}"
