"""Tells which modules may differ among a program's processes: those edited while it ran, or that read env_vars."""

from __future__ import annotations

import contextlib
import functools
import json
import os
import sys
import time
from collections.abc import Iterable, Mapping
from typing import Any

from raygo import _platform
from raygo._env import _late, _parent, _runtime_env, _search
from raygo._objects import _cached

_JOB, _PROGRAM = "RAYGO_JOB_BEGAN", "RAYGO_PROGRAM_BEGAN"  # variables of workers
_IMPORTED = time.time_ns()
_EARLIER_MODULES = frozenset(sys.modules.copy())
_NEVER = 1 << 63


def _began() -> int:
    """Return when the job began. Nobody edits the copies from which a submitted script runs."""
    if _parent.VARIABLE in os.environ:
        return int(os.environ.get(_JOB, _NEVER))
    return _late.watch.began if _late.watch else _IMPORTED


@functools.cache
def program_began() -> int:
    """Return a moment before which the job's driver has imported none of its modules."""
    if _parent.VARIABLE in os.environ:
        return int(os.environ.get(_PROGRAM, _NEVER))
    return _platform.started() if _search.own_modules(_EARLIER_MODULES) else _IMPORTED


def variables() -> dict[str, str]:
    """Return what tells those moments to the workers of this process's calls, if it caches results."""
    is_caching = _cached.variables or _JOB in os.environ
    return {_JOB: str(_began()), _PROGRAM: str(program_began())} if is_caching else {}


def _is_newer(file: str, moment: int) -> bool:
    """Say whether a file was written or replaced after a moment."""
    try:
        return os.stat(file).st_ctime_ns > moment
    except OSError:  # as in a zip file
        return False


def may_be_outdated(file: str) -> bool:
    """Say whether this is a driver that may have imported a module before its file was last written."""
    return _parent.VARIABLE not in os.environ and _is_newer(file, program_began())


def is_during_job(file: str) -> bool:
    """Say whether a file is newer than the job, and is no copy that a peer has made."""
    is_in_worker = _parent.VARIABLE in os.environ
    return _is_newer(file, _began()) and not (is_in_worker and file.startswith(spellings_of_job_folder()))


def complaint(files: Iterable[str]) -> str:
    """Say why no result may be stored if one of these modules was edited during the job, or return ""."""
    edited = next(filter(is_during_job, files), "")
    return edited and f"{edited} was edited during this job. In a notebook, call shutdown() and init()"


@functools.cache
def job_folder() -> str:
    """Return the folder in which this worker's peer keeps the job's files, with a final slash."""
    worker = _parent.Worker(**json.loads(os.environ[_parent.VARIABLE]))
    return os.path.join(os.path.dirname(worker.start), "")


@functools.cache
def spellings_of_job_folder() -> tuple[str, str]:
    """Return that folder, also without its links."""
    return job_folder(), os.path.join(os.path.realpath(job_folder()), "")


def given_variables(own_env: Mapping[str, Any]) -> dict[str, str]:
    """Return the env_vars that the user has given to this process's calls, with a function's own."""
    given = _runtime_env.current().get("env_vars", {}) | own_env.get("env_vars", {})
    return {name: value for name, value in given.items() if not name.startswith(_cached.UNSTEADY_VARIABLES)}


def names_any(files: Iterable[str], variables: tuple[str, ...]) -> bool:
    """Say whether a source file has the name of a variable. A process with that may make other settings of it."""
    for file in files:
        with contextlib.suppress(OSError):
            if _names_any(file, os.stat(file).st_ctime_ns, variables):
                return True
    return False


@functools.lru_cache(1024)
def _names_any(file: str, _version: int, variables: tuple[str, ...]) -> bool:
    with open(file, "rb") as source:
        text = source.read()
    return any(name.encode(errors="replace") in text for name in variables)
