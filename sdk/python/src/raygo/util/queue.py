"""A queue that tasks and actors share. An actor holds its items."""

from __future__ import annotations

import asyncio
import queue
from collections.abc import Iterable, Mapping
from typing import Any

from raygo._calls._api import get, wait
from raygo.actor import ActorClass, kill

__all__ = ["Empty", "Full", "Queue"]


class Empty(queue.Empty):
    """The queue had no item, or not enough, in time."""


class Full(queue.Full):
    """The queue had no room in time."""


class Queue:
    """First in, first out, like `queue.Queue`. It can be an argument or part of any value.

    A `maxsize` of 0 is no limit. `actor_options` are those of the actor, which lives as long as a copy of this does.

    >>> jobs = Queue(maxsize=2)
    >>> jobs.put("a")
    >>> raygo.get(raygo.remote(lambda q: q.get()).remote(jobs))
    'a'
    """

    def __init__(self, maxsize: int = 0, actor_options: Mapping[str, Any] | None = None) -> None:
        self.maxsize = maxsize
        # Calls that wait must never keep out those that would end their wait.
        self.actor: Any = _ITEMS.options(**{"max_concurrency": _UNLIMITED, **(actor_options or {})}).remote(maxsize)

    def qsize(self) -> int:
        """Return the number of items."""
        return int(get(self.actor.qsize.remote()))

    __len__ = size = qsize

    def empty(self) -> bool:
        """Say whether there is no item."""
        return not self.qsize()

    def full(self) -> bool:
        """Say whether `put` would wait."""
        return bool(get(self.actor.full.remote()))

    def put(self, item: Any, block: bool = True, timeout: float | None = None) -> None:
        """Add an item. Raises Full if there is no room after `timeout` seconds, or without `block` at once."""
        get(self.actor.put.remote(item, _patience(block, timeout)))

    async def put_async(self, item: Any, block: bool = True, timeout: float | None = None) -> None:
        """Do what `put` does, without holding up the event loop."""
        await self.actor.put.remote(item, _patience(block, timeout))

    def get(self, block: bool = True, timeout: float | None = None) -> Any:
        """Take the oldest item. Raises Empty if there is none after `timeout` seconds, or without `block` at once."""
        return get(self.actor.get.remote(_patience(block, timeout)))

    async def get_async(self, block: bool = True, timeout: float | None = None) -> Any:
        """Do what `get` does, without holding up the event loop."""
        return await self.actor.get.remote(_patience(block, timeout))

    def put_nowait(self, item: Any) -> None:
        """Add an item, or raise Full."""
        self.put(item, block=False)

    def get_nowait(self) -> Any:
        """Take the oldest item, or raise Empty."""
        return self.get(block=False)

    def put_nowait_batch(self, items: Iterable[Any]) -> None:
        """Add all the items, or add none and raise Full."""
        if not isinstance(items, Iterable):
            raise TypeError(f"put_nowait_batch() takes a list or another iterable, got {items!r}")
        get(self.actor.put_nowait_batch.remote(list(items)))

    def get_nowait_batch(self, num_items: int) -> list[Any]:
        """Take so many items, or take none and raise Empty."""
        if not isinstance(num_items, int):
            raise TypeError(f"get_nowait_batch() takes a whole number, got {num_items!r}")
        if num_items < 0:
            raise ValueError(f"get_nowait_batch() takes a count of 0 or more, got {num_items}")
        return list(get(self.actor.get_nowait_batch.remote(num_items)))

    def shutdown(self, force: bool = False, grace_period_s: float = 5) -> None:
        """End the actor. Unless `force` is set, calls that have begun get `grace_period_s` seconds."""
        if self.actor is not None:
            if force or not wait([self.actor.__ray_terminate__.remote()], timeout=grace_period_s)[0]:
                kill(self.actor)
            self.actor = None


def _patience(block: bool, timeout: float | None) -> float | None:
    if block and timeout is not None and timeout < 0:
        raise ValueError(f"timeout is None or seconds from 0 on, got {timeout}")
    return timeout if block else 0


class _QueueActor:
    def __init__(self, maxsize: int) -> None:
        self.maxsize = maxsize
        self.queue: asyncio.Queue[Any] = asyncio.Queue(maxsize)

    def qsize(self) -> int:
        return self.queue.qsize()

    def empty(self) -> bool:
        return self.queue.empty()

    def full(self) -> bool:
        return self.queue.full()

    async def put(self, item: Any, timeout: float | None = None) -> None:
        if timeout == 0 or not self.queue.full():
            self.put_nowait(item)
            return
        try:
            await asyncio.wait_for(self.queue.put(item), timeout)
        except asyncio.TimeoutError:
            raise Full from None

    async def get(self, timeout: float | None = None) -> Any:
        if timeout == 0 or not self.queue.empty():
            return self.get_nowait()
        try:
            return await asyncio.wait_for(self.queue.get(), timeout)
        except asyncio.TimeoutError:
            raise Empty from None

    def put_nowait(self, item: Any) -> None:
        self.put_nowait_batch([item])

    def get_nowait(self) -> Any:
        return self.get_nowait_batch(1)[0]

    def put_nowait_batch(self, items: list[Any]) -> None:
        if 0 < self.maxsize < self.qsize() + len(items):
            raise Full(f"the queue holds {self.qsize()} of {self.maxsize} items, so {len(items)} more do not fit")
        for item in items:
            self.queue.put_nowait(item)

    def get_nowait_batch(self, num_items: int) -> list[Any]:
        if num_items > self.qsize():
            raise Empty(f"the queue holds {self.qsize()} items, and {num_items} were asked for")
        return [self.queue.get_nowait() for _ in range(num_items)]


_UNLIMITED = 1 << 20
_ITEMS = ActorClass(_QueueActor)
