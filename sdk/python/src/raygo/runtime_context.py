"""What a driver or a task can learn about itself."""

from __future__ import annotations

import warnings
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

from raygo._calls import _cluster, _groups
from raygo._calls._actors import Actor
from raygo._env import _runtime_env
from raygo._objects import _session
from raygo._protocol import _wire
from raygo._protocol._ids import ActorID, JobID, NodeID, PlacementGroupID, TaskID
from raygo.actor import ActorHandle

if TYPE_CHECKING:
    from raygo.runtime_env import RuntimeEnv

SCRIPT_MODE, WORKER_MODE, SPILL_WORKER_MODE, RESTORE_WORKER_MODE = 0, 1, 3, 4


class Process:
    """This process, under the names of Ray's `global_worker`. Libraries read them, though they are private."""

    @property
    def placement_group_id(self) -> PlacementGroupID:
        """The ID of the placement group that the running task or this actor is in; else nil."""
        session = _session.active()
        membership = _groups.current(session) if session else {}
        return PlacementGroupID(membership[_groups.ID]) if membership else PlacementGroupID.nil()

    @property
    def actor_id(self) -> ActorID:
        """The ID of the actor that this process is; else nil."""
        session = _session.active()
        return ActorID(session.actor.constructor.id) if session and session.actor else ActorID.nil()

    @property
    def mode(self) -> int | None:
        """WORKER_MODE in a worker, SCRIPT_MODE in a driver, None without a job."""
        session = _session.active()
        if session is None:
            return None
        return WORKER_MODE if session.is_worker else SCRIPT_MODE

    @property
    def connected(self) -> bool:
        """Whether this process is part of a job."""
        return is_initialized()

    def check_connected(self) -> None:
        """Begin a job if there is none."""
        _session.current()

    @property
    def current_job_id(self) -> JobID:
        """The job's ID; nil without a job."""
        session = _session.active()
        return JobID(session.job_id) if session else JobID.nil()

    @property
    def current_node_id(self) -> NodeID:
        """The ID of this process's peer."""
        return NodeID.from_hex(_session.current().peer)

    @property
    def current_task_id(self) -> TaskID:
        """The running task's ID; nil in a driver."""
        task = _session.current().task
        return TaskID(task.id) if task else TaskID.nil()

    @property
    def worker_id(self) -> bytes:
        """The ID of this process."""
        return bytes.fromhex(RuntimeContext().get_worker_id())

    @property
    def namespace(self) -> str:
        """The job's namespace."""
        return RuntimeContext().namespace

    @property
    def node_ip_address(self) -> str:
        """The IP address of this process's peer."""
        return _cluster.host_of(_cluster.own_row())

    @property
    def gcs_client(self) -> Any:
        """What libraries ask about the cluster. Its `address` is one that `init` takes on this machine."""
        from raygo._gcs import Cluster  # workers start faster without it

        return Cluster(_session.current().address)

    @property
    def node(self) -> SimpleNamespace:
        """This process's peer: unique_id, node_id, address and node_ip_address."""
        session = _session.current()
        return SimpleNamespace(
            unique_id=session.peer, node_id=session.peer, address=session.address, node_ip_address=self.node_ip_address
        )


def _deprecated(instead: str) -> None:
    warnings.warn(f"this name is deprecated in favour of {instead}", DeprecationWarning, stacklevel=3)


class RuntimeContext:
    """Describes this process and the task that it runs. In a driver, task-specific values are None."""

    worker = Process()

    @property
    def should_capture_child_tasks_in_placement_group(self) -> bool:
        """Whether what this task or actor submits joins its placement group."""
        return bool(_groups.current(_session.current()).get(_groups.CAPTURE))

    def get_job_id(self) -> str:
        """Return the job's ID."""
        return _session.current().job

    def get_node_id(self) -> str:
        """Return the ID of this process's peer."""
        return _session.current().peer

    def get_worker_id(self) -> str:
        """Return the ID of this process, which a worker also has in `raygo.util.state`."""
        session = _session.current()
        return _cluster.worker_id(session.job, session.peer, session.pid)

    def get_session_name(self) -> str:
        """Return a name that all processes of the job share."""
        return f"session_{self.get_job_id()}"

    def get_temp_dir(self) -> str:
        """Return the folder for this process's temporary files."""
        import tempfile

        return tempfile.gettempdir()

    def get_task_id(self) -> str | None:
        """Return the task's ID. A retry has the same."""
        task = _session.current().task
        return task.id.hex() if task else None

    def get_task_name(self) -> str | None:
        """Return the option `name`, or else the function's name."""
        task = _session.current().task
        return task.cls.name if task else None

    def get_task_function_name(self) -> str | None:
        """Return the function's name with its module."""
        session = _session.current()
        task = session.task
        if task and task.function and session.actor and session.actor.is_async and task is not task.host:
            method = task.function.call  # for these alone, Ray tells where the class was defined
            return f"{method.__module__}.{getattr(method, '__qualname__', task.cls.function)}"
        return task.function_name if task else None

    def get_attempt_number(self) -> int | None:
        """Return how many attempts of the task came before this one."""
        task = _session.current().task
        return task.attempt if task else None

    def get_actor_id(self) -> str | None:
        """Return the actor's ID. A restart has the same."""
        actor = _session.current().actor
        return actor.constructor.id.hex() if actor else None

    def get_actor_name(self) -> str | None:
        """Return the actor's name, which is "" if it has none."""
        actor = _session.current().actor
        return actor.constructor.cls.options[_wire.ACTOR].get(_wire.ACTOR_NAME, "") if actor else None

    @property
    def was_current_actor_reconstructed(self) -> bool:
        """Whether this process is an actor that has restarted."""
        actor = _session.current().actor
        return bool(actor and actor.constructor.attempt)

    @property
    def was_current_actor_restored(self) -> bool:
        """Whether this process is an actor that was restored from a checkpoint."""
        actor = _session.current().actor
        return bool(actor and actor.restored)

    def get_placement_group_id(self) -> str | None:
        """Return the ID of the placement group that this task or actor runs in, if any."""
        membership = _groups.current(_session.current())
        return str(membership[_groups.ID].hex()) if membership else None

    def get_assigned_resources(self) -> dict[str, float]:
        """Return the task's reserved resources, as in {"CPU": 1.0}. A driver has none."""
        task = _session.current().task
        options = task.host.cls.options if task else {}
        amounts = {"CPU": options.get(_wire.CPU), "GPU": options.get(_wire.GPU), **options.get(_wire.CUSTOM, {})}
        amounts["memory"] = options.get(_wire.MEMORY, 0) * _wire.UNIT
        return {name: amount / _wire.UNIT for name, amount in amounts.items() if amount}

    def get_accelerator_ids(self) -> dict[str, list[str]]:
        """Return the task's devices for each kind of accelerator, as in {"GPU": ["0"], "TPU": [], ...}."""
        session = _session.current()
        ids = {"GPU": session.gpu_ids, **session.accelerator_ids}
        return {resource: list(held or ()) for resource, held in ids.items()}

    def get_node_labels(self) -> dict[str, str]:
        """Return the labels of this process's peer."""
        return _cluster.labels_of(_cluster.own_row())

    def is_canceled(self) -> bool:
        """Return whether the task or call was cancelled. Raises RuntimeError in an async actor, as Ray does."""
        session = _session.active()
        if session and session.actor and session.actor.is_async:
            raise RuntimeError("an async actor learns of a cancel by asyncio.CancelledError: catch that")
        return bool(session and session.task and session.task.cancelled)

    def get_runtime_env_string(self) -> str:
        """Return `runtime_env` as JSON."""
        import json

        return json.dumps(_runtime_env.current(), sort_keys=True, default=str)

    @property
    def runtime_env(self) -> RuntimeEnv:
        """The runtime_env of the task, or of the job in a driver."""
        from raygo.runtime_env import RuntimeEnv  # workers start faster without it

        env = RuntimeEnv()
        env.update(_runtime_env.current())  # it was checked when it was given
        return env

    @property
    def namespace(self) -> str:
        """The namespace given to `init`, else the job's ID."""
        return _session.current().namespace or self.get_job_id()

    @property
    def gcs_address(self) -> str:
        """The address of this process's peer. `init` takes it on this machine."""
        session = _session.current()
        return session.head_address or session.address

    @property
    def current_actor(self) -> ActorHandle[Any]:
        """A handle of this actor, which does not keep it alive. Raises RuntimeError outside an actor."""
        actor = _session.current().actor
        if actor is None:
            raise RuntimeError("current_actor was read outside an actor")
        return ActorHandle(Actor(actor.constructor.id, actor.constructor.cls.options[_wire.ACTOR][_wire.META], None))

    def get(self) -> dict[str, Any]:
        """Return job_id, node_id, namespace, and task_id and actor_id where there are such. Deprecated."""
        _deprecated("get_job_id() or a similar method")
        worker = self.worker
        ids = {"job_id": worker.current_job_id, "node_id": worker.current_node_id, "task_id": worker.current_task_id}
        ids["actor_id"] = worker.actor_id
        return {name: id for name, id in ids.items() if not id.is_nil()} | {"namespace": self.namespace}

    def get_resource_ids(self) -> dict[str, list[str]]:
        """Deprecated."""
        _deprecated("get_accelerator_ids()")
        return self.get_accelerator_ids()

    @property
    def job_id(self) -> JobID:
        """Deprecated."""
        _deprecated("get_job_id()")
        return self.worker.current_job_id

    @property
    def node_id(self) -> NodeID:
        """Deprecated."""
        _deprecated("get_node_id()")
        return self.worker.current_node_id

    @property
    def task_id(self) -> TaskID | None:
        """Deprecated."""
        _deprecated("get_task_id()")
        return self.worker.current_task_id if self.get_task_id() else None

    @property
    def actor_id(self) -> ActorID | None:
        """Deprecated."""
        _deprecated("get_actor_id()")
        return self.worker.actor_id if self.get_actor_id() else None

    @property
    def current_placement_group_id(self) -> PlacementGroupID:
        """Deprecated."""
        _deprecated("get_placement_group_id()")
        return self.worker.placement_group_id


def get_runtime_context() -> RuntimeContext:
    """Return the context of this driver or task."""
    if not is_initialized():
        _session.current()
    return RuntimeContext()


def get_gpu_ids() -> list[int | str]:
    """Return the GPUs of this task: numbers, or text where the machine names them by UUID."""
    return [int(id) if id.isdigit() else id for id in _session.current().gpu_ids]


def is_initialized() -> bool:
    """Return whether this process is part of a job."""
    return _session.active() is not None
