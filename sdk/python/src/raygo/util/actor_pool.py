"""Spreads values over a fixed set of actors."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any, TypeVar

from raygo._calls import _actors
from raygo._calls._api import get, wait
from raygo._objects._refs import ObjectRef
from raygo._protocol import _failures
from raygo.actor import ActorHandle
from raygo.runtime_context import get_runtime_context

V = TypeVar("V")

_NONE_LEFT = "every result was taken: has_next() says whether one is left"


class ActorPool:
    """Gives each value to an actor that is idle, or queues the value until an actor becomes idle.

    An actor leaves the pool when a call fails by its death. The last one stays until another is pushed, so that the
    remaining values fail with the cause.
    """

    # The actor that died last, or None. If it is still in the pool, `push` removes it.
    _dead: Any = None

    def __init__(self, actors: Iterable[Any]) -> None:
        # Libraries derive from this class and use these attributes, so they have Ray's names and types.
        self._idle_actors = list(actors)
        self._future_to_actor: dict[Any, tuple[int, Any]] = {}  # with the number of the call; several refs are a tuple
        self._index_to_future: dict[int, Any] = {}
        self._next_task_index = 0
        self._next_return_index = 0
        self._pending_submits: list[tuple[Callable[[Any, Any], Any], Any]] = []

    def map(self, fn: Callable[[Any, V], Any], values: Iterable[V]) -> Iterator[Any]:
        """Submit all values now, and yield their results in that order. Results of earlier calls are dropped."""
        return self._map(fn, values, self.get_next)

    def map_unordered(self, fn: Callable[[Any, V], Any], values: Iterable[V]) -> Iterator[Any]:
        """Do what `map` does, but yield each result as soon as it is ready."""
        return self._map(fn, values, self.get_next_unordered)

    def _map(self, fn: Callable[[Any, V], Any], values: Iterable[V], take: Callable[[], Any]) -> Iterator[Any]:
        def results() -> Iterator[Any]:
            while self.has_next():
                yield take()

        while self.has_next():
            self._retire(next(iter(self._future_to_actor)))
        for value in values:
            self.submit(fn, value)
        return results()

    def submit(self, fn: Callable[[Any, V], Any], value: V) -> None:
        """Call `fn(actor, value)` when an actor is idle. It returns the ref of a call, whose end frees that actor."""
        if not self._idle_actors:
            self._pending_submits.append((fn, value))
            return
        future = fn(self._idle_actors[-1], value)
        key = tuple(future) if isinstance(future, list) else future
        self._future_to_actor[key] = self._next_task_index, self._idle_actors.pop()
        self._index_to_future[self._next_task_index] = future
        self._next_task_index += 1

    def has_next(self) -> bool:
        """Return whether a result is still to be taken."""
        return bool(self._future_to_actor)

    def get_next(self, timeout: float | None = None, ignore_if_timedout: bool = False) -> Any:
        """Return the result of the earliest call that is left.

        Raises StopIteration if there is none, and TimeoutError after `timeout` seconds. With `ignore_if_timedout`,
        the call is then given up.
        """
        if not self.has_next():
            raise StopIteration(_NONE_LEFT)
        if self._next_return_index not in self._index_to_future:
            raise ValueError("get_next_unordered() has taken results out of order: take the rest with it too")
        future = self._index_to_future[self._next_return_index]
        key = tuple(future) if isinstance(future, list) else future
        return self._take([key], timeout, ignore_if_timedout)

    def get_next_unordered(self, timeout: float | None = None, ignore_if_timedout: bool = False) -> Any:
        """Return any result that is ready. Otherwise this is like `get_next`."""
        if not self.has_next():
            raise StopIteration(_NONE_LEFT)
        return self._take(list(self._future_to_actor), timeout, ignore_if_timedout)

    def _take(self, keys: list[Any], timeout: float | None, give_up: bool) -> Any:
        by_ref = {key[0] if isinstance(key, tuple) else key: key for key in keys}
        ready, _ = wait(list(by_ref), timeout=timeout)
        if ready:
            return get(self._retire(by_ref[ready[0]]))
        if give_up:
            raise TimeoutError(f"no result came within {timeout} s, so the pool has abandoned {self._retire(keys[0])}")
        raise TimeoutError(f"no result came within {timeout} s; the calls keep running")

    def _retire(self, key: Any) -> Any:
        """Forget a call and free its actor. Return what stands for its result."""
        index, actor = self._future_to_actor.pop(key)
        future = self._index_to_future.pop(index)
        self._next_return_index = max(self._next_return_index, index + 1)
        if _has_died(actor, key[0] if isinstance(key, tuple) else key):
            self._dead = actor
            if self._idle_actors or self._future_to_actor:
                return future
        self._return_actor(actor)
        return future

    def _return_actor(self, actor: Any) -> None:
        self._idle_actors.append(actor)
        if self._pending_submits:
            self.submit(*self._pending_submits.pop(0))

    def has_free(self) -> bool:
        """Return whether an actor is idle."""
        return bool(self._idle_actors) and not self._pending_submits

    def pop_idle(self) -> Any:
        """Take an idle actor out of the pool. Return None if there is none."""
        return self._idle_actors.pop() if self.has_free() else None

    def push(self, actor: Any) -> None:
        """Add an actor. Raises ValueError if the pool has it already."""
        if actor in self._idle_actors or any(actor == busy for _, busy in self._future_to_actor.values()):
            raise ValueError(f"the pool has {actor} already")
        if self._dead in self._idle_actors:
            self._idle_actors.remove(self._dead)
        self._return_actor(actor)


def _has_died(actor: Any, result: object) -> bool:
    """Say whether a call has failed by the death of its own actor, and not of one that made an argument."""
    dead = _failures.dead_actor(result._entry.value) if isinstance(result, ObjectRef) else None
    return dead is not None and isinstance(actor, ActorHandle) and dead == actor._actor_id.hex()


def list_named_actors(all_namespaces: bool = False) -> list[Any]:
    """Return the names of the living actors in the job's namespace, or {"name": ..., "namespace": ...} for all."""
    names = _actors.names()
    if all_namespaces:
        return [{"name": name, "namespace": namespace} for namespace, name in names]
    own = get_runtime_context().namespace
    return [name for namespace, name in names if namespace == own]
