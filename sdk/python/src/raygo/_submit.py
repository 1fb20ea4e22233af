"""Submits a script for `raygo submit`, which sets the variables of sdk/ipc/script.go.

usage: python -m raygo._submit RUNTIME_ENV SCRIPT [ARGUMENT...]
"""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path
from typing import Any

from raygo._calls._detached import keep
from raygo._driver import _driver
from raygo._env import _alias
from raygo._objects import _repeatable
from raygo._worker import _submitted
from raygo.exceptions import RayError
from raygo.remote_function import remote

_SCRIPT_NAME = "raygo.script"  # ScriptName of sdk/ipc


def submit(runtime_env: dict[str, Any], script: Path, arguments: list[str], restarts: int, answer: Path) -> None:
    """Begin the job, write its ID to `answer`, and wait until it can do without this machine."""
    source = script.read_bytes()
    compile(source, script, "exec", dont_inherit=True)  # a typing error should not wait for `raygo logs`
    folder = Path(runtime_env.get("working_dir") or script.parent).expanduser().resolve()
    if not script.is_relative_to(folder):
        raise ValueError(f"{script} is not in the working_dir {folder}")
    sys.argv = [str(script.relative_to(folder)), *arguments]
    if not getattr(sys.flags, "safe_path", sys.flags.isolated):
        sys.path[0] = str(script.parent)
    _alias.install()
    session = _driver.begin_submitted({**runtime_env, "working_dir": str(folder)}, restarts)
    task = remote(_submitted.run).options(name=_SCRIPT_NAME, num_cpus=0, max_retries=restarts, max_calls=1)
    task._source.variables = _repeatable.variables(session.job, restarts)
    keep(task.remote(source, sys.argv))
    answer.write_text(session.job)
    _driver.shutdown()


def main() -> None:
    """Submit the script that the command line names."""
    runtime_env, script, *arguments = sys.argv[1:]
    restarts, answer = int(os.environ["RAYGO_SUBMIT_RESTARTS"]), Path(os.environ["RAYGO_SUBMIT"])
    try:
        submit(json.loads(runtime_env), Path(script).resolve(), arguments, restarts, answer)
    except (OSError, SyntaxError, TypeError, ValueError, RayError) as error:
        sys.exit(f"raygo: submit {script}: {error}")


if __name__ == "__main__":
    main()
