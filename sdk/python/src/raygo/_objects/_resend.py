"""Sends again, in a new session, the calls and puts that a detached job's log lacks."""

from __future__ import annotations

from raygo._objects import _store
from raygo._objects._session import Session
from raygo._protocol import _journal, _wire
from raygo._protocol._classes import Number
from raygo._protocol._journal import Record
from raygo.exceptions import NotKnownYetError, ObjectStoreFullError, OutOfDiskError

_RECEIPT_TIMEOUT = 10.0  # seconds; then the driver attaches anew
_CLASS_AT = _wire.HEADER.size + _wire.TASK_ID  # in a Submit
_VALUE_AT = _wire.HEADER.size + _wire.OBJECT_ID  # in a Put


def calls_and_puts(earlier: Session, session: Session) -> list[Record]:
    """Send again the calls and puts of `earlier` that the job's log lacks.

    Return the other records that it lacks. The caller sends those once the refs belong to `session`.
    """
    if not earlier.journal or not session.journal:
        return []
    session.journal.announce(earlier.journal.first)
    (answer,) = session.fetch([session.journal.receipt])
    if not session.until(answer.__len__, _RECEIPT_TIMEOUT):
        raise NotKnownYetError(f"the owner of job {session.job} has not said which calls it has")
    kind, _, last = answer[0]
    lacking = earlier.journal.seal(last)
    if kind == _wire.INLINE:
        session.journal.first = earlier.journal.first
        for record in lacking:
            if record.task:
                session.journal.send(_renewed(session, record))
    return [record for record in lacking if not record.task]


def _renewed(session: Session, record: Record) -> Record:
    """Give a record the new session's number for its class, or a place in the new store."""
    frame, old = record.frame, record.number
    if isinstance(old, Number):
        number = session.classes.define(old.key, lambda: old.definition)
        return record._replace(frame=frame[:_CLASS_AT] + number + frame[_CLASS_AT + len(old) :], number=number)
    (kind, form, _), end = _wire.read_value(frame, _VALUE_AT)
    if kind != _wire.STORED:
        return record
    id = record.task + _wire.FIRST
    value = _store_again(session, id, form, record.stored)
    return record._replace(frame=_wire.frame(_wire.PUT, id + value + frame[end:]))


def _store_again(session: Session, id: bytes, form: int, data: bytes) -> bytes:
    """Return a value as a frame carries it, or its failure."""
    why = f"a value above {_journal.MAX_VALUE >> 20} MiB is not kept for resending, so put it again"
    if data:
        try:
            return _store.place(session, id, (form, [data], len(data), []), crowded=True).removesuffix(_wire.NO_IDS)
        except (ObjectStoreFullError, OutOfDiskError) as error:
            why = f"it could not be stored again: {error}"
    failure = _journal.lost(
        f"object {id.hex()} was put just before this program lost its peer, and had not reached the job: {why}"
    )
    return _wire.SIZED.pack(_wire.FAILED, _wire.OBJECT_LOST, len(failure)) + failure
