"""The trace that a call belongs to: SpanContext of internal/ipc/trace.go."""

from __future__ import annotations

import os

from raygo._objects._session import Session
from raygo._protocol._wire import ARG_SPAN, U32

LENGTH = 1 + 16 + 8 + 1  # kind, trace, span, sampled


def argument(session: Session) -> bytes:
    """Return the argument that ties a new call to its caller's trace, or that begins a trace."""
    task = session.task
    if task is None or not task.span:
        sampled = U32.unpack(os.urandom(4))[0] < session.sampled * (1 << 32)
        return bytes([ARG_SPAN, *os.urandom(16), *bytes(8), sampled])
    if not session.traced:
        return task.span
    span = 0xCBF29CE484222325  # FNV-1a, as in AttemptSpan
    for byte in task.id + U32.pack(task.attempt):
        span = (span ^ byte) * 0x100000001B3 % (1 << 64)
    return task.span[:17] + (span | 1).to_bytes(8, "little") + task.span[25:]
