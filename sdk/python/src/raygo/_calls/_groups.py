"""Asks a job's owner about placement groups. `raygo.util.placement_group` has the public names around this."""

from __future__ import annotations

import pickle
from collections.abc import Mapping
from typing import Any

from raygo._calls import _call, _strategies
from raygo._env import _runtime_env
from raygo._objects import _session, _store, _values
from raygo._objects._refs import ObjectRef
from raygo._objects._session import Session
from raygo._protocol import _wire
from raygo._protocol._ids import PlacementGroupID
from raygo.exceptions import TaskPlacementGroupRemoved

CREATE, AWAIT, REMOVE, FIND = range(16, 20)
OP, NAME, NAMESPACE, OPTIONS = 1, 2, 3, 16  # fields of raygo.Request
ID, BUNDLE, CAPTURE = range(1, 4)  # fields of raygo.Membership
_REQUEST, GROUP = 27, 28  # fields of raygo.Options
_ROW_ID, _ROW_NAME, _STATE, _STRATEGY, _BUNDLES, _SCHEDULING, _LATENCY, _REPAIRS = 1, 2, 3, 6, 7, 10, 12, 13  # GroupRow
_RESOURCES, _PEER = 1, 3  # fields of ipc.BundleRow
_MAX_ROWS = 100_000

Bundles = list[dict[str, float]]
Row = Mapping[int, Any]


class PlacementGroup:
    """A handle of a placement group. It can be an argument or a result, and does not keep the group alive."""

    __module__ = "raygo.util.placement_group"

    def __init__(self, id: PlacementGroupID, bundle_cache: Bundles | None = None) -> None:
        self.id = id
        self.bundle_cache = bundle_cache

    @staticmethod
    def empty() -> PlacementGroup:
        """Return the handle that stands for no group."""
        return PlacementGroup(PlacementGroupID.nil())

    @property
    def is_empty(self) -> bool:
        """Whether this is the handle that stands for no group."""
        return self.id.is_nil()

    @property
    def bundle_specs(self) -> Bundles:
        """The resources of each bundle."""
        if not self.bundle_cache:
            self.bundle_cache = find({}, self.id.binary()).bundle_cache
        return self.bundle_cache or []

    @property
    def bundle_count(self) -> int:
        """The number of bundles."""
        return len(self.bundle_specs)

    def ready(self) -> ObjectRef[PlacementGroup]:
        """Return a ref that resolves to this group once all its bundles are reserved."""
        return ask({OP: AWAIT}, self.id.binary() + bytes([_values.PICKLE]) + pickle.dumps(self, 5))

    def wait(self, timeout_seconds: float = 30) -> bool:
        """Return whether all bundles are reserved within this time. Raises if the group is removed."""
        try:
            _store.get(_session.current(), [ask({OP: AWAIT}, self.id.binary())], timeout_seconds)
        except TimeoutError:
            return False
        return True

    def __eq__(self, other: object) -> bool:
        return isinstance(other, PlacementGroup) and self.id == other.id

    def __hash__(self) -> int:
        return hash(self.id)


def ask(request: dict[int, Any], argument: bytes) -> ObjectRef[Any]:
    """Send a request about a placement group to the job's owner, and return the ref of its answer."""
    session = _session.current()
    session.may_stall = True
    options = {_wire.NUM_RETURNS: 1, _wire.NO_EVENTS: True, _REQUEST: request}
    if request[OP] == CREATE:  # variables such as CUDA_VISIBLE_DEVICES choose the bundles' devices
        options[_wire.ENV] = _runtime_env.of_group()
    number = _call.define(session, {_wire.CLASS_FUNCTION: "placement_group", _wire.CLASS_OPTIONS: options})
    section = b"\1" + _wire.SIZED.pack(_wire.ARG_INLINE, _values.RAW, len(argument)) + argument + _wire.NO_IDS
    answer: ObjectRef[Any] = _call.submit(session, number, 1, (section, ()))
    answer._entry.mark_read()  # who has stopped waiting for a group and removed it has no error to see
    return answer


def get(answer: ObjectRef[Any]) -> bytes:
    """Wait for the answer that `ask` has returned a ref of."""
    return bytes(_store.get(_session.current(), [answer], None)[0])


def find(name: dict[int, Any], id: bytes) -> PlacementGroup:
    """Return a group by its name or by its ID. Raises ValueError if there is none."""
    try:
        found = get(ask({OP: FIND} | name, id))
    except TaskPlacementGroupRemoved:
        raise ValueError(f"there is no placement group {name.get(NAME, id.hex())!r}, or it was removed") from None
    group, meta = PlacementGroupID(found[: _wire.TASK_ID]), found[_wire.TASK_ID :]
    if meta:
        return PlacementGroup(group, pickle.loads(meta))
    return PlacementGroup(group, [bundle[_RESOURCES] for row in rows(group) for bundle in row[_BUNDLES]])  # of Go


def rows(id: PlacementGroupID | None = None) -> list[Row]:
    """Return the ipc.GroupRow of one group, or those of all that the cluster knows."""
    filters = [f"placement_group_id={id.hex()}"] if id else []
    return _session.current().query("placement_groups", filters=filters, limit=_MAX_ROWS)[1] or []


def entry_of(row: Row) -> dict[str, Any]:
    """Describe a group as `placement_group_table` does."""
    return {
        "placement_group_id": row[_ROW_ID],
        "name": row.get(_ROW_NAME, ""),
        "bundles": {index: bundle[_RESOURCES] for index, bundle in enumerate(row[_BUNDLES])},
        "bundles_to_node_id": {index: bundle.get(_PEER, "") for index, bundle in enumerate(row[_BUNDLES])},
        "strategy": row[_STRATEGY],
        "state": row[_STATE],
        "stats": stats_of(row),
    }


def stats_of(row: Row) -> dict[str, Any]:
    """Say how a group's placement has gone. It is one attempt to find all its bundles, and each repair another."""
    return {
        "end_to_end_creation_latency_ms": row.get(_LATENCY, 0.0),
        "scheduling_attempt": 1 + row.get(_REPAIRS, 0),
        "scheduling_state": row[_SCHEDULING],
    }


def current(session: Session) -> Mapping[int, Any]:
    """Return the raygo.Membership of the running task or its actor; it is empty outside a group."""
    task: Any = session.task
    return (getattr(task, "host", task).cls.options.get(GROUP) or {}) if task else {}


def _choice(options: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the mapping that has the placement_group options: the strategy's fields, or else the options."""
    strategy = options.get("scheduling_strategy")
    return vars(strategy) if isinstance(strategy, _strategies.PlacementGroupSchedulingStrategy) else options


def may_lack_cpu(options: Mapping[str, Any], member: Mapping[int, Any] | None) -> bool:
    """Say whether a call is in a group, and none of the bundles that it may run in is known to have a CPU."""
    if member is None:
        return False
    bundles = getattr(_choice(options).get("placement_group"), "bundle_specs", [])
    return not any(bundle.get("CPU") for index, bundle in enumerate(bundles) if member[BUNDLE] in (index, -1))


def membership(options: Mapping[str, Any], needs: Mapping[str, float], what: str) -> dict[int, Any] | None:
    """Return the raygo.Membership of a call that needs these resources, or None if it runs in no group."""
    strategy, given = options.get("scheduling_strategy"), _choice(options)
    group, index = given.get("placement_group", "default"), given.get("placement_group_bundle_index")
    capture = given.get("placement_group_capture_child_tasks")
    index = -1 if index is None else index
    session = _session.active()
    around = current(session) if session else {}
    if capture is None:
        capture = around.get(CAPTURE, False)
    if group == "default" and strategy is None and capture and around:
        return {ID: around[ID], BUNDLE: index, CAPTURE: True}
    if group in (None, "default") or group.is_empty:
        if index != -1:
            raise ValueError(f"placement_group_bundle_index={index} needs a placement_group")
        return None
    bundles = group.bundle_specs
    if index < -1 or (bundles and index >= len(bundles)):
        raise ValueError(f"the placement group has no bundle {index}: use 0 to {len(bundles) - 1}, or -1 for any")
    if bundles and not any(all(bundle.get(name, 0) >= amount for name, amount in needs.items()) for bundle in bundles):
        request = {name: amount if amount % 1 else int(amount) for name, amount in needs.items() if amount}
        raise ValueError(
            f"{what} needs {request}, and no bundle of its placement group has that much: {bundles}. "
            "Enlarge a bundle, or ask for less: without num_cpus=0, that includes a CPU."
        )
    return {ID: group.id.binary(), BUNDLE: index, CAPTURE: bool(capture)}
