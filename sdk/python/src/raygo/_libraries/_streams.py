"""What Data and Serve do with generators beyond iterating over them."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable
from types import GeneratorType
from typing import Any, NamedTuple

from raygo._objects._generators import ObjectRefGenerator
from raygo._objects._refs import ObjectRef
from raygo._protocol import _wire


class ItemStats(NamedTuple):
    """What `yield` returns in a task of Data."""

    object_creation_dur_s: float


def reply_for(generator: object) -> Callable[[float], object] | None:
    """Choose Data's generators. Others may `yield from` a list, which cannot be sent anything."""
    frame = generator.gi_frame if isinstance(generator, GeneratorType) else None
    return ItemStats if frame and frame.f_globals.get("__name__", "").startswith("ray.data.") else None


def peek(generator: ObjectRefGenerator[Any], num_refs: int) -> list[ObjectRef[Any]]:
    """Return the refs of the next items, made or not, without taking them."""
    session, stream = generator._session, generator._stream
    refs: list[ObjectRef[Any]] = []
    with session.lock:
        for index in range(stream.taken, stream.taken + num_refs):
            entry = session.borrow(_wire.object_id(generator._task, index))
            known = stream.items.get(entry.id) if index < stream.produced else stream.failure
            entry.value = entry.value or known
            refs.append(ObjectRef(entry))
    generator._call.read = True  # these refs carry its failure
    return refs


def consume(generator: ObjectRefGenerator[Any], num_refs: int) -> None:
    """Take items that `peek` has returned and that are ready."""
    for _ in range(num_refs):
        # The peer announces an item just before it counts it. `when` tells actions apart by identity.
        generator._session.when(generator._ready, lambda: generator._take())


def on_ready(ref: ObjectRef[Any], callback: Callable[[BaseException | None], object]) -> Callable[[], None]:
    """Call back when an object exists, without fetching it. Return a function that calls this off.

    The callback must not block. It gets None, or the error that has ended the session.
    """
    entry = ref._entry

    def fire() -> None:
        if not entry.session.closing:
            callback(entry.session.error if entry.value is None else None)

    def call_off() -> None:
        with entry.session.lock:
            entry.callbacks = tuple(each for each in entry.callbacks if each is not fire)

    with entry.session.lock:
        if entry.value is None and not entry.session.error:
            entry.callbacks += (fire,)
            if not entry.asked:
                entry.session.ask([entry])
            return call_off
    fire()
    return call_off


async def ready(ref: ObjectRef[Any]) -> ObjectRef[Any]:
    """Wait until an object has a value or a failure, without fetching it. Return its ref."""
    loop, came = asyncio.get_running_loop(), asyncio.Event()

    def wake(_error: object) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(came.set)

    call_off = on_ready(ref, wake)
    try:
        await came.wait()
    finally:
        call_off()
    ref._entry.session.check()
    return ref
