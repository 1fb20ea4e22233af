"""Uploads in a cluster with peers of 0.5.0, whose bundles cannot include archives.

Its servers keep an upload as objects, and the submitted job's bundle has the files again. This module goes when those
peers are refused.
"""

from __future__ import annotations

import contextlib
import signal
from collections.abc import Iterable, Iterator
from typing import IO

import raygo
from raygo.exceptions import GetTimeoutError
from raygo.job_submission._jobs import Jobs

STALLED = 5 * 60  # seconds without progress
_POLL = 10
_CHUNK = 8 << 20
_ROWS, _VERSION, _LINKS, _FETCHED = 1, 9, 20, 5  # of Rows, NodeRow and LinkRow in sdk/ipc


def are_needed(address: str) -> bool:
    """Say whether the cluster has such a peer. A dead one counts, since it may return."""
    with Jobs(address).asking() as ask:
        peers = ask("nodes", limit=10_000)[_ROWS] or ()
    return any(peer.get(_VERSION, "").startswith("0.5.") for peer in peers)


def store(source: IO[bytes]) -> Iterator[str]:
    """Keep a file in the job, and yield the IDs of its objects."""
    while chunk := source.read(_CHUNK):
        yield raygo.keep(raygo.put(chunk))
        signal.alarm(STALLED)


def load(address: str, objects: Iterable[str], target: IO[bytes]) -> None:
    """Write those objects into a file."""
    for each in objects:
        target.write(_get(address, raygo.ObjectRef(bytes.fromhex(each))))
        signal.alarm(STALLED)


def _get(address: str, chunk: raygo.ObjectRef[bytes]) -> bytes:
    """Put the alarm off for as long as bytes reach the peer, however slowly."""
    fetched = 0
    while True:
        with contextlib.suppress(GetTimeoutError):
            return raygo.get(chunk, timeout=_POLL)
        before, fetched = fetched, _bytes_fetched(address)
        if fetched > before:
            signal.alarm(STALLED)


def _bytes_fetched(address: str) -> int:
    with Jobs(address).asking() as ask:
        rows = ask("nodes", filters=[f"peer_id={raygo.get_runtime_context().get_node_id()}"])[_ROWS]
    return sum(link.get(_FETCHED, 0) for row in rows for link in row.get(_LINKS, ()))
