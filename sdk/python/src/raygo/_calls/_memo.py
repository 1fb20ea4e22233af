"""Describes the calls of a function with `memoize="VERSION"` to the peer: see ipc.MemoClass and ipc.MemoCall."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import inspect
import os
import pickle
import sys
import types
from collections.abc import Callable, Mapping
from typing import Any

from raygo._calls import _call, _fingerprint, _inputs, _keys, _notices, _surroundings
from raygo._calls._fingerprint import IncomparableError
from raygo._calls._source import Code, Source
from raygo._objects import _annotations, _cached, _repeatable, _values
from raygo._objects._refs import ObjectRef, ids_in
from raygo._objects._session import Session
from raygo._protocol import _wire

_MAX_TEXT = 1000  # characters of a function's file; a longer one loses its beginning
_MAX_FUNCTIONS = 64  # that a Source keeps for its sets of options. A full table is emptied.
_MAX_SHAPES = 256  # of the calls that are known to fit the function in `inputs`
_NO_OFFERS = bytes(9)  # the batch and the count


class Memo:
    """A function with a version, as it was pickled, and with its options."""

    def __init__(self, session: Session, source: Source, code: Code, options: Mapping[str, Any]) -> None:
        inputs: Any = options.get("inputs")
        self.pickled = code.pickled[0]
        self._function = function = _function_of(session, source, code, options)
        # The MemoClass.
        self.definition = function.definition | {
            _wire.MEMO_VERSION: options["memoize"].encode(errors="backslashreplace").decode(),
            _wire.MEMO_DECLARED: inputs is not None,
        }
        # A worker may keep what it has read, so a function shares none with those that declare other inputs.
        group = "undeclared" if inputs is None else source.origin if callable(inputs) or inputs else "none"
        self.variables = {_cached.VARIABLE: group}

        names = [] if callable(inputs) else _inputs.names(inputs or ())
        self._prefix = function.digest + hashlib.sha256(_fingerprint.of_scalars(names)).digest()
        encoded = b"".join(os.fsencode(_repeatable.path(name) or ".") + b"\0" for name in names)
        self._ending = _wire.U32.pack(len(encoded)) + encoded + _NO_OFFERS

    def describe(self, session: Session, args: tuple[Any, ...], kwargs: dict[str, Any]) -> _call.Description | None:
        """Describe a call. Return None, with a warning, if a later run could not recognize it."""
        function = self._function
        if function.inputs is not None:
            function.check_inputs(args, kwargs)
        if not function.digest:
            return None
        refs = function.refs
        if not kwargs and _values.SCALARS.issuperset(map(type, args)):
            arguments = _fingerprint.of_scalars(args)
        else:
            keywords = kwargs if function.sees_order_of_keywords else dict(sorted(kwargs.items()))
            walk = _keys.Arguments(session)
            try:
                arguments = b"?" + walk.whole((args, keywords))
            except IncomparableError as error:
                function.warn(f"of an argument: {error}")
                return None
            refs = [*refs, *walk.refs]
        ids = _wire.id_list(ids_in(session, refs)) if refs else _wire.NO_IDS
        data = b"".join((hashlib.sha256(self._prefix + arguments).digest(), b"\0", ids, self._ending))
        return _call.Description(_wire.SIZED.pack(_wire.ARG_INLINE, _wire.FORMAT_MEMO, len(data)) + data, refs)


class _Function:
    """The part of the key that all calls of a function share, even if each has a name or inputs of its own."""

    def __init__(
        self, session: Session, name: str, code: Code, own_env: Mapping[str, Any], inputs: Callable[..., Any] | None
    ) -> None:
        self._name = name
        self._warned = False
        self._shapes: set[object] = set()
        self.pickled = code.pickled[0]
        self.inputs = inputs
        self.digest = b""  # It stays empty if the function cannot be compared.
        self.refs: list[ObjectRef[Any]] = []
        self.definition: dict[int, Any] = {}

        # Workers get the function with the globals that it had when it was pickled, so those are compared.
        walk = _keys.Key(session)
        function = walk.unpickle(lambda: _values.unpickled(self.pickled)[0])
        flags = getattr(getattr(function, "__code__", None), "co_flags", inspect.CO_VARKEYWORDS)
        self.sees_order_of_keywords = bool(flags & inspect.CO_VARKEYWORDS)
        pickled_inputs = self._pickle_inputs()
        values = {name: function, "its option inputs": inputs} | _surroundings.environment(own_env)
        try:
            parts = {title: walk.digest(value) for title, value in sorted(values.items())}
            whole = walk.whole(parts)
        except IncomparableError as error:
            self.warn(str(error))
            return

        packages, modules = _surroundings.packages(session.epoch), _surroundings.modules(session.epoch)
        around = {"Python or an installed package": packages.encode()}
        around |= {f"the source of {name}": module.source.encode() for name, module in modules.items()}
        around |= {title: digest for module in modules.values() for title, digest in module.settings.items()}
        self.digest = walk.digest([whole, around])
        self.refs = list(walk.refs)
        sources = {name: module.source for name, module in modules.items()}
        source = _source_of(session, function)[-_MAX_TEXT:]
        self.definition = {
            _wire.MEMO_SOURCE: source.encode(errors="backslashreplace").decode(),
            _wire.MEMO_PARTS: _shown(parts | walk.parts | around),
            _wire.MEMO_PYTHON: pickle.dumps((packages, sources, pickled_inputs), 5),
        }

    def _pickle_inputs(self) -> bytes:
        if self.inputs is None:
            return b""
        try:
            pickled, refs = _values.pickled(self.inputs)
        except TypeError as error:
            raise TypeError(f"the function in inputs of {self._name} cannot be pickled: {error}") from error
        if refs:
            raise TypeError(f"the function in inputs of {self._name} holds a ref: pass that as an argument")
        return pickled

    def check_inputs(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> None:
        """Raise TypeError if the function in `inputs` cannot take these arguments."""
        shape = len(args), *kwargs
        if self.inputs is None or shape in self._shapes:
            return
        try:
            with contextlib.suppress(ValueError):  # some built-in functions have no signature
                _annotations.signature(self.inputs).bind(*args, **kwargs)
        except TypeError as error:
            raise TypeError(f"the function in inputs must take the arguments of {self._name}(): {error}") from None
        if len(self._shapes) < _MAX_SHAPES:
            self._shapes.add(shape)

    def warn(self, why: str) -> None:
        if not self._warned:
            self._warned = True
            _notices.warn(f"a call of {self._name} is not cached, because {why}")


def _function_of(session: Session, source: Source, code: Code, options: Mapping[str, Any]) -> _Function:
    inputs = options["inputs"] if callable(options.get("inputs")) else None
    own_env = options.get("runtime_env") or {}
    key = id(inputs), repr(own_env)
    function: _Function | None = source.memos.get(key)
    if function is None or function.pickled is not code.pickled[0]:
        if len(source.memos) >= _MAX_FUNCTIONS:
            source.memos.clear()
        function = source.memos[key] = _Function(session, source.name, code, own_env, inputs)
    return function


def _shown(parts: dict[str, bytes]) -> dict[str, str]:
    """Join the parts that have one name, and those beyond the bound, and shorten their digests."""
    joined: dict[str, set[bytes]] = {}
    for name, digest in parts.items():
        short = name.partition(" (")[0][-100:].encode(errors="replace").decode()
        is_beyond = short not in joined and len(joined) >= _wire.MAX_MEMO_PARTS - 1
        joined.setdefault("other code or settings" if is_beyond else short, set()).add(digest)
    return {name: hashlib.sha256(b"".join(sorted(digests))).hexdigest()[:8] for name, digests in joined.items()}


def _source_of(session: Session, function: Any) -> str:
    """Return the file that defines a function, or a name that the peer joins to the job's working directory."""
    function = inspect.unwrap(function.func if type(function) is functools.partial else function)
    if not isinstance(function, types.FunctionType):
        return _repeatable.at_home(getattr(function, "__module__", None) or "")
    file, module = function.__code__.co_filename, str(function.__module__)
    if "__file__" not in function.__globals__:  # a notebook has another file for each cell and each start
        return _repeatable.at_home("(interactive)")
    if session.is_worker or _repeatable.is_submitted():
        file = _repeatable.path(file)
        if os.path.isabs(file) and module != "__main__" and getattr(sys.modules.get(module), "__file__", "") == file:
            file = module.replace(".", "/") + ".py"  # this is a copy in the job's own directory
    return _repeatable.at_home(file)
