"""Saves and restores the instance of an actor with checkpoints. internal/ipc/checkpoint.go has the protocol."""

from __future__ import annotations

import inspect
import pickle
import struct
import sys
import time
from typing import Any

from raygo._calls._interface import READ_ONLY
from raygo._objects import _store, _values
from raygo._objects._attempt import Definition
from raygo._objects._refs import ObjectRef, ids_in
from raygo._objects._session import Session
from raygo._protocol import _wire
from raygo._protocol._arena import aligned

INDEX, LAST_INDEX = 0xFFFF_FFFC, 0xFFFF_FFFB  # raygo.CheckpointIndex and LastCheckpointIndex
ASK, ASK_LAST = 1, 2  # raygo.AskCheckpoint and AskLastCheckpoint
_INLINE = struct.Struct("<IBBI")  # an outcome's index, kind, format and length


def from_store(ref: ObjectRef[Any]) -> Any:
    """Stand for a large state in a checkpoint."""
    from raygo._worker._state import _rebuild

    ((data, buffers, _),) = _store.get(ref._entry.session, [ref], None)
    return _rebuild.loads(data, [_writable(buffer) for buffer in buffers])


def _writable(buffer: memoryview) -> memoryview:
    copy = aligned(len(buffer))
    copy[:] = buffer
    return copy


class _Stored:
    def __init__(self, ref: ObjectRef[Any]) -> None:
        self.ref = ref

    def __reduce__(self) -> tuple[Any, ...]:
        return from_store, (self.ref,)


class Saver:
    """Makes the checkpoints of the actor in this process."""

    instance: Any = None  # it may be of a subclass of the actor's class

    def __init__(self, worker: Session, each_call: bool) -> None:
        self._worker = worker
        # Whether a checkpoint goes with the result of every call that may have changed the instance.
        self.each_call = each_call
        self.asked = 0  # what the peer has asked for; 0 if no checkpoint is due
        # The time by monotonic() from which a checkpoint may hold calls back, after one has done so in vain.
        self.not_before = 0.0
        self.changed = False  # a call may have changed the instance since the last checkpoint
        # With an interval: why the latest checkpoint has failed, or "". Calls fail with it, so that no crash loses
        # more than the interval unnoticed. It has held since `failed_at`, by monotonic_ns().
        self.failure, self.failed_at = "", 0
        self._called: set[str] = set()  # the names of the methods that have run
        # Whether each method that was called is marked read-only, by its name.
        self._read_only: dict[str, bool] = {}

    def ask(self, what: int) -> None:
        """Note the peer's request for a checkpoint."""
        self.asked = max(self.asked, what)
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

    def watch(self, cls: type, definition: Definition) -> None:
        """Note how the actor's code and process are before there is an instance."""
        import hashlib  # other workers start faster without these

        from raygo._worker._state._snapshot import State

        code = definition.signature, sorted(definition.options.get(_wire.ENV, {}).items())  # those name its modules
        self._state = State(cls, hashlib.sha256(ascii(code).encode()).digest()[:8])

    def restore(self, cls: type, checkpoint: bytes, keywords: dict[str, Any]) -> Any:
        """Return the instance that a checkpoint has. `keywords` are those of the constructor's call."""
        try:
            return self._state.restore(checkpoint, keywords)
        except Exception as error:
            why = f"{type(error).__name__}: {error}"
            raise RuntimeError(f"{cls.__name__} cannot be restored from its checkpoint: {why}") from error

    def is_read_only(self, name: str, method: Any) -> bool:
        """Say whether a method is marked read-only."""
        read_only = self._read_only.get(name)
        if read_only is None:
            marked = any(getattr(layer, READ_ONLY, False) for layer in (method, inspect.unwrap(method)))
            read_only = self._read_only[name] = marked or name.endswith(".__ray_ready__")
        return read_only

    def note_call(self, name: str) -> bool:
        """Note that a method has run that is not read-only. Say whether it was its first call."""
        self.changed = True
        if name in self._called:
            return False
        self._called.add(name)
        self._state.need_audit()
        return True

    def fail(self, why: str) -> None:
        """Note that a checkpoint has failed."""
        if not self.failure:
            self.failed_at = time.monotonic_ns()
        self.failure = why

    def recover(self) -> None:
        """Note that the cause of `failure` is gone, and make up for the checkpoint."""
        if self.failure:
            self.failure, self.not_before = "", 0.0
            self.ask(ASK)

    def rehearse(self) -> None:
        """Find out whether a checkpoint would fail, without sending one."""
        try:
            self._state.save(self.instance)
        except TypeError as error:
            self.fail(str(error))
        else:
            self.recover()

    def save(self, index: int, keep: list[ObjectRef[Any]]) -> bytes:
        """Return a checkpoint, encoded as the outcome with this index for a Result or a Yield frame.

        The refs that are added to `keep` must live until that frame is queued.
        """
        state, refs = self._state.save(self.instance, index == LAST_INDEX)
        data, buffers = (state, []) if isinstance(state, bytes) else self._join(state)
        if buffers or len(data) > self._worker.inline_limit:
            views = [pickle.PickleBuffer(buffer.raw()) for buffer in buffers]
            stored = _store.put(self._worker, _values.encode((pickle.PickleBuffer(data), views, refs)))
            data, refs = _values.pickled(_Stored(stored))
        keep += refs
        nested = _wire.id_list(ids_in(self._worker, refs)) if refs else _wire.NO_IDS
        return _INLINE.pack(index, _wire.INLINE, _values.PICKLE, len(data)) + data + nested

    def _join(self, parts: object) -> tuple[bytes, list[pickle.PickleBuffer]]:
        """Pickle the parts of a state. The buffers that do not fit into a frame are returned beside the pickle."""
        outside: list[pickle.PickleBuffer] = []
        room = self._worker.inline_limit

        def stays_inline(buffer: pickle.PickleBuffer) -> bool:
            nonlocal room
            room -= buffer.raw().nbytes
            if room < 0:
                outside.append(buffer)
            return room >= 0

        return pickle.dumps(parts, 5, buffer_callback=stays_inline), outside
