"""The functions of `raygo.util.state`."""

from __future__ import annotations

import dataclasses
import functools
import re
import warnings
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Generic, TypeVar

from raygo._calls import _cluster, _notices
from raygo._objects import _session
from raygo._objects._refs import ObjectRef
from raygo._protocol import _queries
from raygo.util.state import _source
from raygo.util.state.common import (
    BEFORE_RUNNING,
    QUEUED_AT_ACTOR,
    STATES,
    ActorState,
    Filter,
    GetApiOptions,
    JobState,
    ListApiOptions,
    NodeState,
    ObjectState,
    PlacementGroupState,
    Row,
    StateResource,
    SummaryApiOptions,
    SummaryResource,
    TaskState,
    WorkerState,
)
from raygo.util.state.exception import DataSourceUnavailable

R = TypeVar("R", bound=Row)

_DEAD = "state=DEAD"
_PAGE = 10_000  # the most rows that a peer gives at a time
_ROWS, _TOTAL, _TRUNCATED, _PEERS, _NEXT, _FORGOTTEN = range(1, 7)  # of Rows in internal/ipc/state.go
_MISSING = 3  # of Asked
_NAME, _COUNTS, _TYPE = 1, 2, 3  # of a SummaryGroup
_MOST = 100_000  # rows of a list that has no pages
_COLOUR = re.compile(r"\x1b\[[0-9;]*[A-Za-z]")


class _List(Generic[R]):
    """A function that lists rows of one kind."""

    def __init__(self, kind: type[R], what: str, doc: str) -> None:
        self._kind, self._what = kind, what
        self._fields = {field.name: field.metadata for field in dataclasses.fields(kind)}
        self.__name__, self.__doc__ = f"list_{what}", doc

    def __call__(
        self,
        address: str | None = None,
        filters: Iterable[Filter] | None = None,
        limit: int = 100,
        timeout: float = 30,
        detail: bool = False,
        raise_on_missing_output: bool = True,
        _explain: bool = False,
        *,
        exclude_driver: bool = True,
    ) -> list[R]:
        conditions = [(name.lower(), relation, value) for name, relation, value in filters or ()]
        if limit < 1:
            raise ValueError(f"limit is {limit}: it must be at least 1")
        for name, relation, _ in conditions:
            if name not in self._fields or relation not in ("=", "!="):
                fields = ", ".join(self._fields)
                raise ValueError(f"cannot filter {self._what} by {name} {relation}: use = or != with one of {fields}")
        rows: list[Any] = []
        if self._kind is TaskState and not exclude_driver:
            rows += [row for row in map(_driver_of, list_jobs(address, limit=_PAGE)) if _matches(row, conditions)]
        with _source.asking(address) as ask:
            rows += self._fetch(ask, conditions, limit - len(rows), raise_on_missing_output)
        if self._kind is WorkerState:  # one that has just ended is in both answers
            rows = list({(row.node_id, row.worker_id): row for row in rows}.values())
        return rows[:limit]

    def __reduce__(self) -> str:
        return self.__name__  # by its name, as a function is

    def _fetch(self, ask: _source.Ask, filters: list[Filter], limit: int, complete: bool) -> list[R]:
        """Ask for pages until there are `limit` rows. With `complete`, raise if a living peer did not answer."""
        kind, fields = self._kind, self._fields
        here = [(name, op, value) for name, op, value in filters if not fields[name]["column"]]
        at_peer = [f"{fields[name]['column']}{op}{value}" for name, op, value in filters if fields[name]["column"]]
        is_alive = functools.cache(functools.partial(_is_alive, ask))
        peers = {} if kind is TaskState else {row[1]: row for row in ask("nodes", limit=_PAGE)[_ROWS] or ()}
        head = ""
        if kind is NodeState:
            head = _cluster.head(list(peers.values()), None if _session.active() else ask("resources")[1])
        rows: list[R] = []
        page = ""
        most = _MOST if kind in (ActorState, PlacementGroupState) else _PAGE
        while len(rows) < limit:
            answer = ask(self._what, filters=at_peer, limit=most if here else min(limit, most), page=page)
            if complete and kind is not NodeState:
                _check_answered(ask, answer[_PEERS])
            for raw in answer[_ROWS] or ():
                row = kind._of(raw, peers, head)
                if isinstance(row, TaskState) and _is_queued(row, is_alive):
                    row.state = QUEUED_AT_ACTOR
                if _matches(row, here):
                    rows.append(row)
            if kind is WorkerState and _DEAD not in at_peer:
                at_peer.append(_DEAD)  # peers list these apart
            elif not (page := answer.get(_NEXT, "")):
                if answer[_TRUNCATED] and len(rows) < limit and kind is not TaskState:
                    text = f"only {most} of {answer[_TOTAL]} {self._what} were looked at: filter by job_id"
                    warnings.warn(text, stacklevel=3)
                if kind is TaskState and answer.get(_FORGOTTEN) and len(rows) < limit and _wants_ended(filters, rows):
                    text = f"the list may be incomplete: the peers have dropped {answer[_FORGOTTEN]} older attempts"
                    warnings.warn(text, stacklevel=3)
                break
        return rows


def _matches(row: Row, filters: list[Filter]) -> bool:
    return all((str(row[name]).lower() == str(value).lower()) == (op == "=") for name, op, value in filters)


def _wants_ended(filters: list[Filter], found: list[Any]) -> bool:
    """Say whether dropped attempts could have met the filters, other than the older ones of a task that was found."""
    wanted = {name: str(value).upper() for name, op, value in filters if op == "="}
    return wanted.get("state", "FAILED") in ("FINISHED", "FAILED") and not (found and "task_id" in wanted)


def _is_alive(ask: _source.Ask, actor_id: str) -> bool:
    return bool(ask("actors", filters=[f"actor_id={actor_id}", "state=ALIVE"])[_ROWS])


def _is_queued(task: TaskState, is_alive: Callable[[str], bool]) -> bool:
    return task.type == "ACTOR_TASK" and task.state in BEFORE_RUNNING and is_alive(task.actor_id or "")


def _driver_of(job: JobState) -> TaskState:
    row: dict[str, Any] = dict.fromkeys(TaskState.__annotations__)
    row.update(task_id=job.job_id, job_id=job.job_id, node_id=job.driver_node_id, attempt_number=0)
    row.update(retried=False, rerun=False)
    row.update(type="DRIVER_TASK", name=job.entrypoint, func_or_class_name=job.entrypoint, error_message=job.message)
    row.update(creation_time_ms=job.start_time, start_time_ms=job.start_time, end_time_ms=job.end_time)
    row["state"] = {"RUNNING": "RUNNING", "SUCCEEDED": "FINISHED"}.get(job.status, "FAILED")
    return TaskState(**row)


def _check_answered(ask: _source.Ask, asked: dict[int, Any]) -> None:
    if missing := asked.get(_MISSING):
        alive = ask("nodes", filters=["alive=true"], limit=_PAGE)[_ROWS] or ()
        if silent := [row[1] for row in alive if row[1] in missing]:
            raise DataSourceUnavailable(
                f"{', '.join(silent)} did not answer; raise_on_missing_output=False gives the rest"
            )


list_tasks = _List(
    TaskState,
    "tasks",
    "Attempts of tasks of all jobs, the latest submitted first.",
)
list_objects = _List(ObjectState, "objects", "Objects that are still referred to.")
list_nodes = _List(NodeState, "nodes", "Peers, dead ones included.")
list_workers = _List(
    WorkerState, "workers", "Worker processes of all peers: the living, and those that ended recently."
)
list_jobs = _List(JobState, "jobs", "Jobs, past ones included.")
list_actors = _List(ActorState, "actors", "Actors of all jobs: the living before the dead, and the newest first.")
list_placement_groups = _List(
    PlacementGroupState, "placement_groups", "Placement groups of all jobs: the removed last, and the newest first."
)
list_runtime_envs = _notices.refusing("list_runtime_envs", "a runtime_env belongs to its job and has no row.")
list_cluster_events = _notices.refusing("list_cluster_events", "each peer writes what happens to its own log.")
list_logs = _notices.refusing("list_logs", "output is kept by task, actor and job, not by file. Use get_log.")


def get_node(id: str, address: str | None = None, timeout: float = 30, _explain: bool = False) -> NodeState | None:
    """The node with this ID, if it is known."""
    return next(iter(list_nodes(address, [("node_id", "=", id)])), None)


def get_worker(id: str, address: str | None = None, timeout: float = 30, _explain: bool = False) -> WorkerState | None:
    """The worker with this ID, if it is known."""
    return next(iter(list_workers(address, [("worker_id", "=", id)])), None)


def get_job(id: str, address: str | None = None, timeout: float = 30, _explain: bool = False) -> JobState | None:
    """The job with this ID, if it is known."""
    return next(iter(list_jobs(address, [("job_id", "=", id)])), None)


def get_task(
    id: str | ObjectRef[Any], address: str | None = None, timeout: float = 30, _explain: bool = False
) -> TaskState | None:
    """The latest attempt of the task with this ID or this result, if it is known."""
    attempts = list_tasks(address, [("task_id", "=", id if isinstance(id, str) else id.task_id().hex())])
    return max(attempts, key=lambda task: task.attempt_number, default=None)


def get_objects(id: str, address: str | None = None, timeout: float = 30, _explain: bool = False) -> list[ObjectState]:
    """The object with this ID, in a list that is empty if nothing refers to it."""
    return list_objects(address, [("object_id", "=", id)])


def get_actor(id: str, address: str | None = None, timeout: float = 30, _explain: bool = False) -> ActorState | None:
    """The actor with this ID, if it is known."""
    return next(iter(list_actors(address, [("actor_id", "=", id)])), None)


def get_placement_group(
    id: str, address: str | None = None, timeout: float = 30, _explain: bool = False
) -> PlacementGroupState | None:
    """The placement group with this ID, if it is known."""
    return next(iter(list_placement_groups(address, [("placement_group_id", "=", id)])), None)


def _summary(address: str | None, what: str, complete: bool) -> Any:
    with _source.asking(address) as ask:
        answer = ask("summary", id=what)
        if complete:
            _check_answered(ask, answer[5])
    return answer


def _class_of(group: dict[int, Any]) -> str:
    name: str = group[_NAME]
    return name.rpartition(".")[0]


def _has_unfinished_constructors(group: dict[int, Any]) -> bool:
    return group.get(_TYPE) == "ACTOR_CREATION_TASK" and bool(group[_COUNTS].keys() - {"FINISHED", "FAILED"})


def summarize_tasks(
    address: str | None = None, timeout: float = 30, raise_on_missing_output: bool = True, _explain: bool = False
) -> dict[str, Any]:
    """Counts each task once: result["cluster"]["summary"][function]["state_counts"][state]."""
    answer = _summary(address, "tasks", raise_on_missing_output)
    groups = answer[2] or ()
    starting = {_class_of(group) for group in groups if _has_unfinished_constructors(group)}
    summary = {}
    by_type: Counter[str] = Counter()
    for group in groups:
        kind = group.get(_TYPE, "NORMAL_TASK")
        queued = BEFORE_RUNNING if kind == "ACTOR_TASK" and _class_of(group) not in starting else ()
        counts: Counter[str] = Counter()
        for state, count in group[_COUNTS].items():
            counts[QUEUED_AT_ACTOR if state in queued else STATES.get(state, state)] += count
        by_type[kind] += counts.total()
        summary[group[_NAME]] = {"func_or_class_name": group[_NAME], "type": kind, "state_counts": dict(counts)}
    totals = {
        "total_tasks": by_type["NORMAL_TASK"],
        "total_actor_tasks": by_type["ACTOR_TASK"],
        "total_actor_scheduled": by_type["ACTOR_CREATION_TASK"],
    }
    return {"cluster": {"summary": summary, **totals, "summary_by": "func_name"}}


def summarize_objects(
    address: str | None = None, timeout: float = 30, raise_on_missing_output: bool = True, _explain: bool = False
) -> dict[str, Any]:
    """Counts objects and their MiB by the function that made them, in result["cluster"]["summary"]."""
    answer = _summary(address, "objects", raise_on_missing_output)
    summary = {
        group[1]: {"total_objects": sum(group[2].values()), "total_size_mb": group.get(4, 0) / 2**20}
        for group in answer[2] or ()
    }
    totals = {"total_objects": answer[3], "total_size_mb": answer.get(4, 0) / 2**20}
    return {"cluster": {"summary": summary, **totals, "callsite_enabled": False, "summary_by": "func_name"}}


def summarize_actors(
    address: str | None = None, timeout: float = 30, raise_on_missing_output: bool = True, _explain: bool = False
) -> dict[str, Any]:
    """Counts actors: result["cluster"]["summary"][class]["state_counts"][state]."""
    actors = list_actors(address, limit=_MOST, raise_on_missing_output=raise_on_missing_output)
    summary: dict[str, Any] = {}
    for (name, state), count in Counter((actor.class_name, actor.state) for actor in actors).items():
        summary.setdefault(name, {"class_name": name, "state_counts": {}})["state_counts"][state] = count
    return {"cluster": {"summary": summary, "total_actors": len(actors), "summary_by": "class"}}


def get_log(
    address: str | None = None,
    *,
    task_id: str | None = None,
    actor_id: str | None = None,
    job_id: str | None = None,
    follow: bool = False,
    tail: int = -1,
    timeout: float = 30,
    suffix: str = "out",
    filter_ansi_code: bool = False,
    **others: object,
) -> Iterator[str]:
    """The lines that a task, an actor or a job has printed so far, to stdout and stderr: the last `tail`, or all.

    With `follow`, later lines come too, until it has ended.
    """
    if unknown := [name for name, value in others.items() if value]:
        raise ValueError(f"get_log() cannot choose by {', '.join(unknown)}: use task_id, actor_id or job_id")
    if [task_id, actor_id, job_id].count(None) != 2:
        raise ValueError("get_log() takes either task_id, actor_id or job_id")
    if suffix != "out":
        _notices.no_effect("the suffix of get_log()", "stdout and stderr are kept together")
    id = task_id or actor_id or job_id or ""
    with _source.asking(address) as ask:
        lines = ask("logs", id=id)[_ROWS] or []
    first = 0 if tail < 0 else max(0, len(lines) - tail)
    chosen = _followed(address, id, first) if follow else lines[first:]
    return ((_COLOUR.sub("", line) if filter_ansi_code else line) + "\n" for line in chosen)


def _followed(address: str | None, id: str, skip: int) -> Iterator[str]:
    with _source.connected(address) as sock:
        for body in _queries.follow(sock, "logs", id):
            lines = body.get(_ROWS) or []
            yield from lines[skip:]
            skip = max(0, skip - len(lines))


class StateApiClient:
    """The same functions, chosen by a StateResource."""

    def __init__(self, address: str | None = None) -> None:
        self._address = address

    def list(
        self,
        resource: StateResource,
        options: ListApiOptions,
        raise_on_missing_output: bool = True,
        _explain: bool = False,
    ) -> Any:
        """The rows of one kind."""
        return _LISTS[resource](self._address, **vars(options), raise_on_missing_output=raise_on_missing_output)

    def get(
        self, resource: StateResource, id: str, options: GetApiOptions | None = None, _explain: bool = False
    ) -> Any:
        """The row with this ID, if there is one."""
        if resource not in _GETS:
            raise ValueError(f"{resource.name.lower()} have no IDs")
        return _GETS[resource](id, self._address)

    def summary(
        self,
        resource: SummaryResource,
        *,
        options: SummaryApiOptions | None = None,
        raise_on_missing_output: bool = True,
        _explain: bool = False,
    ) -> Any:
        """Counts of one kind."""
        if options and (options.filters or options.summary_by not in (None, "func_name", "class")):
            raise ValueError("a summary counts everything, by function: use a list for filters or another grouping")
        return _SUMMARIES[resource](self._address, raise_on_missing_output=raise_on_missing_output)


_LISTS: dict[StateResource, _source.Ask] = {
    StateResource.TASKS: list_tasks,
    StateResource.OBJECTS: list_objects,
    StateResource.NODES: list_nodes,
    StateResource.WORKERS: list_workers,
    StateResource.JOBS: list_jobs,
    StateResource.ACTORS: list_actors,
    StateResource.PLACEMENT_GROUPS: list_placement_groups,
    StateResource.RUNTIME_ENVS: list_runtime_envs,
    StateResource.CLUSTER_EVENTS: list_cluster_events,
}
_GETS: dict[StateResource, _source.Ask] = {
    StateResource.TASKS: get_task,
    StateResource.OBJECTS: get_objects,
    StateResource.NODES: get_node,
    StateResource.WORKERS: get_worker,
    StateResource.JOBS: get_job,
    StateResource.ACTORS: get_actor,
    StateResource.PLACEMENT_GROUPS: get_placement_group,
}
_SUMMARIES: dict[SummaryResource, _source.Ask] = {
    SummaryResource.TASKS: summarize_tasks,
    SummaryResource.OBJECTS: summarize_objects,
    SummaryResource.ACTORS: summarize_actors,
}
