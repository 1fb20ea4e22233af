"""Describes the calls of a function with `memoize="VERSION"` to the peer: see MemoCall of sdk/ipc."""

from __future__ import annotations

import functools
import hashlib
import inspect
import os
import sys
import types
from collections.abc import Mapping
from typing import Any

from raygo._calls import _call, _fingerprint, _notices, _paths
from raygo._calls._definitions import shown
from raygo._calls._fingerprint import IncomparableError
from raygo._calls._keys import Context, Key, of_arguments
from raygo._calls._source import Code, Source
from raygo._calls._surroundings import READS_VARIABLES, Reads, surroundings
from raygo._env import _edits, _runtime_env
from raygo._objects import _repeatable, _values
from raygo._objects._refs import ObjectRef, ids_in
from raygo._objects._session import Session
from raygo._protocol import _wire

_MAX_TEXT = 1000  # characters of a function's name or file; a longer one loses its beginning
_IMPORTS_BY_NAME = ("import_module", "__import__", "resolve_name")
_FIELDS_OF_JOB = ("pip", "uv", "conda", "preload_modules", "shared_modules", "worker_process_setup_hook")
_MAX_PATHS = 256  # among a function's settings that workers try
_MAX_MEMOS = 64  # that a function keeps for its sets of options. A full table is emptied.


def memo_of(session: Session, source: Source, code: Code, options: Mapping[str, Any]) -> Memo:
    """Describe a function, or reuse a description. A program may give each call a name or other options of its own."""
    key = options["memoize"], repr(options.get("runtime_env"))
    memo: Memo | None = source.memos.get(key)
    if memo is None or memo.pickled is not code.pickled[0]:
        if len(source.memos) >= _MAX_MEMOS:
            source.memos.clear()
        memo = source.memos[key] = Memo(session, source.name, code, options)
    return memo


class Memo:
    """One version of a function, as it was pickled."""

    def __init__(self, session: Session, name: str, code: Code, options: Mapping[str, Any]) -> None:
        self._name = name
        self._warned = False
        self.pickled = code.pickled[0]
        # Workers get the function with the globals that it had when it was pickled, so those are compared.
        walk = Key(session)
        function = walk.unpickle_root(self.pickled)
        texts = [options["memoize"], name[-_MAX_TEXT:], _source_of(session, function)[-_MAX_TEXT:]]
        encoded = [text.encode(errors="backslashreplace") for text in texts]
        self._head = session.job_id + b"".join(_wire.U32.pack(len(text)) + text for text in encoded)
        flags = getattr(getattr(function, "__code__", None), "co_flags", inspect.CO_VARKEYWORDS)
        self._sees_order_of_keywords = bool(flags & inspect.CO_VARKEYWORDS)
        # This is None if the function cannot be compared.
        self._digest: bytes | None = None
        self._refs: list[ObjectRef[Any]] = []
        # The MemoClass of sdk/ipc.
        self.definition: dict[int, Any] = {}
        try:
            self._compare(session, walk, function, options)
        except IncomparableError as error:
            self._warn(str(error))

    def _compare(self, session: Session, walk: Key, function: Any, options: Mapping[str, Any]) -> None:
        if not session.reads_memo_notes:
            raise IncomparableError("its peer does not compare files: upgrade it to raygo 0.7.0 or later")
        whole = walk.whole(function)
        own_env = options.get("runtime_env") or {}
        variables = tuple(_edits.given_variables(own_env))
        around = surroundings(walk, variables) | _environment(own_env)
        around["Python's version"] = sys.implementation.cache_tag
        self._digest = hashlib.sha256(whole + walk.whole(sorted(around.items()))).digest()
        self._refs = list(walk.refs)
        self._epoch, self._context = session.epoch, Context(variables, Reads.of(walk), self.pickled)
        self._reads_variables = not walk.words.isdisjoint(READS_VARIABLES)
        self._inert = _values.SCALARS - {str} if walk.evaluating else _values.SCALARS  # types that name no global
        paths = sorted(text for text in walk.texts if _paths.is_likely(text) and not text.endswith(".py"))
        if len(paths) > _MAX_PATHS:
            paths = list(filter(os.path.isfile, paths))
        if len(paths) > _MAX_PATHS:
            self._digest = None
            raise IncomparableError(f"its settings name over {_MAX_PATHS} files: pass each call its own")
        paths += [file for file in walk.modules.values() if file.endswith(".py")]
        has_unknown_import = walk.has_unknown_import or not walk.words.isdisjoint(_IMPORTS_BY_NAME)
        self.definition = {
            _wire.MEMO_PARTS: shown(walk.parts | {name: walk.digest(value) for name, value in around.items()}),
            _wire.MEMO_PATHS: [_repeatable.path(path).encode(errors="replace") for path in paths],
            _wire.MEMO_IMPORTS: has_unknown_import or any(map(_edits.may_be_outdated, walk.modules.values())),
        }

    def _warn(self, why: str) -> None:
        if not self._warned:
            self._warned = True
            _notices.warn(f"a call of {self._name} is not cached, because {why}")

    def describe(self, session: Session, args: tuple[Any, ...], kwargs: dict[str, Any]) -> _call.Description | None:
        """Describe a call. Return None, with a warning, if a later run could not recognize it."""
        if self._digest is None:
            return None
        refs = self._refs
        if not kwargs and not self._reads_variables and self._inert.issuperset(map(type, args)):
            arguments = _fingerprint.of_scalars(args)
        else:
            if self._epoch is not session.epoch:  # A notebook may have reloaded its modules.
                self._epoch = session.epoch
                self._context = Context(self._context.variables, self._context.reads, self.pickled)
            keywords = kwargs if self._sees_order_of_keywords else dict(sorted(kwargs.items()))
            try:
                of_values, their_refs = of_arguments(session, self._context, (args, keywords))
            except IncomparableError as error:
                self._warn(f"of an argument: {error}")
                return None
            arguments, refs = b"?" + of_values, [*refs, *their_refs]
        digest = hashlib.sha256(self._digest + arguments).digest()
        for_older_peers = hashlib.sha256(session.job_id + digest).digest()
        ids = _wire.id_list(ids_in(session, refs)) if refs else _wire.NO_IDS
        data = b"".join((self._head, for_older_peers, b"\0", ids, digest, b"\0"))
        return _call.Description(_wire.SIZED.pack(_wire.ARG_INLINE, _wire.FORMAT_MEMO, len(data)) + data, refs)


def _environment(own: Mapping[str, Any]) -> dict[str, Any]:
    """Return what counts of the job's runtime_env and of a function's `own`. Modules and files count by their use."""
    of_job = _runtime_env.current()
    found = {f"env_vars[{name!r}]": value for name, value in _edits.given_variables(own).items()}
    fields = {name: of_job[name] for name in _FIELDS_OF_JOB if name in of_job} | dict(own)
    return found | {f"runtime_env[{name!r}]": value for name, value in fields.items() if name != "env_vars"}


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
