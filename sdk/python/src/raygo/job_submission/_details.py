"""What is known of a job, with Ray's names."""

from __future__ import annotations

import builtins
import dataclasses
import enum
import json
from typing import Any


class _Word(str, enum.Enum):
    def __str__(self) -> str:
        return str(self.value)


class JobStatus(_Word):
    """A job is RUNNING from its submission on, also while it waits for a peer."""

    PENDING = "PENDING"
    RUNNING = "RUNNING"
    STOPPED = "STOPPED"
    SUCCEEDED = "SUCCEEDED"
    FAILED = "FAILED"

    def is_terminal(self) -> bool:
        """Say whether the job has ended."""
        return self not in (JobStatus.PENDING, JobStatus.RUNNING)


class JobType(_Word):
    """Whether a job was submitted, or is of a program that its user started."""

    SUBMISSION = "SUBMISSION"
    DRIVER = "DRIVER"


class JobErrorType(_Word):
    """Why a job failed. For any other cause there is only its message."""

    JOB_ENTRYPOINT_COMMAND_ERROR = "JOB_ENTRYPOINT_COMMAND_ERROR"


@dataclasses.dataclass
class DriverInfo:
    """The process that began a job."""

    id: str
    node_ip_address: str
    pid: str


@dataclasses.dataclass
class JobDetails:
    """A job. Times are milliseconds since 1970. Peers tell nobody a runtime_env, since it may hold secrets."""

    type: JobType
    job_id: str
    submission_id: str | None
    status: JobStatus
    entrypoint: str
    message: str | None = None
    error_type: JobErrorType | None = None
    start_time: int | None = None
    end_time: int | None = None
    metadata: builtins.dict[str, str] | None = None
    runtime_env: builtins.dict[str, Any] | None = None
    driver_info: DriverInfo | None = None
    driver_agent_http_address: str | None = None
    driver_node_id: str | None = None
    driver_exit_code: int | None = None

    def model_dump(self) -> builtins.dict[str, Any]:
        """Return the fields. Ray's class is a model of pydantic, whose methods programs use."""
        return dataclasses.asdict(self)

    def model_dump_json(self) -> str:
        """Return the fields as JSON."""
        return json.dumps(self.model_dump())

    dict, json = model_dump, model_dump_json


JobInfo = JobDetails
