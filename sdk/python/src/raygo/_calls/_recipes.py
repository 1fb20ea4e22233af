"""Tells whether a global that differs in each run, such as `{"since": time.time()}`, was edited.

Its value cannot tell. Its source can, if nothing else has a bearing on it: one statement makes it, from plain values,
the time and random numbers, and only the actor uses it afterwards. A *recipe* is the digest of that source. That of a
value from literals alone begins with `_CONSTANT`, and can only show an edit. Any other is `UNCERTAIN`.
"""

from __future__ import annotations

import ast
import enum
import functools
import hashlib
import itertools
import re
import sys
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from datetime import date, datetime, timedelta
from decimal import Decimal
from pathlib import PurePath
from types import FunctionType, ModuleType
from typing import NamedTuple

from raygo._calls import _own_code, _top_level
from raygo._calls._top_level import FUNCTIONS
from raygo._env import _search
from raygo._objects._values import SCALARS
from raygo._protocol._dicts import DICTS

UNCERTAIN = b""
_CONSTANT, _GENERATED = b"c", b"g"
_VALUE = "= "  # begins the lines of a description that are no source
_SCALAR = _VALUE + "scalar "

_STEADY = frozenset(
    "builtins collections dataclasses datetime decimal enum itertools json logging math pathlib re statistics "
    "typing".split()
)
_UNSTEADY = frozenset("numpy random secrets time torch uuid".split())
_UNSTEADY_MARK = "may differ in each run"
# With these, even those libraries take something from outside the source.
_READS = re.compile(
    r"open|input|eval|exec|globals|hub|memmap|load|loadtxt|\w*from_?(file|txt)|read_\w+|r?glob|iterdir|exists|is_file|is_dir|st_\w+"
)
_DRAWS = re.compile(r"rand|torch")
_OWN_GENERATOR = re.compile(r"\b(Random|RandomState|default_rng)\(")
_MAX_LINES = 10_000  # of the description of one value
_MAX_RECIPES = 256  # of one module


class _UncertainError(Exception):
    pass


def is_unedited(old: bytes | None, new: bytes | None) -> bool:
    """Say from two recipes whether a value differs only as it does in each run."""
    return old is not None and old.startswith(_GENERATED) and old == new


def is_edited_constant(old: bytes | None, new: bytes | None) -> bool:
    """Say whether an edit explains why a value differs. Without source, as in a notebook, that is assumed."""
    return old is None or (old != new and all(each and each.startswith(_CONSTANT) for each in (old, new)))


class _Walk(NamedTuple):
    actor: str
    seen: set[object]


@functools.lru_cache(256)
def of_module(module: str, actor: str) -> dict[str, bytes]:
    """Hash how each such value is made, by names like "shop.STATS" and "shop.Ledger.stats". `actor` names a class."""
    found = {module: UNCERTAIN} if _top_level.statements(module) else {}  # That stands for all names without an entry.
    for name, makers in _top_level.makers(module).items():
        is_literal_attribute = "." in name and isinstance(getattr(makers[0], "value", None), ast.Constant)
        is_scalar = type(vars(sys.modules[module]).get(name, ())) in SCALARS
        if is_literal_attribute or is_scalar or _top_level.is_code(module, name):
            continue
        if len(found) == _MAX_RECIPES:
            break
        try:
            recipe = _recipe(module, name, actor)
        except Exception:  # also from a value that cannot be looked at
            recipe = UNCERTAIN
        found[f"{module}.{name}"] = recipe
    return found


def _recipe(module: str, name: str, actor: str) -> bytes:
    statement = _only_maker(module, name)
    if isinstance(statement, ast.ImportFrom):
        return _recipe(_top_level.imported(module, statement), name, actor)
    owner, _, attribute = name.rpartition(".")
    if any(f"{owner}.{word}" in _top_level.makers(module) for word in set(_words([statement])) - {attribute}):
        return UNCERTAIN  # It may read another attribute of its class.
    lines = list(itertools.islice(_of_code(module, statement, _Walk(actor, set())), _MAX_LINES))
    if len(lines) == _MAX_LINES:
        return UNCERTAIN
    if _UNSTEADY_MARK not in lines:
        source = "\n".join(line for line in lines if not line.startswith(_VALUE))
        # A value that the source does not spell out may have been assigned by a function.
        is_literal = all(line.removeprefix(_SCALAR) in source for line in lines if line.startswith(_SCALAR))
        return _CONSTANT + _digest([source]) if is_literal else UNCERTAIN
    text, outside = "\n".join(lines), _words_outside(actor)
    uses_global_generator = _DRAWS.search(text) and not _OWN_GENERATOR.search(text)
    may_be_seeded = uses_global_generator and any("seed" in word.lower() for word in outside)
    if outside[attribute] != 1 or may_be_seeded:
        return UNCERTAIN
    return _GENERATED + _digest(lines)


def _digest(lines: Iterable[str]) -> bytes:
    return hashlib.sha256("\n".join(lines).encode(errors="replace")).digest()[:8]


def _only_maker(module: str, name: str) -> ast.AST:
    """A condition or a loop around a statement counts as another maker."""
    makers = _top_level.makers(module).get(name, [])
    if len(makers) != 1:
        raise _UncertainError
    return makers[0]


def _of_code(module: str, node: ast.AST, walk: _Walk) -> Iterator[str]:
    """List some source, and describe the globals that it reads."""
    pending = _constructing(node, walk.actor) if isinstance(node, ast.ClassDef) else [node]
    scope = vars(sys.modules[module])
    if any(map(_READS.fullmatch, _words(pending))):
        raise _UncertainError
    yield from map(ast.unparse, pending)
    while pending:
        part = pending.pop()
        match part:
            case ast.alias():  # an import
                raise _UncertainError
            case ast.Name(name, ast.Load()) if name in scope:
                yield from _of_setting(sys.modules[module], name, walk)
            case ast.Attribute(ast.Name(holder), name) if _has_settings(scope.get(holder)):
                yield from _of_setting(scope[holder], name, walk)
            case ast.Attribute(_, "now" | "utcnow" | "today"):
                yield _UNSTEADY_MARK
                pending.append(part.value)
            case _:
                pending += ast.iter_child_nodes(part)


def _constructing(cls: ast.ClassDef, actor: str) -> list[ast.AST]:
    """Leave out the methods that only the actor can call. A base class may call any."""
    if cls.bases:
        return [cls]

    def may_have_run(member: ast.stmt) -> bool:
        if not isinstance(member, FUNCTIONS) or member.decorator_list or member.name.startswith("__"):
            return True
        return member.name in _words_outside(actor) or "getattr" in _words_outside(actor)

    return [*cls.decorator_list, *cls.bases, *filter(may_have_run, cls.body)]


def _of_setting(holder: object, name: str, walk: _Walk) -> Iterator[str]:
    """Describe a value, and how it was made."""
    value = vars(holder)[name]
    yield from _of_value(value, walk)
    if _origin(value)[0] or (id(holder), name) in walk.seen:
        return
    walk.seen.add((id(holder), name))
    if not isinstance(holder, ModuleType):  # a flag
        yield _UNSTEADY_MARK
        return
    try:
        statement = _only_maker(holder.__name__, name)
        if isinstance(statement, ast.ImportFrom):
            yield from _of_setting(sys.modules[_top_level.imported(holder.__name__, statement)], name, walk)
        else:
            yield from _of_code(holder.__name__, statement, walk._replace(seen=set(walk.seen)))
    except (_UncertainError, KeyError):
        yield _UNSTEADY_MARK


def _has_settings(value: object) -> bool:
    return _own_code.is_own(value.__name__) if type(value) is ModuleType else type(value).__name__.endswith("Namespace")


def _of_value(value: object, walk: _Walk) -> Iterator[str]:
    module, name = _origin(value)
    package = module.partition(".")[0]
    if type(value) in SCALARS or isinstance(value, datetime):
        yield _SCALAR + repr(value)
    elif isinstance(value, (enum.Enum, PurePath, Decimal, date, timedelta)):
        yield _VALUE + repr(value)
    elif isinstance(value, (list, tuple, DICTS)):
        yield f"{_VALUE}{type(value).__name__} of {len(value)}"
        for item in value.items() if isinstance(value, DICTS) else value:
            yield from _of_value(item, walk)
    elif package in _STEADY:
        yield f"{module}.{name}"
    elif package in _UNSTEADY:
        yield from (f"{module}.{name}", _UNSTEADY_MARK)
    elif not isinstance(value, (type, FunctionType)):
        raise _UncertainError
    elif value not in walk.seen:
        walk.seen.add(value)
        yield from _of_code(module, _only_maker(module, value.__qualname__), walk)
        settings = [item for key, item in vars(value).items() if key[0] != "_" and not hasattr(item, "__get__")]
        yield from _of_value(settings, walk)


def _origin(value: object) -> tuple[str, str]:
    """Return the module and the name of a module, a class, a function or a logger."""
    if type(value) is ModuleType:
        return value.__name__, ""
    if type(value).__module__ == "logging":
        return "logging", ""
    if callable(value) and hasattr(value, "__name__"):
        return str(getattr(value, "__module__", "")), value.__name__
    return "", ""


@functools.lru_cache(16)
def _words_outside(actor: str) -> Counter[str]:
    """Count the names in the user's code that may run before the actor does."""
    definitions: dict[str, list[ast.AST]] = defaultdict(list)
    pending: list[ast.AST] = []
    for module in ("__main__", *_search.own_modules(sys.modules.copy())):
        for node in _top_level.statements(module):
            if isinstance(node, ast.ClassDef):
                pending += [each for each in node.body if not isinstance(each, FUNCTIONS)]
                methods = [each for each in node.body if isinstance(each, FUNCTIONS)]
                definitions[node.name] += [] if node.name == actor else [*node.bases, *methods]
            elif isinstance(node, FUNCTIONS) and not node.decorator_list:
                definitions[node.name].append(node)
            else:
                pending.append(node)
    counts: Counter[str] = Counter()
    while pending:
        for word in _words([pending.pop()]):
            counts[word] += 1
            pending += definitions.pop(word, ())
    return counts


def _words(nodes: Iterable[ast.AST]) -> Iterator[str]:
    for node in nodes:
        for part in ast.walk(node):
            if isinstance(part, ast.Name):
                yield part.id
            elif isinstance(part, ast.Attribute):
                yield part.attr
            elif isinstance(part, ast.alias) and part.asname:
                yield part.name
