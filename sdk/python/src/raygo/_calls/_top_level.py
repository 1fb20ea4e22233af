"""Reads from the source of a module what its values do not tell: how they were made, and what else it has set up."""

from __future__ import annotations

import ast
import contextlib
import functools
import importlib.util
import os
import re
import sys
import warnings
from collections.abc import Iterable, Iterator
from types import CodeType, FunctionType, ModuleType

from raygo._calls import _own_code

FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
# Calls that have no bearing on a result. Their arguments often differ between runs.
_HOUSEKEEPING = re.compile(
    r"(print|sys\.path\.\w+|(_?log(ger|ging)?|warnings|atexit)\..*|.*\.(makedirs|mkdir|add_argument))", re.IGNORECASE
)


def version(module: str) -> int:
    """Return a number that changes when a module is edited, as before a notebook reloads it."""
    with contextlib.suppress(OSError, TypeError, KeyError):
        return os.stat(vars(sys.modules[module])["__file__"]).st_ctime_ns
    return 0


def statements(module: str) -> list[ast.stmt]:
    """Parse one of the user's modules. Any other has no statements."""
    file = getattr(sys.modules.get(module), "__dict__", {}).get("__file__")
    if isinstance(file, str) and file.endswith(".py") and _own_code.is_own(module):
        with contextlib.suppress(OSError, SyntaxError, ValueError), open(file, "rb") as source:
            return _parse(source.read())
    return []


@functools.lru_cache(64)
def _parse(source: bytes) -> list[ast.stmt]:
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # the import has shown them
        return ast.parse(source).body


def _steps(nodes: Iterable[ast.AST], is_main: bool, around: tuple[ast.expr, ...] = ()) -> Iterator[list[ast.AST]]:
    """List the simple statements and definitions, each followed by the conditions and loops that it is in."""
    for node in nodes:
        if isinstance(node, ast.If) and ast.unparse(node.test) == "__name__ == '__main__'":
            yield from _steps(node.body if is_main else node.orelse, is_main, around)
        elif {"body", "cases"}.isdisjoint(node._fields) or isinstance(node, (*FUNCTIONS, ast.ClassDef)):
            yield [node, *around]
        else:
            heads = [getattr(node, name) for name in ("test", "iter", "subject") if hasattr(node, name)]
            inner = [each for each in ast.iter_child_nodes(node) if not isinstance(each, ast.expr)]
            yield from _steps(inner, is_main, (*around, *heads))


def imported(module: str, node: ast.ImportFrom) -> str:
    """Name the module from which a statement imports."""
    with contextlib.suppress(ImportError):
        return importlib.util.resolve_name("." * node.level + (node.module or ""), sys.modules[module].__package__)
    return ""


@functools.lru_cache(1024)
def bound_names(module: str, _version: int) -> list[str]:
    """List the globals that a module's statements bind, once for each. `_version` is as for `effects`."""
    names: list[str] = []
    for node, *_ in _steps(statements(module), False):
        if isinstance(node, (*FUNCTIONS, ast.ClassDef)):
            names.append(node.name)
        elif isinstance(node, (ast.Import, ast.ImportFrom)):
            names += [alias.asname or alias.name for alias in node.names]
        else:
            variables = (each for each in ast.walk(node) if isinstance(each, ast.Name))
            names += [each.id for each in variables if isinstance(each.ctx, ast.Store)]
    return names


@functools.lru_cache(1024)
def imports(module: str, _version: int) -> list[str]:
    """List the names of what may be imported together with a module. `_version` is as for `effects`."""
    names = [module.rpartition(".")[0]]
    for node, *_ in _steps(statements(module), False):
        if isinstance(node, ast.Import):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            parent = imported(module, node)
            names += [parent, *(f"{parent}.{alias.name}" for alias in node.names)]
    return names


@functools.lru_cache(1024)
def effects(module: str, _version: int) -> list[CodeType]:
    """Compile the statements with which a module sets something up, such as `random.seed(SEED)`.

    `_version` is the `version` of its file.
    """
    codes = []
    for node, *around in _steps(statements(module), False):
        if _is_effect(node, vars(sys.modules[module])):
            codes += [compile(ast.unparse(each), module, "exec", dont_inherit=True) for each in (node, *around)]
    return codes


def _is_effect(node: ast.AST, scope: dict[str, object]) -> bool:
    if _fills_own_value(node, scope):
        return False
    call = getattr(node, "value", None)
    if isinstance(call, ast.Call):
        called = ast.unparse(call.func)
        if isinstance(node, ast.Expr):
            return not _HOUSEKEEPING.fullmatch(called)
        code = getattr(scope.get(called), "__code__", None)
        if isinstance(code, CodeType) and _own_code.uses(code).assigned:
            return True
    return any(isinstance(target, (ast.Attribute, ast.Subscript)) for target in _targets(node))


def _fills_own_value(node: ast.AST, scope: dict[str, object]) -> bool:
    """Say whether a statement is like `RATES["a"] = 1`. The value then counts for the functions that read it."""
    parts = [node.value] if isinstance(node, ast.Expr) else _targets(node)
    roots = [re.match(r"(\w+)[.[]", _text(part)) for part in parts]
    return all(root and type(scope.get(root[1])) in (dict, list, set) for root in roots)


def _targets(node: ast.AST) -> list[ast.expr]:
    if isinstance(node, ast.Assign):
        return node.targets
    return [node.target] if isinstance(node, (ast.AugAssign, ast.AnnAssign)) else []


def is_code(module: str, name: str) -> bool:
    """Say whether a global is a class, a function, a module or one of raygo's own objects."""
    value = vars(sys.modules[module]).get(name)
    return issubclass(type(value), (type, FunctionType, ModuleType)) or str(type(value).__module__).startswith("raygo")


@functools.lru_cache(64)
def makers(module: str) -> dict[str, list[ast.AST]]:
    """Return the statements that assign or change each name."""
    found: dict[str, list[ast.AST]] = {}
    for step in _steps(statements(module), module == "__main__"):
        node = step[0]
        for name in _made(module, node):
            found.setdefault(name, []).extend(step)
        if isinstance(node, ast.ClassDef):
            for member in filter(_targets, node.body):
                for name in _made(module, member):
                    found.setdefault(f"{node.name}.{name}", []).append(member)
    return found


def _made(module: str, node: ast.AST) -> list[str]:
    if isinstance(node, (*FUNCTIONS, ast.ClassDef)):
        return [node.name]
    if isinstance(node, ast.ImportFrom):
        if node.names[0].name == "*" and statements(parent := imported(module, node)):
            return list(vars(sys.modules[parent]))
        return [alias.asname or alias.name for alias in node.names]
    if isinstance(node, ast.Expr) and isinstance(node.value, ast.Call) and isinstance(node.value.func, ast.Attribute):
        return [name for name in _names(node.value.func) if not is_code(module, name)]
    return [name for target in _targets(node) for name in _names(target)]


def _names(node: ast.AST) -> list[str]:
    return [each.id for each in ast.walk(node) if isinstance(each, ast.Name)]


_text = functools.lru_cache(1024)(ast.unparse)
