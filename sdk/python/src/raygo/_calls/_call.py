"""Sends calls.

A call of a pickled function has these arguments on the wire:

1. the value `(args, kwargs, slots)`, with None in the place of each ref; `slots` names those places
2. those refs, gathered, so that the peer delivers their values
3. the pickled function, if it is too large for its class or is redefined again and again
4. and on: if the first is the last piece of a pickle, the earlier pieces (see `_pieces`)

A memoized call with a version has no pieces, but ends with its description (see `_memo`).

A call by name has its arguments one by one, in the formats that Go reads.
"""

from __future__ import annotations

import pickle
from collections.abc import Sequence
from typing import Any, NamedTuple

from raygo._calls import _trace
from raygo._objects import _pieces, _store, _values
from raygo._objects._generators import ObjectRefGenerator
from raygo._objects._refs import ObjectRef, ids_in
from raygo._objects._session import Session
from raygo._objects._unread import Call
from raygo._objects._values import PICKLE, SCALARS, Encoded
from raygo._protocol import _cbor, _wire
from raygo._protocol._journal import Record
from raygo._protocol._wire import ARG_INLINE, FIRST, HEADER, NO_IDS, SIZED, SUBMIT

_MAX_FUNCTIONS = 4096  # whose variants are counted
_MAX_VARIANTS = 8  # of a function that get classes of their own
_MAX_ARGUMENTS = 254  # a byte counts them, and one may be the trace
_ONE_ID = _wire.U32.pack(1)

# The argument section of a call, and the refs that must live until the call is queued.
Arguments = tuple[bytes, Sequence[ObjectRef[Any]]]


class Description(NamedTuple):
    """The last argument of a memoized call with a version, and the refs whose values the peer has to compare."""

    argument: bytes
    refs: list[ObjectRef[Any]]


def define(session: Session, definition: dict[int, Any]) -> bytes:
    """Define a class of calls at the peer, unless it has it, and return its encoded number.

    The number is valid only for as long as the returned object lives.
    """
    key = _cbor.dumps(definition | {_wire.CLASS_CODE: None})  # the signature stands for the code
    return session.classes.define(key, lambda: _cbor.dumps(definition))


def is_redefined(session: Session, function: object, digest: str) -> bool:
    """Say whether a function has been pickled with many different contents, as a closure in a loop is.

    Each content would be a class of calls of its own, and only tasks of one class reuse a reserved slot and are
    queued ahead at a worker. So all such contents share one class, and each call carries its function as an object.
    """
    if session.job_predates_0_3:  # the workers of 0.1.0 would run the first content for all
        return False
    code = getattr(function, "__code__", None)
    where = (code.co_filename, code.co_firstlineno) if code else None
    if len(session.variants) > _MAX_FUNCTIONS:
        session.variants.clear()
    variants = session.variants.setdefault((getattr(function, "__name__", None), where), set())
    if len(variants) < _MAX_VARIANTS:
        variants.add(digest)
    return digest not in variants


def pack(
    session: Session,
    args: tuple[Any, ...],
    kwargs: dict[str, Any],
    code: ObjectRef[Any] | None,
    first: bytes = b"",
    cutter: _pieces.Cutter | None = None,
    memo: Description | None = None,
) -> Arguments:
    """Encode the arguments for a pickled function.

    `code` is the function, if it travels as an object. `first` is the ID of an object to list before the refs nested in
    the arguments: a call of a method names its actor's handle so. Only a `cutter` cuts the pickle.
    """
    if not kwargs and code is None and not (memo and memo.refs) and SCALARS.issuperset(map(type, args)):
        data = pickle.dumps((args, kwargs, ()), 5)
        fits = len(data) <= session.inline
        if len(data) > _pieces.SMALL and fits and cutter and len(args) > 1:
            cutter.note_uncut(len(data))
            fits = cutter.credit <= 0
        if fits and memo:
            return b"\2" + SIZED.pack(ARG_INLINE, PICKLE, len(data)) + data + memo.argument + NO_IDS, ()
        if fits:
            return b"\1" + SIZED.pack(ARG_INLINE, PICKLE, len(data)) + data + (_ONE_ID + first if first else NO_IDS), ()
    refs = {slot: arg for slot, arg in (*enumerate(args), *kwargs.items()) if isinstance(arg, ObjectRef)}
    if refs:
        session.has_graph = True
    positional = [None if i in refs else arg for i, arg in enumerate(args)]
    named = {name: None if name in refs else arg for name, arg in kwargs.items()}
    whole = positional, named, list(refs)
    if cutter is None or _may_reach_older_worker(session, first):
        encoded = _values.encode(whole)
    else:
        *earlier, encoded = cutter.encode(whole, [arg for arg in (*positional, *named.values()) if arg is not None])
        if earlier:
            return _section(session, [encoded, list(refs.values()), code or [], *earlier], first)
    if memo:
        # The call also waits for the refs inside its arguments, since their values decide what it returns.
        given = set(refs.values())
        awaited = [*refs.values(), *(ref for ref in memo.refs if ref not in given)]
        session.has_graph |= bool(awaited)
        return _section(session, [encoded, awaited, *([code] if code else [])], last=memo.argument)
    if not refs and not code:
        return _section(session, [encoded], first)
    return _section(session, [encoded, list(refs.values()), *([code] if code else [])], first)


def _may_reach_older_worker(session: Session, actor: bytes) -> bool:
    """Say whether the callee may have another program's copy of raygo. Before 0.5.0 that cannot read pieces."""
    return session.is_attached or (bool(actor) and not actor.startswith(session.job_id))


def pack_plain(session: Session, args: Sequence[Any]) -> Arguments:
    """Encode the arguments for a function that is called by name."""
    if len(args) > _MAX_ARGUMENTS:
        raise TypeError(f"a call by name takes at most {_MAX_ARGUMENTS} arguments, got {len(args)}")
    return _section(session, [arg if isinstance(arg, ObjectRef) else _values.encode_plain(arg) for arg in args])


def _section(
    session: Session, args: list[Encoded | ObjectRef[Any] | list[ObjectRef[Any]]], first: bytes = b"", last: bytes = b""
) -> Arguments:
    """`last` is one more argument, which is encoded already."""
    parts: list[bytes | memoryview] = [bytes([len(args) + bool(last)])]
    needed: list[ObjectRef[Any]] = []
    nested: list[ObjectRef[Any]] = []
    for arg in args:
        if isinstance(arg, tuple) and arg[2] > min(session.inline, _wire.MAX_FRAME // 2 // len(args)):
            arg = _store.put(session, arg, is_argument=True)
        if isinstance(arg, ObjectRef):
            parts += (bytes([_wire.ARG_REF]), *ids_in(session, [arg]))
            needed.append(arg)
        elif isinstance(arg, list):
            parts += (bytes([_wire.ARG_GATHER]), _wire.id_list(ids_in(session, arg)))
            needed += arg
        else:
            form, data, size, refs = arg
            parts += (SIZED.pack(ARG_INLINE, form, size), *data)
            nested += refs
    if len(needed) + len(nested) > _wire.MAX_REFS:
        # A single ref may be raygo's own: the function, or an argument that was stored.
        count = len(nested) + sum(len(arg) for arg in args if isinstance(arg, list))
        if count > _wire.MAX_REFS:
            raise ValueError(f"a call has {count} refs in its arguments; the limit is {_wire.MAX_REFS}")
    parts += last, _wire.id_list(([first] if first else []) + ids_in(session, nested))
    return b"".join(parts), needed + nested


def submit(session: Session, number: bytes, returns: int | str, arguments: Arguments, task: bytes = b"") -> Any:
    """Call the class `number`, as `task` or with a new ID. Return what stands for its results: see `num_returns`."""
    if session.halted:
        session.block(lambda: not session.halted, why=_wire.IN_CALL)
    _store.drain(session)
    task, parent, section = task or session.new_task_id(), session.task, arguments[0]
    if session.traced or (parent and parent.span):
        section = bytes([section[0] + 1]) + _trace.argument(session) + section[1:]
    payload = task + number + (b"\1" + parent.parent_id if parent else b"\0") + section
    whole: object = None
    if isinstance(returns, str):
        whole = ObjectRefGenerator(session, task)
    elif returns:
        entry = session.own(task + FIRST)
        if returns == 1:
            entry.unread = True
        else:
            entry.call = Call(1 + returns)
        whole = ObjectRef(entry)
    frame = HEADER.pack(len(payload) + 1, SUBMIT) + payload
    if session.journal:
        session.journal.send(Record(frame, task, number))
    else:
        session.send_soon(frame)
    if returns in (1, 0, "streaming"):
        return whole
    if isinstance(returns, str):
        return ObjectRef(session.borrow(task + _wire.COMPLETED))
    parts = session.borrow_new([_wire.object_id(task, 1 + i) for i in range(returns)])
    for part in parts:
        part.call = entry.call
    return [ObjectRef(part) for part in parts]
