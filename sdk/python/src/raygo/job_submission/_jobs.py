"""Ray's Jobs API over a peer's socket. The client and the HTTP server both use it, and it has no state."""

from __future__ import annotations

import asyncio
import codecs
import contextlib
import functools
import json
import os
import secrets
import shlex
import subprocess
import tempfile
import time
import warnings
from collections.abc import AsyncGenerator, Iterator
from pathlib import Path
from typing import Any

from raygo._calls import _strategies
from raygo._driver import _config, _peer, _started
from raygo._env import _in_place
from raygo._objects import _session
from raygo._protocol import _queries
from raygo.exceptions import NotKnownYetError, RayError, RaySystemError
from raygo.job_submission import _errors
from raygo.job_submission._details import JobDetails, JobStatus, JobType
from raygo.job_submission._directory import Submissions
from raygo.job_submission._lookup import Lookup, Unlisted
from raygo.job_submission._request import Request
from raygo.util.state import _source
from raygo.util.state.common import ENTRYPOINT, SUBMISSION_ID

# In the runtime_env for `_submit`, this names a file with further fields. Every user can read a command line.
MORE_FIELDS = "raygo.more_fields"
# In the message of a failed job, this stands between the reason and the end of the log.
BEFORE_LOG = "\nThe end of its log:\n"

# Lists show this many characters of an entrypoint, and more while the job's notes stay within _NOTES_ROOM bytes.
_ALWAYS_SHOWN = 2000
_NOTES_ROOM = 7000
_STOP_SIGNAL = "RAY_JOB_STOP_SIGNAL"
_STOP_WAIT = "RAY_JOB_STOP_WAIT_TIME_S"
_MAX_STOP_WAIT = 3600  # MaxStopTimeout of internal/ipc, in seconds
# How much of its log a failed job has in its message.
_LAST_LINES = 10
_LAST_BYTES = 20_000
_UNLISTED = 30.0  # seconds that a job may be missing from lists, as it is while it gets a new owner
_POLL = 0.5
_BRIEF = 12  # of a Query in internal/ipc
_ROWS = 1  # of Rows in internal/ipc


class Jobs:
    """The jobs of a cluster. `address` is one that `raygo --address` takes."""

    def __init__(self, address: str) -> None:
        self.address = address

    @contextlib.contextmanager
    def asking(self) -> Iterator[_source.Ask]:
        """Give a function that asks the peer. It does not depend on a driver that this process may have."""
        session = _session.active()
        if session and session.is_worker and session.address == self.address:
            yield session.query
        else:
            with _source.connected(self.address, finds_private=False) as sock:  # it would end under the jobs
                yield functools.partial(_queries.ask, sock)

    def check(self) -> None:
        """Raise ConnectionError unless the peer answers."""
        with self.asking():
            pass

    def submit(self, request: Request) -> str:
        """Begin a job, and return its submission ID. `_submit` takes that ID, before the job runs anything."""
        name = request.submission_id or f"raysubmit_{secrets.token_hex(8)}"
        with self.asking() as ask:
            _check_free(ask, name)
            head = self._head(ask)
        entrypoint = request.entrypoint
        notes = {**(request.metadata or {}), SUBMISSION_ID: name}
        room = max(0, _NOTES_ROOM - len(json.dumps([name, notes])))
        fitting = os.fsencode(entrypoint)[:room].decode(errors="ignore")
        notes[ENTRYPOINT] = max(entrypoint[:_ALWAYS_SHOWN], fitting, key=len)
        flags = _peer.flags(
            num_cpus=request.entrypoint_num_cpus or None,
            num_gpus=request.entrypoint_num_gpus or None,
            memory=request.entrypoint_memory or None,
            resources=request.entrypoint_resources,
            label_selector=",".join(_strategies._terms(request.entrypoint_label_selector or {})) or None,
        )
        env = dict(request.runtime_env or {})
        env["env_vars"] = env.get("env_vars", {}) | _variables(name, request)
        anywhere = _config.is_on(os.environ.get("RAY_JOB_ALLOW_DRIVER_ON_WORKER_NODES", False))
        if head and not flags and not anywhere:  # launchers keep their files and ports there
            flags.append(f"--label-selector={_strategies.NODE_ID}={head.peer}")
        if head and "working_dir" not in env:
            entrypoint = f"cd {shlex.quote(head.cwd)}\n{entrypoint}"
            env["env_vars"][_in_place.FOLDER] = head.cwd
        entrypoint = f"exec 2>&1; {entrypoint}"  # one pipe keeps the order of stdout and stderr
        if env["env_vars"].get(_STOP_SIGNAL, "SIGTERM") not in ("SIGINT", "SIGTERM"):
            warnings.warn(f"{_STOP_SIGNAL} has no effect unless it is SIGINT or SIGTERM", stacklevel=4)
        flags += _peer.flags(stop_timeout=_stop_timeout(env["env_vars"]))
        flags += [f"--name={name}", *(f"--metadata={key}={value}" for key, value in notes.items())]
        with tempfile.TemporaryDirectory(prefix="raygo-job-") as scratch:
            self._raygo("submit", *flags, _env_flag(env, Path(scratch)), "--", "sh", "-c", entrypoint)
        return name

    def _head(self, ask: _source.Ask) -> _started.Node | None:
        """Return the head of `ray start` while it lives. Its record stays when its machine dies."""
        head = _started.head_of(self.address)
        return head if head and ask("nodes", filters=[f"peer_id={head.peer}", "alive=true"])[_ROWS] else None

    def all(self) -> list[JobDetails]:
        """List the jobs that were not deleted."""
        with self.asking() as ask:
            return Lookup(ask).visible()

    def info(self, name: str) -> JobDetails:
        """Describe a job, given its submission ID or its job ID. The message of a failure has the end of the log."""
        job = self.row(name)
        if job.status == JobStatus.FAILED and job.type == JobType.SUBMISSION:
            try:
                end = _end_of_log(*self._command("logs", "--raw", job.job_id))
            except subprocess.CalledProcessError:
                end = f"(it cannot be read now: try raygo logs {job.job_id})"
            if end:
                job.message = f"{job.message}{BEFORE_LOG}{end}"
        return job

    def row(self, name: str) -> JobDetails:
        """Describe a job as lists do."""
        try:
            return self._find(name)
        except Unlisted as unlisted:
            raise unlisted.verdict from None

    def _find(self, name: str) -> JobDetails:
        deadline = time.monotonic() + _UNLISTED
        with self.asking() as ask:
            while time.monotonic() < deadline:
                with contextlib.suppress(Unlisted):
                    return Lookup(ask).find(name)
                time.sleep(_POLL)
            return Lookup(ask).find(name)

    def logs(self, name: str) -> str:
        """Return what a job and its tasks have printed."""
        return self._raygo("logs", "--raw", self.row(name).job_id)

    async def tail(self, name: str) -> AsyncGenerator[str, None]:
        """Yield a job's output from its beginning. When that ends, the job has its last status."""
        job = await asyncio.to_thread(self.row, name)
        async with contextlib.aclosing(self.output(job, "--follow")) as output:
            async for text in output:
                yield text
        while not (await asyncio.to_thread(self.row, name)).status.is_terminal():
            await asyncio.sleep(_POLL)

    async def output(self, job: JobDetails, *flags: str) -> AsyncGenerator[str, None]:
        """Yield what `raygo logs` prints, piece by piece."""
        command = self._command("logs", "--raw", *flags, job.job_id)
        process = await asyncio.create_subprocess_exec(*command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        assert process.stdout
        decoder = codecs.getincrementaldecoder("utf-8")("replace")
        try:
            while chunk := await process.stdout.read(1 << 16):
                yield decoder.decode(chunk)
            if await process.wait():
                raise _errors.Unavailable(f"the job's output could not be read to its end: raygo logs {job.job_id}")
        finally:
            with contextlib.suppress(ProcessLookupError):
                process.terminate()
            await process.communicate()

    def stop(self, name: str) -> bool:
        """Ask a job to stop, and say whether it still ran."""
        job = self.row(name)
        if job.status.is_terminal():
            return False
        try:
            with self.asking() as ask:
                ask("cancel", id=job.job_id, fields={_BRIEF: True})
        except RayError as error:
            raise _errors.Unavailable(f"job {name!r} may not have been stopped: {error}") from None
        return True

    def delete(self, name: str) -> None:
        """Hide a job that has ended or is lost, and free its submission ID."""
        try:
            job = self._find(name)
        except Unlisted as unlisted:
            self._forget(name, unlisted.job)
            return
        if job.type != JobType.SUBMISSION or not job.status.is_terminal():
            raise _errors.NotEnded(f"job {name!r} is {job.status}: only a submitted job that has ended can be deleted")
        self._forget(job.submission_id or name, job.job_id)

    def _forget(self, name: str, job: str) -> None:
        with self.asking() as ask:
            try:
                Submissions(ask).delete(name, job)
            except (NotKnownYetError, RaySystemError) as error:
                raise _errors.Unavailable(f"job {name!r} may not have been deleted: {error}") from None

    def say_where_files_are(self, ended: JobDetails) -> None:
        """Let `raygo wait` print its notes on a job that has ended."""
        command = self._command("wait", "--timeout=1m", ended.job_id)
        subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)

    def _command(self, *arguments: str) -> list[str]:
        return [_peer.find_binary("raygo"), f"--address={self.address}", *arguments]

    def _raygo(self, *arguments: str) -> str:
        return _peer.command(f"--address={self.address}", *arguments)


def _stop_timeout(variables: dict[str, str]) -> float | None:
    """Return the seconds that a job gets to end when it is stopped, if it or this process asks for any."""
    text = variables.get(_STOP_WAIT) or os.environ.get(_STOP_WAIT)
    if not text:
        return None
    with contextlib.suppress(ValueError):
        if 0 <= float(text) <= _MAX_STOP_WAIT:
            return float(text)
    raise ValueError(f"{_STOP_WAIT} must be a number of seconds from 0 to {_MAX_STOP_WAIT}, not {text!r}")


@functools.lru_cache(64)  # tools go on asking about a job that has ended
def _end_of_log(*command: str) -> str:
    end = b""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as logs:
        assert logs.stdout
        while chunk := logs.stdout.read(1 << 16):
            end = (end + chunk)[-_LAST_BYTES:]
    if logs.returncode:
        raise subprocess.CalledProcessError(logs.returncode, command)
    return "\n".join(end.decode(errors="replace").splitlines()[-_LAST_LINES:])


def _check_free(ask: _source.Ask, name: str) -> None:
    """Refuse an ID that is taken before a job is begun for it, and make room for one more."""
    with contextlib.suppress(_errors.NoSuchJob):
        with contextlib.suppress(Unlisted):
            Lookup(ask).find(name)
        raise _errors.taken(name)
    directory = Submissions(ask)
    with contextlib.suppress(RaySystemError):  # a peer of 0.3.0 gives keys only to jobs
        if directory.is_full():
            jobs = Lookup(ask).all()
            directory.prune({job.job_id for job in jobs}, {job.job_id for job in jobs if not job.status.is_terminal()})


def _variables(name: str, request: Request) -> dict[str, str]:
    """Return the variables in which a job finds its own description."""
    metadata = {"job_submission_id": name, "job_name": name, **(request.metadata or {})}
    config = json.dumps({"runtime_env": request.runtime_env, "metadata": metadata})
    if len(config) > 64 << 10:  # a variable has 128 KiB at most, and a lock file can be longer
        config = json.dumps({"runtime_env": {}, "metadata": metadata})
    # Peers would expand a $.
    return {"RAY_JOB_SUBMISSION_ID": name, "RAY_JOB_CONFIG_JSON_ENV_VAR": config.replace("$", "\\u0024")}


def _env_flag(env: dict[str, Any], scratch: Path) -> str:
    """Return --runtime-env for `raygo submit`. It needs only the folder, to explain what stays behind."""
    (scratch / "empty").mkdir()
    (scratch / "fields").write_text(json.dumps(env))
    folder = env.get("working_dir", "")
    shown = folder if os.path.isdir(folder) else str(scratch / "empty")
    return "--runtime-env=" + json.dumps({"working_dir": shown, MORE_FIELDS: str(scratch / "fields")})
