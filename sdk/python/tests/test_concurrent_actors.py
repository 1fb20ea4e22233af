"""Actors that run several calls at once: with threads, with asyncio, and in concurrency groups."""

import asyncio
import threading

import pytest
from waiting import DEADLINE, eventually

import raygo
from raygo.exceptions import RayActorError, TaskCancelledError
from raygo.util.queue import Empty, Full, Queue

pytestmark = pytest.mark.usefixtures("session")


@raygo.remote(concurrency_groups={"side": 1})
class Gate:
    def __init__(self):
        self.loop = asyncio.get_running_loop()
        self.open = asyncio.Event()
        self.waiting = 0

    async def wait(self):
        self.waiting += 1
        try:
            await self.open.wait()
        finally:
            self.waiting -= 1
        return raygo.get_runtime_context().get_task_id()

    @raygo.method(concurrency_group="side")
    def count(self):
        return self.waiting

    @raygo.method(concurrency_group="side")
    def release(self):
        self.loop.call_soon_threadsafe(self.open.set)

    async def each(self, n):
        for i in range(n):
            yield await raygo.put(i)

    async def leave(self):
        self.open.set()
        raygo.actor.exit_actor()


def test_threads_run_calls_side_by_side_and_each_knows_its_own():
    @raygo.remote(max_concurrency=3)
    class Meeting:
        def __init__(self):
            self.barrier = threading.Barrier(3, timeout=DEADLINE)

        def join(self):
            self.barrier.wait()
            return raygo.get_runtime_context().get_task_id(), threading.get_ident()

    meeting = Meeting.remote()
    refs = [meeting.join.remote() for _ in range(9)]
    ids, threads = zip(*raygo.get(refs), strict=True)
    assert list(ids) == [ref.task_id().hex() for ref in refs] and len(set(threads)) == 3
    with pytest.raises(ValueError, match="in order"):
        Meeting.options(allow_out_of_order_execution=False).remote()


def test_an_async_actor_keeps_to_its_limit_while_another_group_answers():
    gate = Gate.options(max_concurrency=5).remote()
    refs = [gate.wait.remote() for _ in range(20)]
    eventually(lambda: raygo.get(gate.count.remote()) >= 5)
    assert raygo.get(gate.count.remote()) == 5
    gate.release.remote()
    assert raygo.get(refs) == [ref.task_id().hex() for ref in refs]
    paced = gate.each.options(_generator_backpressure_num_objects=1)
    assert [raygo.get(ref) for ref in paced.remote(5)] == raygo.get(gate.each.options(num_returns=5).remote(5))


def test_an_async_call_is_cancelled_and_an_exit_lets_the_others_finish():
    gate = Gate.remote()
    cancelled, other = gate.wait.remote(), gate.wait.remote()
    eventually(lambda: raygo.get(gate.count.remote()) == 2)
    raygo.cancel(cancelled)
    with pytest.raises(TaskCancelledError):
        raygo.get(cancelled)
    eventually(lambda: raygo.get(gate.count.remote()) == 1)
    with pytest.raises(RayActorError, match="exit_actor"):
        raygo.get(gate.leave.remote())
    assert raygo.get(other) == other.task_id().hex()


def test_a_queue_holds_back_its_producer_and_its_consumer():
    queue = Queue(maxsize=2)
    with pytest.raises(Empty):
        queue.get(timeout=0.01)
    producer = raygo.remote(lambda queue: [queue.put(n) for n in range(5)]).remote(queue)
    eventually(queue.full)
    with pytest.raises(Full):
        queue.put_nowait(9)
    assert [queue.get() for _ in range(3)] == [0, 1, 2]
    raygo.get(producer)
    assert queue.get_nowait_batch(2) == [3, 4] and queue.empty()
    queue.shutdown()
