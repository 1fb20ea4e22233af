"""Executor and Pool behave as those of the standard library do."""

import asyncio
import concurrent.futures
import itertools
import multiprocessing
import os
import threading
import time

import pytest
from waiting import eventually

import raygo
from raygo.util import multiprocessing as ray_multiprocessing

pytestmark = pytest.mark.usefixtures("session")


@pytest.fixture
def gate(tmp_path):
    """A function that returns once gate.open() was called."""

    def wait(value=None):
        while not (tmp_path / "open").exists():
            time.sleep(0.01)
        return value

    wait.open = (tmp_path / "open").touch
    yield wait
    wait.open()


def test_calls_run_in_other_processes():
    with raygo.Executor() as executor:
        assert executor.submit(os.getpid).result() != os.getpid()
        assert executor.submit(dict, fn=1, self=2).result() == {"fn": 1, "self": 2}
        assert executor.submit(abs, raygo.put(-3)).result() == 3
        assert list(executor.map(pow, range(50), itertools.repeat(2), chunksize=7)) == [i * i for i in range(50)]
    with pytest.raises(RuntimeError, match="after shutdown"):
        executor.submit(int)


def test_a_failed_call_fails_its_own_future_only():
    with raygo.Executor(1, max_retries=0) as executor:
        assert isinstance(executor.submit(int, "x").exception(), ValueError)
        assert isinstance(executor.submit(id, threading.Lock()).exception(), TypeError)
        assert isinstance(executor.submit(os._exit, 1).exception(), raygo.exceptions.WorkerCrashedError)
        assert executor.submit(int, "1").result() == 1


def test_calls_beyond_max_workers_wait_and_can_be_cancelled(gate, tmp_path):
    with raygo.Executor(1) as executor:
        first, second, third = map(executor.submit, [gate, (tmp_path / "ran").touch, int])
        assert second.cancel()
        gate.open()
    assert first.done()
    assert third.result(0) == 0
    assert not (tmp_path / "ran").exists()


def test_a_future_that_says_it_runs_is_not_cancelled(gate):
    with raygo.Executor(8) as executor:
        last = [executor.submit(gate) for _ in range(8)][-1]
        eventually(last.running)
        was_cancelled = last.cancel()
        gate.open()
    assert not was_cancelled and last.exception() is None


def test_asyncio_takes_the_executor():
    async def main():
        return await asyncio.get_running_loop().run_in_executor(raygo.Executor(), pow, 2, 5)

    assert asyncio.run(main()) == 32


def test_a_task_that_waits_for_a_pool_lends_its_cpus():
    @raygo.remote(num_cpus=raygo.cluster_resources()["CPU"])
    def outer():
        with raygo.Pool(1) as pool, raygo.Executor() as executor:
            return pool.map(abs, [-1]), list(pool.imap(abs, [-2])), executor.submit(abs, -3).result()

    assert raygo.get(outer.remote(), timeout=120) == ([1], [2], 3)


def test_each_pool_sees_the_globals_of_its_own_initializer():
    script = {"__name__": "__main__"}
    exec("base = None\ndef load(n):\n global base; base = n\ndef add(x): return base + x", script)
    with raygo.Pool(2, script["load"], [10]) as tens, raygo.Pool(1, script["load"], [20]) as twenties:
        assert tens.map(script["add"], range(3)) == [10, 11, 12]
        assert twenties.apply(script["add"], [1]) == 21
    with pytest.raises(ValueError, match="invalid literal"):
        raygo.Pool(1, int, ["x"])


def test_callbacks_run_once_before_the_result_is_ready():
    values, errors = [], []
    with raygo.Pool(2) as pool:
        assert pool.map(int, []) == []
        for text in "123", "1xy":
            pool.map_async(int, text, callback=values.append, error_callback=errors.append).wait()
    assert values == [[1, 2, 3]]
    assert [isinstance(error, ValueError) for error in errors] == [True]


def test_imap_takes_endless_input_and_goes_on_after_an_error():
    with raygo.Pool(2) as pool:
        results = pool.imap(lambda x: 6 // x, itertools.count(), chunksize=2)
        with pytest.raises(ZeroDivisionError):
            next(results)
        assert list(itertools.islice(results, 3)) == [6, 3, 2]


def test_imap_unordered_overtakes_a_slow_item(gate):
    with raygo.Pool(2) as pool:
        results = pool.imap_unordered(lambda x: x or gate(x), range(2))
        assert next(results) == 1
        with pytest.raises(multiprocessing.TimeoutError):
            results.next(0.01)
        gate.open()
        assert list(results) == [0]


def test_close_finishes_an_imap_that_nobody_reads(tmp_path):
    pool = raygo.Pool(1)
    pool.imap(lambda i: (tmp_path / str(i)).touch(), range(20))
    pool.close()
    pool.join()
    assert len(list(tmp_path.iterdir())) == 20


def test_terminate_ends_running_and_waiting_calls(gate):
    with raygo.Pool(1) as pool:
        result = pool.map_async(gate, range(3))
    pool.join()
    with pytest.raises(raygo.exceptions.TaskCancelledError):
        result.get(60)


def test_the_pool_for_ray_programs_yields_errors():
    with ray_multiprocessing.Pool(1) as pool:
        one, failed = pool.imap(int, "1x")
    assert one == 1
    assert isinstance(failed.underlying, ValueError)


@pytest.mark.parametrize("how", ["map", "submit"])
@pytest.mark.parametrize("error", [ValueError, KeyboardInterrupt])
def test_an_error_or_an_interrupt_stops_the_calls_that_have_not_started(tmp_path, how, error):
    def call(number):
        (tmp_path / f"began {number}").touch()
        eventually((tmp_path / "open").exists)
        (tmp_path / f"ended {number}").touch()

    with pytest.raises(error), raygo.Executor(num_cpus=raygo.cluster_resources()["CPU"]) as executor:
        futures = [executor.submit(call, number) for number in (1, 2)]
        eventually((tmp_path / "began 1").exists)
        futures[1].add_done_callback(lambda _: (tmp_path / "open").touch())
        if how == "map":
            results = executor.map(call, range(3, 60), timeout=0.1)
            with pytest.raises(concurrent.futures.TimeoutError):
                next(results)
            assert not futures[0].cancel()
            futures[1].cancel()
            executor.shutdown()
        raise error
    assert [future.cancelled() for future in futures] == [False, True]
    assert sorted(path.name for path in tmp_path.iterdir()) == ["began 1", "ended 1", "open"]
