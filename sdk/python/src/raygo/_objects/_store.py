"""Moves values into the object store and out of it."""

from __future__ import annotations

import gc
import threading
from collections.abc import Callable, Sequence
from time import monotonic
from typing import Any

from raygo._objects import _values
from raygo._objects._refs import CompletionRef, DynamicObjectRefGenerator, ObjectRef, ids_in
from raygo._objects._session import ROUND_TRIP, Completion, Entry, Session
from raygo._objects._values import Encoded
from raygo._protocol import _failures, _journal, _wire
from raygo._protocol._wire import COMPLETED, ELSEWHERE, FAILED, INLINE, STORED, Value
from raygo.exceptions import GetTimeoutError, ObjectStoreFullError, OutOfDiskError, RaySystemError

_LEND_CPU_AFTER = 0.1  # seconds that a task waits for the store before it lends its CPU
_MAX_AWAITED = 64  # the owner ignores longer lists when it orders tasks
_FETCH_AHEAD = 8 << 20  # bytes that `get` asks for at once, unless one value is larger
_PUSHED = 8 << 10  # bytes up to which a result comes without being asked for
_RECENT_PUTS = 32  # medium values of which the process that has put them keeps a copy
_NOT_FETCHED = (_wire.OBJECT_LOST, _wire.STORE_FULL, _wire.OUT_OF_DISK)  # failures that a later fetch may not have

Fetches = dict[bytes, list[Value]]  # the answers to `Session.fetch`, by object ID


def put(session: Session, encoded: Encoded, inline: int = 0, is_argument: bool = False) -> ObjectRef[Any]:
    """Make an object of an encoded value. `inline` lowers the size above which it is stored.

    `is_argument` says that the object only serves one call, so that the peer may use an equal one in its place.
    """
    id = session.new_task_id() + _wire.FIRST
    try:
        placed = place(session, id, encoded, inline=inline)
        if is_argument:
            session.send_later(_wire.id_frames(_wire.ARGUMENT, [id]))
        ref = put_placed(session, id, placed, encoded[1])
        if placed[0] == INLINE and encoded[2] > _PUSHED and not is_argument:
            _note_medium_put(session, ref._entry)
        return ref
    except BaseException:  # an interrupt may come between the two; after the second, the peer ignores this
        session.send(_wire.id_frames(_wire.ABANDON, [id]))
        raise


def _note_medium_put(session: Session, entry: Entry) -> None:
    """Drop the bytes of an older put, which the peer has too. The recent ones spare `get` a round trip."""
    with session.lock:
        session.recent_puts.append(entry)
        if len(session.recent_puts) > _RECENT_PUTS:
            oldest = session.recent_puts.popleft()
            if oldest.value and oldest.value[0] == INLINE:
                oldest.value = (ELSEWHERE, oldest.value[1], len(oldest.value[2]))


def put_placed(session: Session, id: bytes, placed: bytes, parts: Sequence[bytes | memoryview] = ()) -> ObjectRef[Any]:
    """Make the object `id` and return its ref. `placed` is what `place` returned for the bytes in `parts`."""
    ref: ObjectRef[Any] = ObjectRef(session.own(id))
    (kind, form, payload), _ = _wire.read_value(placed, 0)
    ref._entry.value = (ELSEWHERE, form, payload.size) if kind == STORED else (kind, form, payload)
    frame = _wire.frame(_wire.PUT, id + placed)
    if session.journal:
        copy = b"".join(parts) if kind == STORED and payload.size <= _journal.MAX_VALUE else b""
        session.journal.send(_journal.Record(frame, id[: _wire.TASK_ID], stored=copy))
    else:
        session.send_soon(frame)
    drain(session)
    return ref


def drain(session: Session) -> None:
    """Wait while the peer is far behind with reading, or a detached job with its log."""
    if session.journal:
        session.journal.await_room()
    if len(session.unsent) > _wire.MAX_UNREAD // 2:
        session.until(lambda: len(session.unsent) < _wire.MAX_UNREAD // 4)


def place(session: Session, id: bytes, encoded: Encoded, crowded: bool = False, inline: int = 0) -> bytes:
    """Return a value and its refs as a frame carries them. A large value is written to the store.

    `crowded` says that the frame has no room even for a small one. The caller keeps `encoded`,
    and with it the refs, until the frame is queued.
    """
    form, parts, size, refs = encoded
    nested = _wire.id_list(ids_in(session, refs)) if refs else _wire.NO_IDS
    if size > (_wire.PLACED.size if crowded else inline or session.inline):
        try:
            return _wire.PLACED.pack(STORED, form, id, _store(session, id, parts, size), size) + nested
        except (ObjectStoreFullError, OutOfDiskError):
            if crowded or size > session.inline_limit:
                raise
    return b"".join((_wire.SIZED.pack(INLINE, form, size), *parts, nested))


def _store(session: Session, id: bytes, parts: list[bytes | memoryview], size: int) -> int:
    """Get room from the peer, write the parts there, and return their offset in the arena."""
    session.tidy()  # what was dropped makes room
    answer = session.rooms[id] = []
    try:
        session.send(_wire.frame(_wire.ALLOC, id + _wire.U64.pack(size)))
        session.until(answer.__len__, _LEND_CPU_AFTER)
        if id in session.granted or answer:  # making the pages is the task's own work
            session.until(answer.__len__)
        else:
            gc.collect()  # arrays in cycles of garbage may be what fills the store
            session.block(answer.__len__, why=_wire.IN_ROOM)
        kind, _, payload = answer[0]
        if kind == FAILED:
            raise _failures.decode(payload)
        session.arena.write(payload, parts)
        return int(payload.offset)
    except BaseException:
        with session.lock:
            session.rooms.pop(id, None)
        session.send(_wire.id_frames(_wire.ABANDON, [id]))
        raise


def load(
    session: Session,
    id: bytes,
    value: Value,
    ref: ObjectRef[Any] | None = None,
    in_place: bool = True,
    decode: Callable[..., Any] = _values.decode,
) -> Any:
    """Decode an object's value, or raise its failure. Without `ref` it is an argument of the task."""
    kind, form, payload = value
    if kind == INLINE:
        result = decode(form, payload)
    elif kind == STORED and payload.size <= session.inline_limit:  # a copy costs less than a mapping, and pins nothing
        result = decode(form, session.arena.read(payload), in_place=True)
    elif kind == STORED:
        session.loaded_bytes += payload.size
        in_place = session.arena.may_keep(payload) if ref else in_place or session.arena.is_free(payload)
        result = decode(form, session.arena.view(payload, ref), in_place)
    elif kind == FAILED:
        raise _failures.of_object(id, payload)
    else:
        raise RaySystemError(f"object {id.hex()} stands for several results: use the ref of each")
    if id.endswith(COMPLETED):
        return None if isinstance(ref, CompletionRef) else DynamicObjectRefGenerator([ObjectRef(i) for i in result])
    return result


def get(session: Session, refs: Sequence[ObjectRef[Any]], timeout: float | None) -> list[Any]:
    """Wait for objects and return their values. A failure is raised as soon as it is known."""
    deadline = None if timeout is None else monotonic() + timeout
    entries = [ref._entry for ref in refs]
    early: Fetches = {}
    if session.read_medium and len(entries) == 1 and timeout is None:
        early = _await_value(session, entries[0])
    if not _settle(session, entries, timeout, early):
        late = [ref for ref in refs if ref._entry.value is None] or refs
        raise GetTimeoutError(
            f"get() timed out after {timeout} s: {len(late)} of {len(refs)} objects are not ready. `raygo explain "
            f"{late[0].task_id()}` says why."
        )
    try:
        return _load_all(session, refs, entries, deadline, early)
    except BaseException:
        for entry in entries:
            entry.mark_read()
        raise


def _await_value(session: Session, entry: Entry) -> Fetches:
    """Ask for a value that is likely to be medium before it is ready, which saves a round trip, and wait for it."""
    if entry.value is not None or type(entry) is Completion:
        return {}
    (answer,) = session.fetch([entry.id])
    session.block(answer.__len__, needs=lambda: [entry.id[: _wire.TASK_ID]])
    kind, code, payload = answer[0]
    session.read_medium = kind == INLINE and len(payload) > _PUSHED
    if session.read_medium:  # a ref that is kept must not keep the bytes here
        entry.value = (ELSEWHERE, code, len(payload))
    elif kind == FAILED and code in _NOT_FETCHED:
        entry.value = (ELSEWHERE, 0, 0)
    return {entry.id: answer}


def _load_all(
    session: Session, refs: Sequence[ObjectRef[Any]], entries: list[Entry], until: float | None, early: Fetches
) -> list[Any]:
    """Fetch and decode the values of objects that `_settle` has waited for. `until` is a time by monotonic()."""
    results: list[Any] = []
    coming: Fetches = {}
    for ref in refs:
        id, value = ref._entry.id, ref._entry.value
        if value is None:
            raise next(_failures.of_object(e.id, e.value[2]) for e in entries if e.value and e.value[0] == FAILED)
        if value[0] == ELSEWHERE:
            if id not in coming and id not in early:
                coming = _fetch_from(session, entries, len(results), early)
            value = _fetched(session, ref, early.pop(id) if id in early else coming[id], until)
            session.read_medium = value[0] == INLINE
        results.append(load(session, id, value, ref))
    return results


def _settle(session: Session, entries: list[Entry], timeout: float | None, early: Fetches) -> bool:
    """Wait until all objects are ready or one has failed. Medium values are fetched meanwhile, into `early`."""
    pending = [entry for entry in entries if entry.value is None]
    if not pending:
        return True
    failures = notices = looked_at = 0

    def settled() -> bool:
        nonlocal failures, notices, looked_at
        while pending and pending[-1].value is not None:
            pending.pop()
        if failures != session.failures:
            failures = session.failures
            if any(entry.value and entry.value[0] == FAILED for entry in entries):
                pending.clear()
        if notices != session.medium_notices and pending and timeout != 0:
            notices = session.medium_notices
            looked_at = _fetch_medium(session, entries, looked_at, early)
        return not pending

    if unasked := [entry for entry in pending if not entry.asked]:
        session.ask(unasked)
        session.catch_up()
    elif session.has_graph and timeout != 0 and 0 < len(pending) <= min(_MAX_AWAITED, len(session.entries) // 4):
        session.ask(pending)  # The results would come anyway, but now the owner runs their part of the graph first.
    if session.streams and timeout is None:
        _unpause(session, pending)
    return session.block(settled, timeout, needs=lambda: [e.id[: _wire.TASK_ID] for e in entries if e.value is None])


def _fetch_medium(session: Session, entries: list[Entry], start: int, early: Fetches) -> int:
    """Ask for the medium values from `start` up to the first object that is not ready. Return the index of that."""
    ids: list[bytes] = []
    while start < len(entries) and (value := entries[start].value):
        if value[0] == ELSEWHERE and _PUSHED < value[2] <= session.inline_limit:
            ids.append(entries[start].id)
        start += 1
    if ids:
        early.update(zip(ids, session.fetch(ids), strict=True))
    return start


def _unpause(session: Session, entries: list[Entry]) -> None:
    """Let generators run to their end, if the very thread that would take their items waits for that."""
    for entry in entries:
        if type(entry) is Completion:
            stream = session.streams.get(entry.id[: _wire.TASK_ID])
            if stream and stream.reader == threading.get_ident():
                entry.hold()


def _fetch_from(session: Session, entries: list[Entry], start: int, early: Fetches) -> Fetches:
    """Ask for the next large values. All at once might not fit the store."""
    ids: list[bytes] = []
    size = 0
    for entry in entries[start : start + 1024]:
        if entry.value and entry.value[0] == ELSEWHERE and entry.id not in early:
            size += entry.value[2]
            if ids and size > _FETCH_AHEAD:
                break
            ids.append(entry.id)
    return dict(zip(ids, session.fetch(ids), strict=True))


def _fetched(session: Session, ref: ObjectRef[Any], answer: list[Value], deadline: float | None) -> Value:
    """Wait for the answer to a fetch and return its value. Raises GetTimeoutError at `deadline`."""
    # The object is ready. Lending the CPU for a short read from disk would only start more workers.
    if not session.until(answer.__len__, ROUND_TRIP):
        timeout = None if deadline is None else max(deadline - monotonic(), 0)
        if not session.block(answer.__len__, timeout):
            raise GetTimeoutError(f"get() timed out: the value of {ref} has not reached this machine yet")
    return answer[0]
