"""Tells whether a global that differs in each run, such as `{"since": time.time()}`, was edited.

Its value cannot tell. Its source can, if nothing else has a bearing on it: one statement makes it, from plain values,
the time and random numbers, and only the actor uses it afterwards. In any other case the answer is `UNCERTAIN`.
"""

from __future__ import annotations

import ast
import functools
import hashlib
import re
import sys
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from types import FunctionType, ModuleType

from raygo._calls import _own_code, _top_level
from raygo._calls._top_level import FUNCTIONS
from raygo._env import _search
from raygo._objects._values import SCALARS

UNCERTAIN = b""

_LIBRARIES = frozenset(
    "builtins collections dataclasses datetime decimal enum itertools json logging math numpy random secrets "
    "statistics time torch typing uuid".split()
)
# With these, even those libraries take something from outside the source.
_READS = re.compile(r"\b(open|input|eval|exec|globals|import|hub|memmap|load\w*|\w*from_?(file|txt))\b")
_DRAWS = re.compile(r"rand|torch")
_OWN_GENERATOR = re.compile(r"\b(Random|RandomState|default_rng)\(")
_MAX_ITEMS = 1000  # of a plain value


class _UncertainError(Exception):
    pass


@functools.lru_cache(256)
def of_module(module: str, actor: str) -> dict[str, bytes]:
    """Hash how each such value is made, by names like "shop.STATS" and "shop.Ledger.stats". `actor` names a class."""
    names = _top_level.unsteady(module)
    outside = _words_outside(actor) if names else Counter()
    found = {}
    for name in names:
        try:
            text = _describe(module, name, outside)
            found[f"{module}.{name}"] = hashlib.sha256(text.encode(errors="replace")).digest()[:8]
        except (_UncertainError, RecursionError, ValueError):
            found[f"{module}.{name}"] = UNCERTAIN
    return found


def _describe(module: str, name: str, outside: Counter[str]) -> str:
    statement = _only_maker(module, name)
    if isinstance(statement, ast.ImportFrom):
        return _describe(_top_level.imported(module, statement), name, outside)
    owner, _, attribute = name.rpartition(".")
    if any(f"{owner}.{word}" in _top_level.makers(module) for word in set(_words([statement])) - {attribute}):
        raise _UncertainError  # It may read another attribute of its class.
    text = "\n".join(_of_code(module, statement, set()))
    uses_global_generator = _DRAWS.search(text) and not _OWN_GENERATOR.search(text)
    may_be_seeded = uses_global_generator and any("seed" in word.lower() for word in outside)
    if outside[attribute] != 1 or may_be_seeded:
        raise _UncertainError
    return text


def _only_maker(module: str, name: str) -> ast.AST:
    """A condition or a loop around a statement counts as another maker."""
    makers = _top_level.makers(module).get(name, [])
    if len(makers) != 1:
        raise _UncertainError
    return makers[0]


def _of_code(module: str, node: ast.AST, seen: set[object]) -> Iterator[str]:
    """List some source, and describe the globals that it reads."""
    scope = vars(sys.modules[module])
    pending, source = [node], ast.unparse(node)
    if _READS.search(source):
        raise _UncertainError
    yield source
    while pending:
        part = pending.pop()
        if isinstance(part, ast.Name) and isinstance(part.ctx, ast.Load) and part.id in scope:
            yield from _of_value(scope[part.id], seen)
        elif (
            isinstance(part, ast.Attribute)
            and isinstance(part.value, ast.Name)
            and _has_settings(scope.get(part.value.id))
        ):
            yield from _of_value(vars(scope[part.value.id]).get(part.attr, object()), seen)
        else:
            pending += ast.iter_child_nodes(part)


def _has_settings(value: object) -> bool:
    return _own_code.is_own(value.__name__) if type(value) is ModuleType else type(value).__name__.endswith("Namespace")


def _of_value(value: object, seen: set[object]) -> Iterator[str]:
    module, name = _origin(value)
    if type(value) in SCALARS:
        yield repr(value)
    elif isinstance(value, (list, tuple, dict)) and len(value) <= _MAX_ITEMS:
        yield f"{type(value).__name__} of {len(value)}"
        for item in value.items() if isinstance(value, dict) else value:
            yield from _of_value(item, seen)
    elif module.partition(".")[0] in _LIBRARIES:
        yield f"{module}.{name}"
    elif not isinstance(value, (type, FunctionType)):
        raise _UncertainError
    elif value not in seen:
        seen.add(value)
        yield from _of_code(module, _only_maker(module, value.__qualname__), seen)
        settings = [item for key, item in vars(value).items() if key[:2] != "__" and not hasattr(item, "__get__")]
        yield from _of_value(settings, seen)


def _origin(value: object) -> tuple[str, str]:
    """Return the module and the name of a module, a class, a function or a logger."""
    if type(value) is ModuleType:
        return value.__name__, ""
    if type(value).__module__ == "logging":
        return "logging", ""
    if callable(value) and hasattr(value, "__name__"):
        return str(getattr(value, "__module__", "")), value.__name__
    return "", ""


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
