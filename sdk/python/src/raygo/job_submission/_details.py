"""What is known of a job, with Ray's names."""

from __future__ import annotations

import builtins
import dataclasses
import enum
import json
from collections.abc import Collection, Mapping
from typing import Any


class JobStatus(enum.StrEnum):
    """A job is PENDING until its program begins. Its message says what it waits for."""

    PENDING = "PENDING"
    RUNNING = "RUNNING"
    STOPPED = "STOPPED"
    SUCCEEDED = "SUCCEEDED"
    FAILED = "FAILED"

    def is_terminal(self) -> bool:
        """Return whether the job has ended."""
        return self not in (JobStatus.PENDING, JobStatus.RUNNING)


class JobType(enum.StrEnum):
    """Whether a job was submitted, or started directly by a driver."""

    SUBMISSION = "SUBMISSION"
    DRIVER = "DRIVER"


class JobErrorType(enum.StrEnum):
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
    """A job. Times are milliseconds since 1970. Peers do not return the runtime_env, since it may hold secrets."""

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

    # Ray's class is a model of pydantic, whose methods programs use.

    @classmethod
    def model_validate(cls, fields: Mapping[str, Any]) -> JobDetails:
        """Undo `model_dump`. Fields of a later release are left out."""
        known: builtins.dict[str, Any] = {field.name: fields.get(field.name) for field in dataclasses.fields(cls)}
        known["type"] = JobType(known["type"])
        known["status"] = JobStatus(known["status"])
        known["error_type"] = JobErrorType.__members__.get(known["error_type"], known["error_type"])
        known["driver_info"] = known["driver_info"] and DriverInfo(**known["driver_info"])
        return cls(**known)

    def model_dump(
        self,
        *,
        mode: str = "python",
        include: Collection[str] | None = None,
        exclude: Collection[str] | None = None,
        exclude_none: bool = False,
        exclude_unset: bool = False,
        exclude_defaults: bool = False,
        **_: object,
    ) -> builtins.dict[str, Any]:
        """Return the fields, as pydantic does."""
        fields = dataclasses.asdict(self)
        wanted = set(fields if include is None else include).difference(exclude or ())
        if exclude_none or exclude_unset or exclude_defaults:
            wanted -= {name for name, value in fields.items() if value is None}
        if mode == "json":
            fields = json.loads(json.dumps(fields))
        return {name: value for name, value in fields.items() if name in wanted}

    def model_dump_json(self, *, indent: int | None = None, **which: Any) -> str:
        """Return the fields as JSON."""
        return json.dumps(self.model_dump(**which), indent=indent)

    dict, json = model_dump, model_dump_json


JobInfo = JobDetails
