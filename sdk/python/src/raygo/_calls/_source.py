"""Pickles what a call runs: a function, an actor's class, or the name of a method.

A "class of calls" is the peer's word for a function together with its options. It is defined once, and
later calls name it by a number. A small pickle travels in that definition, and any other as an object.
"""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable
from typing import Any, NamedTuple

from raygo._calls import _call, _captured, _draws, _identity
from raygo._env import _heavy, _late
from raygo._objects import _annotations, _pieces, _store, _values
from raygo._objects._refs import ObjectRef, check_out_of_band
from raygo._objects._session import Session
from raygo._protocol import _wire

_MAX_REDEFINED_INLINE = 16 << 10  # peers keep inline arguments for `raygo replay`; stored ones go with their ref
_MAX_CLASS_CODE = 32 << 10  # a class is kept until its job ends, so a larger function is an object


class Code(NamedTuple):
    """A pickled function. It is in `data` if it travels in the definition of its class of calls, else in `ref`."""

    epoch: object  # the session's when it was pickled; it is pickled again once the session has another
    pickled: tuple[bytes, list[ObjectRef[Any]]]  # the function alone, and the refs in it
    additions: bytes  # the modules that travel with it: see `_late`
    digest: str  # SHA-256 of the pickle, its additions and its tag, or CODE_IN_ARGUMENT: see `_call.is_redefined`
    data: bytes
    ref: ObjectRef[Any] | None
    variables: dict[str, str]  # environment variables that tell peers what a worker may import in advance


def yields(function: Callable[..., Any]) -> bool:
    """Say whether a function is a generator, async or not."""
    return inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)


class Source:
    """A function, and what calls of it share whatever their options."""

    def __init__(self, function: Callable[..., Any], tag: str = "", is_copy: bool = False) -> None:
        self.function = function
        self.tag = tag  # see `_captured`
        self._is_copy = is_copy  # It was unpickled, with its tag.
        self.name: str = getattr(function, "__name__", type(function).__name__)
        self.yields = yields(function)
        self.wraps_generator = yields(inspect.unwrap(function))
        self.decorator: Callable[..., Any] | None = getattr(function, "__ray_invocation_decorator__", None)
        # A call's shape is its number of positional arguments and the names of its keywords. These shapes
        # fit the function's signature, and need no further check.
        self.shapes: set[object] = set()
        # Environment variables for the function's workers. The calls that it makes do not inherit them.
        self.variables: dict[str, str] = {}
        self.draws: _draws.Watch | None = _draws.Watch(self.name, function)
        self.cutter = _pieces.Cutter()
        self.memos: dict[object, Any] = {}  # see `_memo._function_of`
        # Each pickle, between the epoch in which it was made and the tag that follows it.
        self._pickles: dict[object, tuple[object, tuple[bytes, list[ObjectRef[Any]]], bytes]] = {}
        self._codes: dict[object, Code] = {}

    @functools.cached_property
    def origin(self) -> str:
        """Tells the function's code from other code of the same name."""
        return _identity.of_code(self.function)

    @functools.cached_property
    def identity(self) -> str:
        """Calls with the same identity count toward one `max_concurrent_calls`."""
        return _identity.of_function(self.function)

    @functools.cached_property
    def class_code(self) -> str:
        """Tells an actor's class from its other versions."""
        return _identity.of_class(self.function)

    def check(self, shape: object, args: tuple[Any, ...], kwargs: dict[str, Any]) -> None:
        """Raise TypeError if the function cannot be called with these arguments."""
        try:
            _annotations.signature(self.function).bind(*args, **kwargs)
        except ValueError:
            pass  # some built-in functions have no signature
        except TypeError as error:
            raise TypeError(f"{self.name}(): {error}") from None
        if len(self.shapes) < 256:
            self.shapes.add(shape)

    def code(self, session: Session, retry_on: tuple[type, ...], dynamic: bool, is_pure: bool = False) -> Code:
        """Pickle the function, or return the cached pickle.

        Two options that only the worker understands are pickled with it: the exceptions to retry on, and
        whether num_returns is "dynamic". A pure function has no tag, since its bytes are in the key of a memoized call.
        """
        code = self._codes.get((retry_on, dynamic, is_pure))
        if code and code.epoch is session.epoch and code.additions is _late.additions():
            return code
        epoch, pickled, tag = self._pickles.get((retry_on, dynamic), (None, (b"", []), b""))
        is_stale = epoch is not session.epoch
        if is_stale:
            pickled, tag = self._pickle(retry_on, dynamic), self._tag_in(session)
            self._pickles[retry_on, dynamic] = session.epoch, pickled, tag
        additions = _late.additions(thorough=is_stale)
        import hashlib  # workers start faster without it

        data, refs = _late.carrying(additions, pickled[0]) + (b"" if is_pure else tag), pickled[1]
        code = Code(session.epoch, pickled, additions, hashlib.sha256(data).hexdigest(), data, None, {})
        inline = session.inline
        if _call.is_redefined(session, self.function, code.digest):
            code = code._replace(digest=_wire.CODE_IN_ARGUMENT)
            inline = min(inline, _MAX_REDEFINED_INLINE)
        else:
            code = code._replace(variables=_heavy.variables(pickled[0]))
        if refs or len(data) > _MAX_CLASS_CODE or code.digest == _wire.CODE_IN_ARGUMENT:
            code = code._replace(data=b"", ref=_store.put(session, (_values.PICKLE, [data], len(data), refs), inline))
        self._codes[retry_on, dynamic, is_pure] = code
        return code

    def _tag_in(self, session: Session) -> bytes:
        if not self.tag or not _captured.may_change(self.function):
            return b""
        # A detached job outlives a program, whose next run has the same tags.
        return (self.tag + (_captured.of_process() if session.detached and not self._is_copy else "")).encode()

    def _pickle(self, retry_on: tuple[type, ...], dynamic: bool) -> tuple[bytes, list[ObjectRef[Any]]]:
        try:
            data, refs = _values.pickled((self.function, retry_on, dynamic))
        except TypeError as error:
            kind = "actor class" if isinstance(self.function, type) else "function"
            raise TypeError(
                f"the {kind} {self.name} cannot be pickled: {error}. "
                f"raygo.util.inspect_serializability shows which variable has it.{self._way_to_import()}"
            ) from error
        for ref in refs:
            check_out_of_band(ref)
        return data, refs

    def _way_to_import(self) -> str:
        module = getattr(self.function, "__module__", "__main__")
        if module == "__main__" or "<" in getattr(self.function, "__qualname__", "<"):
            return ""
        return (
            f" With @ray.remote it gets a copy of the globals of {module} that it uses. To have workers import it "
            f"instead, leave the decorator out and call ray.remote({self.name}).remote()."
        )
