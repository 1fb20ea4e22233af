"""Checks that the table's rows find their targets in the wheel, before a library runs.

A row that missed would leave Ray's own code in place: usage statistics would run, or a port would be open.
"""

from __future__ import annotations

import ast
import functools
import inspect
import os
from collections.abc import Iterable, Iterator
from pathlib import Path
from types import FunctionType

from raygo._calls import _notices
from raygo._env import _parent, _wheel
from raygo._env._wheel import Wheel
from raygo._libraries import _rows, _table
from raygo._objects import _session

_WARNED = "RAYGO_UNTESTED_RAY"  # the version that this process, or one that started it, has warned of

_Function = ast.FunctionDef | ast.AsyncFunctionDef


@functools.cache
def admit(wheel: Wheel, library: str | None) -> None:
    """Raise ImportError unless the table fits a library, or with None the modules that all libraries share.

    Only an untested release is read. In any release, `_names.amend` refuses a module that lacks a name.
    """
    is_untested = wheel.release > _wheel.NEWEST
    modules = [module for module in _table.NAMES if _wheel.library_of(module) == library]
    found = list(faults(wheel, modules, read=is_untested))
    if found:
        raise refusal(wheel, library, found)
    if is_untested and library:
        _warn(wheel)


def refusal(wheel: Wheel, library: str | None, found: list[str]) -> ImportError:
    """Return the error for a release that the table does not fit."""
    return ImportError(
        f"raygo cannot run {library or 'the libraries'} of Ray {wheel.version}, which differs in the internals "
        f"that raygo replaces: {'; '.join(found)}. Upgrade raygo, or install a tested release: pip install "
        f"'ray{_wheel.TESTED}'"
    )


def _warn(wheel: Wheel) -> None:
    """Warn once for a program, and not in each of its processes."""
    session = _session.active()
    in_worker = session is not None and session.is_worker
    started_by_peer = "RAYGO_WORKER_FD" in os.environ or _parent.VARIABLE in os.environ
    if in_worker or started_by_peer or os.environ.get(_WARNED) == wheel.version:
        return
    os.environ[_WARNED] = wheel.version
    _notices.warn(
        f"Ray {wheel.version} is newer than the releases that raygo is tested with. It passes raygo's "
        f"compatibility checks. If a library misbehaves: pip install 'ray{_wheel.TESTED}'"
    )


def faults(wheel: Wheel, modules: Iterable[str], read: bool) -> Iterator[str]:
    """Say which rows of these modules miss their targets. Without `read`, only look for the files."""
    for module in modules:
        rows = {path: row for path, row in _table.NAMES[module].items() if _rows.needs_target(row, wheel.release)}
        if _wheel.is_raygos(module) or not rows:
            continue
        names = [module, *(former for former, present in _table.MOVED.items() if present == module)]
        file = next(filter(None, (_wheel.source_in(wheel.folder, name) for name in names)), None)
        if file is None:
            yield f"{module} is missing"
        elif read:
            yield from _faults_in(module, ast.parse(Path(file).read_bytes()), rows)


def _faults_in(module: str, tree: ast.Module, rows: dict[str, object]) -> Iterator[str]:
    definitions = dict(_definitions(tree))
    for path, row in rows.items():
        target = definitions.get(path)
        if target is None:
            yield f"{module}.{path} is missing"
        elif module in _table.EMPTIED:
            if isinstance(target, ast.alias):  # it would run from its new place
                yield f"{module}.{path} has moved"
        elif isinstance(target, _Function) and not _fits(_rows.bare(row), target):
            kind = "async def" if isinstance(target, ast.AsyncFunctionDef) else "def"
            yield f"{module}.{path} has changed to {kind}({ast.unparse(target.args)})"


def _definitions(scope: ast.AST, prefix: str = "") -> Iterator[tuple[str, ast.AST]]:
    """Yield the names that a module binds, and those of its classes as "Class.name"."""
    for node in ast.iter_child_nodes(scope):
        if isinstance(node, _Function):
            yield prefix + node.name, node
        elif isinstance(node, ast.ClassDef):
            yield prefix + node.name, node
            yield from _definitions(node, f"{prefix}{node.name}.")
        elif isinstance(node, ast.alias):
            yield prefix + (node.asname or node.name), node
        elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            yield prefix + node.id, node
        else:
            yield from _definitions(node, prefix)


def _fits(row: object, target: _Function) -> bool:
    """Say whether a row's function can take the calls that are meant for its target."""
    function = row.call if isinstance(row, _rows.Around) else row
    if not isinstance(function, FunctionType):
        return True
    if inspect.iscoroutinefunction(function) != isinstance(target, ast.AsyncFunctionDef):
        return False
    ours = inspect.getfullargspec(function)
    taken = ours.args + ours.kwonlyargs
    given = [parameter.arg for parameter in target.args.posonlyargs + target.args.args + target.args.kwonlyargs]
    if isinstance(row, _rows.Around):
        taken = taken[1:]
    if given[:1] == ["self"]:
        taken = taken[1:]
        given = given[1:]
    if ours.varargs and ours.varkw:
        return taken == given[: len(taken)]
    return taken == given and not target.args.vararg and bool(ours.varkw) >= bool(target.args.kwarg)
