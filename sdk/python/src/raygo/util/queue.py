"""A queue that tasks and actors share. An actor holds its items."""

from __future__ import annotations

import asyncio
import contextlib
import math
import queue
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from raygo._calls._api import get, wait
from raygo.actor import ActorClass, kill
from raygo.exceptions import RayError

__all__ = ["Empty", "Full", "Queue"]

_NO_SHOW = 0.25  # seconds after which a caller that was told to ask again may have gone
_LONGEST = 10.0  # seconds that one call waits, so those of callers that have gone do not pile up


class Empty(queue.Empty):
    """The queue had no item, or not enough, in time."""


class Full(queue.Full):
    """The queue had no room in time."""


class Queue:
    """First in, first out, like `queue.Queue`. It can be an argument or part of any value.

    A `maxsize` of 0 is no limit. `actor_options` are those of the actor, which lives as long as a copy of this does.

    No item goes to a consumer that has died or was cancelled while it waited.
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
        """Return whether there is no item."""
        return not self.qsize()

    def full(self) -> bool:
        """Return whether `put` would wait."""
        return bool(get(self.actor.full.remote()))

    def put(self, item: Any, block: bool = True, timeout: float | None = None) -> None:
        """Add an item. Raises Full if the queue is still full after `timeout` seconds, or without `block` at once."""
        for max_wait in _tries(block, timeout):
            if get(self.actor.offer.remote(item, max_wait)):
                return
        raise Full

    async def put_async(self, item: Any, block: bool = True, timeout: float | None = None) -> None:
        """Like `put`, without blocking the event loop."""
        for max_wait in _tries(block, timeout):
            if await self.actor.offer.remote(item, max_wait):
                return
        raise Full

    def get(self, block: bool = True, timeout: float | None = None) -> Any:
        """Take the oldest item. Raises Empty if there is none after `timeout` seconds, or without `block` at once."""
        for max_wait in _tries(block, timeout):
            with self._taking(max_wait) as answer:
                taken = get(answer)
            if taken:
                return taken[0]
        raise Empty

    async def get_async(self, block: bool = True, timeout: float | None = None) -> Any:
        """Like `get`, without blocking the event loop."""
        for max_wait in _tries(block, timeout):
            with self._taking(max_wait) as answer:
                taken = await answer
            if taken:
                return taken[0]
        raise Empty

    @contextlib.contextmanager
    def _taking(self, max_wait: float) -> Iterator[Any]:
        """Ask for an item, and give it back if the wait for the answer is interrupted."""
        answer = self.actor.take.remote(max_wait)
        try:
            yield answer
        except (asyncio.CancelledError, KeyboardInterrupt):
            with contextlib.suppress(RayError):  # the job is over
                self.actor.give_back.options(num_returns=0).remote(answer)
            raise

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
        """Take `num_items` items, or take none and raise Empty."""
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


def _tries(block: bool, timeout: float | None) -> Iterator[float]:
    """Yield how long each call may wait. The last one does not."""
    if block and timeout is not None and timeout < 0:
        raise ValueError(f"timeout must be None or a non-negative number of seconds, got {timeout}")
    deadline = time.monotonic() + (math.inf if timeout is None else timeout)
    while block and time.monotonic() < deadline:
        yield min(deadline - time.monotonic(), _LONGEST)
    yield 0


class _Line:
    """The calls that wait for a condition, the oldest first."""

    def __init__(self, condition: Callable[[], bool]) -> None:
        self._condition = condition
        self._waiting: dict[asyncio.Future[None], None] = {}
        self._timer: asyncio.TimerHandle | None = None

    async def wait(self, seconds: float) -> None:
        if seconds <= 0:
            return
        turn = asyncio.get_running_loop().create_future()
        self._waiting[turn] = None
        try:
            await asyncio.wait([turn], timeout=seconds)
        finally:
            self._waiting.pop(turn, None)

    def wake_next(self) -> None:
        """End the oldest wait. If its caller does not come back, the others get their chance."""
        if self._waiting:
            turn = next(iter(self._waiting))
            del self._waiting[turn]
            turn.set_result(None)
            self._timer = self._timer or turn.get_loop().call_later(_NO_SHOW, self._wake_all)

    def _wake_all(self) -> None:
        while self._waiting and self._condition():
            self.wake_next()
        self._timer = None


class _Items(asyncio.Queue[Any]):
    """A queue that tells the calls that wait of each change."""

    _queue: deque[Any]
    _maxsize: int

    def __init__(self, maxsize: int) -> None:
        super().__init__(maxsize)
        self.takers = _Line(lambda: not self.empty())
        self.givers = _Line(lambda: not self.full())

    def _put(self, item: Any) -> None:
        super()._put(item)
        self.takers.wake_next()

    def _get(self) -> Any:
        self.givers.wake_next()
        return super()._get()

    def put_first(self, item: Any) -> None:
        """Undo a get, even if its room was filled meanwhile."""
        limit, self._maxsize = self._maxsize, 0
        self.put_nowait(item)
        self._maxsize = limit
        self._queue.rotate()


class _QueueActor:
    def __init__(self, maxsize: int) -> None:
        self.maxsize = maxsize
        self.queue = _Items(maxsize)

    def qsize(self) -> int:
        return self.queue.qsize()

    def empty(self) -> bool:
        return self.queue.empty()

    def full(self) -> bool:
        return self.queue.full()

    async def offer(self, item: Any, max_wait: float) -> bool:
        """Add the item if there is room. If not, wait up to `max_wait` seconds for room, and return False."""
        if self.queue.full():
            await self.queue.givers.wait(max_wait)
            return False
        self.queue.put_nowait(item)
        return True

    async def take(self, max_wait: float) -> list[Any]:
        """Return a list of the oldest item. If there is none, wait up to `max_wait` seconds for one, and return []."""
        if self.queue.empty():
            await self.queue.takers.wait(max_wait)
            return []
        return [self.queue.get_nowait()]

    def give_back(self, taken: list[Any]) -> None:
        for item in taken:
            self.queue.put_first(item)

    # Programs call the next two on `Queue.actor`, to get a ref.

    async def put(self, item: Any, timeout: float | None = None) -> None:
        if timeout == 0 or not self.queue.full():
            self.put_nowait(item)
            return
        try:
            await asyncio.wait_for(self.queue.put(item), timeout)
        except TimeoutError:
            raise Full from None

    async def get(self, timeout: float | None = None) -> Any:
        if timeout == 0 or not self.queue.empty():
            return self.get_nowait()
        try:
            return await asyncio.wait_for(self.queue.get(), timeout)
        except TimeoutError:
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
