"""The rows of the state lists, and the options of StateApiClient."""

from __future__ import annotations

import dataclasses
import enum
import shlex
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar

from raygo._calls import _cluster, _groups
from raygo.util.state import _selectors

STATES = {"RUNNING_IN_GET": "RUNNING", "RUNNING_IN_WAIT": "RUNNING"}
# A call in one of these states is queued, if its actor is alive.
BEFORE_RUNNING = ("PENDING_NODE_ASSIGNMENT", "SUBMITTED_TO_WORKER")
QUEUED_AT_ACTOR = "PENDING_ACTOR_TASK_ORDERING_OR_CONCURRENCY"
_ERRORS = {
    "TASK_ERROR": "TASK_EXECUTION_EXCEPTION",
    "UNSCHEDULABLE": "TASK_UNSCHEDULABLE_ERROR",
    "PEER_DIED": "NODE_DIED",
    "SETUP_FAILED": "RUNTIME_ENV_SETUP_FAILED",
    "JOB_ENDED": "WORKER_DIED",
}
_PROGRAM_STATE = 32  # of a JobRow
SUBMISSION_ID, ENTRYPOINT = "raygo.submission_id", "raygo.entrypoint"  # the metadata that JobSubmissionClient adds
_COMMAND = 40  # of a JobRow
_DERIVED = 0  # a key that no row has, for a field that `_derive` sets, or that stays None
# The fields of an ObjectRow that tell what holds the object, each with Ray's name for that. The first one that is set
# counts.
_HOLDS = {11: "PINNED_IN_MEMORY", 9: "USED_BY_PENDING_TASK", 8: "LOCAL_REFERENCE", 10: "CAPTURED_IN_OBJECT"}

_R = TypeVar("_R", bound="Row")
Filter = tuple[str, str, object]
Peers = Mapping[str, _cluster.NodeRow]


def _key(number: int, convert: Callable[[Any], Any] = lambda value: value, column: str | None = None) -> Any:
    """Declare a field whose value is `convert` of field `number` of a row in internal/ipc/state.go.

    `column` is the name by which the peer can filter on it. Without one, filters are applied here.
    """
    return dataclasses.field(metadata={"key": number, "convert": convert, "column": column})


def _millis(text: str | None) -> int | None:
    if not text or text.startswith("0001"):
        return None
    moment = datetime.fromisoformat(text)
    return int(moment.replace(microsecond=0).timestamp()) * 1000 + moment.microsecond // 1000


def _text(value: str | None) -> str:
    return value or ""


def _count(value: int | None) -> int:
    return value or 0


def _needed(resources: Mapping[str, float] | None) -> dict[str, float]:
    return {name: amount for name, amount in (resources or {}).items() if amount}


def _job_status(state: str) -> str:
    return {"FINISHED": "SUCCEEDED", "DETACHED": "RUNNING"}.get(state, state)


def _node_state(alive: bool) -> str:
    return "ALIVE" if alive else "DEAD"


@dataclass
class Row:
    """A row of a list. row.name and row["name"] are the same."""

    def __getitem__(self, field: str) -> Any:
        return vars(self)[field]

    def get(self, field: str, default: Any = None) -> Any:
        """The value of a field, if there is such a field."""
        return vars(self).get(field, default)

    def asdict(self) -> dict[str, Any]:
        """All fields."""
        return dict(vars(self))

    @classmethod
    def _of(cls: type[_R], raw: dict[int, Any], peers: Peers, head: str = "") -> _R:
        """Convert a row of internal/ipc."""
        fields = dataclasses.fields(cls)
        row = cls(**{field.name: field.metadata["convert"](raw.get(field.metadata["key"])) for field in fields})
        row._derive(raw, peers, head)
        return row

    def _derive(self, raw: dict[int, Any], peers: Peers, head: str) -> None:
        """Set the fields that no single key of the peer's row gives."""

    if not TYPE_CHECKING:

        def __getattr__(self, field: str) -> NoReturn:
            raise AttributeError(f"raygo's {type(self).__name__} has no {field}; it has {', '.join(vars(self))}")


def _ip(peers: Peers, peer: str) -> str | None:
    return _cluster.host_of(peers[peer]) if peer in peers else None


@dataclass
class TaskState(Row):
    """One attempt of a task. reason says why it waits.

    The task's state is that of the attempt that is neither retried nor a rerun for a lost result. cause_task_id is
    the task that really failed, if this one failed only because an argument did.
    """

    task_id: str = _key(1, column="task_id")
    attempt_number: int = _key(2)
    name: str = _key(3, column="func_name")
    func_or_class_name: str = _key(27, column="function")
    state: str = _key(4, lambda state: STATES.get(state, state))
    job_id: str = _key(5, column="job_id")
    parent_task_id: str | None = _key(6, column="parent_task_id")
    node_id: str | None = _key(7, column="peer_id")
    worker_pid: int | None = _key(8)
    type: str = _key(9)
    required_resources: dict[str, float] | None = _key(10)
    error_type: str | None = _key(11, lambda code: _ERRORS.get(code, code))
    error_message: str | None = _key(12)
    creation_time_ms: int | None = _key(13, _millis)
    start_time_ms: int | None = _key(14, _millis)
    end_time_ms: int | None = _key(15, _millis)
    reason: str | None = _key(17)
    worker_id: str | None = _key(_DERIVED)
    actor_id: str | None = _key(23, column="actor_id")
    placement_group_id: str | None = _key(24, column="placement_group_id")
    retried: bool = _key(25, bool)
    rerun: bool = _key(26, bool)
    cause_task_id: str | None = _key(20, column="cause_task_id")

    def __post_init__(self) -> None:
        if self.node_id and self.worker_pid:
            self.worker_id = _cluster.worker_id(self.job_id, self.node_id, self.worker_pid)


@dataclass
class ActorState(Row):
    """An actor. state is DEPENDENCIES_UNREADY, PENDING_CREATION, ALIVE, RESTARTING or DEAD.

    reason says why it waits or restarts. death_cause["actor_died_error_context"]["error_message"] says why it died.
    """

    actor_id: str = _key(1, column="actor_id")
    class_name: str = _key(2, _text)
    state: str = _key(3, column="state")
    job_id: str = _key(4, column="job_id")
    name: str = _key(5, _text)
    node_id: str | None = _key(7, column="peer_id")
    pid: int = _key(8, _count)
    ray_namespace: str = _key(6, _text)
    required_resources: dict[str, float] = _key(9, _needed)
    death_cause: dict[str, Any] | None = _key(10)
    is_detached: bool = _key(12, bool)
    placement_group_id: str | None = _key(18, column="placement_group_id")
    repr_name: str = _key(13, _text)
    num_restarts: int = _key(11, _count)
    label_selector: dict[str, str] = _key(19, _selectors.first)
    fallback_strategy: dict[str, Any] | None = _key(19, _selectors.fallbacks)
    unfinished_calls: int = _key(14, _count)
    checkpoint_time_ms: int | None = _key(30, _millis)
    checkpoint_bytes: int = _key(31, _count)
    reason: str | None = _key(15)
    creation_time_ms: int | None = _key(16, _millis)
    end_time_ms: int | None = _key(17, _millis)
    call_site: None = _key(_DERIVED)
    num_restarts_due_to_lineage_reconstruction: int = _key(_DERIVED, _count)
    num_restarts_due_to_node_preemption: int = _key(_DERIVED, _count)

    def _derive(self, raw: dict[int, Any], peers: Peers, head: str) -> None:
        if self.state == "DEAD":
            context = {name: self[name] for name in ("actor_id", "class_name", "name", "pid", "ray_namespace")}
            context.update(error_message=self.death_cause or "", never_started=not self.pid)
            context.update(node_ip_address=_ip(peers, self.node_id or "") or "")
            self.death_cause = {"actor_died_error_context": context}


@dataclass
class PlacementGroupState(Row):
    """A placement group. state is PENDING, CREATED, RESCHEDULING or REMOVED. reason says why it waits or is gone."""

    placement_group_id: str = _key(1, column="placement_group_id")
    name: str = _key(2, _text)
    creator_job_id: str = _key(4, column="job_id")
    state: str = _key(3, column="state")
    bundles: list[dict[str, Any]] = _key(7)
    is_detached: bool = _key(8, bool)
    stats: dict[str, Any] = _key(_DERIVED)
    strategy: str = _key(6, column="strategy")
    reason: str | None = _key(9)

    def _derive(self, raw: dict[int, Any], peers: Peers, head: str) -> None:
        self.stats = _groups.stats_of(raw)
        self.bundles = [
            {
                "bundle_id": {"placement_group_id": self.placement_group_id, "bundle_index": index},
                "unit_resources": bundle[1],
                "label_selector": _selectors.first(bundle.get(2)),
                "node_id": bundle.get(3, ""),
            }
            for index, bundle in enumerate(raw[7])
        ]


@dataclass
class ObjectState(Row):
    """An object of object_size bytes. state is PENDING, INLINE, IN_MEMORY, SPILLED or FAILED."""

    object_id: str = _key(1, column="object_id")
    state: str = _key(2, column="state")
    object_size: int = _key(3)
    job_id: str = _key(5, column="job_id")
    task_id: str = _key(6, column="task_id")
    node_id: str = _key(7, column="peer_id")
    func_or_class_name: str | None = _key(12, column="func_name")
    reference_type: str | None = _key(_DERIVED)
    call_site: str = _key(_DERIVED, lambda _: "disabled")
    ip: str | None = _key(_DERIVED)

    def _derive(self, raw: dict[int, Any], peers: Peers, head: str) -> None:
        self.reference_type = next((name for key, name in _HOLDS.items() if raw.get(key)), None)
        self.ip = _ip(peers, self.node_id)


@dataclass
class NodeState(Row):
    """A peer. state is ALIVE or DEAD, and state_message says more. The head is the peer that owns our job."""

    node_id: str = _key(1)
    state: str = _key(_DERIVED)
    resources_total: dict[str, float] = _key(5)
    labels: dict[str, str] = _key(7, lambda labels: labels or {})
    start_time_ms: int | None = _key(15, _millis)
    node_name: str | None = _key(16)
    state_message: str | None = _key(3, lambda state: None if state == "ALIVE" else state)
    node_ip: str = _key(_DERIVED)
    is_head_node: bool = _key(_DERIVED)

    def _derive(self, raw: dict[int, Any], peers: Peers, head: str) -> None:
        self.node_ip, self.is_head_node = _cluster.host_of(raw), self.node_id == head
        self.labels = _cluster.labels_of(raw)
        self.state = _node_state(_cluster.is_alive(raw))


@dataclass
class WorkerState(Row):
    """A worker process. If it has ended, exit_type is INTENDED_SYSTEM_EXIT or SYSTEM_ERROR."""

    worker_id: str = _key(1)
    worker_type: str = _key(1, lambda _: "WORKER")
    pid: int = _key(2)
    is_alive: bool = _key(3, lambda state: state != "DEAD")
    job_id: str = _key(4, column="job_id")
    task_id: str | None = _key(6)
    node_id: str = _key(8, column="peer_id")
    start_time_ms: int | None = _key(10, _millis)
    end_time_ms: int | None = _key(13, _millis)
    exit_type: str | None = _key(14, lambda crashed: "SYSTEM_ERROR" if crashed else "INTENDED_SYSTEM_EXIT")
    exit_detail: str | None = _key(15)
    ip: str | None = _key(_DERIVED)

    def _derive(self, raw: dict[int, Any], peers: Peers, head: str) -> None:
        self.ip = _ip(peers, self.node_id)

    def __post_init__(self) -> None:
        if self.pid:  # one that is starting has none yet
            self.worker_id = _cluster.worker_id(self.job_id, self.node_id, self.pid)
        if self.is_alive:
            self.exit_type = None


@dataclass
class JobState(Row):
    """A job. status is RUNNING, SUCCEEDED, FAILED or STOPPED."""

    job_id: str = _key(1, column="job_id")
    entrypoint: str = _key(2)
    status: str = _key(3, _job_status)
    start_time: int | None = _key(7, _millis)
    end_time: int | None = _key(8, _millis)
    driver_node_id: str = _key(12)
    user: str | None = _key(60)
    message: str | None = _key(14)
    type: str = _key(30, lambda submitted: "SUBMISSION" if submitted else "DRIVER")
    submission_id: str | None = _key(_DERIVED)
    driver_exit_code: int | None = _key(31)
    metadata: dict[str, str] = _key(41, lambda pairs: dict(pairs or {}))
    driver_info: dict[str, Any] = _key(_DERIVED)

    def _derive(self, raw: dict[int, Any], peers: Peers, head: str) -> None:
        if _PROGRAM_STATE in raw:  # it only stays for its detached actors
            self.status = _job_status(raw[_PROGRAM_STATE])
        if self.type == "SUBMISSION":
            self.submission_id = self.metadata.pop(SUBMISSION_ID, self.job_id)
            self.entrypoint = self.metadata.pop(ENTRYPOINT, "") or shlex.join(raw.get(_COMMAND) or [self.entrypoint])
        ip = _ip(peers, self.driver_node_id)
        self.driver_info = {"id": self.job_id, "node_ip_address": ip, "pid": str(raw[6])}


class StateResource(enum.Enum):
    """What StateApiClient can list."""

    TASKS = TaskState
    OBJECTS = ObjectState
    NODES = NodeState
    WORKERS = WorkerState
    JOBS = JobState
    ACTORS = "actors"
    PLACEMENT_GROUPS = "placement_groups"
    RUNTIME_ENVS = "runtime_envs"
    CLUSTER_EVENTS = "cluster_events"


class SummaryResource(enum.Enum):
    """What StateApiClient can count."""

    TASKS = "tasks"
    OBJECTS = "objects"
    ACTORS = "actors"


@dataclass
class ListApiOptions:
    """The keywords of the list functions, as StateApiClient takes them."""

    limit: int = 100
    timeout: float = 30
    detail: bool = False
    filters: Iterable[Filter] | None = None
    exclude_driver: bool = True


@dataclass
class GetApiOptions:
    """For `StateApiClient.get`."""

    timeout: float = 30


@dataclass
class SummaryApiOptions:
    """For `StateApiClient.summary`, which refuses filters and any grouping but "func_name"."""

    timeout: float = 30
    filters: Iterable[Filter] | None = None
    summary_by: str | None = None
