"""Values of 8 to 100 KiB outlast their peer, though the program knows of them only from a later result.

Each scene makes such values at a maker, and returns their refs in the moment in which that can be killed.
"""

import time

import cloudpickle
import pytest
from waiting import DEADLINE

import raygo
from raygo.cluster_utils import Cluster

COUNT = 24
AT_MAKER = {"num_cpus": 0, "resources": {"maker": 1}}
AT_READER = {"num_cpus": 0, "resources": {"reader": 1}}


def value(n):
    return bytes([n]) * 60_000


def values_and_summary():
    return [*map(value, range(COUNT)), "summary"]


@raygo.remote
def call(function, *arguments):
    return function(*arguments)


@raygo.remote
class Caller:
    def call(self, function, *arguments):
        return function(*arguments)


def made_by(actor):
    return [actor.call.remote(value, n) for n in range(COUNT)]


def read_later(refs):
    pause = call.options(**AT_READER).remote(time.sleep, 1)
    return [call.options(**AT_READER).remote(lambda data, _: data, ref, pause) for ref in refs]


def the_last_part_is_read(_):
    *parts, summary = call.options(num_returns=COUNT + 1, **AT_MAKER).remote(values_and_summary)
    raygo.get(summary)
    return parts


def parts_are_read_where_they_were_made(actor):
    *parts, _ = call.options(num_returns=COUNT + 1, **AT_MAKER).remote(values_and_summary)
    raygo.get([actor.call.remote(len, part) for part in parts])
    return parts


def only_waiting_tasks_have_the_refs(actor):
    refs = read_later(actor.call.remote(value, n) for n in range(COUNT))
    raygo.get(actor.call.remote(int))
    return refs


def a_task_beside_the_maker_passes_them_on(actor):
    def pass_on():
        refs = made_by(actor)
        raygo.get(refs)
        return read_later(refs)

    return raygo.get(call.options(**AT_MAKER).remote(pass_on))


def their_caller_ends_before_they_are_made(actor):
    def order():
        actor.call.remote(time.sleep, 0.5)
        return made_by(actor), actor.call.remote(int)

    refs, last = raygo.get(call.options(**AT_MAKER).remote(order))
    raygo.get(last)
    return refs


def their_refs_are_pickled(actor):
    pickled = actor.call.remote(lambda: cloudpickle.dumps([raygo.put(value(n)) for n in range(COUNT)]))
    return cloudpickle.loads(raygo.get(pickled))


@pytest.mark.long_after_first
@pytest.mark.parametrize(
    "scene",
    [
        the_last_part_is_read,
        parts_are_read_where_they_were_made,
        only_waiting_tasks_have_the_refs,
        a_task_beside_the_maker_passes_them_on,
        their_caller_ends_before_they_are_made,
        their_refs_are_pickled,
    ],
)
def test_values_outlast_their_maker(no_session, scene):
    with Cluster(initialize_head=True, connect=True, head_node_args={"num_cpus": 0}) as cluster:
        maker, _ = (cluster.add_node(resources={name: 2}) for name in ("maker", "reader"))
        actor = Caller.options(**AT_MAKER).remote()
        refs = scene(actor)
        cluster.remove_node(maker, allow_graceful=False)
        assert raygo.get(refs, timeout=DEADLINE) == [value(n) for n in range(COUNT)]
