"""Finds the globals that pandas takes from its caller, as in `df.query("age > @LIMIT")`, and that the key lacks.

A call's key has those that the texts of its code, its settings and its arguments name. But a text may also come from a
file or from another task, or be computed. Pandas compiles each query, which causes an audit event.
"""

from __future__ import annotations

import contextlib
import functools
import re
import sys
from collections.abc import Container, Iterable, Iterator
from types import FrameType, ModuleType
from typing import Any

from raygo._calls import _own_code
from raygo._calls._fingerprint import IncomparableError, Walk
from raygo._worker._cache import _audit
from raygo._worker._cache._retained import Stack

_COMPILED_NAME = re.compile(r"__pd_eval_local_(\w+)")  # what pandas has made of `@NAME` when it compiles the text


class Queries:
    """The queries of one cached call."""

    def __init__(self, use: _audit.Use, parts: Container[str], by_value: list[Any], message: bytes) -> None:
        """`parts` are those of the function's key. `by_value` are the arguments that are no refs, from `message`."""
        self._use, self._parts, self._by_value, self._message = use, parts, by_value, message
        # For each global that the key lacks: the running functions, and its "module:name" or why it has none.
        self._unseen: dict[tuple[object, str], tuple[Stack, str | IncomparableError]] = {}

    def note(self, source: object, frames: list[FrameType]) -> None:
        """Take a text that the code in `frames` compiles. They begin with the innermost."""
        for name, frame in _globals_in(source, frames):
            if (frame.f_code, name) in self._unseen or self._is_in_key(name, frame):
                continue
            found = _to_compare(name, frame.f_globals)
            self._unseen[frame.f_code, name] = Stack(frames, self._use.function), found

    def finish(self) -> None:
        """Have the call depend on those globals, and all later ones too if it may have kept a query's result."""
        for stack, found in self._unseen.values():
            is_retained = True
            with contextlib.suppress(Exception):  # a thread may be changing a container
                is_retained = bool(stack.caches) or stack.has_retained()
            if isinstance(found, IncomparableError):
                self._use.refuse(str(found), is_retained)
            else:
                self._use.add_code(found, is_retained)

    def _is_in_key(self, name: str, frame: FrameType) -> bool:
        scope, uses = frame.f_globals, _own_code.uses(frame.f_code)
        module, value, is_imported = str(scope.get("__name__")), scope[name], _is_imported(scope)
        if f"{module}.{name}".removeprefix("__main__.") in self._parts:
            return True
        if is_imported and _own_code.begins_as_none(module, name):  # The code that loads it counts instead.
            return True
        if not is_imported and not _may_count_in_part(value):
            return True
        if not uses.evaluates:
            return False
        if name in _names_in([frame.f_code]) and (is_imported or name in uses.globals):
            return True
        # The driver does not see the classes in the result of a task, and the call may have changed its arguments.
        is_reached = not is_imported or not self._use.code
        return is_reached and f"@{name}".encode() in self._message and name in self._names_in_arguments

    @functools.cached_property
    def _names_in_arguments(self) -> set[str]:
        return _names_in(self._by_value)


def _globals_in(source: object, frames: list[FrameType]) -> Iterator[tuple[str, FrameType]]:
    """List the user's globals that a query names, each with its frame. With `level=1` that is not the innermost."""
    text = source.decode(errors="replace") if isinstance(source, bytes) else source
    names = set(_COMPILED_NAME.findall(text)) if isinstance(text, str) else set()
    for frame in frames:
        if names and _own_code.is_own(frame.f_globals.get("__name__")):
            names = {name for name in names if name not in frame.f_locals}
            yield from ((name, frame) for name in names if name in frame.f_globals)
            names = {name for name in names if name not in frame.f_globals}


def _names_in(values: Iterable[Any]) -> set[str]:
    """Return the names after `@` in those texts of some values that a key's walk lists."""
    walk = Walk(lambda _ref: b"ref")
    for value in values:
        with contextlib.suppress(IncomparableError):
            walk.digest(value)
    return set(re.findall(r"@(\w+)", " ".join(walk.texts)))


def _is_imported(scope: dict[str, Any]) -> bool:
    module = str(scope.get("__name__"))
    return module != "__main__" and getattr(sys.modules.get(module), "__dict__", None) is scope


def _may_count_in_part(value: Any) -> bool:
    """A global that has come in a pickle is in the key, but perhaps only by the attributes that the code reads."""
    if type(value) is ModuleType:
        return _own_code.is_own(value.__name__)
    return hasattr(value, "__dict__") or _own_code.is_own(type(value).__module__)


def _to_compare(name: str, scope: dict[str, Any]) -> str | IncomparableError:
    """Name a global as a worker finds it without the call's function."""
    if _is_imported(scope):
        return f"{scope['__name__']}:{name}"
    if type(scope[name]) is ModuleType and _is_imported(vars(scope[name])):
        return f"{scope[name].__name__}:"
    return IncomparableError(
        f"a query names the script's global @{name} in a text that is not part of the call: "
        "assign the value to a local variable, and name that"
    )
