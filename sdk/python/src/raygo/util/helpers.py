"""Results as they come, and other small helpers."""

from __future__ import annotations

import functools
import itertools
import os
import time
from collections.abc import Iterable, Iterator
from typing import Any, TypeVar

import raygo
from raygo._calls import _cluster
from raygo._objects import _session

T = TypeVar("T")


def as_completed(
    refs: Iterable[raygo.ObjectRef[Any]], *, chunk_size: int = 10, yield_obj_refs: bool = False, **kwargs: Any
) -> Iterator[Any]:
    """Yields the values of refs as their tasks end, or with yield_obj_refs the refs.

    It waits for chunk_size of them at a time. Other keywords go to raygo.wait.
    """
    return _completed(iter(refs), None, chunk_size, yield_obj_refs, kwargs)


def map_unordered(
    fn: Any,
    items: Iterable[Any],
    *,
    backpressure_size: int | None = 100,
    chunk_size: int = 10,
    yield_obj_refs: bool = False,
    **kwargs: Any,
) -> Iterator[Any]:
    """Calls the remote function fn on each item, and yields as as_completed does.

    At most backpressure_size calls are in flight (None: all), so items may be endless.
    """
    if backpressure_size is not None and backpressure_size < 1:
        raise ValueError(f"backpressure_size is {backpressure_size}: it must be at least 1, or None")
    return _completed(map(fn.remote, items), backpressure_size, chunk_size, yield_obj_refs, kwargs)


def _completed(
    refs: Iterator[Any], window: int | None, chunk_size: int, yield_refs: bool, options: dict[str, Any]
) -> Iterator[Any]:
    if chunk_size < 1:
        raise ValueError(f"chunk_size is {chunk_size}: it must be at least 1")
    if "num_returns" in options:
        raise ValueError("chunk_size takes the place of num_returns")
    pending = list(itertools.islice(refs, window))
    while pending:
        ready, pending = raygo.wait(pending, num_returns=min(chunk_size, len(pending)), **options)
        pending.extend(itertools.islice(refs, len(ready)))
        yield from ready if yield_refs else map(raygo.get, ready)


def progress(refs: Iterable[raygo.ObjectRef[T]], **bar: Any) -> list[T]:
    """raygo.get with a progress bar, in a terminal or a notebook. Keywords go to tqdm."""
    from tqdm.auto import tqdm

    refs = list(refs)
    pending = list(dict.fromkeys(refs))
    values: dict[raygo.ObjectRef[T], T] = {}
    with tqdm(**{"total": len(pending), "unit": "task", **bar}) as shown:
        while pending:
            ready, pending = raygo.wait(pending, num_returns=len(pending), timeout=0.1)
            values.update(zip(ready, raygo.get(ready), strict=True))
            shown.update(len(ready))
    return [values[ref] for ref in refs]


def get_node_ip_address(address: str | None = None) -> str:
    """The IP address of this process's peer, as raygo.nodes gives it; without a job, that of the machine's name."""
    session = _session.active()
    return _address_of(session.peer, int(time.monotonic())) if session else _cluster.machine_address()


@functools.lru_cache(1)  # Modin asks in every task, and the answer may change when another machine joins
def _address_of(peer: str, second: int) -> str:
    return _cluster.host_of(_cluster.own_row())


def get_node_instance_id() -> str:
    """The value of $RAY_CLOUD_INSTANCE_ID."""
    return os.environ.get("RAY_CLOUD_INSTANCE_ID", "")
