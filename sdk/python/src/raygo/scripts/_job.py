"""`ray job`, over `JobSubmissionClient`."""

from __future__ import annotations

import argparse
import asyncio
import os
import subprocess
import sys
import time

from raygo.job_submission import JobDetails, JobStatus, JobSubmissionClient
from raygo.job_submission._jobs import BEFORE_LOG
from raygo.scripts._flags import AddParser, Flags, command, json_object, mapping_file


def add_commands(add: AddParser) -> None:
    """Add `job` and its commands."""
    verbs = add("job", help="Submit, watch and stop jobs.").add_subparsers(required=True, metavar="COMMAND")
    runs = {"submit": submit, "status": status, "logs": logs, "stop": stop, "delete": delete, "list": list_jobs}
    parsers = {name: command(verbs.add_parser, name, run) for name, run in runs.items()}
    for name, parser in parsers.items():
        parser.add_argument("--address", help="address of the cluster")
        parser.add_argument("--headers", type=json_object, default=os.environ.get("RAY_JOB_HEADERS") or None)
        parser.add_argument("--verify", default="true", help="false, or the certificates to trust for https")
        if name not in ("submit", "list"):
            parser.add_argument("job")
        if name in ("submit", "stop"):
            parser.add_argument("--no-wait", action="store_true", help="do not wait for the job to end")
    parsers["logs"].add_argument("-f", "--follow", action="store_true", help="print new output until the job ends")
    parser = parsers["submit"]
    parser.add_argument("--submission-id", "--job-id", help="a unique name for the job")
    either = parser.add_mutually_exclusive_group()
    either.add_argument("--runtime-env", type=mapping_file, metavar="FILE")
    either.add_argument("--runtime-env-json", type=json_object, dest="runtime_env", metavar="JSON")
    parser.add_argument("--working-dir", help="directory to upload and to run the command in")
    for name in ("metadata-json", "entrypoint-resources", "entrypoint-label-selector"):
        parser.add_argument(f"--{name}", type=json_object, metavar="JSON")
    for name in ("num-cpus", "num-gpus", "memory"):
        parser.add_argument(f"--entrypoint-{name}", type=float, metavar="N")
    parser.add_argument("words", nargs=argparse.REMAINDER, metavar="-- COMMAND")


def _state(job: JobDetails) -> str:
    name = job.submission_id or job.job_id
    state = job.status.lower() if job.status.is_terminal() else f"is {job.status}"
    return f"Job '{name}' {state}" + (f": {job.message}" if job.message else "")


def _client(flags: Flags) -> JobSubmissionClient:
    verify = {"true": True, "1": True, "false": False, "0": False}.get(flags.verify.lower(), flags.verify)
    return JobSubmissionClient(flags.address, headers=flags.headers, verify=verify)


def _wait(client: JobSubmissionClient, name: str) -> JobDetails:
    while True:
        job = client.get_job_info(name)
        if job.status.is_terminal():
            return job
        time.sleep(0.5)


def _follow(client: JobSubmissionClient, job: str) -> JobDetails:
    """Print a job's output until it ends. If that breaks off, the job's result still counts."""
    shown = 0

    async def show() -> None:
        nonlocal shown
        async for text in client.tail_job_logs(job):
            shown += sys.stdout.buffer.write(text.encode())
            sys.stdout.buffer.flush()

    client.get_job_info(job)
    try:
        asyncio.run(show())
    except RuntimeError as error:
        print(f"ray (raygo): {error}. Waiting for the job's end", file=sys.stderr)
        _wait(client, job)
        if not shown:
            print(client.get_job_logs(job), end="")
    ended = _wait(client, job)
    client._jobs.say_where_files_are(ended)
    ended.message = ended.message and ended.message.partition(BEFORE_LOG)[0]  # the whole log was just printed
    return ended


def submit(flags: Flags) -> int:
    """Run a command line on the cluster, and show its output until it ends."""
    words = flags.words[1:] if flags.words[:1] == ["--"] else flags.words
    client = _client(flags)
    job = client.submit_job(
        # Launchers count on a shell reading the words again, as with '&&' or '$HOME', so only spaces are quoted.
        entrypoint=words[0] if len(words) == 1 else subprocess.list2cmdline(words),
        submission_id=flags.submission_id,
        runtime_env=(flags.runtime_env or {}) | ({"working_dir": flags.working_dir} if flags.working_dir else {}),
        metadata=flags.metadata_json,
        **{name: value for name, value in vars(flags).items() if name.startswith("entrypoint_")},
    )
    print(f"Job '{job}' submitted", flush=True)
    if flags.no_wait:
        return 0
    try:
        ended = _follow(client, job)
    except KeyboardInterrupt:
        print(f"The job keeps running. To end it: ray job stop {job}", file=sys.stderr)
        raise
    print(_state(ended))
    return int(ended.status == JobStatus.FAILED)


def status(flags: Flags) -> None:
    """Print a job's status."""
    print(_state(_client(flags).get_job_info(flags.job)))


def logs(flags: Flags) -> None:
    """Print a job's output."""
    client = _client(flags)
    if flags.follow:
        print(_state(_follow(client, flags.job)))
    else:
        print(client.get_job_logs(flags.job), end="")


def stop(flags: Flags) -> None:
    """Stop a job."""
    client = _client(flags)
    client.stop_job(flags.job)
    if not flags.no_wait:
        print(_state(_wait(client, flags.job)))


def delete(flags: Flags) -> None:
    """Remove a finished job from the list, and free its submission ID."""
    _client(flags).delete_job(flags.job)
    print(f"Job '{flags.job}' deleted")


def list_jobs(flags: Flags) -> None:
    """List the jobs."""
    print("[" + ",\n ".join(map(repr, _client(flags).list_jobs())) + "]")
