"""The frames that a process and its peer exchange. The Go package internal/ipc defines them."""

from __future__ import annotations

import struct
from collections.abc import Sequence
from typing import Any

VERSION = 2
MAX_FRAME = 16 << 20
MAX_UNREAD = 4 << 20  # bytes of frames that a process may have queued for its peer
MAX_REFS = 100_000  # in the arguments of one call, and results of one call

# Types of frame.
HELLO, WELCOME, REFUSED, CLASS, SUBMIT, EXECUTE, RESULT, YIELD, READY, PUT = range(1, 11)
ALLOC, ALLOCED, WANT, RELEASE, BORROW, UNPIN, BLOCKED, UNBLOCKED, RESUME, RECALL = range(11, 21)
RETURNED, STOP, CANCEL, CANCELLED, STREAM_OPEN, STREAM_TAKEN, STREAM_CLOSE, STREAM_STATE, CREDIT = range(21, 30)
NOTE, LOG, QUERY, ANSWER, SHUTDOWN, ABANDON, STARTED, REPLICATE, GOODBYE, KEEP = range(30, 40)
LET_GO, CONTEXT_OVER, LIMITS, STACK, DEBUG = range(40, 45)
FORGET, CONTINUE, ARGUMENT, PART, GRANTED = 50, 51, 54, 55, 57

OBJECT_LOST, OBJECT_FREED = 8, 9  # codes of failures
STORE_FULL, OUT_OF_DISK = 11, 12
INLINE, STORED, FAILED, COMPOSITE, ELSEWHERE = range(1, 6)  # kinds of value
ARG_INLINE, ARG_REF, ARG_GATHER, ARG_STREAM, ARG_SPAN = range(5)
MEMO_NOTE = 56
MAX_MEMO_PARTS = 512
FORMAT_MEMO = 255  # of the argument that describes a memoized call with a version
MAX_MEMO_VERSION, MAX_MEMO_INPUTS = 256, 1 << 20  # bytes
STATUS_OK, STATUS_FAILED, STATUS_RETRY, STATUS_NOT_STARTED, STATUS_CANCELLED = range(5)
IN_GET, IN_WAIT, IN_ROOM, IN_CALL, IN_ITEM, IN_AHEAD = range(6)  # what a task is blocked in
WANT_VALUE, WANT_LOCAL, WANT_EXISTS = b"\0", b"\1", b"\2"
AWAY = 0x80  # in the format of a value that is ELSEWHERE: only other machines have its bytes

# Fields of a Class, and of its options.
CLASS_FUNCTION, CLASS_SIGNATURE, CLASS_OPTIONS, CLASS_CALLER, CLASS_CODE = range(1, 6)
CLASS_MEMO = 8
MEMO_VERSION, MEMO_SOURCE, MEMO_PARTS, MEMO_DECLARED, MEMO_PYTHON = range(1, 6)
CPU, GPU, MEMORY, CUSTOM, STRATEGY, MAX_RETRIES, RETRY_EXCEPTIONS = range(1, 8)
RETRY_ON, RETRY_BASE, RETRY_MAX, TIMEOUT, PENDING_TIMEOUT, PRIORITY = range(8, 14)
NUM_RETURNS, GENERATOR, FIXED_YIELDS, AHEAD_ITEMS, AHEAD_BYTES, NO_EVENTS, NAME, ENV, MAX_CALLS = range(14, 23)
MEMOIZE = 23
ACTOR, METHOD, REQUEST = range(25, 28)
MAX_CONCURRENT, LIMIT_OF, ORIGIN = range(29, 32)
CODE_IN_ARGUMENT = "redefined"  # the signature of a class whose calls each bring their function
CHANGED_ITEMS = "raygo: changed items"  # in the list RETRY_ON: see digest.go
UNBOUNDED = 1 << 60  # as AHEAD_ITEMS or AHEAD_BYTES
UNIT = 10_000  # one CPU, or one of any other resource

# Fields of the options ACTOR and METHOD: see actor.go.
ACTOR_CLASS, ACTOR_NAME, ACTOR_NAMESPACE, GET_IF_EXISTS, KEEP_ALIVE = range(1, 6)
CONCURRENCY, GROUPS, UNORDERED, NEEDS_CPU, META = range(6, 11)
CHECKPOINT, CHECKPOINT_EVERY, REVIVES, HOLDS_DRAIN, OF_JOB = range(14, 19)
METHOD_GROUP, METHOD_CALLER, ALL_OUTPUT = 1, 2, 6
UVLOOP = "RAYGO_UVLOOP"  # in the ENV of an async actor that is to run on uvloop

# An object's ID is its task's ID and an index.
TASK_ID, OBJECT_ID = 20, 24  # lengths
# These indexes name a task's own result, a generator's stream, and the list of its items once it has ended.
FIRST, STREAM, COMPLETED = b"\0\0\0\0", b"\xff\xff\xff\xfe", b"\xff\xff\xff\xff"
HANDLE = b"\xff\xff\xff\xfd"  # whoever holds this object of a constructor's task keeps the actor alive
SEQ_LIMIT = (1 << 32) - (1 << 28)  # a process numbers its tasks below this; its peer uses the rest
NO_IDS = b"\0\0\0\0"  # an empty list of IDs: see `id_list`

HEADER = struct.Struct("<IB")
U32 = struct.Struct("<I")
U64 = struct.Struct("<Q")
SIZED = struct.Struct("<BBI")  # kind, format or code, length: the bytes follow
PLACED = struct.Struct("<BB24sQQ")  # kind, format, object, offset, size

# A value is its kind, its format or failure code, and a payload: the bytes if it is INLINE or
# FAILED, an Extent if STORED, the size if ELSEWHERE, the number of parts if COMPOSITE.
Value = tuple[int, int, Any]


class Extent:
    """A range of the job's arena. The peer keeps it in place as long as `pin` lives."""

    __slots__ = ("__weakref__", "offset", "pin", "size")

    def __init__(self, offset: int, size: int) -> None:
        self.offset = offset
        self.size = size
        self.pin: object = None


def is_away(value: Value) -> bool:
    """Say whether only other machines have the bytes of a value."""
    return value[0] == ELSEWHERE and value[1] >= AWAY


def frame(kind: int, payload: bytes) -> bytes:
    """Put the header before a payload."""
    if len(payload) >= MAX_FRAME:
        raise ValueError(f"a message of {len(payload)} bytes is above the limit of {MAX_FRAME}: it has too many refs")
    return HEADER.pack(len(payload) + 1, kind) + payload


def task_id(job: bytes, process: int, number: int) -> bytes:
    """Return the ID of a process's call or put with that number, as NumberedTask of the Go package does.

    Each time the sequence numbers are used up they begin again, and the upper half of `process` counts on.
    """
    rounds, seq = divmod(number, SEQ_LIMIT)
    return job + struct.pack(">QI", (process + (rounds << 32)) % (1 << 64), seq)


def object_id(task: bytes, index: int) -> bytes:
    """Name a result of a task."""
    return task + index.to_bytes(4, "big")


def id_list(ids: Sequence[bytes]) -> bytes:
    """Encode a counted list."""
    return U32.pack(len(ids)) + b"".join(ids)


def id_frames(kind: int, ids: Sequence[bytes], prefix: bytes = b"") -> bytes:
    """Encode any number of IDs, in as many frames as they need."""
    return b"".join([frame(kind, prefix + id_list(ids[i : i + MAX_REFS])) for i in range(0, len(ids), MAX_REFS)])


def read_ids(data: bytes, at: int) -> tuple[list[bytes], int]:
    """Read a counted list of object IDs, and return where it ends."""
    end = at + 4 + OBJECT_ID * U32.unpack_from(data, at)[0]
    return [data[i : i + OBJECT_ID] for i in range(at + 4, end, OBJECT_ID)], end


def read_value(data: bytes, at: int) -> tuple[Value, int]:
    """Read a value, and return where it ends."""
    kind = data[at]
    if kind in (INLINE, FAILED):
        _, form, size = SIZED.unpack_from(data, at)
        end = at + 6 + size
        return (kind, form, data[at + 6 : end]), end
    if kind == STORED:
        _, form, _, offset, size = PLACED.unpack_from(data, at)
        return (kind, form, Extent(offset, size)), at + PLACED.size
    if kind == ELSEWHERE:
        return (kind, data[at + 1], U64.unpack_from(data, at + 2)[0]), at + 10
    if kind == COMPOSITE:
        return (kind, 0, U32.unpack_from(data, at + 1)[0]), at + 5
    raise ValueError(f"the peer sent a value of unknown kind {kind}")
