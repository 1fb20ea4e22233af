"""Where objects are."""

from __future__ import annotations

from collections.abc import Sequence
from time import monotonic
from typing import Any

from raygo._calls._api import put
from raygo._objects import _session
from raygo._objects._refs import ObjectRef, ids_in
from raygo.exceptions import GetTimeoutError

_AT_ONCE = 5000  # the most objects that a peer answers for
_ID, _STATE, _SIZE, _OWNER, _HOLDERS = 1, 2, 3, 7, 13  # of ObjectRow

Locations = dict[ObjectRef[Any], dict[str, Any]]


def get_object_locations(obj_refs: Sequence[ObjectRef[Any]], timeout_ms: int = -1) -> Locations:
    """Say, for each ref, which peers have its value. This neither waits for the value nor fetches it.

    A location has "node_ids", "object_size" in bytes, and "did_spill". A value that is not there yet has no peers,
    and the size None.

    Raises RuntimeError without a job, and GetTimeoutError if the peers take longer than `timeout_ms` to answer.
    """
    session = _session.active()
    if session is None:
        raise RuntimeError("there is no job, and so no object: call init() first")
    refs = list(obj_refs)
    if not all(isinstance(ref, ObjectRef) for ref in refs):
        raise TypeError("get_object_locations() takes a list of ObjectRefs")
    ids = [id.hex() for id in ids_in(session, refs)]
    deadline = None if timeout_ms < 0 else monotonic() + timeout_ms / 1000

    def left() -> float | None:
        return None if deadline is None else max(deadline - monotonic(), 0)

    rows: dict[str, dict[int, Any]] = {}

    def ask(wanted: list[str]) -> None:
        if not session.catch_up(left()):  # the owner may not yet have heard of the latest objects
            raise TimeoutError
        answer = session.query("locations", filters=wanted, limit=_AT_ONCE, timeout=left())
        rows.update({row[_ID]: row for row in answer[1] or ()})

    try:
        for i in range(0, len(ids), _AT_ONCE):
            part = dict(zip(ids[i : i + _AT_ONCE], refs[i : i + _AT_ONCE], strict=True))
            ask(list(part))
            unknown = [id for id in part if id not in rows]
            if unknown and session.is_worker:
                put([part[id] for id in unknown])  # They may be private. A value that holds them publishes them.
                ask(unknown)
    except TimeoutError:
        raise GetTimeoutError(f"the peers did not say within {timeout_ms} ms where the objects are") from None
    return {ref: _location(rows[id]) for ref, id in zip(refs, ids, strict=True) if id in rows}


def get_local_object_locations(obj_refs: Sequence[ObjectRef[Any]]) -> Locations:
    """The same as `get_object_locations`."""
    return get_object_locations(obj_refs)


def _location(row: dict[int, Any]) -> dict[str, Any]:
    state = row[_STATE]
    return {
        "node_ids": [row[_OWNER]] if state == "INLINE" else row.get(_HOLDERS, []),
        "object_size": None if state == "PENDING" else row[_SIZE],
        "did_spill": state == "SPILLED",
    }
