"""Finds jobs and describes them, from the directory, the peers' lists and the records beside a job's files."""

from __future__ import annotations

import contextlib
import dataclasses
import re
from pathlib import Path
from typing import Any

from raygo._driver import _started
from raygo.exceptions import NotKnownYetError, RaySystemError
from raygo.job_submission._details import DriverInfo, JobDetails, JobErrorType, JobStatus, JobType
from raygo.job_submission._directory import Submissions
from raygo.job_submission._errors import NoSuchJob, Unavailable
from raygo.job_submission._request import MAX_ID
from raygo.util.state._source import Ask
from raygo.util.state.common import BEFORE_RUNNING, JobState, TaskState

OF_SERVER = "raygo-api"  # the name of the jobs that the HTTP server has for itself

_MOST = 10_000  # rows in a list
# Fields of internal/ipc.
_ROWS, _ASKED, _MISSING = 1, 4, 3  # Rows and Asked
_ID, _NAME, _TASKS = 1, 2, 9  # JobRow
_FOLDER_ASK, _FOLDERS, _END, _END_ROW, _ATTEMPT = 31, 2, 18, 1, 2  # Query, FolderAnswer, JobFolder and Manifest


class Unlisted(Exception):
    """A job has the submission ID, but no peer lists it. That also happens for a moment while it gets a new owner."""

    def __init__(self, name: str, job: str, silent: list[str]) -> None:
        self.job = job
        self.verdict: RuntimeError = NoSuchJob(f"no peer remembers job {name!r} any more: delete it to free its ID")
        if silent:
            self.verdict = Unavailable(
                f"job {name!r} is not known while these peers do not answer: {', '.join(silent)}"
            )


class Lookup:
    """One look at the cluster. Jobs that peers list are found without the directory too."""

    def __init__(self, ask: Ask) -> None:
        self._ask = ask
        self._directory = Submissions(ask)

    def all(self) -> list[JobDetails]:
        """List the jobs, the deleted ones too."""
        return self._described([raw for raw in self._rows()[0] if raw.get(_NAME) != OF_SERVER])

    def visible(self) -> list[JobDetails]:
        """List the jobs that were not deleted."""
        deleted = _deleted_here()
        with contextlib.suppress(NotKnownYetError, RaySystemError):
            deleted |= self._directory.deleted()
        return [job for job in self.all() if job.job_id not in deleted]

    def find(self, name: str) -> JobDetails:
        """Describe a job, given its submission ID or its job ID. Raises NoSuchJob, Unavailable or Unlisted."""
        failure: RuntimeError = NoSuchJob(f"job {name!r} does not exist: see `ray job list`")
        if not name or len(name.encode()) > MAX_ID:
            raise failure
        holder = ""
        deleted = _deleted_here()
        try:
            holder = self._directory.job_of(name)
            if not holder:
                deleted |= self._directory.deleted()
        except NotKnownYetError as error:
            failure = Unavailable(f"no peer lists a job {name!r}, and {error}")
        except RaySystemError:  # a peer of 0.3.0 gives keys only to jobs
            pass
        if holder:
            return self._holder(name, holder)
        rows = self._rows(f"name={name}")[0]
        if re.fullmatch("[0-9a-f]{16}", name):
            rows += self._rows(f"job_id={name}")[0]
        for job in self._described(rows):  # the newest comes first
            if name in (job.submission_id, job.job_id) and job.job_id not in deleted:
                return job
        raise failure

    def is_running(self, job: str) -> bool:
        """Say whether a job's owner answers, and has not ended it."""
        return any(JobState._of(raw, {}).status == "RUNNING" for raw in self._rows(f"job_id={job}")[0])

    def _holder(self, name: str, job: str) -> JobDetails:
        rows, silent = self._rows(f"job_id={job}")
        if not rows or JobState._of(rows[0], {}).status == "UNKNOWN":
            rows = self._recorded_end(job) or rows
        if not rows:
            raise Unlisted(name, job, silent)
        return dataclasses.replace(self._described(rows)[0], submission_id=name, type=JobType.SUBMISSION)

    def _rows(self, *filters: str) -> tuple[list[dict[int, Any]], list[str]]:
        """Return rows of jobs, and the peers that did not answer."""
        answer = self._ask("jobs", filters=filters, limit=_MOST)
        return list(answer[_ROWS] or ()), list(answer[_ASKED].get(_MISSING) or ())

    def _recorded_end(self, job: str) -> list[dict[int, Any]]:
        """Return the row that is kept with the files of a job that has ended. These outlast its owner."""
        folders = self._ask("folders", fields={_FOLDER_ASK: {1: "find", 2: job}}).get(_FOLDERS) or ()
        ends = sorted((folder[_END] for folder in folders if _END in folder), key=lambda end: end.get(_ATTEMPT, 0))
        return [end[_END_ROW] for end in ends[-1:] if JobState._of(end[_END_ROW], {}).status != "UNKNOWN"]

    def _described(self, rows: list[dict[int, Any]]) -> list[JobDetails]:
        if not rows:
            return []
        peers = {peer[_ID]: peer for peer in self._ask("nodes", limit=_MOST)[_ROWS] or ()}
        jobs = []
        for raw in rows:
            row = JobState._of(raw, peers)
            job = _details(row)
            if row.type == "SUBMISSION" and row.status == "RUNNING" and raw.get(_TASKS, 0) <= 1:
                self._note_wait(job)
            jobs.append(job)
        return jobs

    def _note_wait(self, job: JobDetails) -> None:
        """Make a job PENDING while its only task, which is its program, has not begun."""
        attempts = self._ask("tasks", filters=[f"job_id={job.job_id}", "func_name=raygo.script"])[_ROWS] or ()
        tasks = [TaskState._of(raw, {}) for raw in attempts]
        if tasks and all(task.state in BEFORE_RUNNING or task.state.startswith("PENDING") for task in tasks):
            job.status = JobStatus.PENDING
            job.message = job.message or f"it waits: {tasks[0].reason or 'its process starts'}"


def _details(row: JobState) -> JobDetails:
    fields: dict[str, Any] = {field.name: getattr(row, field.name, None) for field in dataclasses.fields(JobDetails)}
    fields |= {
        "type": JobType(row.type),
        "status": JobStatus.__members__.get(row.status, JobStatus.RUNNING),
        "driver_info": DriverInfo(**row.driver_info),
        "error_type": JobErrorType.JOB_ENTRYPOINT_COMMAND_ERROR if row.driver_exit_code else None,
    }
    return JobDetails(**fields)


def _deleted_here() -> set[str]:
    """Return the jobs that release 0.3.0 has deleted."""
    try:
        return set(Path(_started.home(), "deleted-jobs").read_text().split())
    except (FileNotFoundError, PermissionError):  # a task may not look there
        return set()
