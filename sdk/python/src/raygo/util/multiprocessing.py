"""Pool as programs written for Ray expect it. New programs should use raygo.Pool."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from multiprocessing import JoinableQueue, TimeoutError
from typing import Any

import raygo
from raygo._pools import _pool

__all__ = ["JoinableQueue", "Pool", "PoolTaskError", "TimeoutError"]


class PoolTaskError(Exception):
    """What imap yields for an item that raised underlying."""

    def __init__(self, underlying: BaseException) -> None:
        super().__init__(underlying)
        self.underlying = underlying


class Pool(_pool.Pool):
    """A raygo.Pool that behaves like Ray's.

    Its processes are started before it returns, map assigns chunks to them in turn, and imap yields
    a PoolTaskError where an item raised. ray_address is the address for init, and ray_remote_args
    are options of raygo.remote.
    """

    def __init__(
        self,
        processes: int | None = None,
        initializer: Callable[..., object] | None = None,
        initargs: Iterable[Any] | None = None,
        maxtasksperchild: int | None = None,
        context: object = None,
        ray_address: str | None = None,
        ray_remote_args: Mapping[str, Any] | None = None,
    ) -> None:
        if ray_address and not raygo.is_initialized():
            raygo.init(ray_address)
        if initializer is None:
            initializer, initargs = _pool.start, ()
        super().__init__(processes, initializer, initargs or (), maxtasksperchild, **(ray_remote_args or {}))

    def _lane(self, chunk: int) -> int:
        return chunk % self._processes

    def _failed_item(self, error: BaseException) -> PoolTaskError:
        return PoolTaskError(error)
