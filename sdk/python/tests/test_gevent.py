"""Actors, tasks and drivers work after gevent has patched the standard library."""

import sys
import time

import pytest
from peers import run, write
from waiting import DEADLINE

import raygo
from raygo._worker._actor import _IDLE


def greet():
    import gevent.monkey

    gevent.monkey.patch_all()
    return [job.value for job in gevent.joinall([gevent.spawn(lambda: time.sleep(0.01) or "hello")])]


@pytest.mark.long_after_first
@pytest.mark.parametrize("concurrency", [1, 2])
def test_an_actor_survives_the_patches_and_idle_times(no_session, concurrency):
    @raygo.remote(max_concurrency=concurrency)
    class Green:
        def __init__(self):
            self.calls = len(greet())

        def call(self):
            self.calls += raygo.get(raygo.remote(max_retries=0)(len).remote(greet()))
            return self.calls

    actor, task = Green.remote(), raygo.remote(max_retries=0)(lambda: greet() and raygo.get(raygo.put(7)))
    for calls in range(2, 4):
        assert raygo.get([actor.call.remote(), task.remote()], timeout=DEADLINE) == [calls, 7]
        time.sleep(3 * _IDLE)  # a worker waits in another way once it is idle
    assert raygo.get(actor.call.remote(), timeout=DEADLINE) == 4


@pytest.mark.parametrize("first", ["", "import raygo"])
def test_a_patched_driver_gets_its_results(tmp_path, first):
    script = f"""
        {first}
        from gevent import monkey
        monkey.patch_all()
        import gevent, raygo

        raygo.init("local", num_cpus=1)
        double = raygo.remote(lambda n: 2 * n)
        jobs = [gevent.spawn(lambda n=n: raygo.get(double.remote(n))) for n in range(3)]
        print([job.get() for job in jobs])
    """
    assert run(sys.executable, write(tmp_path, {"main.py": script}) / "main.py").stdout == "[0, 2, 4]\n"
