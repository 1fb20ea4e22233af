"""Submits a script or a command for `raygo submit`, which sets the variables of internal/ipc/script.go.

usage: python -m raygo._submit RUNTIME_ENV SCRIPT|COMMAND [ARGUMENT...]

A `runtime_env` that the script passes to `init` applies to the calls that follow.

`shutdown`, or the end of a process, releases its objects, actors and placement groups. Its
unfinished calls go on until the job ends. A group that a task or an actor makes stays as long, if the task that
started its maker has returned by then.

Each process of the program has classes of its own. Processes with the same command line are told apart by the order
in which they call `init`. If that order changes, memoized calls that use a class of the script run again after a
restart.
"""

from __future__ import annotations

import contextlib
import json
import os
import sys
from pathlib import Path
from typing import Any

from raygo._calls._detached import keep
from raygo._driver import _driver
from raygo._libraries import _importer
from raygo._objects import _repeatable
from raygo._protocol import _cbor
from raygo._worker import _exec
from raygo.exceptions import RayError
from raygo.job_submission import _errors, _jobs
from raygo.job_submission._directory import Submissions
from raygo.remote_function import remote
from raygo.util.state.common import SUBMISSION_ID

_SCRIPT_NAME = "raygo.script"  # ScriptName of internal/ipc
_RESTARTS, _METADATA, _ANY_COMMAND = 1, 5, 12  # and fields of its Script


def submit(runtime_env: dict[str, Any], argv: list[str], script: dict[int, Any], answer: Path) -> None:
    """Begin the job, write its ID to `answer`, and wait until it can do without this machine."""
    named = runtime_env.get("working_dir") or "."
    source = None
    folder = Path(named).expanduser().resolve()
    first = folder
    is_archive = "://" in named or folder.is_file()
    if is_archive and not script.get(_ANY_COMMAND):
        argv = ["python", "-m", "raygo", *argv]
    elif not script.get(_ANY_COMMAND):
        file = Path(argv[0] if os.path.exists(argv[0]) else folder / argv[0]).resolve()
        source, first = file.read_bytes(), file.parent
        compile(source, file, "exec", dont_inherit=True)  # a typing error should not wait for `raygo logs`
        folder = folder if runtime_env.get("working_dir") else first
        if not file.is_relative_to(folder):
            raise ValueError(f"{file} is not in the working_dir {folder}")
        argv = [str(file.relative_to(folder)), *argv[1:]]
    sys.argv = argv
    if not sys.flags.safe_path:
        sys.path[:1] = [] if is_archive else [str(first)]
    # An upload over HTTP, and a job without files, come in a new temporary folder each time.
    is_upload = any(part.startswith(("raygo-upload-", "raygo-job-")) for part in folder.parts)
    os.environ[_repeatable.HOME] = named if "://" in named else "/(upload)" if is_upload else str(folder)
    _importer.install()
    with_folder = {**runtime_env, "working_dir": named if "://" in named else str(folder)}
    session = _driver.begin_submitted(with_folder, script, unnamed_work=not runtime_env.get("working_dir"))
    name = script.get(_METADATA, {}).get(SUBMISSION_ID)
    if name:
        _take(name, session)
    restarts = script.get(_RESTARTS, 0)
    task = remote(_exec.run).options(name=_SCRIPT_NAME, num_cpus=0, max_retries=restarts, max_calls=1)
    task._source.variables = _repeatable.variables(session.job, restarts)
    keep(task.remote(source, argv))
    answer.write_text(session.job)
    _driver.shutdown()


def _take(name: str, session: _driver.Driver) -> None:
    """Give the job its submission ID, or end it. So an ID never names a job that does not exist."""
    try:
        if not Submissions(session.query).take(name, session.job):
            raise _errors.taken(name)
    except BaseException:
        with contextlib.suppress(RayError):  # the job's end may come before the answer
            session.query("cancel", session.job)
        raise


def main() -> None:
    """Submit what the command line names."""
    runtime_env, *argv = sys.argv[1:]
    script = _cbor.loads(bytes.fromhex(os.environ["RAYGO_SUBMIT_SETTINGS"]))
    try:
        env = json.loads(runtime_env)
        if _jobs.MORE_FIELDS in env:
            env |= json.loads(Path(env.pop(_jobs.MORE_FIELDS)).read_bytes())
        submit(env, argv, script, Path(os.environ["RAYGO_SUBMIT"]))
    except (OSError, RuntimeError, SyntaxError, TypeError, ValueError, RayError) as error:
        sys.exit(f"raygo: submit {argv[0]}: {error}")


if __name__ == "__main__":
    main()
