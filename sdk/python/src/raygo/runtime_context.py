"""What a driver or a task can learn about itself."""

from __future__ import annotations

from typing import Any

from raygo._calls import _cluster
from raygo._env import _runtime_env
from raygo._objects import _session
from raygo._protocol import _wire


class RuntimeContext:
    """Describes this process and the task that it runs. In a driver, what is about a task is None."""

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
        task = _session.current().task
        if task and task.function and task.cls.signature:
            return f"{task.function.call.__module__}.{task.cls.function}"
        return task.cls.function if task else None

    def get_actor_id(self) -> None:
        """Return None: there are no actors."""

    def get_placement_group_id(self) -> None:
        """Return None: there are no placement groups."""

    def get_assigned_resources(self) -> dict[str, float]:
        """Return what the task takes, as in {"CPU": 1.0}. A driver takes nothing."""
        task = _session.current().task
        options = task.cls.options if task else {}
        amounts = {"CPU": options.get(_wire.CPU), "GPU": options.get(_wire.GPU), **options.get(_wire.CUSTOM, {})}
        amounts["memory"] = options.get(_wire.MEMORY, 0) * _wire.UNIT
        return {name: amount / _wire.UNIT for name, amount in amounts.items() if amount}

    def get_accelerator_ids(self) -> dict[str, list[str]]:
        """Return the task's GPUs, as in {"GPU": ["0"]}."""
        return {"GPU": list(_session.current().gpu_ids)}

    def get_node_labels(self) -> dict[str, str]:
        """Return the labels of this process's peer."""
        return next(dict(node["Labels"]) for node in _cluster.nodes() if node["NodeID"] == self.get_node_id())

    def is_canceled(self) -> bool:
        """Say whether the task was cancelled."""
        session = _session.active()
        return bool(session and session.task and session.task.cancelled)

    @property
    def runtime_env(self) -> dict[str, Any]:
        """The runtime_env of the task, or of the job in a driver."""
        return _runtime_env.current()

    @property
    def namespace(self) -> str:
        """The namespace given to `init` in a driver, else the job's ID."""
        return _session.current().namespace or self.get_job_id()


def get_runtime_context() -> RuntimeContext:
    """Return the context of this driver or task.

    >>> @raygo.remote(name="probe")
    ... def whoami():
    ...     return raygo.get_runtime_context().get_task_name()
    >>> raygo.get(whoami.remote())
    'probe'
    """
    if not is_initialized():
        _session.current()
    return RuntimeContext()


def get_gpu_ids() -> list[int | str]:
    """Return the GPUs of this task: numbers, or text where the machine names them by UUID."""
    return [int(id) if id.isdigit() else id for id in _session.current().gpu_ids]


def is_initialized() -> bool:
    """Say whether this process is part of a job."""
    return _session.active() is not None
