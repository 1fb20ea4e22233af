"""What the cluster has, and what it has done.

Ray gives every node pseudo-resources, which a task asks for only to choose that node: node:ADDRESS,
accelerator_type:NAME, and one for the head. Peers have no such resources. This module adds them to what it
reports, and `selector_of` turns a request for one into a label selector.
"""

from __future__ import annotations

import json
import os
import socket
import warnings
from typing import Any

from raygo._calls._strategies import ACCELERATOR_TYPE, NODE_ID
from raygo._objects import _session

HEAD = "node:__internal_head__"  # stands for the peer that owns the job
IMPLICIT = "node:__internal_implicit_resource_"  # every peer has one of each resource whose name begins so
PLACES = ("node:", "accelerator_type:")  # the prefixes of the pseudo-resources

# A peer answers with CBOR maps, whose keys are the field numbers of Go's structs in internal/ipc. A parameter
# named `which` is _TOTAL or _FREE: it chooses between all of a peer's resources and the unused ones.
NodeRow = dict[int, Any]
_ID, _ALIVE, _STATE, _ADDRESSES, _TOTAL, _FREE, _LABELS, _STORE, _HOSTNAME = 1, 2, 3, 4, 5, 6, 7, 14, 16
_BUNDLES = 41
_IP = 75
_GROUP, _INDEX, _OF_BUNDLE = 1, 2, {_TOTAL: 3, _FREE: 4}  # of a HeldBundle
_BUNDLE_UNITS = 1000.0  # of the resource "bundle" that Ray gives each
_AWAITED, _TRANSIENT, _OWNS = 54, 55, 56
_BRIEF = 12  # of a Query
_OWNER = 12  # of a JobRow
_EVENTS, _PEERS, _DROPPED = 1, 2, 3  # of a Timeline
_FORGOTTEN = 6  # of Rows
_MISSING = 3  # of Asked
_LOOPBACK = ("127.0.0.1", "::1")
_EVENT = dict(enumerate(("name", "cat", "ph", "ts", "dur", "pid", "tid", "id", "bp", "args"), 1))


def _rows(with_bundles: bool = False) -> list[NodeRow]:
    """Describe the peers. One that is waited for counts as alive, since its actors do."""
    session = _session.current()
    answer = session.query("nodes", session.job, limit=10_000, detail=with_bundles, fields={_BRIEF: True})
    return [row | {_ALIVE: is_alive(row)} for row in answer[1] or []]


def is_alive(row: NodeRow) -> bool:
    """Say whether a peer answers, or is silent for less than the grace period."""
    return bool(row[_ALIVE] or row.get(_AWAITED))


def own_row() -> NodeRow:
    """Describe this process's peer, without asking any other."""
    row: NodeRow = _session.current().query("resources")
    return row


def head(rows: list[NodeRow], owner: str | None = None) -> str:
    """Return the ID of the peer that stands for Ray's head node.

    That is the job's owner, if it is among the living peers in `rows` that stay. A laptop is about to hand its job
    over, so the one of those with the lowest ID stands in for it.
    """
    owner = owner or next((str(row[_ID]) for row in rows if row.get(_OWNS)), None) or _ask_for_owner()
    living = [row for row in rows if is_alive(row)]
    staying = [row for row in living if not row.get(_TRANSIENT)]
    candidates = [str(row[_ID]) for row in staying or living]
    return owner if owner in candidates else min(candidates, default=owner)


def _ask_for_owner() -> str:
    session = _session.current()
    jobs = session.query("jobs", filters=[f"job_id={session.job}"], fields={_BRIEF: True})[1]
    return str(jobs[0][_OWNER]) if jobs else session.peer


def hosts_of(row: NodeRow) -> list[str]:
    """Return the IP addresses at which a peer listens."""
    return [address.split("/")[2] for address in row.get(_ADDRESSES) or () if "/p2p-circuit" not in address]


def host_of(row: NodeRow) -> str:
    """Return the IP address at which the other peers reach a peer."""
    return row.get(_IP) or next((host for host in hosts_of(row) if host not in _LOOPBACK), "127.0.0.1")


def machine_address() -> str:
    """Return the IP address that this machine's name has."""
    try:
        return socket.gethostbyname(socket.gethostname())
    except OSError:
        return "127.0.0.1"


def labels_of(row: NodeRow) -> dict[str, str]:
    """Return the labels of a peer."""
    return {**(row.get(_LABELS) or {}), NODE_ID: row[_ID]}


def _port(row: NodeRow) -> int:
    parts = (address.split("/") for address in row.get(_ADDRESSES) or ())
    return next((int(part[4]) for part in parts if part[3] in ("tcp", "udp")), 0)


def _resources(row: NodeRow, which: int, owner: str) -> dict[str, float]:
    limit, used = row[_STORE][1], row[_STORE][2]
    amounts = {f"node:{host_of(row)}": 1, HEAD: row[_ID] == owner}
    if accelerator := labels_of(row).get(ACCELERATOR_TYPE):
        amounts[f"accelerator_type:{accelerator}"] = 1
    amounts |= {**(row[which] or {}), "object_store_memory": limit if which == _TOTAL else limit - used}
    return {name: float(amount) for name, amount in amounts.items() if amount > 0}


def selector_of(resource: str) -> dict[str, str] | None:
    """Return the label selector that one of the PLACES stands for; None if it is a resource like any other."""
    rows = [row for row in _rows() if row[_ALIVE]]
    if any(resource in (row[_TOTAL] or {}) for row in rows):
        return None
    kind, _, name = resource.partition(":")
    if kind == "accelerator_type":
        return {ACCELERATOR_TYPE: name}
    if resource == HEAD:
        return {NODE_ID: head(rows)}
    peers = [row[_ID] for row in rows if name in (host_of(row), row.get(_HOSTNAME), *hosts_of(row))]
    if not peers and name == machine_address():
        peers = [row[_ID] for row in rows if row.get(_HOSTNAME) == socket.gethostname()]
    return {NODE_ID: f"in({','.join(peers)})"} if peers else None


def nodes() -> list[dict[str, Any]]:
    """List the peers: NodeID, Alive, NodeManagerAddress, NodeManagerHostname, NodeName, Resources, Labels."""
    rows = _rows()
    owner = head(rows)
    return [
        {
            "NodeID": row[_ID],
            "Alive": row[_ALIVE],
            "alive": row[_ALIVE],
            "NodeManagerAddress": host_of(row),
            "NodeManagerHostname": row.get(_HOSTNAME, ""),
            "NodeManagerPort": _port(row),
            "NodeName": host_of(row),
            "DeathReasonMessage": "" if row[_ALIVE] else row[_STATE],
            "Resources": _resources(row, _TOTAL, owner) if row[_ALIVE] else {},
            "Labels": labels_of(row),
        }
        for row in rows
    ]


def _reserved(row: NodeRow, which: int) -> dict[str, float]:
    """Return the resources in a peer's bundles, as CPU_group_INDEX_ID for each and CPU_group_ID for all of a group."""
    amounts: dict[str, float] = {}
    for bundle in row.get(_BUNDLES) or ():
        for name, amount in {"bundle": _BUNDLE_UNITS, **(bundle[_OF_BUNDLE[which]] or {})}.items():
            for key in (f"{name}_group_{bundle[_INDEX]}_{bundle[_GROUP]}", f"{name}_group_{bundle[_GROUP]}"):
                amounts[key] = round(amounts.get(key, 0.0) + amount, 4)
    return amounts


def _per_node(which: int) -> dict[str, dict[str, float]]:
    rows = _rows(with_bundles=True)
    owner = head(rows)
    return {row[_ID]: _resources(row, which, owner) | _reserved(row, which) for row in rows if row[_ALIVE]}


def total_resources_per_node() -> dict[str, dict[str, float]]:
    """Return what each living peer offers, by its ID."""
    return _per_node(_TOTAL)


def available_resources_per_node() -> dict[str, dict[str, float]]:
    """Return what is free at each living peer, by its ID."""
    return _per_node(_FREE)


def _sum(which: int) -> dict[str, float]:
    total: dict[str, float] = {}
    for resources in _per_node(which).values():
        for name, amount in resources.items():
            total[name] = round(total.get(name, 0.0) + amount, 4)
    return total


def cluster_resources() -> dict[str, float]:
    """Return the total resources of all live peers. "memory" and "object_store_memory" are bytes."""
    return _sum(_TOTAL)


def available_resources() -> dict[str, float]:
    """Return the cluster's free resources. A resource that is fully used is omitted."""
    return _sum(_FREE)


def timeline(filename: str | os.PathLike[str] | None = None) -> list[dict[str, Any]] | None:
    """Return this job's tasks as Chrome trace events, or write them to a file that Perfetto opens."""
    session = _session.current()
    answer = session.query("timeline", session.job)
    if missing := answer.get(_PEERS, {}).get(_MISSING):
        warnings.warn(f"the timeline may be incomplete: {', '.join(missing)} did not answer", stacklevel=2)
    # The answer counts the losses of all jobs, and a list those of one.
    own = session.query("tasks", filters=[f"job_id={session.job}"], limit=1) if answer.get(_DROPPED) else {}
    if dropped := own.get(_FORGOTTEN):
        warnings.warn(f"the timeline may be incomplete: the peers have dropped {dropped} older records", stacklevel=2)
    rows = answer[_EVENTS] or []
    events = [{name: row[key] for key, name in _EVENT.items() if key in row} for row in rows]
    if filename is None:
        return events
    with open(filename, "w", encoding="utf-8") as file:
        json.dump(events, file)
    return None


def worker_id(job: str, peer: str, pid: int) -> str:
    """Make up Ray's worker ID from what both a task's row and a worker's row have, so that the two agree."""
    from hashlib import blake2b

    return blake2b(f"{job} {peer} {pid}".encode(), digest_size=8).hexdigest()
