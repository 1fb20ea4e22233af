"""Placement groups, on one peer with four CPUs."""

import os
import pickle
import subprocess
import sys

import pytest
from waiting import DEADLINE, eventually

import raygo
from raygo.exceptions import ActorDiedError, OwnerDiedError, RaySystemError, TaskPlacementGroupRemoved
from raygo.util import (
    get_current_placement_group,
    get_placement_group,
    placement_group,
    placement_group_table,
    remove_placement_group,
)
from raygo.util.scheduling_strategies import PlacementGroupSchedulingStrategy as Inside

pytestmark = pytest.mark.usefixtures("session")


@raygo.remote
def child():
    return get_current_placement_group()


@raygo.remote
def parent():
    return raygo.get(child.remote())


@raygo.remote
class Member:
    def group_of_child(self):
        return raygo.get(child.remote())


def test_a_group_is_found_entered_and_removed():
    group = placement_group([{"CPU": 1}, {"CPU": 1}], name="pair")
    assert raygo.get(group.ready()) == group == get_placement_group("pair")
    assert get_placement_group("pair").bundle_specs == [{"CPU": 1}, {"CPU": 1}]
    assert placement_group_table(group)["state"] == "CREATED"
    assert placement_group_table()[group.id.hex()]["stats"]["scheduling_state"] == "FINISHED"
    total = raygo.cluster_resources()
    assert [total[f"{name}_{group.id.hex()}"] for name in ("CPU_group", "CPU_group_1", "bundle_group")] == [2, 1, 2000]
    with pytest.raises(RaySystemError, match="is taken"):
        placement_group([{"CPU": 1}], name="pair")

    assert raygo.get(parent.options(scheduling_strategy=Inside(group, 0, True)).remote()) == group
    assert raygo.get(parent.options(scheduling_strategy=Inside(group, 0)).remote()) is None
    member = Member.options(placement_group=group, placement_group_capture_child_tasks=True).remote()
    assert raygo.get(member.group_of_child.remote()) == group
    assert raygo.available_resources()["CPU"] == 2

    remove_placement_group(group)
    with pytest.raises(ActorDiedError, match="was removed"):
        raygo.get(member.group_of_child.remote())
    with pytest.raises(TaskPlacementGroupRemoved):
        raygo.get(child.options(placement_group=group).remote())
    with pytest.raises(ValueError, match="there is no placement group"):
        get_placement_group("pair")
    eventually(lambda: raygo.available_resources().get("CPU") == 4)


def test_a_group_that_does_not_fit_waits_and_refuses_bad_calls(capfd):
    group = placement_group([{"CPU": 1}, {"CPU": 9}])
    ready = group.ready()
    assert not group.wait(0.05)
    assert placement_group_table(group)["bundles_to_node_id"] == {0: "", 1: ""}
    assert placement_group_table(group)["stats"]["scheduling_state"] == "INFEASIBLE"
    with pytest.raises(ValueError, match="has no bundle 2"):
        child.options(scheduling_strategy=Inside(group, 2)).remote()
    with pytest.raises(ValueError, match="cannot both"):
        child.options(placement_group=group, scheduling_strategy="SPREAD").remote()
    with pytest.raises(ValueError, match="no bundle of its placement group has that much"):
        child.options(scheduling_strategy=Inside(group), num_gpus=1).remote()
    remove_placement_group(group)
    with pytest.raises(TaskPlacementGroupRemoved):
        raygo.get(ready)
    raygo.get(child.remote())
    assert "Unhandled" not in capfd.readouterr().err


@pytest.mark.parametrize("end", [raygo.kill, lambda actor: actor.__ray_call__.remote(lambda _: os._exit(1))])
def test_a_ref_of_ready_fails_with_the_actor_that_asked(end):
    group = placement_group([{"CPU": 9}])
    lost, retired = Member.remote(), Member.remote()
    (of_lost,), (of_retired,) = raygo.get([a.__ray_call__.remote(lambda _: [group.ready()]) for a in (lost, retired)])
    own = group.ready()
    raygo.wait([retired.__ray_terminate__.remote()])
    end(lost)
    with pytest.raises(OwnerDiedError, match="ask the group again"):
        raygo.get(of_lost, timeout=DEADLINE)
    assert placement_group_table(group)["state"] == "PENDING"
    remove_placement_group(group)
    for ref in (own, of_retired):
        with pytest.raises(TaskPlacementGroupRemoved):
            raygo.get(ref)


def test_a_task_goes_on_when_its_group_has_taken_its_cpu():
    @raygo.remote(num_cpus=4)
    def reserve_all():
        group = placement_group([{"CPU": 4}])
        raygo.get(group.ready())
        remove_placement_group(group)
        return placement_group_table(group)["state"]

    assert raygo.get(reserve_all.remote()) == "REMOVED"


@pytest.mark.parametrize("in_group", [False, True])
def test_a_task_goes_on_when_an_actor_has_taken_its_cpu(in_group):
    @raygo.remote(num_cpus=4)
    def use_an_actor():
        member = Member.options(num_cpus=4).remote()
        return [raygo.get(member.__ray_ready__.remote()) for _ in range(2)]

    group = placement_group([{"CPU": 4}]) if in_group else None
    ref = use_an_actor.options(scheduling_strategy=Inside(group, -1, True)).remote()
    assert raygo.get(ref, timeout=DEADLINE) == [True, True]
    if group:
        remove_placement_group(group)
    eventually(lambda: raygo.available_resources().get("CPU") == 4)


RANK = """
import pickle, sys, raygo
from raygo.util.scheduling_strategies import PlacementGroupSchedulingStrategy as Inside

group = pickle.load(sys.stdin.buffer)
raygo.init()
rank = raygo.remote(lambda: raygo.util.get_current_placement_group().id.hex())
print(raygo.get(rank.options(scheduling_strategy=Inside(group, 1)).remote()))
"""


def test_a_process_that_an_actor_starts_uses_the_actors_group():
    @raygo.remote(num_cpus=1)
    class Engine:
        def start(self):
            env = os.environ | {"RAY_ADDRESS": raygo.get_runtime_context().gcs_address}
            own = pickle.dumps(get_current_placement_group())
            return subprocess.check_output([sys.executable, "-c", RANK], input=own, env=env).decode()

    group = placement_group([{"CPU": 1}] * 2)
    engine = Engine.options(scheduling_strategy=Inside(group, 0)).remote()
    assert raygo.get(engine.start.remote(), timeout=DEADLINE).split() == [group.id.hex()]
    remove_placement_group(group)
