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
from typing import Any, NamedTuple

from raygo._calls import _own_code
from raygo._calls._fingerprint import IncomparableError, Walk
from raygo._worker._cache import _audit
from raygo._worker._cache._retained import Stack

_COMPILED_NAME = re.compile(r"__pd_eval_local_(\w+)")  # what pandas has made of `@NAME` when it compiles the text


class Sent(NamedTuple):
    """What a call has got from its caller."""

    by_value: list[Any]  # the arguments that are no refs
    message: bytes  # It has their pickle, unless that is large.


class Queries:
    """The queries of one call."""

    def __init__(self, use: _audit.Use, parts: Container[str], sent: Sent) -> None:
        """`parts` are the names of those of the function's key."""
        self._use, self._parts, self._sent = use, parts, sent
        # An object among the script's globals that the key may lack, or "". A worker cannot compare it by its name.
        self.of_script = ""
        # The functions that were running, by the id()s of their code, with the modules' globals of their queries.
        self._stacks: dict[frozenset[int], tuple[Stack, set[str]]] = {}

    def note(self, source: object, frames: list[FrameType]) -> None:
        """Take a text that the code in `frames` compiles. They begin with the innermost."""
        for name, frame in _globals_in(source, frames):
            if _counts_with_code(name, frame):
                continue
            path = _path_of(name, frame.f_globals)
            if path:
                codes = frozenset([id(each.f_code) for each in frames])  # the Stack keeps them
                if codes not in self._stacks:
                    self._stacks[codes] = Stack(frames, self._use.function), set()
                self._stacks[codes][1].add(path)
            if self._counts_with_call(name, frame):
                continue
            if path:
                self._use.code.add(path)
            else:
                self.of_script = name

    def note_retained(self) -> None:
        """Have later calls depend on the globals of each query whose result may have been kept."""
        for stack, paths in self._stacks.values():
            is_retained = True
            with contextlib.suppress(Exception):  # a thread may be changing a container
                is_retained = bool(stack.caches) or stack.has_retained()
            if is_retained:
                _audit.retain_code(paths)

    def _counts_with_call(self, name: str, frame: FrameType) -> bool:
        """Say whether this call's key has a global, because of its function's other texts or its arguments."""
        if f"{frame.f_globals.get('__name__')}.{name}".removeprefix("__main__.") in self._parts:
            return True
        # The driver follows a text only to code that it sees, and it does not see the classes in a task's result.
        if not _own_code.uses(frame.f_code).evaluates or (_is_imported(frame.f_globals) and self._use.code):
            return False
        if name in _names_in(each for each in self._sent.by_value if type(each) is str):
            return True
        # The call may have changed its other arguments, so the name must have come with them.
        return f"@{name}".encode() in self._sent.message and name in self._names_in_arguments

    @functools.cached_property
    def _names_in_arguments(self) -> set[str]:
        return _names_in(self._sent.by_value)


def _counts_with_code(name: str, frame: FrameType) -> bool:
    """Say whether every key that has the code of a frame has this global too."""
    scope, uses = frame.f_globals, _own_code.uses(frame.f_code)
    is_spelled = uses.evaluates and name in _names_in([frame.f_code])
    if not _is_imported(scope):
        return not _may_count_in_part(scope[name]) or (is_spelled and name in uses.globals)
    # Of a global that a function has filled in, that function counts instead.
    return is_spelled or (scope[name] is not None and _own_code.begins_as_none(scope["__name__"], name))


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


def _path_of(name: str, scope: dict[str, Any]) -> str:
    """Return "module:name" if a worker can find a global without the call's function, or else ""."""
    if _is_imported(scope):
        return f"{scope['__name__']}:{name}"
    is_module = type(scope[name]) is ModuleType and _is_imported(vars(scope[name]))
    return f"{scope[name].__name__}:" if is_module else ""
