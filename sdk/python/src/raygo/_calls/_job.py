"""What `init` decides for all processes of a job. Workers find it in a variable."""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Any

from raygo import _platform
from raygo._env import _runtime_env
from raygo._objects._session import Session
from raygo.exceptions import RayError

VARIABLE = "RAYGO_PYTHON_JOB"
_NAMESPACE = "RAYGO_NAMESPACE"  # for the peer, which tells Go workers and later drivers
_MORE = 7  # of a FolderAnswer
_FOLDERS, _OP, _JOB, _TEXT = 31, 1, 2, 1  # fields of Query, FolderAsk and FolderAnswer of internal/ipc

after_init: list[Callable[[], object]] = []  # Tune stores with these what was registered before there was a job
# These are called while a session still works, before `shutdown` ends it or its worker leaves. None may raise.
before_end: set[Callable[[Session], object]] = set()


def encode(namespace: str, logging_config: dict[str, Any] | None, actor_lifetime: str) -> dict[str, str]:
    """Return the variables that tell workers of these settings."""
    if not namespace and not logging_config and actor_lifetime != "detached":
        return {}
    import json

    settings = {"namespace": namespace, "logging": logging_config, "actor_lifetime": actor_lifetime}
    return {VARIABLE: json.dumps(settings), **({_NAMESPACE: namespace} if namespace else {})}


def adopt(worker: Session) -> None:
    """In a worker: apply the settings of its job."""
    # When memory runs out, the kernel should kill a task, which is retried, before its peer or the user's program.
    _platform.set_oom_score(os.environ.get("RAY_worker_oom_score_adjustment", "1000"))
    worker.namespace = _runtime_env.inherited.get("namespace") or worker.namespace
    if VARIABLE not in os.environ:
        return
    import json

    settings = json.loads(os.environ[VARIABLE])
    worker.namespace = worker.namespace or settings["namespace"]
    worker.actor_lifetime = settings.get("actor_lifetime", worker.actor_lifetime)
    if settings["logging"]:
        from raygo._calls._logging import LoggingConfig

        LoggingConfig.from_dict(settings["logging"])._apply()


def namespace_of_worker() -> str:
    """In a process that a task has started: return the namespace that its worker has adopted."""
    import json

    return str(json.loads(os.environ.get(VARIABLE, "{}")).get("namespace", ""))


def leave(session: Session) -> None:
    """Let the modules that have something left to tell the peer do so."""
    for hook in list(before_end):
        if not session.error:
            hook(session)


def ask_of_files(session: Session, op: str, timeout: float) -> tuple[str, bool]:
    """Return Text and More of a FolderAnswer about the job. A peer that is gone has none."""
    try:
        answer = session.query("folders", timeout=timeout, fields={_FOLDERS: {_OP: op, _JOB: session.job}})
    except (RayError, OSError):
        return "", False
    answer = answer or {}
    return str(answer.get(_TEXT, "")), bool(answer.get(_MORE))
