"""Generators that are not being read neither hold up other work nor lose items."""

import os

import pytest

import raygo
from raygo.cluster_utils import Cluster
from raygo.util.placement_group import placement_group
from raygo.util.scheduling_strategies import PlacementGroupSchedulingStrategy

pytestmark = pytest.mark.usefixtures("no_session")


@raygo.remote
def rows(count, size):
    for _ in range(count):
        yield os.urandom(size)


def _sizes(streams):
    return [len(raygo.get(ref)) for stream in streams for ref in stream]


@pytest.mark.parametrize("waiter", ["task", "task in its bundle", "group"])
def test_a_paused_generator_goes_on_for_work_that_needs_its_gpu(waiter):
    raygo.init("local", num_cpus=1, num_gpus=1)
    options = {"num_gpus": 1}
    if waiter == "task in its bundle":
        options["scheduling_strategy"] = PlacementGroupSchedulingStrategy(placement_group([{"CPU": 1, "GPU": 1}]))
    stream = rows.options(**options).remote(500, 1)
    raygo.wait([stream])
    if waiter == "group":
        raygo.get(placement_group([{"GPU": 1}]).ready(), timeout=100)
    else:
        raygo.get(raygo.remote(abs).options(**options).remote(1), timeout=100)
    assert _sizes([stream]) == 500 * [1]


def test_streams_that_are_read_in_turn_share_a_small_store():
    with Cluster() as cluster:
        cluster.add_node(num_cpus=6, object_store_memory=80 << 20, spill_dir="off")
        raygo.init(cluster.address)
        assert _sizes([rows.remote(100, 1 << 20) for _ in range(8)]) == 800 * [1 << 20]


@pytest.mark.long
def test_small_items_beyond_the_quota_of_the_owner_go_to_the_store():
    with Cluster() as cluster:
        cluster.add_node(num_cpus=1, memory=1 << 30)  # The quota is an eighth of that.
        raygo.init(cluster.address)
        stream = rows.remote(36_000, 4000)
        raygo.get(stream.completed())
        assert _sizes([stream]) == 36_000 * [4000]
