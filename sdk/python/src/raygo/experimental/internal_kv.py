"""Small values that all jobs of one user share, and that outlive them. The name registry stores them.

A key, a namespace or a value may be `str` or `bytes`, and comes back as `bytes`.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from raygo._objects import _session

_OP, _NAMESPACE, _KEY, _VALUE = 1, 2, 3, 4  # fields of ipc.KeyRequest
_COUNT, _FOUND, _KEYS = 1, 2, 3  # fields of ipc.KeyAnswer
_REQUEST = 40  # a field of ipc.Query
_MAX_VALUE = 4 << 20
_ANY_BYTES = "latin-1"  # The directory's keys are text, and this makes a character of each byte.


def _as_bytes(what: str, given: str | bytes) -> bytes:
    if isinstance(given, str):
        return given.encode()
    if isinstance(given, (bytes, bytearray, memoryview)):
        return bytes(given)
    raise TypeError(f"a {what} must be str or bytes, not {type(given).__name__}")


def _ask(
    op: str,
    key: str | bytes,
    namespace: str | bytes | None,
    timeout: float | None,
    value: str | bytes = b"",
    session: _session.Session | None = None,
) -> dict[int, Any]:
    data = _as_bytes("value", value)
    if len(data) > _MAX_VALUE:
        raise ValueError(
            f"the value of key {key!r} has {len(data)} bytes, and the limit is {_MAX_VALUE >> 20} MiB: keep "
            "larger data in an object or a file"
        )
    request = {
        _OP: op,
        _NAMESPACE: _as_bytes("namespace", namespace or b"").decode(_ANY_BYTES),
        _KEY: _as_bytes("key", key).decode(_ANY_BYTES),
        _VALUE: data,
    }
    session = session or _session.current()
    answer: dict[int, Any] = session.query("keys", timeout=timeout, fields={_REQUEST: request})
    return answer


class _Client:
    """The methods for keys that libraries call on Ray's `GcsClient`."""

    def internal_kv_get(
        self, key: str | bytes, namespace: str | bytes | None = None, timeout: float | None = None
    ) -> bytes | None:
        """Return the value of a key, or None."""
        answer = _ask("get", key, namespace, timeout)
        return bytes(answer.get(_FOUND, b"")) if answer[_COUNT] else None

    def internal_kv_multi_get(
        self, keys: Iterable[str | bytes], namespace: str | bytes | None = None, timeout: float | None = None
    ) -> dict[bytes, bytes]:
        """Return those of the keys that have a value, with their values."""
        found = {_as_bytes("key", key): self.internal_kv_get(key, namespace, timeout) for key in keys}
        return {key: value for key, value in found.items() if value is not None}

    def internal_kv_put(
        self,
        key: str | bytes,
        value: str | bytes,
        overwrite: bool = False,
        namespace: str | bytes | None = None,
        timeout: float | None = None,
    ) -> int:
        """Return 1 if the key is new, and 0 if it had a value."""
        return 1 - int(_ask("put" if overwrite else "add", key, namespace, timeout, value)[_COUNT])

    def internal_kv_del(
        self, key: str | bytes, del_by_prefix: bool, namespace: str | bytes | None = None, timeout: float | None = None
    ) -> int:
        """Return how many keys were deleted."""
        return int(_ask("delete-prefix" if del_by_prefix else "delete", key, namespace, timeout)[_COUNT])

    def internal_kv_exists(
        self, key: str | bytes, namespace: str | bytes | None = None, timeout: float | None = None
    ) -> bool:
        """Return whether a key has a value."""
        return bool(_ask("has", key, namespace, timeout)[_COUNT])

    def internal_kv_keys(
        self, prefix: str | bytes, namespace: str | bytes | None = None, timeout: float | None = None
    ) -> list[bytes]:
        """Return the keys that begin with a prefix, in order."""
        return [key.encode(_ANY_BYTES) for key in _ask("list", prefix, namespace, timeout).get(_KEYS, ())]


_client = _Client()


def internal_kv_get_gcs_client() -> _Client:
    """Return an object that has the functions of this module as methods."""
    return _client


def _internal_kv_initialized() -> bool:
    """Return whether this process has a job, so that using a key does not start one."""
    return _session.active() is not None


def _internal_kv_get(key: str | bytes, *, namespace: str | bytes | None = None) -> bytes | None:
    """Return the value of a key, or None."""
    return _client.internal_kv_get(key, namespace)


def _internal_kv_exists(key: str | bytes, *, namespace: str | bytes | None = None) -> bool:
    """Return whether a key has a value."""
    return _client.internal_kv_exists(key, namespace)


def _internal_kv_put(
    key: str | bytes, value: str | bytes, overwrite: bool = True, *, namespace: str | bytes | None = None
) -> bool:
    """Set a key, and return whether it already existed. Without `overwrite`, an existing value is kept."""
    return not _client.internal_kv_put(key, value, overwrite, namespace)


def _internal_kv_del(key: str | bytes, *, del_by_prefix: bool = False, namespace: str | bytes | None = None) -> int:
    """Delete a key, or all that begin with it, and return how many there were."""
    return _client.internal_kv_del(key, del_by_prefix, namespace)


def _internal_kv_list(prefix: str | bytes, *, namespace: str | bytes | None = None) -> list[bytes]:
    """Return the keys that begin with a prefix, in order."""
    return _client.internal_kv_keys(prefix, namespace)
