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
import warnings
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any, TypedDict, TypeVar

import raygo
from raygo._objects._session import current
from raygo.util.state.common import (
    _STATES,
    JobState,
    ListApiOptions,
    NodeState,
    ObjectState,
    Row,
    StateResource,
    TaskState,
    WorkerState,
)

if TYPE_CHECKING:
    from typing_extensions import Unpack

R = TypeVar("R", bound="Row")

_DEAD = "state=DEAD"
_PAGE = 10_000  # the most rows that a peer gives at a time


class RayStateApiException(Exception):
    """The answer would be incomplete."""


class ListOptions(TypedDict, total=False):
    """The keywords of the list functions. limit is 100 by default; address is that for init.

    With exclude_driver=False, a list of tasks has a row of type DRIVER_TASK for each job.
    """

    address: str | None
    filters: Iterable[tuple[str, str, object]] | None
    limit: int
    detail: bool
    exclude_driver: bool
    timeout: float
    raise_on_missing_output: bool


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
    here = [(name, op, value) for name, op, value in filters if not fields[name]["column"]]
    if not raygo.is_initialized():
        raygo.init(options.get("address") or "auto")

    rows: list[Any] = []
    if kind is TaskState and not options.get("exclude_driver", True):
        rows += [row for row in map(_driver_of, list_jobs(limit=_PAGE)) if _matches(row, filters)]
    page = ""
    while len(rows) < limit:
        answer = current().query(what, filters=at_peer, limit=_PAGE if here else min(limit, _PAGE), page=page)
        if kind is not NodeState and options.get("raise_on_missing_output", True):
            _check_answered(answer[4].get(3))
        for raw in answer[1] or ():
            row = kind(**{name: field["convert"](raw.get(field["key"])) for name, field in fields.items()})
            if _matches(row, here):
                rows.append(row)
        if kind is WorkerState and _DEAD not in at_peer:
            at_peer.append(_DEAD)  # peers list these apart
        elif not (page := answer.get(5, "")):
            if answer[3] and len(rows) < limit and kind is not TaskState:
                warnings.warn(f"only {_PAGE} of {answer[2]} {what} were looked at: filter by job_id", stacklevel=3)
            break
    if kind is WorkerState:  # one that has just ended is in both answers
        rows = list({(row.node_id, row.worker_id): row for row in rows}.values())
    return rows[:limit]


def _matches(row: Row, filters: list[tuple[str, str, object]]) -> bool:
    return all((str(row[name]).lower() == str(value).lower()) == (op == "=") for name, op, value in filters)


def _driver_of(job: JobState) -> TaskState:
    row: dict[str, Any] = dict.fromkeys(TaskState.__annotations__)
    row.update(task_id=job.job_id, job_id=job.job_id, node_id=job.driver_node_id, attempt_number=0)
    row.update(type="DRIVER_TASK", name=job.entrypoint, func_or_class_name=job.entrypoint, error_message=job.message)
    row.update(creation_time_ms=job.start_time, start_time_ms=job.start_time, end_time_ms=job.end_time)
    row["state"] = {"RUNNING": "RUNNING", "SUCCEEDED": "FINISHED"}.get(job.status, "FAILED")
    return TaskState(**row)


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
    """Worker processes of all peers: the living, and then the last 256 that have ended at each peer."""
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


class StateApiClient:
    """The list functions as one method."""

    def __init__(self, address: str | None = None) -> None:
        self._address = address

    def list(self, resource: StateResource, options: ListApiOptions, raise_on_missing_output: bool = True) -> list[Any]:
        """The rows of one kind."""
        keywords: Any = {**vars(options), "address": self._address, "raise_on_missing_output": raise_on_missing_output}
        return _list(resource.value, resource.name.lower(), keywords)
