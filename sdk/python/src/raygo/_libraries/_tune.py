"""Keeps Tune's registry of trainables and environments within the user's share of the directory.

Tune has a key for each of them, which begins with the job's ID. It deletes those only if its program exits in a job.
"""

from __future__ import annotations

import contextlib
import functools
import pickle
import sys
from collections.abc import Callable
from typing import Any

from raygo._calls import _api, _job
from raygo._objects import _session
from raygo._objects._refs import ObjectRef
from raygo._protocol._queries import FullError
from raygo.exceptions import RayError
from raygo.experimental import internal_kv

_PREFIX = "TuneRegistry:"
_ENDED = ("FINISHED", "FAILED", "STOPPED")
_PATIENCE = 5.0  # seconds for each question that only serves to tidy up
_ROWS, _STATE = 1, 3  # fields of ipc.Rows and ipc.JobRow


def prefix(registry: Any) -> str:
    """Return the ID of the present job. Tune would keep that of the process's first job, whose keys are deleted."""
    return str(registry._prefix or _session.current().job)


def store(put: Callable[..., bool], key: bytes, value: bytes, overwrite: bool = True) -> bool:
    """Store an entry of the registry. One that is too large for a key goes into an object."""
    session = _session.current()
    if not session.is_worker:
        _job.before_end.add(_leave)
        _sweep_once(session.job)
    try:
        small = value if len(value) <= internal_kv._MAX_VALUE else pickle.dumps(_InObject(_api.put(value)))
        with contextlib.suppress(FullError):
            return put(key, small, overwrite)
        _sweep(session)
        return put(key, small, overwrite)
    except Exception:
        # Tune would try this entry again before each later one, and so fail those too.
        waiting = sys.modules["ray.tune.registry"]._global_registry._to_flush
        for name in [name for name, pickled in waiting.items() if pickled is value]:
            del waiting[name]
        raise


class _InObject:
    """Unpickles as the pickle in an object does. Pickling the ref keeps that object until the job ends."""

    def __init__(self, ref: ObjectRef[bytes]) -> None:
        self._ref = ref

    def __reduce__(self) -> tuple[Any, ...]:
        return _load, (self._ref,)


def _load(ref: ObjectRef[bytes]) -> Any:
    return pickle.loads(_api.get(ref))


def _leave(session: _session.Session) -> None:
    if not session.detached and not session.is_worker:  # a detached job goes on
        with contextlib.suppress(RayError, TimeoutError):  # a later job sweeps
            _delete_keys(session, session.job)


@functools.lru_cache(1)
def _sweep_once(job: str) -> None:
    _sweep(_session.current())


def _sweep(session: _session.Session) -> None:
    """Delete the keys of jobs that have ended. A job that no peer knows may only be out of reach, so its keys stay."""
    with contextlib.suppress(RayError, TimeoutError):
        keys = internal_kv._client.internal_kv_keys(_PREFIX, timeout=_PATIENCE)
        for job in {key.decode(errors="replace").split(":")[1] for key in keys} - {session.job}:
            rows = session.query("jobs", filters=[f"job_id={job}"], timeout=_PATIENCE)[_ROWS]
            if rows and rows[0][_STATE] in _ENDED:
                _delete_keys(session, job)


def _delete_keys(session: _session.Session, job: str) -> None:
    """Delete the keys of a job that ends or has ended, unless a detached actor of it may still use them."""
    actors = session.query("actors", filters=[f"job_id={job}", "state!=DEAD", "is_detached=true"], timeout=_PATIENCE)
    if not actors[_ROWS]:
        internal_kv._ask("delete-prefix", f"{_PREFIX}{job}:", None, _PATIENCE, session=session)
