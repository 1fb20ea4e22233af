"""This process as the libraries see it: its folder, its pickler and its objects."""

from __future__ import annotations

import contextlib
import functools
import io
import os
import tempfile
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import cloudpickle

from raygo._calls import _job
from raygo._calls._notices import refusing
from raygo._env import _given
from raygo._libraries import _lifetimes
from raygo._objects import _session, _values
from raygo._objects._refs import ObjectRef
from raygo._protocol import _wire
from raygo._protocol._ids import ActorID
from raygo._worker import _method
from raygo.runtime_context import RuntimeContext, is_initialized
from raygo.util import inspect_serializability

_SESSION = "ray_session"  # Session of package jobdir
_OPEN_WAIT = 60.0  # seconds


class Node:
    """Where the libraries keep logs and drafts. They are kept with the job's files."""

    cluster_id = None  # a cluster is known by its key, which is secret
    redis_address = None
    redis_password = None

    def __init__(self) -> None:
        self.gcs_address = RuntimeContext().gcs_address
        self.session_name = RuntimeContext().get_session_name()
        self.max_bytes = int(os.environ.get("RAY_ROTATION_MAX_BYTES", 64 << 20))
        self.backup_count = int(os.environ.get("RAY_ROTATION_BACKUP_COUNT", 2))

    def get_session_dir_path(self) -> str:
        """Return the folder."""
        return os.path.dirname(self.get_logs_dir_path())

    def get_logs_dir_path(self) -> str:
        """Return its folder for logs."""
        logs = os.path.join(_job_dir(_session.current().job), _SESSION, "logs")
        os.makedirs(logs, exist_ok=True)
        return logs


def node() -> Node | None:
    """Return the Node of this process, if it is part of a job."""
    return Node() if is_initialized() else None


@functools.lru_cache(1)
def _job_dir(job: str) -> str:
    """Return the job's directory at this peer. Driver and workers must share it, as Tune expects of a node."""
    session = _session.current()
    if _given.JOB_DIR in os.environ:  # this is a worker, or a worker has started it
        return os.environ[_given.JOB_DIR]
    with contextlib.suppress(OSError):  # the peer may be another user's, or in another container
        folder = _job.ask_of_files(session, "open", _OPEN_WAIT)[0]
        if os.stat(folder).st_uid == os.geteuid():
            return folder
    return tempfile.mkdtemp(prefix="raygo-libraries-")


def enter_trial_dir(original: Callable[[Any, str], Any], config: Any, logdir: str) -> Any:
    """Give a trial its folder at this peer. Tune names the driver's, since Ray's nodes all have the same path."""
    _, in_session, rest = logdir.partition(f"/{_SESSION}/")
    if in_session:
        logdir = os.path.join(Node().get_session_dir_path(), rest)
    return original(config, logdir)


class _KeepsFileNames(cloudpickle.Pickler):  # type: ignore[misc]
    dispatch_table = _values.Pickler.dispatch_table


def dumps(obj: object, protocol: int | None = None, buffer_callback: Any = None) -> bytes:
    """Pickle a trainable or a deployment so that its tracebacks name its file, as Ray's copy of cloudpickle does."""
    file = io.BytesIO()
    _KeepsFileNames(file, protocol, buffer_callback).dump(obj)
    return file.getvalue()


def dumps_or_explain(obj: object, error_msg: str) -> bytes:
    """Pickle, or raise a TypeError that shows the way to the part that cannot be pickled."""
    try:
        return dumps(obj)
    except TypeError as error:
        way = io.StringIO()
        inspect_serializability(obj, print_file=way)
        raise TypeError(f"{error_msg}:\n{way.getvalue()}") from error


def leave_call(task_id: None) -> None:
    """Part this asyncio task from the actor's call that it runs in. That call's cancel then spares its later calls."""
    if task_id is not None:
        raise NotImplementedError("raygo cannot move an asyncio task into another call: async_task_id takes only None")
    _method.current.set(None)


class Serialization:
    """Measures values, and teaches the pickler."""

    def serialize(self, value: object) -> SimpleNamespace:
        """Tell how many bytes a value takes."""
        _, _, size, _ = _values.encode(value)
        return SimpleNamespace(total_bytes=size, to_bytes=refusing("to_bytes", "raygo runs no Java."))

    def _register_cloudpickle_reducer(self, cls: type, reducer: Callable[[Any], Any]) -> None:
        cloudpickle.Pickler.dispatch_table[cls] = reducer

    def _unregister_cloudpickle_reducer(self, cls: type) -> None:
        _values.deregister_serializer(cls)

    def _register_cloudpickle_serializer(
        self, cls: type, custom_serializer: Callable[[Any], Any], custom_deserializer: Callable[[Any], Any]
    ) -> None:
        _values.register_serializer(cls, serializer=custom_serializer, deserializer=custom_deserializer)


class CoreWorker:
    """The methods of Ray's compiled worker that the libraries call."""

    def __init__(self) -> None:
        self._ends = _lifetimes.Ends()

    def add_object_out_of_scope_callback(self, ref: ObjectRef[Any], callback: Callable[[bytes], object]) -> bool:
        """Call back when the object is freed. Return that it still lives, as `ref` ensures."""
        self._ends.watch(ref, callback)
        return True

    def get_actor_id(self) -> ActorID:
        """Return the ID of the actor that this process is."""
        return RuntimeContext.worker.actor_id

    def get_disable_job_level_lineage_reconstruction(self) -> bool:
        """Return False: a job has no such switch, and its owner makes lost objects again."""
        return False

    def get_local_memory_store_bytes_used(self) -> int:
        """Return the bytes of the small values that this process holds itself."""
        values = [entry.value for entry in _session.current().entries.copy().values()]
        return sum(len(value[2]) for value in values if value and value[0] == _wire.INLINE)
