import asyncio
import multiprocessing
import os
import random
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from waiting import DEADLINE, eventually, when_exists

import raygo
from raygo.exceptions import GetTimeoutError, TaskUnschedulableError
from raygo.util.scheduling_strategies import DoesNotExist, Exists, In, NodeLabelSchedulingStrategy


@raygo.remote
def echo(*args, **kwargs):
    return args, kwargs


@raygo.remote
def add(a, b=0):
    return a + b


def test_a_ref_arrives_as_its_value_unless_it_is_inside_one(session):
    ref = add.remote(1, 2)
    assert raygo.get(echo.remote(ref, [ref], self=ref)) == ((3, [ref]), {"self": 3})
    assert raygo.get(echo.remote(*[ref] * 1000)) == ((3,) * 1000, {})


def test_a_wrong_call_fails_where_it_is_made(session):
    with pytest.raises(TypeError, match="add.*missing"):
        add.remote()
    with pytest.raises(TypeError, match="pickle"):
        add.remote(threading.Lock())
    with pytest.raises(TypeError, match=r"add\.remote"):
        add(1)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("cpus", 1),
        ("num_cpus", -1),
        ("num_cpus", float("nan")),
        ("num_cpus", "1"),
        ("num_gpus", 1.5),
        ("resources", {"CPU": 1}),
        ("num_returns", "streaming"),
        ("max_retries", -2),
        ("retry_exceptions", [1]),
        ("scheduling_strategy", "NEAR"),
        ("placement_group", 1),
    ],
)
def test_a_bad_option_is_named(name, value):
    with pytest.raises((TypeError, ValueError), match=name):
        add.options(**{name: value})


def test_several_results_or_none(session):
    assert add.options(num_returns=0).remote(1) is None
    assert raygo.get(add.options(num_returns=3).remote([1, 2], [3])) == [1, 2, 3]
    with pytest.raises(ValueError, match="the task gave 2"):
        raygo.get(add.options(num_returns=3).remote([1], [2])[0])


def test_results_may_together_exceed_a_frame(session):
    refs = raygo.remote(num_returns=200)(lambda: [bytes([i]) * 90_000 for i in range(200)]).remote()
    assert [value[-1] for value in raygo.get(refs)] == list(range(200))


def test_a_function_carries_large_values_and_refs(session):
    table, ref = list(range(100_000)), raygo.put(5)
    assert raygo.get(raygo.remote(lambda: table[raygo.get(ref)]).remote()) == 5


def test_a_task_that_waits_lends_its_cpus_also_from_threads(session):
    @raygo.remote(num_cpus=4)
    def leaves(depth):
        if not depth:
            return 1
        with ThreadPoolExecutor() as threads:
            return sum(threads.map(lambda _: raygo.get(leaves.remote(depth - 1)), range(2)))

    assert raygo.get(leaves.remote(2), timeout=DEADLINE) == 4


def test_a_task_that_awaits_lends_its_cpus(session):
    @raygo.remote(num_cpus=4)
    async def outer():
        return await asyncio.gather(add.remote(1), add.remote(2))

    assert raygo.get(outer.remote(), timeout=DEADLINE) == [1, 2]


def test_threads_call_side_by_side(session):
    with ThreadPoolExecutor(8) as threads:
        results = threads.map(lambda n: raygo.get([add.remote(raygo.put(n), i) for i in range(300)]), range(8))
        assert list(results) == [list(range(n, n + 300)) for n in range(8)]


def test_wait_keeps_the_order_and_timeouts_leave_the_task_running(session, tmp_path):
    late, a, b = when_exists.remote(tmp_path / "go"), add.remote(1), add.remote("fails")
    assert raygo.wait([b, late, a], num_returns=2) == ([b, a], [late])
    assert raygo.wait([late, a], num_returns=2, timeout=0.01) == ([a], [late])
    with pytest.raises(GetTimeoutError):
        raygo.get(late, timeout=0)
    with pytest.raises(TypeError):
        raygo.get([late, b])
    (tmp_path / "go").touch()
    assert raygo.get(late)


def test_wait_notices_a_list_that_was_changed(session):
    _, rest = raygo.wait([raygo.put(i) for i in range(3)])
    rest[1] = rest[0]
    with pytest.raises(ValueError, match="same ref twice"):
        raygo.wait(rest)


def test_what_wait_leaves_is_a_list_like_any_other(session):
    a, b, c, d = refs = [raygo.put(i) for i in range(4)]
    _, rest = raygo.wait(refs)
    assert raygo.wait(rest) == raygo.wait(rest) == ([b], [c, d])
    assert raygo.get(raygo.put(rest)) == rest == [b, c, d]
    for change in (lambda x: x.reverse(), lambda x: x.pop(0), lambda x: x.insert(0, a), lambda x: x.sort(key=hash)):
        _, rest = raygo.wait(refs)
        change(rest)
        assert raygo.wait(rest) == (rest[:1], rest[1:])


@pytest.mark.parametrize("seed", range(4))
def test_a_loop_of_waits_never_changes_a_list_that_is_kept(session, tmp_path, seed):
    rand, kept = random.Random(seed), []
    late = [when_exists.remote(tmp_path / "go") for _ in range(seed % 2)]
    rest = late + [raygo.put(i) for i in range(400)]
    model = rest.copy()
    while len(rest) > 3:
        count, given = rand.choice([1] * 9 + [2]), rest
        ready, rest = raygo.wait(given, num_returns=count)
        assert given == model
        assert (ready, rest) == ([model.pop(len(late)) for _ in range(count)], model)
        match rand.randrange(10):
            case 0:
                kept.append((iter(given), given.copy()))
            case 1:
                given.reverse()
            case 2:
                assert rest.pop() == model.pop()
    assert all(list(items) == then for items, then in kept)
    (tmp_path / "go").touch()
    raygo.get(late)


@pytest.mark.parametrize("wrap", [lambda large: large, lambda large: [raygo.put(large)]], ids=["large", "nested"])
def test_what_wait_leaves_does_not_hold_a_ready_ref_that_takes_room(session, wrap):
    ref = raygo.put(wrap(bytes(1 << 20)))
    raygo.get(ref)
    holders = sys.getrefcount(ref)
    _, rest = raygo.wait([raygo.put(0), ref, *map(raygo.put, range(100))])
    rest = raygo.wait(rest)[1]
    now = sys.getrefcount(ref)
    assert (now, len(rest)) == (holders, 100)


def test_the_callback_of_a_future_may_call_get(session, tmp_path):
    seen = []
    when_exists.remote(tmp_path / "go").future().add_done_callback(lambda _: seen.append(raygo.get(add.remote(4))))
    (tmp_path / "go").touch()
    assert eventually(lambda: seen) == [4]


def test_a_task_may_fork(session):
    @raygo.remote
    def forks():
        with multiprocessing.get_context("fork").Pool(1) as pool:
            return pool.apply(raygo.is_initialized), raygo.get(add.remote(1))

    assert raygo.get(forks.remote()) == (False, 1)


def test_max_calls_replaces_the_worker(session):
    worker = raygo.remote(max_calls=1)(lambda: raygo.get_runtime_context().get_worker_id())
    assert raygo.get(worker.remote()) != raygo.get(worker.remote())


def test_resources_gpus_and_labels(no_session, monkeypatch):
    monkeypatch.delenv("CUDA_VISIBLE_DEVICES", raising=False)
    raygo.init(num_cpus=1, num_gpus=2, resources={"disk": 1}, labels={"zone": "eu"})

    @raygo.remote(num_gpus=2, resources={"disk": 0.5})
    def given():
        resources = raygo.get_runtime_context().get_assigned_resources()
        return resources, raygo.get_gpu_ids(), os.environ["CUDA_VISIBLE_DEVICES"]

    assert raygo.get(given.remote()) == ({"CPU": 1, "GPU": 2, "disk": 0.5}, [0, 1], "0,1")
    abroad = add.options(label_selector={"zone": "!in(eu,uk)"})
    with pytest.raises(TaskUnschedulableError):
        raygo.get(abroad.remote(1))
    assert raygo.get(abroad.options(fallback_strategy=[{"label_selector": {}}]).remote(1)) == 1
    strategy = NodeLabelSchedulingStrategy({"zone": In("eu")}, soft={"disk": In("ssd")})
    assert raygo.get(add.options(scheduling_strategy=strategy).remote(1)) == 1
    strategy = NodeLabelSchedulingStrategy({"zone": Exists(), "disk": DoesNotExist()})
    assert raygo.get(add.options(scheduling_strategy=strategy).remote(1)) == 1
    with pytest.raises(TaskUnschedulableError):
        raygo.get(add.options(scheduling_strategy=NodeLabelSchedulingStrategy({"disk": Exists()})).remote(1))
    eventually(lambda: "given" in [event["name"] for event in raygo.timeline()])


def test_local_mode_runs_calls_in_the_driver(no_session):
    raygo.init(local_mode=True)
    seen = []
    raygo.remote(seen.append).remote(add.remote(1, 2))
    assert seen == [3]
    assert isinstance(add.remote("fails").future().exception(), TypeError)
