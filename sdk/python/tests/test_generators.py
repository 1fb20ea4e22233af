import asyncio
import collections
import enum
import io
import itertools
import os
import sys
import time

import numpy as np
import pytest
from waiting import attempt, eventually

import raygo

pytestmark = pytest.mark.usefixtures("session")


@raygo.remote
def count(n, then=None):
    yield from range(n)
    if then:
        raise then


def test_items_arrive_while_the_task_runs(tmp_path):
    @raygo.remote
    def slow():
        yield "first"
        eventually((tmp_path / "go").exists)

    items = slow.remote()
    assert raygo.wait([items]) == ([items], [])
    assert raygo.get(next(items)) == "first"
    assert not items.next_ready() and not items.is_finished()
    (tmp_path / "go").touch()
    assert raygo.get(items.completed()) is None
    assert list(items) == []


@pytest.mark.parametrize("returns", ["streaming", "dynamic", 3])
def test_an_error_takes_the_place_of_the_next_item(returns):
    handle = count.options(num_returns=returns).remote(2, KeyError("late"))
    *good, bad = raygo.get(handle) if returns == "dynamic" else handle
    assert raygo.get(good) == [0, 1]
    for ref in (bad, raygo.remote(abs).remote(bad)):
        with pytest.raises(KeyError, match="late"):
            raygo.get(ref)


def test_dynamic_items_can_be_passed_on():
    total = raygo.remote(lambda refs: sum(raygo.get(list(refs))))
    assert raygo.get(total.remote(count.options(num_returns="dynamic").remote(200))) == sum(range(200))


def test_async_on_both_sides():
    @raygo.remote(num_cpus=4)
    async def doubled():
        async for ref in count.remote(100):
            yield 2 * await ref

    async def consume():
        return [await ref async for ref in doubled.remote()]

    assert asyncio.run(consume()) == list(range(0, 200, 2))


def test_a_retry_gives_each_item_once():
    @raygo.remote
    def crashes():
        for i in range(300):
            if i == 150 and not attempt():
                os._exit(1)
            yield i

    assert [raygo.get(ref) for ref in crashes.remote()] == list(range(300))


def _rerun(first, later, **options):
    """Read a generator that fails after the items `first`, and then yields `later`. Return how many there are."""

    @raygo.remote(retry_exceptions=True, max_calls=1, **options)
    def twice():
        yield from later() if attempt() else first()
        if not attempt():
            raise ValueError("the first attempt fails")

    return len([raygo.get(ref) for ref in twice.remote()])


@pytest.mark.parametrize(
    ("first", "later"),
    [([1, 2], [2, 1]), ([1, 2], [1]), ([{"a": 1}], [{"a": 2}]), ([np.array([1, 2])], [np.array([2, 1])])],
)
def test_a_retry_with_other_items_fails(first, later):
    with pytest.raises(raygo.exceptions.RayError, match="allow_changed_items=True"):
        _rerun(lambda: first, lambda: later)
    assert _rerun(lambda: first, lambda: later, allow_changed_items=True) == len(first)


def test_a_retry_with_equal_items_goes_on():
    def items(**ordered):
        return [ordered, [raygo.put(1)], set("abcdefgh"), np.arange(1 << 16)]

    assert _rerun(lambda: items(a=1, b=2), lambda: items(b=2, a=1)) == 4


def test_a_retry_compares_items_whose_class_each_attempt_makes():
    def rows(number):  # as DataFrame.itertuples does
        return lambda: [collections.namedtuple("Row", "number")(number), enum.Enum("Kind", "plain").plain]

    assert _rerun(rows(1), rows(1)) == 2
    with pytest.raises(raygo.exceptions.RayError, match="allow_changed_items=True"):
        _rerun(rows(1), rows(2))


def test_a_retry_compares_tensors_by_their_values():
    torch = pytest.importorskip("torch")

    def batches(start):
        return lambda: [{"x": torch.arange(start, start + 9.0)}, torch.ones(99_999).bfloat16(), torch.zeros(0)]

    assert _rerun(batches(0), batches(0)) == 3
    with pytest.raises(raygo.exceptions.RayError, match="allow_changed_items=True"):
        _rerun(batches(0), batches(1))


@pytest.mark.needs_driver("it reads the driver's output")
def test_a_producer_waits_for_its_consumer_and_stops_without_one(monkeypatch):
    @raygo.remote(_generator_backpressure_num_objects=3, num_cpus=4)
    def endless():
        try:
            for i in itertools.count():
                yield i
        finally:
            print(f"stopped at {i}.")

    items = endless.remote()
    raygo.wait([items])
    raygo.get(raygo.remote(abs).remote(0))  # gets a CPU only when the producer waits
    monkeypatch.setattr(sys, "stdout", io.StringIO())
    del items
    eventually(lambda: "stopped at" in sys.stdout.getvalue())
    assert "stopped at 2." in sys.stdout.getvalue()


def test_a_limit_holds_beside_completed_and_keeps_other_generators_out(tmp_path):
    @raygo.remote(_generator_backpressure_num_objects=2, num_cpus=4)
    def produce(name):
        for i in range(20):
            (tmp_path / name).write_text(str(i))
            yield i

    first = produce.remote("first")
    end = first.completed()
    done = end.future()
    raygo.wait([first])
    second = produce.remote("second")
    raygo.get(raygo.remote(abs).remote(0))  # gets a CPU only when the producer waits
    assert not raygo.wait([end, second], timeout=0.2)[0]
    assert {file.name: file.read_text() for file in tmp_path.iterdir()} == {"first": "1"}
    assert len(list(first)) == 20 and done.result() is None
    assert raygo.get(second.completed()) is None  # its consumer waits, so it runs to its end


def test_completed_outlasts_its_generator_and_can_be_passed_on():
    items, failing = count.remote(200), count.remote(200, KeyError("late"))
    assert raygo.get(raygo.remote(lambda refs: raygo.get(refs)).remote([items.completed()])) == [None]
    end = count.remote(200).completed()
    assert raygo.get(end) is None
    with pytest.raises(KeyError):
        raygo.get(failing.completed(), timeout=100)


def test_an_unread_generator_stays_at_its_first_limits(tmp_path):
    @raygo.remote(num_cpus=4)
    def pages():
        for i in itertools.count():
            (tmp_path / str(i)).touch()
            yield i

    items = pages.remote()
    assert raygo.get(next(items)) == 0
    eventually((tmp_path / "64").exists)
    for _ in range(20):
        raygo.get(raygo.remote(time.sleep).options(num_cpus=4).remote(0.01))  # needs the CPUs that it has lent
    assert len(list(tmp_path.iterdir())) == 65


@pytest.mark.parametrize("num_returns", [1, 3])
def test_a_loop_of_waits_gives_every_item_of_generators_and_refs_in_the_order_of_the_list(num_returns):
    pending, got = [count.remote(n % 4) for n in range(60)], []
    for rounds in itertools.count():
        if not pending:
            break
        before = list(pending)
        ready, pending = raygo.wait(pending, num_returns=min(num_returns, len(pending)))
        assert ready == [item for item in before if item in ready]
        assert pending == [item for item in before if item not in ready]
        for item in ready:
            if isinstance(item, raygo.ObjectRef):
                got.append(raygo.get(item, timeout=0))
            elif not item.is_finished():
                assert item.next_ready()
                pending += [item, next(item)]
        if rounds % 25 == 0:
            pending.reverse()
    assert sorted(got) == sorted(item for n in range(60) for item in range(n % 4))


def test_wait_checks_what_was_appended_to_generators_and_takes_a_list_twice():
    streams = [count.remote(1) for _ in range(3)]
    raygo.wait(streams, num_returns=3)
    for extra, error in (streams[2], ValueError), (5, TypeError):
        _, rest = raygo.wait(streams)
        rest.append(extra)
        with pytest.raises(error):
            raygo.wait(rest)
    _, rest = raygo.wait(streams)
    assert raygo.wait(rest) == raygo.wait(rest) == ([streams[1]], [streams[2]])


def test_wait_finds_a_generator_whose_news_came_before_thousands_of_others(tmp_path):
    @raygo.remote
    def late():
        eventually((tmp_path / "go").exists)
        yield

    stream = late.remote()
    _, rest = raygo.wait([stream], timeout=0)
    (tmp_path / "go").touch()
    raygo.get(stream.completed())
    for _ in range(2500):
        list(count.remote(0))
    assert raygo.wait(rest, timeout=0) == ([stream], [])


def test_a_loop_of_waits_does_not_look_at_every_generator_in_every_round(monkeypatch):
    looks, is_ready = itertools.count(), raygo.ObjectRefGenerator._ready
    monkeypatch.setattr(raygo.ObjectRefGenerator, "_ready", lambda self: next(looks) >= 0 and is_ready(self))
    streams = [count.remote(3) for _ in range(1000)]
    while streams:
        [ready], streams = raygo.wait(streams)
        if next(ready, None) is not None:
            streams.append(ready)
    assert next(looks) < 50 * 1000
