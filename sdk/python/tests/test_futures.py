"""Awaits and futures neither wait for each other nor keep their values."""

import asyncio
import concurrent.futures
import gc
import weakref

import pytest
from waiting import DEADLINE, eventually

import raygo
from raygo.cluster_utils import Cluster


def test_values_that_are_computed_again_hold_up_no_other_future(no_session, tmp_path):
    @raygo.remote(resources={"spot": 1}, num_returns=20)
    def parts():
        if (tmp_path / "made").exists():
            (tmp_path / "again").touch()
            eventually((tmp_path / "go").exists)
        (tmp_path / "made").touch()
        return 20 * [bytes(1 << 20)]

    with Cluster(initialize_head=True, connect=True, head_node_args={"num_cpus": 1}) as cluster:
        spot = cluster.add_node(resources={"spot": 1})
        refs = parts.remote()
        raygo.wait(refs, num_returns=len(refs), fetch_local=False)
        cluster.add_node(resources={"spot": 1})
        cluster.remove_node(spot, allow_graceful=False)
        slow = [ref.future() for ref in refs]
        eventually((tmp_path / "again").exists)
        for size in 1, 50_000, 1 << 20:
            assert raygo.remote(lambda n: bytes(n)).remote(size).future().result(DEADLINE) == bytes(size)
        assert not any(future.done() for future in slow)
        (tmp_path / "go").touch()
        assert all(future.result(DEADLINE) == bytes(1 << 20) for future in slow)


def test_an_awaited_value_is_freed_without_the_collector(session):
    async def main():
        return weakref.ref(await raygo.remote(lambda: set(range(50_000))).remote())

    gc.disable()
    try:
        value = asyncio.run(main())
        eventually(lambda: value() is None)
    finally:
        gc.enable()


@pytest.mark.parametrize(
    "wait",
    [
        lambda future: future.result(),
        lambda future: future.exception(),
        lambda future: concurrent.futures.wait([concurrent.futures.Future(), future], return_when="FIRST_COMPLETED"),
        lambda future: list(concurrent.futures.as_completed([future])),
    ],
)
def test_a_task_that_waits_for_a_future_lends_its_cpus(session, wait):
    @raygo.remote(num_cpus=4)
    def outer():
        future = raygo.remote(abs).options(num_cpus=4).remote(-1).future()
        wait(future)
        return future.result(0)

    assert raygo.get(outer.remote(), timeout=100) == 1
