"""Actors that run several calls at once: with threads, with asyncio, and in concurrency groups."""

import asyncio
import os
import signal
import threading

import pytest
from waiting import DEADLINE, eventually

import raygo
from raygo.exceptions import ActorDiedError, RayActorError, RayTaskError, TaskCancelledError
from raygo.util.actor_group import ActorGroup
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
    with pytest.raises(ValueError, match="keep no order"):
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
    with pytest.raises(TaskCancelledError) as raised:
        raygo.get(cancelled)
    assert isinstance(raised.value, RayTaskError)
    eventually(lambda: raygo.get(gate.count.remote()) == 1)
    with pytest.raises(RayActorError, match="exit_actor"):
        raygo.get(gate.leave.remote())
    assert raygo.get(other) == other.task_id().hex()


def set_patience(actor, coroutines):
    """Have an actor that ends wait so many seconds for its coroutines, and an hour for all else."""

    def change(_):
        from raygo._worker import _actor

        _actor._ASYNC_EXIT, _actor._SHUTDOWN = coroutines, 3600

    raygo.get(actor.__ray_call__.remote(change))


def test_an_endless_coroutine_does_not_keep_an_actor_that_has_ended_itself():
    gate = Gate.remote()
    set_patience(gate, 0.05)
    endless = gate.wait.remote()
    eventually(lambda: raygo.get(gate.count.remote()) == 1)
    gate.__ray_terminate__.remote()
    with pytest.raises(ActorDiedError, match="exit_actor"):
        raygo.get(endless, timeout=DEADLINE)


def test_calls_that_delay_an_exit_do_not_delay_the_errors_of_others():
    gate = Gate.remote()
    set_patience(gate, 3600)
    running = gate.wait.remote()
    eventually(lambda: raygo.get(gate.count.remote()) == 1)
    for method in (gate.__ray_terminate__, gate.count):
        with pytest.raises(ActorDiedError, match="once its running calls finish: exit_actor") as raised:
            raygo.get(method.remote())
        assert raised.value.actor_id == gate._actor_id.hex()
    assert not raygo.wait([running], timeout=0)[0]
    raygo.kill(gate)


def test_a_cancel_reaches_the_calls_that_came_after_it_but_not_those_that_clean_up(tmp_path):
    @raygo.remote
    class Parent:
        async def run(self, gate):
            (tmp_path / "begun").touch()
            eventually((tmp_path / "cancelled").exists)
            self.child = gate.wait.remote()
            try:
                await asyncio.Event().wait()
            finally:
                self.cleanup = gate.wait.remote()

    gate, parent = Gate.remote(), Parent.remote()
    raygo.get(gate.count.remote())  # its start could outlast the owner's patience with the cancelled call
    ref = parent.run.remote(gate)
    eventually((tmp_path / "begun").exists)
    raygo.cancel(ref)
    raygo.get(gate.count.remote())  # the owner has seen the cancel
    (tmp_path / "cancelled").touch()
    raygo.wait([ref])
    child, cleanup = raygo.get(parent.__ray_call__.remote(lambda self: (self.child, self.cleanup)))
    with pytest.raises(TaskCancelledError):
        raygo.get(child)
    gate.release.remote()
    assert raygo.get(cleanup) == cleanup.task_id().hex()


def test_a_sigterm_lets_running_calls_finish_and_counts_as_a_crash():
    def terminate(self):
        os.kill(os.getpid(), signal.SIGTERM)
        self.open.set()
        return os.getpid()

    gate = Gate.options(max_restarts=1, max_task_retries=1).remote()
    running = gate.wait.options(max_task_retries=0).remote()
    eventually(lambda: raygo.get(gate.count.remote()) == 1)
    pid = raygo.get(gate.__ray_call__.remote(terminate))
    assert raygo.get(running) == running.task_id().hex()
    assert raygo.get(gate.__ray_call__.remote(lambda _: os.getpid())) != pid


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


def test_a_group_calls_all_its_members_until_it_is_shut_down():
    class Member:
        def get_actor_metadata(self):
            return os.getpid()

    with pytest.warns(DeprecationWarning, match="ActorPool"):
        group = ActorGroup(Member, num_actors=2, num_cpus_per_actor=0)
    assert raygo.get(group.get_actor_metadata.remote()) == group.actor_metadata
    assert len(set(group.actor_metadata)) == len(group) == 2
    first = group[0].actor
    group.shutdown()
    with pytest.raises(ActorDiedError):
        raygo.get(first.get_actor_metadata.remote())
    with pytest.raises(RuntimeError, match="shut down"):
        group.get_actor_metadata.remote()
