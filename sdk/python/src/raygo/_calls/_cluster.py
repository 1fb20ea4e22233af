"""What the cluster has, and what it has done."""

from __future__ import annotations

import json
import os
from typing import Any

from raygo._calls._strategies import NODE_ID
from raygo._objects import _session

_ID, _ALIVE, _ADDRESSES, _TOTAL, _FREE, _LABELS, _STORE, _HOSTNAME = 1, 2, 4, 5, 6, 7, 14, 16  # of NodeRow
_EVENT = dict(enumerate(("name", "cat", "ph", "ts", "dur", "pid", "tid", "id", "bp", "args"), 1))


def _rows() -> list[dict[int, Any]]:
    return _session.current().query("nodes", limit=10_000)[1] or []


def _resources(row: dict[int, Any], which: int) -> dict[str, float]:
    limit, used = row[_STORE][1], row[_STORE][2]
    amounts = {**(row[which] or {}), "object_store_memory": limit if which == _TOTAL else limit - used}
    return {name: float(amount) for name, amount in amounts.items() if amount > 0}


def _host(row: dict[int, Any]) -> str:
    hosts = [address.split("/")[2] for address in row.get(_ADDRESSES, ())]
    return next((host for host in hosts if host not in ("127.0.0.1", "::1")), "127.0.0.1")


def nodes() -> list[dict[str, Any]]:
    """List the peers: NodeID, Alive, NodeManagerAddress, NodeManagerHostname, NodeName, Resources, Labels.

    >>> raygo.nodes()[0]["Alive"]
    True
    """
    return [
        {
            "NodeID": row[_ID],
            "Alive": row[_ALIVE],
            "alive": row[_ALIVE],
            "NodeManagerAddress": _host(row),
            "NodeManagerHostname": row.get(_HOSTNAME, ""),
            "NodeName": _host(row),
            "Resources": _resources(row, _TOTAL) if row[_ALIVE] else {},
            "Labels": {**row.get(_LABELS, {}), NODE_ID: row[_ID]},
        }
        for row in _rows()
    ]


def _sum(which: int) -> dict[str, float]:
    total: dict[str, float] = {}
    for row in _rows():
        if row[_ALIVE]:
            for name, amount in _resources(row, which).items():
                total[name] = round(total.get(name, 0.0) + amount, 4)
    return total


def cluster_resources() -> dict[str, float]:
    """Return what the living peers offer together. "memory" and "object_store_memory" are bytes.

    >>> raygo.cluster_resources()["CPU"] >= raygo.available_resources().get("CPU", 0)
    True
    """
    return _sum(_TOTAL)


def available_resources() -> dict[str, float]:
    """Return what is free of `cluster_resources`. A resource that is used up is left out."""
    return _sum(_FREE)


def timeline(filename: str | os.PathLike[str] | None = None) -> list[dict[str, Any]] | None:
    """Return this job's tasks as Chrome trace events, or write them to a file that Perfetto opens."""
    session = _session.current()
    rows = session.query("timeline", session.job)[1] or []
    events = [{name: row[key] for key, name in _EVENT.items() if key in row} for row in rows]
    if filename is None:
        return events
    with open(filename, "w", encoding="utf-8") as file:
        json.dump(events, file)
    return None


def worker_id(job: str, peer: str, pid: int) -> str:
    """Name a process by what the rows of both tasks and workers say of it."""
    from hashlib import blake2b

    return blake2b(f"{job} {peer} {pid}".encode(), digest_size=8).hexdigest()
