"""Saves and restores the instance of an actor with checkpoints. sdk/ipc/checkpoint.go has the protocol."""

from __future__ import annotations

import contextlib
import inspect
import io
import pickle
import struct
import sys
import time
from typing import Any

from raygo._calls._interface import READ_ONLY
from raygo._objects import _store, _values
from raygo._objects._refs import ObjectRef, ids_in, pickling
from raygo._objects._session import Session
from raygo._protocol import _wire
from raygo._protocol._arena import aligned

INDEX, LAST_INDEX = 0xFFFF_FFFC, 0xFFFF_FFFB  # raygo.CheckpointIndex and LastCheckpointIndex
ASK_LAST = 2  # raygo.AskLastCheckpoint
_INLINE = struct.Struct("<IBBI")  # an outcome's index, kind, format and length
_MAX_DEPTH = 8  # of the path to a value that cannot be pickled


def own_class() -> type:
    """Stand for the actor's class in a checkpoint. Stored checkpoints name this function, so it must not move."""
    return _Pickler.cls


def from_store(ref: ObjectRef[Any]) -> Any:
    """Stand for a large state in a checkpoint. Stored checkpoints name this function, so it must not move."""
    ((data, buffers, _),) = _store.get(ref._entry.session, [ref], None)
    return pickle.loads(data, buffers=[_writable(buffer) for buffer in buffers])


def _writable(buffer: memoryview) -> memoryview:
    copy = aligned(len(buffer))
    copy[:] = buffer
    return copy


class _Stored:
    def __init__(self, ref: ObjectRef[Any]) -> None:
        self.ref = ref

    def __reduce__(self) -> tuple[Any, ...]:
        return from_store, (self.ref,)


class _Pickler(_values.Pickler):
    """Leaves the actor's class out. Each incarnation gets that with its constructor's task."""

    cls: type

    def reducer_override(self, value: Any) -> Any:
        if value is self.cls:
            return own_class, ()
        return NotImplemented if value is own_class else super().reducer_override(value)


class Saver:
    """Makes the checkpoints of the actor in this process."""

    instance: Any = None

    def __init__(self, worker: Session, each_call: bool) -> None:
        self._worker = worker
        # Whether a checkpoint goes with the result of every call that may have changed the instance.
        self.each_call = each_call
        self.asked = 0  # what the peer has asked for; 0 if no checkpoint is due
        # The time by monotonic() from which a checkpoint may hold calls back, after one has done so in vain.
        self.not_before = 0.0
        self.changed = False  # a call may have changed the instance since the last checkpoint
        # Whether each method that has run is marked read-only, by its name.
        self._read_only: dict[str, bool] = {}
        self._file = io.BytesIO()
        self._buffers: list[pickle.PickleBuffer] = []
        # The bytes of buffers that the pickle being made may still contain. Further ones go to `_buffers`.
        self._room = 0
        self._pickler = _Pickler(self._file, 5, self._stays_inline)

    def ask(self, what: int) -> None:
        """Note the peer's request for a checkpoint."""
        self.asked = what
        if what == ASK_LAST:
            self.not_before = 0.0

    def is_due(self) -> bool:
        """Say whether it is time for a checkpoint that belongs to no call."""
        return bool(self.asked) and time.monotonic() >= self.not_before

    def may_have_changed(self) -> bool:
        """Say whether a call, or a thread of the user's, may have changed the instance since the last checkpoint."""
        threading = sys.modules.get("threading")
        others = [] if threading is None else [t for t in threading.enumerate() if t is not threading.main_thread()]
        return self.changed or any(not thread.name.startswith("raygo") for thread in others)

    def restore(self, cls: type, checkpoint: bytes) -> Any:
        """Return the instance that a checkpoint has."""
        _Pickler.cls = cls
        try:
            return pickle.loads(checkpoint)
        except Exception as error:
            raise RuntimeError(f"{cls.__name__} cannot be restored from its checkpoint: {error!r}") from error

    def watch(self, cls: type, instance: Any) -> None:
        """Make `instance` the object that checkpoints save. It may be of a subclass of the actor's class."""
        self.instance, _Pickler.cls = instance, cls

    def needed_after(self, name: str, method: Any) -> bool:
        """Note that a method has run, and say whether its result needs a checkpoint."""
        read_only = self._read_only.get(name)
        if read_only is None:
            marked = any(getattr(layer, READ_ONLY, False) for layer in (method, inspect.unwrap(method)))
            read_only = self._read_only[name] = marked or name.endswith(".__ray_ready__")
        if not read_only:
            self.changed = True
        return self.each_call and not read_only

    def save(self, index: int, keep: list[ObjectRef[Any]]) -> bytes:
        """Return a checkpoint, encoded as the outcome with this index for a Result or a Yield frame.

        The refs that are added to `keep` must live until that frame is queued.
        """
        try:
            data, buffers, refs = self._pickle(self.instance)
        except Exception as error:
            name = type(self.instance).__name__
            raise TypeError(
                f"the state of {name} cannot be saved, because of {self._culprit('self', self.instance)}: {error}. "
                "Leave that out with __getstate__, and make it again in __setstate__"
            ) from error
        if buffers or len(data) > self._worker.inline_limit:
            views = [pickle.PickleBuffer(buffer.raw()) for buffer in buffers]
            stored = _store.put(self._worker, _values.encode((pickle.PickleBuffer(data), views, refs)))
            data, _, refs = self._pickle(_Stored(stored))
        keep += refs
        nested = _wire.id_list(ids_in(self._worker, refs)) if refs else _wire.NO_IDS
        return _INLINE.pack(index, _wire.INLINE, _values.PICKLE, len(data)) + data + nested

    def _stays_inline(self, buffer: pickle.PickleBuffer) -> bool:
        """Tell pickle whether a buffer goes inside the pickle. Those that do not fit are collected in `_buffers`."""
        self._room -= buffer.raw().nbytes
        if self._room < 0:
            self._buffers.append(buffer)
        return self._room >= 0

    def _pickle(self, value: Any) -> tuple[bytes, list[pickle.PickleBuffer], list[ObjectRef[Any]]]:
        refs: list[ObjectRef[Any]] = []
        pickling.refs, self._room = refs, self._worker.inline_limit
        try:
            self._pickler.dump(value)
            return self._file.getvalue(), self._buffers, refs
        finally:
            pickling.refs, self._buffers = None, []
            self._pickler.clear_memo()
            self._pickler.globals_ref.clear()
            self._file.seek(0)
            self._file.truncate()

    def _culprit(self, path: str, value: Any) -> str:
        """Return the path to the part of a value that cannot be pickled."""
        seen = {id(value)}
        for _ in range(_MAX_DEPTH):
            failing = (pair for pair in _parts(value) if id(pair[1]) not in seen and not self._can_pickle(pair[1]))
            step, value = next(failing, ("", None))
            path += step
            seen.add(id(value))
        return path

    def _can_pickle(self, value: Any) -> bool:
        try:
            self._pickle(value)
        except Exception:
            return False
        return True


def _parts(value: Any) -> list[tuple[str, Any]]:
    """List what is pickled of a value, each with the expression that selects it."""
    if isinstance(value, dict):
        return [(f"[{key!r}]", item) for key, item in value.items()]
    if isinstance(value, (list, tuple)):
        return [(f"[{index}]", item) for index, item in enumerate(value)]
    with contextlib.suppress(Exception):
        state = value.__getstate__() if hasattr(value, "__getstate__") else vars(value)
        return [(f".{name}", item) for name, item in state.items()]
    return []
