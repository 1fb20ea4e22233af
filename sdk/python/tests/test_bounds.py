"""A bound never becomes a deadlock or a loss."""

import asyncio
import os

import numpy
import pytest

import raygo
from raygo.util.queue import Queue


def test_an_actor_may_wait_for_the_caller_that_fills_its_mailbox(session):
    @raygo.remote
    class Gate:
        def __init__(self):
            self.opened = asyncio.Event()

        async def enter(self, item):
            await self.opened.wait()
            return len(item)

        async def open(self):
            self.opened.set()

    gate = Gate.remote()
    refs = [gate.enter.remote(os.urandom(90_000)) for _ in range(500)]
    gate.open.remote()
    assert raygo.get(refs) == [90_000] * 500


def test_actors_keep_more_arrays_than_the_store_holds(no_session):
    @raygo.remote
    class Shelf:
        items = ()

        def add(self, item):
            self.items += (item,)

        def item(self, index):
            return self.items[index]

    raygo.init("local", num_cpus=1, object_store_memory=80 << 20)
    queue, shelf = Queue(), Shelf.remote()
    for i in range(24):
        array = numpy.full(1 << 19, float(i))  # 4 MiB
        queue.put(array)
        raygo.get(shelf.add.remote(raygo.put(array)))
    assert [queue.get()[0] for _ in range(24)] == list(range(24))
    assert [raygo.get(shelf.item.remote(i))[0] for i in range(24)] == list(range(24))


@pytest.mark.long
def test_a_result_with_more_refs_than_a_frame_holds_fails_only_its_call(session):
    @raygo.remote
    class Maker:
        def make(self, count):
            ref = raygo.put(0)
            return [raygo.ObjectRef(ref.binary()) for _ in range(count)]

    maker = Maker.remote()
    with pytest.raises(ValueError, match="too many for one message"):
        raygo.get(maker.make.remote(710_000))
    assert raygo.get(raygo.get(maker.make.remote(1))) == [0]
