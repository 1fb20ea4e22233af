"""What tasks, actors, placement groups, objects, nodes, workers and jobs there are, with Ray's names for the fields.

The list functions take filters, triples (field, "=" or "!=", value) that must all hold, and return
at most limit rows. They raise RayStateApiException if a live peer did not answer, unless
raise_on_missing_output is False. detail and timeout have no effect. Times are milliseconds since 1970.

Without a job, or with an address, they ask the peer that init would use for "auto" or for that address.
"""

from collections.abc import Iterable
from typing import TypedDict

from raygo.util.state.api import R as R  # a released name
from raygo.util.state.api import (
    StateApiClient,
    get_actor,
    get_job,
    get_log,
    get_node,
    get_objects,
    get_placement_group,
    get_task,
    get_worker,
    list_actors,
    list_cluster_events,
    list_jobs,
    list_logs,
    list_nodes,
    list_objects,
    list_placement_groups,
    list_runtime_envs,
    list_tasks,
    list_workers,
    summarize_actors,
    summarize_objects,
    summarize_tasks,
)
from raygo.util.state.common import (
    ActorState,
    JobState,
    ListApiOptions,
    NodeState,
    ObjectState,
    PlacementGroupState,
    Row,
    StateResource,
    TaskState,
    WorkerState,
)
from raygo.util.state.exception import RayStateApiException

__all__ = [
    "ActorState",
    "JobState",
    "ListApiOptions",
    "ListOptions",
    "NodeState",
    "ObjectState",
    "PlacementGroupState",
    "RayStateApiException",
    "Row",
    "StateApiClient",
    "StateResource",
    "TaskState",
    "WorkerState",
    "get_actor",
    "get_job",
    "get_log",
    "get_node",
    "get_objects",
    "get_placement_group",
    "get_task",
    "get_worker",
    "list_actors",
    "list_cluster_events",
    "list_jobs",
    "list_logs",
    "list_nodes",
    "list_objects",
    "list_placement_groups",
    "list_runtime_envs",
    "list_tasks",
    "list_workers",
    "summarize_actors",
    "summarize_objects",
    "summarize_tasks",
]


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
