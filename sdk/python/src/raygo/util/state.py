"""What tasks, objects, nodes, workers and jobs there are, with Ray's names for the fields.

The list functions take filters, triples (field, "=" or "!=", value) that must all hold, and return
at most limit rows. They raise RayStateApiException if a live peer did not answer, unless
raise_on_missing_output is False. Rows always have every field, so detail has no effect; nor has
timeout, since the peer bounds its wait for others. Times are milliseconds since 1970.

>>> [node.state for node in list_nodes()]
['ALIVE']
"""

from __future__ import annotations

import dataclasses
import re
import warnings
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, TypedDict, TypeVar

import raygo
from raygo._session import current

if TYPE_CHECKING:
    from typing_extensions import Unpack

R = TypeVar("R", bound="Row")

_PAGE = 10_000  # the most rows that a peer gives at a time
_STATES = {"RUNNING_IN_GET": "RUNNING", "RUNNING_IN_WAIT": "RUNNING"}
_ERRORS = {
    "TASK_ERROR": "TASK_EXECUTION_EXCEPTION",
    "UNSCHEDULABLE": "TASK_UNSCHEDULABLE_ERROR",
    "PEER_DIED": "NODE_DIED",
    "SETUP_FAILED": "RUNTIME_ENV_SETUP_FAILED",
    "JOB_ENDED": "WORKER_DIED",
}


class RayStateApiException(Exception):
    """The answer would be incomplete."""


class ListOptions(TypedDict, total=False):
    """The keywords of the list functions. limit is 100 by default; address is that for init."""

    address: str | None
    filters: Iterable[tuple[str, str, object]] | None
    limit: int
    detail: bool
    timeout: float
    raise_on_missing_output: bool


def _key(number: int, convert: Callable[[Any], Any] = lambda value: value, column: str | None = None) -> Any:
    """A field made from a key of a row in sdk/ipc/state.go. The peer can filter it by column."""
    return dataclasses.field(metadata={"key": number, "convert": convert, "column": column})


def _millis(text: str | None) -> int | None:
    if not text or text.startswith("0001"):
        return None
    # Python 3.10 reads neither nanoseconds nor Z.
    text = re.sub(r"\.\d+", lambda fraction: fraction[0].ljust(4, "0")[:4], text).replace("Z", "+00:00")
    return round(datetime.fromisoformat(text).timestamp() * 1000)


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


@dataclass
class TaskState(Row):
    """One attempt of a task. reason says why it waits."""

    task_id: str = _key(1, column="task_id")
    attempt_number: int = _key(2)
    name: str = _key(3, column="func_name")
    func_or_class_name: str = _key(3, column="func_name")
    state: str = _key(4, lambda state: _STATES.get(state, state))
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


@dataclass
class NodeState(Row):
    """A peer. state is ALIVE or DEAD."""

    node_id: str = _key(1)
    state: str = _key(2, _node_state)
    resources_total: dict[str, float] = _key(5)
    labels: dict[str, str] = _key(7, lambda labels: labels or {})
    start_time_ms: int | None = _key(15, _millis)
    node_name: str | None = _key(16)


@dataclass
class WorkerState(Row):
    """A worker process. One that has ended has no row."""

    worker_id: str = _key(1)
    worker_type: str = _key(1, lambda _: "WORKER")
    pid: int = _key(2)
    is_alive: bool = _key(3, lambda state: state != "STOPPING")
    job_id: str = _key(4, column="job_id")
    task_id: str | None = _key(6)
    node_id: str = _key(8, column="peer_id")
    start_time_ms: int | None = _key(10, _millis)


@dataclass
class JobState(Row):
    """A job. status is RUNNING, SUCCEEDED, FAILED or STOPPED."""

    job_id: str = _key(1, column="job_id")
    entrypoint: str = _key(2)
    status: str = _key(3, lambda state: {"FINISHED": "SUCCEEDED", "DETACHED": "RUNNING"}.get(state, state))
    start_time: int | None = _key(7, _millis)
    end_time: int | None = _key(8, _millis)
    driver_node_id: str = _key(12)
    message: str | None = _key(14)


def _list(kind: type[R], what: str, options: ListOptions) -> list[R]:
    if unknown := options.keys() - ListOptions.__annotations__.keys():
        raise TypeError(f"list_{what}() takes no {', '.join(sorted(unknown))}")
    fields = {field.name: field.metadata for field in dataclasses.fields(kind)}
    filters, limit = list(options.get("filters") or ()), options.get("limit", 100)
    if limit < 1:
        raise ValueError(f"limit is {limit}: it must be at least 1")
    for name, relation, _ in filters:
        if name not in fields or relation not in ("=", "!="):
            raise ValueError(f"cannot filter {what} by {name} {relation}: use = or != with one of {', '.join(fields)}")
    at_peer = [f"{fields[name]['column']}{op}{value}" for name, op, value in filters if fields[name]["column"]]
    here = [(name, op == "=", str(value).lower()) for name, op, value in filters if not fields[name]["column"]]
    if not raygo.is_initialized():
        raygo.init(options.get("address") or "auto")

    rows: list[R] = []
    page = ""
    while len(rows) < limit:
        answer = current().query(what, filters=at_peer, limit=_PAGE if here else min(limit, _PAGE), page=page)
        if kind is not NodeState and options.get("raise_on_missing_output", True):
            _check_answered(answer[4].get(3))
        for raw in answer[1] or ():
            row = kind(**{name: field["convert"](raw.get(field["key"])) for name, field in fields.items()})
            if all((str(row[name]).lower() == value) == equal for name, equal, value in here):
                rows.append(row)
        if not (page := answer.get(5, "")):
            if answer[3] and len(rows) < limit and kind is not TaskState:
                warnings.warn(f"only {_PAGE} of {answer[2]} {what} were looked at: filter by job_id", stacklevel=3)
            break
    return rows[:limit]


def _check_answered(missing: list[str] | None) -> None:
    if missing and (silent := [n["NodeID"] for n in raygo.nodes() if n["Alive"] and n["NodeID"] in missing]):
        raise RayStateApiException(f"{', '.join(silent)} did not answer; raise_on_missing_output=False gives the rest")


def list_tasks(**options: Unpack[ListOptions]) -> list[TaskState]:
    """Attempts of tasks of all jobs, the latest first."""
    return _list(TaskState, "tasks", options)


def list_objects(**options: Unpack[ListOptions]) -> list[ObjectState]:
    """Objects that are still referred to."""
    return _list(ObjectState, "objects", options)


def list_nodes(**options: Unpack[ListOptions]) -> list[NodeState]:
    """Peers, dead ones included."""
    return _list(NodeState, "nodes", options)


def list_workers(**options: Unpack[ListOptions]) -> list[WorkerState]:
    """Worker processes of all peers."""
    return _list(WorkerState, "workers", options)


def list_jobs(**options: Unpack[ListOptions]) -> list[JobState]:
    """Jobs, past ones included."""
    return _list(JobState, "jobs", options)


def get_node(id: str) -> NodeState | None:
    """The node with this ID, if it is known."""
    return next(iter(list_nodes(filters=[("node_id", "=", id)])), None)


def get_worker(id: str) -> WorkerState | None:
    """The worker with this ID, if it is known."""
    return next(iter(list_workers(filters=[("worker_id", "=", id)])), None)


def get_job(id: str) -> JobState | None:
    """The job with this ID, if it is known."""
    return next(iter(list_jobs(filters=[("job_id", "=", id)])), None)


def get_task(id: str | raygo.ObjectRef[Any]) -> TaskState | None:
    """The latest attempt of the task with this ID or this result, if it is known."""
    task_id = id if isinstance(id, str) else id.task_id().hex()
    return max(list_tasks(filters=[("task_id", "=", task_id)]), key=lambda task: task.attempt_number, default=None)


def summarize_tasks() -> dict[str, Any]:
    """Counts tasks: result["cluster"]["summary"][function]["state_counts"][state]."""
    answer = current().query("summary", id="tasks")
    summary = {}
    for group in answer[2] or ():
        counts: Counter[str] = Counter()
        for state, count in group[2].items():
            counts[_STATES.get(state, state)] += count
        summary[group[1]] = {"func_or_class_name": group[1], "type": "NORMAL_TASK", "state_counts": dict(counts)}
    return {"cluster": {"summary": summary, "total_tasks": answer[3], "summary_by": "func_name"}}


def summarize_objects() -> dict[str, Any]:
    """Counts objects and their MiB by the function that made them, in result["cluster"]["summary"]."""
    answer = current().query("summary", id="objects")
    summary = {
        group[1]: {"total_objects": sum(group[2].values()), "total_size_mb": group.get(4, 0) / 2**20}
        for group in answer[2] or ()
    }
    totals = {"total_objects": answer[3], "total_size_mb": answer.get(4, 0) / 2**20}
    return {"cluster": {"summary": summary, **totals, "callsite_enabled": False, "summary_by": "func_name"}}


def get_log(*, task_id: str | None = None, job_id: str | None = None, tail: int = -1) -> Iterator[str]:
    """The lines that a task or a job has printed so far: the last tail of them, or all."""
    if (task_id is None) == (job_id is None):
        raise ValueError("get_log() takes either task_id or job_id")
    lines = current().query("logs", id=task_id or job_id or "")[1] or []
    return (line + "\n" for line in lines[0 if tail < 0 else max(0, len(lines) - tail) :])
