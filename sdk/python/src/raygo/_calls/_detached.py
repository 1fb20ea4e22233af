"""Objects that outlive the driver of a detached job."""

from __future__ import annotations

from typing import Any

from raygo._objects import _session
from raygo._objects._refs import ObjectRef, ids_in
from raygo._protocol import _wire


def keep(ref: ObjectRef[Any]) -> str:
    """Have the job keep an object until `release`, and return its ID.

    A driver that attaches later gets the ref by `ObjectRef(bytes.fromhex(id))`. Raises RuntimeError
    if the job is not detached.
    """
    _tell(_wire.KEEP, ref)
    return ref.hex()


def release(ref: ObjectRef[Any]) -> None:
    """Undo `keep`, so that the object is freed when its last ref is deleted."""
    _tell(_wire.LET_GO, ref)


def _tell(frame: int, ref: ObjectRef[Any]) -> None:
    session = _session.current()
    if not session.detached:
        raise RuntimeError("this job ends with its driver, and its objects too: begin it with init(detached=True)")
    session.tell_job(_wire.id_frames(frame, ids_in(session, [ref])))
