"""Keeps the checkpoints of Serve's controller in the directory, though one may be larger than a value there.

Such a checkpoint is cut into pieces, and its own key only says where they are. There are two *slots* for pieces. A new
checkpoint goes into the one that is not in use, so one write replaces the old checkpoint. Only the controller writes.

A checkpoint that is too large for the directory, as with a bound model, is the state of a detached actor: its *shelf*.
"""

from __future__ import annotations

import contextlib
import logging
import struct
from collections.abc import Callable
from typing import Any

import raygo
from raygo.experimental import internal_kv

# The largest checkpoint in the directory. The deployments are in two checkpoints, and in a third while one of those is
# replaced. All that has to fit into the user's 32 MiB.
_MAX_IN_PIECES = 9 << 20

_PIECE = internal_kv._MAX_VALUE
_NAMESPACE = "raygo-serve-pieces"
_MARK = b"\0in pieces"  # no pickle begins so
_ON_SHELF = b"\0on a shelf"
_PLACE = struct.Struct(">BB")  # the slot and the number of pieces, after the mark

_client = internal_kv.internal_kv_get_gcs_client()
# The keys that this process knows to have no pieces and no shelf. Serve has fewer than ten keys.
_whole: set[str] = set()


class ServeCheckpoint:
    """A shelf. Its own checkpoints make it outlive its process and its peer."""

    def __init__(self) -> None:
        self._value: bytes | None = None

    def write(self, value: bytes) -> None:
        """Replace the checkpoint."""
        self._value = value

    def read(self) -> bytes | None:
        """Return the checkpoint, or None if this shelf is new."""
        return self._value


def _shelf(name: str) -> Any:
    actor: Any = raygo.remote(ServeCheckpoint)
    lasting = actor.options(lifetime="detached", checkpoint=True, max_restarts=-1, max_task_retries=-1, num_cpus=0)
    return lasting.options(name=name, namespace=_NAMESPACE, get_if_exists=True).remote()


def _end_shelf(name: str) -> None:
    with contextlib.suppress(ValueError):  # there is none
        raygo.kill(raygo.get_actor(name, _NAMESPACE))


def put(original: Callable[..., Any], store: Any, key: str, val: bytes) -> Any:
    """Write a checkpoint, and then delete what is left of the one before."""
    name = store.get_storage_key(key)
    if not isinstance(val, bytes) or len(val) <= _PIECE:
        is_new = original(store, key, val)
        _delete_rest(name)
        return is_new
    _whole.discard(name)
    if len(val) > _MAX_IN_PIECES:
        _shelf(name).write.remote(val).future().result()
        is_new = original(store, key, _ON_SHELF)
        _client.internal_kv_del(f"{name}/", True, _NAMESPACE)
        return is_new
    earlier = _place(_get_head(store, key))
    slot, starts = 1 - earlier[0] if earlier else 0, range(0, len(val), _PIECE)
    _client.internal_kv_del(f"{name}/{slot}/", True, _NAMESPACE)  # what a write that failed has left
    for number, start in enumerate(starts):
        _client.internal_kv_put(f"{name}/{slot}/{number}", val[start : start + _PIECE], True, _NAMESPACE)
    is_new = original(store, key, _MARK + _PLACE.pack(slot, len(starts)))
    _client.internal_kv_del(f"{name}/{1 - slot}/", True, _NAMESPACE)
    _end_shelf(name)
    return is_new


def get(original: Callable[..., bytes | None], store: Any, key: str) -> bytes | None:
    """Read a checkpoint."""
    head = original(store, key)
    if head == _ON_SHELF:
        value: bytes | None = _shelf(store.get_storage_key(key)).read.remote().future().result()
        if value is None:
            logging.getLogger("ray.serve").warning("The actor that kept %s was ended: deploy again.", key)
        return value
    place = _place(head)
    if place is None:
        return head
    slot, count = place
    names = [f"{store.get_storage_key(key)}/{slot}/{number}" for number in range(count)]
    pieces = _client.internal_kv_multi_get(names, _NAMESPACE)
    return b"".join(pieces[name.encode()] for name in names)


def delete(original: Callable[..., Any], store: Any, key: str) -> Any:
    """Delete a checkpoint with its pieces or its shelf."""
    count = original(store, key)
    _delete_rest(store.get_storage_key(key))
    return count


def _get_head(store: Any, key: str) -> bytes | None:
    head: bytes | None = type(store).get.__wrapped__(store, key)
    return head


def _place(head: bytes | None) -> tuple[int, ...] | None:
    return _PLACE.unpack(head[len(_MARK) :]) if head and head.startswith(_MARK) else None


def _delete_rest(name: str) -> None:
    if name not in _whole:
        _client.internal_kv_del(f"{name}/", True, _NAMESPACE)
        _end_shelf(name)
        _whole.add(name)
