"""Describes the calls of a function with `memoize="VERSION"` to the peer: see MemoCall of sdk/ipc."""

from __future__ import annotations

import functools
import hashlib
import inspect
import os
import sys
import types
import weakref
from collections.abc import Mapping
from typing import Any

from raygo._calls import _call, _fingerprint, _notices
from raygo._calls._fingerprint import IncomparableError, Walk
from raygo._calls._source import Code
from raygo._objects import _repeatable, _store, _values
from raygo._objects._refs import ObjectRef, ids_in
from raygo._objects._session import Session
from raygo._protocol import _wire

_MAX_TEXT = 1000  # characters of a function's name or file; a longer one loses its beginning

# The digests of the values that this process has put.
_puts: weakref.WeakKeyDictionary[ObjectRef[Any], bytes] = weakref.WeakKeyDictionary()


class Memo:
    """One version of a function, as it was pickled."""

    def __init__(self, session: Session, name: str, code: Code, options: Mapping[str, Any]) -> None:
        self._name = name
        self._warned = False
        # Workers get the function with the globals that it had when it was pickled, so those are compared.
        function = _values.unpickled(code.pickled[0])[0]
        texts = [options["memoize"], name[-_MAX_TEXT:], _source_of(session, function)[-_MAX_TEXT:]]
        encoded = [text.encode(errors="backslashreplace") for text in texts]
        self._head = session.job_id + b"".join(_wire.U32.pack(len(text)) + text for text in encoded)
        walk = Walk(functools.partial(_content_of, session), root=function)
        # This is None if the function cannot be compared.
        self._digest: bytes | None = None
        try:
            self._digest = walk.digest([sys.implementation.cache_tag, options.get("runtime_env"), function])
        except IncomparableError as error:
            self._warn("a variable that it uses", error)
        self._refs = list(walk.refs)

    def _warn(self, what: str, error: IncomparableError) -> None:
        if not self._warned:
            self._warned = True
            _notices.warn(f"a call of {self._name} is not cached, because of {what}: {error}")

    def describe(self, session: Session, args: tuple[Any, ...], kwargs: dict[str, Any]) -> _call.Description | None:
        """Describe a call. Return None, with a warning, if a later run could not recognize it."""
        if self._digest is None:
            return None
        refs = self._refs
        if not kwargs and _values.SCALARS.issuperset(map(type, args)):
            arguments = _fingerprint.of_scalars(args)
        else:
            walk = Walk(functools.partial(_content_of, session))
            try:
                arguments = b"?" + walk.digest((args, kwargs))
            except IncomparableError as error:
                self._warn("an argument", error)
                return None
            refs = [*refs, *walk.refs]
        digest = hashlib.sha256(self._digest + arguments).digest()
        data = self._head + digest + b"\0" + (_wire.id_list(ids_in(session, refs)) if refs else _wire.NO_IDS)
        return _call.Description(_wire.SIZED.pack(_wire.ARG_INLINE, _wire.FORMAT_MEMO, len(data)) + data, refs)


def _content_of(session: Session, ref: ObjectRef[Any]) -> bytes | None:
    """Return the digest of a value that this process has put. The peer compares any other by its bytes."""
    if not ref._entry.is_put:
        return None
    if ref not in _puts:
        walk = Walk(functools.partial(_content_of, session))
        digest = walk.digest(["put", _store.get(session, [ref], None)[0]])
        if walk.refs:
            raise IncomparableError("a value that was put has the ref of a task inside it")
        _puts[ref] = digest
    return _puts[ref]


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
