"""Keeps the checkpoints of Serve's controller in the directory, though one may be larger than a value there.

Such a checkpoint is cut into pieces, and its own key only says where they are. There are two *slots* for pieces. A new
checkpoint goes into the one that is not in use, so one write replaces the old checkpoint. Only the controller writes.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from raygo.experimental import internal_kv

# The bytes that all deployments may have together. They are in two checkpoints, and in a third while one of those is
# replaced. All that has to fit into the user's 32 MiB.
MAX_DEPLOYED = 9 << 20

_PIECE = internal_kv._MAX_VALUE
_NAMESPACE = "raygo-serve-pieces"
_MARK = b"\0in pieces"  # no pickle begins so
_PLACE = struct.Struct(">BB")  # the slot and the number of pieces, after the mark

_client = internal_kv.internal_kv_get_gcs_client()
# The keys that this process knows to have no pieces. Serve has fewer than ten keys.
_whole: set[str] = set()


def put(original: Callable[..., Any], store: Any, key: str, val: bytes) -> Any:
    """Write a checkpoint, and then delete the pieces of the one before."""
    name = store.get_storage_key(key)
    if not isinstance(val, bytes) or len(val) <= _PIECE:
        is_new = original(store, key, val)
        _delete_pieces(name)
        return is_new
    _whole.discard(name)
    earlier = _place(_get_head(store, key))
    slot, starts = 1 - earlier[0] if earlier else 0, range(0, len(val), _PIECE)
    _client.internal_kv_del(f"{name}/{slot}/", True, _NAMESPACE)  # what a write that failed has left
    for number, start in enumerate(starts):
        _client.internal_kv_put(f"{name}/{slot}/{number}", val[start : start + _PIECE], True, _NAMESPACE)
    is_new = original(store, key, _MARK + _PLACE.pack(slot, len(starts)))
    _client.internal_kv_del(f"{name}/{1 - slot}/", True, _NAMESPACE)
    return is_new


def get(original: Callable[..., bytes | None], store: Any, key: str) -> bytes | None:
    """Read a checkpoint."""
    head = original(store, key)
    place = _place(head)
    if place is None:
        return head
    slot, count = place
    names = [f"{store.get_storage_key(key)}/{slot}/{number}" for number in range(count)]
    pieces = _client.internal_kv_multi_get(names, _NAMESPACE)
    return b"".join(pieces[name.encode()] for name in names)


def delete(original: Callable[..., Any], store: Any, key: str) -> Any:
    """Delete a checkpoint with its pieces."""
    count = original(store, key)
    _delete_pieces(store.get_storage_key(key))
    return count


def _get_head(store: Any, key: str) -> bytes | None:
    head: bytes | None = type(store).get.__wrapped__(store, key)
    return head


def _place(head: bytes | None) -> tuple[int, ...] | None:
    return _PLACE.unpack(head[len(_MARK) :]) if head and head.startswith(_MARK) else None


def _delete_pieces(name: str) -> None:
    if name not in _whole:
        _client.internal_kv_del(f"{name}/", True, _NAMESPACE)
        _whole.add(name)


def refuse_too_much(
    original: Callable[..., None], manager: Any, deployments: Mapping[str, Sequence[Mapping[str, Any]]], *args: Any
) -> None:
    """Refuse applications before the controller has them. If it cannot write its checkpoints, it deploys no other."""
    # A deployment that is being deleted is still in a checkpoint, and one that was just accepted is only in the other.
    infos = {
        (id.app_name, id.name): info for id, info in manager._deployment_state_manager.get_deployment_infos().items()
    }
    for app, state in manager._application_states.items():
        infos |= {(app, name): info for name, info in (state.get_checkpoint_data().deployment_infos or {}).items()}
    sizes = {key: _size(info) for key, info in infos.items() if info}
    for app, each in deployments.items():
        for given in each:
            size = len(given["replica_config_proto_bytes"]) + len(given["deployment_config_proto_bytes"])
            sizes[app, given["deployment_name"]] = size
    if sum(sizes.values()) > MAX_DEPLOYED:
        raise ValueError(
            f"the code and the bound arguments of all deployments would have {sum(sizes.values())} bytes, and raygo "
            f"keeps {MAX_DEPLOYED >> 20} MiB: bind the path of large data and load it in the constructor, "
            "or delete an application"
        )
    original(manager, deployments, *args)


def _size(info: Any) -> int:
    return len(info.replica_config.to_proto_bytes()) + len(info.deployment_config.to_proto_bytes())
