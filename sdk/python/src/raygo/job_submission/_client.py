"""The client. It asks a peer where this machine is in the cluster, and otherwise a server."""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Mapping
from typing import TYPE_CHECKING, Any

from raygo._calls import _notices
from raygo._env import _wheel
from raygo.job_submission import _address
from raygo.job_submission._details import JobDetails, JobStatus
from raygo.job_submission._jobs import Jobs
from raygo.job_submission._request import Request

if TYPE_CHECKING:
    from raygo.job_submission._over_http import JobsOverHTTP


class JobSubmissionClient:
    """Submits command lines as jobs, and manages them.

    `address` is one that `init` takes, or the URL of a server: see docs/learn/http.md. `metadata` is added to
    that of each job. The methods raise RuntimeError for a job that the cluster does not know.
    """

    def __init__(
        self,
        address: str | None = None,
        create_cluster_if_needed: bool = False,
        cookies: Mapping[str, Any] | None = None,
        metadata: Mapping[str, str] | None = None,
        headers: Mapping[str, Any] | None = None,
        verify: str | bool | None = True,
    ) -> None:
        given = address
        address = _address.of(given)
        self._metadata = dict(metadata or {})
        self._jobs: Jobs | JobsOverHTTP = Jobs(address)
        if _address.is_url(address):
            from raygo.job_submission import _over_http  # other commands start faster without it

            self._jobs = _over_http.JobsOverHTTP(address, headers or {}, cookies or {}, verify)
        elif cookies or headers:
            _notices.no_effect("the HTTP settings of JobSubmissionClient", "the machine's membership lets it in")
        try:
            self._jobs.check()
        except ConnectionError as error:
            if given and given != address and _address.is_url(given):
                raise ConnectionError(f"no server listens at {given}, and {error}") from None
            raise

    def get_address(self) -> str:
        """Return the address of the peer or the server that is asked."""
        return self._jobs.address

    def get_version(self) -> str:
        """Return the release of Ray whose interface this is."""
        return _wheel.version()

    def submit_job(
        self,
        *,
        entrypoint: str,
        job_id: str | None = None,
        runtime_env: Mapping[str, Any] | None = None,
        metadata: Mapping[str, str] | None = None,
        submission_id: str | None = None,
        entrypoint_num_cpus: float | None = None,
        entrypoint_num_gpus: float | None = None,
        entrypoint_memory: int | None = None,
        entrypoint_resources: Mapping[str, float] | None = None,
        entrypoint_label_selector: Mapping[str, str] | None = None,
    ) -> str:
        """Have a shell on the cluster run `entrypoint`, and return the job's submission ID."""
        request = Request(
            entrypoint=entrypoint,
            submission_id=submission_id or job_id,
            runtime_env=runtime_env,
            metadata={**self._metadata, **(metadata or {})},
            entrypoint_num_cpus=entrypoint_num_cpus,
            entrypoint_num_gpus=entrypoint_num_gpus,
            entrypoint_memory=entrypoint_memory,
            entrypoint_resources=entrypoint_resources,
            entrypoint_label_selector=entrypoint_label_selector,
        )
        return self._jobs.submit(request)

    def list_jobs(self) -> list[JobDetails]:
        """List the cluster's jobs, also those that were not submitted."""
        return self._jobs.all()

    def get_job_info(self, job_id: str) -> JobDetails:
        """Describe a job, given its submission ID or its job ID."""
        return self._jobs.info(job_id)

    def get_job_status(self, job_id: str) -> JobStatus:
        """Return whether a job waits or runs, or how it ended."""
        return self.get_job_info(job_id).status

    def get_job_logs(self, job_id: str) -> str:
        """Return what a job and its tasks have printed."""
        return self._jobs.logs(job_id)

    async def tail_job_logs(self, job_id: str) -> AsyncIterator[str]:
        """Yield a job's output from its beginning, until the job ends."""
        async with contextlib.aclosing(self._jobs.tail(job_id)) as output:
            async for text in output:
                yield text

    def stop_job(self, job_id: str) -> bool:
        """Ask a job to stop, and say whether it still ran."""
        return self._jobs.stop(job_id)

    def delete_job(self, job_id: str) -> bool:
        """Hide a job that has ended from this user's clients, and free its submission ID. Peers keep its history."""
        self._jobs.delete(job_id)
        return True
