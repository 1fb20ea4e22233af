"""No work goes to somebody who has gone, and a wait that cannot end is not silent."""

import asyncio
import io
import os
import sys
import threading

import pytest
from peers import run, write
from waiting import DEADLINE, eventually

import raygo
from raygo._objects import _stalls
from raygo.util import ActorPool
from raygo.util.queue import Queue

pytestmark = pytest.mark.usefixtures("session")


@raygo.remote
class Clerk:
    def echo(self, value):
        return os._exit(1) if value == "crash" else value

    def do(self, function):
        return function()


def drain(pool):
    results = []
    while pool.has_next():
        try:
            results.append(pool.get_next())
        except raygo.exceptions.ActorDiedError:
            results.append("died")
    return results


def test_a_pool_gives_nothing_to_a_dead_actor_while_another_lives():
    def echo(*values):
        for value in values:
            pool.submit(lambda clerk, value: clerk.echo.remote(value), value)
        return drain(pool)

    pool = ActorPool([Clerk.remote(), Clerk.remote()])
    assert echo("crash", 1, 2, 3) == ["died", 1, 2, 3]
    assert echo("crash", 1) == ["died", "died"]
    pool.push(Clerk.remote())
    assert echo(1, 2) == [1, 2]


def test_a_name_goes_with_the_last_handle_and_get_if_exists_gives_one():
    for number in range(3):
        clerk = Clerk.options(name="desk").remote()
        clerk = Clerk.options(name="desk", get_if_exists=True).remote()
        assert raygo.get_actor("desk") == clerk
        assert raygo.get(clerk.echo.remote(number)) == number
        del clerk


def test_a_queue_gives_nothing_to_a_consumer_that_has_died():
    def await_takers(count):
        eventually(lambda: raygo.get(queue.actor.__ray_call__.remote(lambda q: len(q.queue.takers._waiting))) >= count)

    queue, clerk = Queue(), Clerk.remote()
    taking = clerk.do.remote(queue.get)
    await_takers(1)
    raygo.kill(clerk)
    raygo.wait([taking])
    living = raygo.remote(lambda: queue.get()).remote()
    await_takers(1)
    queue.put("item")
    assert raygo.get(living, timeout=DEADLINE) == "item"


def test_a_queue_forgets_a_call_that_was_given_up():
    async def give_up(call):
        task = asyncio.ensure_future(call)
        await asyncio.sleep(0)
        task.cancel()
        await asyncio.wait([task])

    queue = Queue(maxsize=1)
    asyncio.run(give_up(queue.get_async()))
    queue.put("kept")
    asyncio.run(give_up(queue.put_async("withdrawn")))
    asyncio.run(give_up(queue.get_async()))
    assert queue.get() == "kept"
    assert queue.empty()


def test_an_actor_that_waits_for_itself_gets_an_error():
    class AsyncClerk(Clerk.__ray_actor_class__):
        async def ping(self):
            pass

    def own_call():
        return raygo.get_runtime_context().current_actor.echo.remote(1)

    calls = [
        Clerk.remote().do.remote(lambda: raygo.wait([own_call()])),
        raygo.remote(AsyncClerk).remote().do.remote(lambda: raygo.get(own_call())),
    ]
    assert raygo.get(Clerk.options(max_concurrency=2).remote().do.remote(lambda: raygo.get(own_call()))) == 1
    for call in calls:
        with pytest.raises(RuntimeError, match=r"waits for \w*Clerk.echo\(\) of its own actor"):
            raygo.get(call)


def test_one_thread_gets_an_error_if_all_wait_for_calls_behind_them():
    @raygo.remote(max_concurrency=2)
    class Desk:
        def __init__(self):
            self.both = threading.Barrier(2)

        def echo(self):
            return "answered"

        def ask(self):
            self.both.wait()
            try:
                return raygo.get(raygo.get_runtime_context().current_actor.echo.remote())
            except RuntimeError as error:
                return str(error)

    desk = Desk.remote()
    for _ in range(2):
        answer, error = sorted(raygo.get([desk.ask.remote(), desk.ask.remote()]))
        assert answer == "answered" and "and so does every other thread" in error


@pytest.mark.needs_driver("it reads the driver's output")
def test_the_driver_is_told_of_a_paused_generator_that_keeps_a_call_waiting(monkeypatch):
    @raygo.remote
    class Feed:
        def __init__(self):
            sys.modules["raygo._worker._deadlocks"].LONG_STALL = 0.1

        @raygo.method(_generator_backpressure_num_objects=1)
        def items(self):
            yield from range(5)

        def ping(self):
            return "free"

    monkeypatch.setattr(sys, "stderr", io.StringIO())
    feed = Feed.remote()
    items, ping = feed.items.remote(), feed.ping.remote()
    eventually(lambda: "Feed.ping() cannot begin: the generator Feed.items()" in sys.stderr.getvalue())
    assert raygo.get(list(items)) == [0, 1, 2, 3, 4]
    assert raygo.get(ping) == "free"


@pytest.mark.needs_driver("it reads the driver's output")
def test_the_driver_is_told_of_a_full_async_actor_that_awaits_itself(monkeypatch):
    @raygo.remote(max_concurrency=1)
    class Desk:
        def __init__(self):
            sys.modules["raygo._worker._deadlocks"].LONG_STALL = 0.1

        async def other(self):
            pass

        async def echo(self):
            pass

        async def ask(self):
            await raygo.get_runtime_context().current_actor.echo.remote()

    monkeypatch.setattr(sys, "stderr", io.StringIO())
    desk = Desk.remote()
    raygo.get(desk.other.remote())
    calls = [desk.ask.remote(), desk.other.remote()]
    eventually(lambda: "Desk.echo() cannot begin: its actor has called it" in sys.stderr.getvalue())
    raygo.kill(desk)
    raygo.wait(calls, num_returns=2)


@pytest.mark.needs_driver("it reads the driver's output")
def test_the_driver_is_told_of_a_cycle_of_waits(monkeypatch):
    @raygo.remote
    def relay():
        raygo.get(one.echo.remote(1))

    @raygo.remote
    class Eager:
        def __init__(self):
            raygo.get(raygo.get_runtime_context().current_actor.__ray_ready__.remote())

    monkeypatch.setattr(sys, "stderr", io.StringIO())
    one, two, eager = Clerk.remote(), Clerk.remote(), Eager.remote()
    one.do.remote(lambda: raygo.get(two.do.remote(lambda: raygo.get(relay.remote()))))
    eventually(
        lambda: "relay(), which waits for Clerk.echo(), which is queued behind Clerk.do" in sys.stderr.getvalue()
    )
    eventually(lambda: "is queued behind Eager.__init__" in sys.stderr.getvalue())
    for actor in (one, two, eager):
        raygo.kill(actor)


@pytest.mark.needs_driver("it reads the driver's output")
def test_the_driver_is_told_what_a_reservation_keeps_out(monkeypatch):
    first = raygo.util.placement_group([{"CPU": 4}])
    raygo.get(first.ready())
    second, task = raygo.util.placement_group([{"CPU": 1}]), raygo.remote(abs).remote(1)
    monkeypatch.setattr(sys, "stderr", io.StringIO())
    monkeypatch.setattr(_stalls, "_WARN_AFTER", 0.1)
    for words in ("task abs", "is not reserved"):
        eventually(lambda words=words: raygo.wait([task], timeout=1) and words in sys.stderr.getvalue())
    assert "None" not in sys.stderr.getvalue()
    raygo.util.remove_placement_group(second)
    raygo.util.remove_placement_group(first)


LEFTOVERS = """
    import atexit, threading, time
    atexit.register(time.sleep, 0.3)  # runs after the job has ended
    import raygo

    ref = raygo.remote(time.sleep).remote(600)
    ref._on_completed(print)
    ref.future().add_done_callback(lambda done: done.result())
    threading.Thread(target=raygo.get, args=[ref], daemon=True).start()
"""


def test_a_program_ends_without_a_traceback_from_what_still_waits(tmp_path):
    done = run(sys.executable, write(tmp_path, {"main.py": LEFTOVERS}) / "main.py")
    assert not done.stdout and "Traceback" not in done.stderr
