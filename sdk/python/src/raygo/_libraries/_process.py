"""This process as the libraries see it: its folder, its pickler and its objects."""

from __future__ import annotations

import atexit
import functools
import io
import os
import shutil
import tempfile
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import cloudpickle

from raygo._calls._notices import refusing
from raygo._libraries import _lifetimes
from raygo._objects import _session, _values
from raygo._objects._refs import ObjectRef
from raygo._protocol import _wire
from raygo._protocol._ids import ActorID
from raygo._worker import _method
from raygo.runtime_context import RuntimeContext, is_initialized


class Node:
    """Where the libraries keep logs and drafts. They go with the job."""

    cluster_id = None  # a cluster is known by its key, which is secret

    def __init__(self) -> None:
        self.session_name = RuntimeContext().get_session_name()
        self.max_bytes = int(os.environ.get("RAY_ROTATION_MAX_BYTES", 64 << 20))
        self.backup_count = int(os.environ.get("RAY_ROTATION_BACKUP_COUNT", 2))

    def get_session_dir_path(self) -> str:
        """Return the folder."""
        return os.path.dirname(self.get_logs_dir_path())

    def get_logs_dir_path(self) -> str:
        """Return its folder for logs."""
        # The temporary folder of a worker is its job's own, and the peer removes it.
        parent = tempfile.gettempdir() if _session.current().is_worker else _drivers_folder()
        logs = os.path.join(parent, self.session_name, "logs")
        os.makedirs(logs, exist_ok=True)
        return logs


def node() -> Node | None:
    """Return the Node of this process, if it is part of a job."""
    return Node() if is_initialized() else None


@functools.cache
def _drivers_folder() -> str:
    folder, maker = tempfile.mkdtemp(prefix="raygo-libraries-"), os.getpid()

    @atexit.register
    def remove() -> None:
        if os.getpid() == maker:  # not in the child of a fork
            shutil.rmtree(folder, ignore_errors=True)

    return folder


class _KeepsFileNames(cloudpickle.Pickler):  # type: ignore[misc]
    dispatch_table = _values.Pickler.dispatch_table


def dumps(obj: object, protocol: int | None = None, buffer_callback: Any = None) -> bytes:
    """Pickle a trainable or a deployment so that its tracebacks name its file, as Ray's copy of cloudpickle does."""
    file = io.BytesIO()
    _KeepsFileNames(file, protocol, buffer_callback).dump(obj)
    return file.getvalue()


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
