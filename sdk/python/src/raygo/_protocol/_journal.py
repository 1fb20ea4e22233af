"""Keeps what the driver of a detached job has sent, until the job's log has it: see internal/ipc/longlived.go."""

from __future__ import annotations

from typing import NamedTuple

from raygo._protocol import _cbor, _wire
from raygo._protocol._connection import Connection

MAX_VALUE = 32 << 20  # bytes; a larger value is not kept
_LIMIT = 64 << 20  # bytes above which calls and puts wait for the job's log
_RECEIPT_EVERY = 256 << 10
_RECORD = 256  # bytes that a record takes beside its contents


class Record(NamedTuple):
    """A Submit, a Put, or a frame that does no harm if it is repeated."""

    frame: bytes
    task: bytes = b""  # empty for the third kind
    number: bytes = b""  # the `Number` of a Submit's class
    stored: bytes = b""  # the value of a Put that went through the store, unless it is above MAX_VALUE


class Journal:
    """The records that one session has sent and that the job's log may still lack. The connection's lock guards it."""

    def __init__(self, connection: Connection, job: bytes, process: int) -> None:
        # The process number of the session by which the job knows this driver.
        self.first = process
        # The ID of a pseudo-object. The answer to a request for it, a receipt, confirms that the job's log has
        # everything that was sent before the request.
        self.receipt = _wire.task_id(job, process, 0) + _wire.FIRST
        self.records: list[Record] = []
        self._connection = connection
        self._sealed = False  # the next session has taken the records
        # The approximate bytes that `records` take.
        self._size = 0
        # The number and the bytes of the records that the awaited receipt covers. Both are 0 if none is awaited.
        self._asked = self._asked_size = 0
        self.announce(process)

    def announce(self, first: int, done: bool = False) -> None:
        """Send a Continue frame, which tells the job that this session continues the one with the number `first`."""
        self._connection.send_later(_wire.frame(_wire.CONTINUE, _cbor.dumps({1: first, 2: done})))

    def send(self, record: Record) -> None:
        """Send a frame soon, and keep it."""
        connection = self._connection
        with connection.lock:
            if self._sealed:
                connection.check()
            self.records.append(record)
            connection.unsent += record.frame
            self._size += _RECORD + len(record.frame) + len(record.stored)
            self._ask_for_receipt()
        connection.send_soon(b"")

    def await_room(self) -> None:
        """Wait while too much is kept."""
        if self._size > _LIMIT and self._connection.may_wait():
            self._connection.until(lambda: self._size <= _LIMIT)

    def _ask_for_receipt(self) -> None:
        if self._size > _RECEIPT_EVERY and not self._asked:
            self._connection.send_later(_wire.id_frames(_wire.WANT, [self.receipt], _wire.WANT_VALUE))
            self._asked, self._asked_size = len(self.records), self._size

    def on_receipt(self) -> None:
        """Drop the records that the job's log has."""
        del self.records[: self._asked]
        self._size -= self._asked_size
        self._asked = self._asked_size = 0
        self._ask_for_receipt()

    def seal(self, last: bytes) -> list[Record]:
        """Take no more records, and return those that came after the Submit or Put with the ID `last`."""
        with self._connection.lock:
            self._sealed = True
            tasks = [record.task for record in self.records]
            return self.records[tasks.index(last) + 1 if last in tasks else 0 :]


def lost(why: str) -> bytes:
    """Encode the failure of an object that could not be sent again."""
    return _cbor.dumps({1: _wire.OBJECT_LOST, 2: why})


def lost_while_away(id: bytes) -> _wire.Value:
    """Return the value of an object that the program has held all along, and that its job does not have."""
    why = (
        f"object {id.hex()}, or an argument of its call, was lost while this program was cut off from its job. It "
        "could not be sent again: the program was away for too long, or the job "
        "continued from an older log. Make the call or the put again"
    )
    return _wire.FAILED, _wire.OBJECT_LOST, lost(why)
