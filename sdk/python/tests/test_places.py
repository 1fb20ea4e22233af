"""Where tasks run and objects lie, on three peers."""

import pytest
from waiting import DEADLINE, eventually, when_exists

import raygo
from raygo.cluster_utils import Cluster
from raygo.experimental import get_object_locations
from raygo.util.scheduling_strategies import In, NodeAffinitySchedulingStrategy, NodeLabelSchedulingStrategy


@pytest.fixture(scope="module")
def peers():
    raygo.shutdown()
    with Cluster() as cluster:
        labels = [{}, {"zone": "a", "ray.io/accelerator-type": "T4"}, {"zone": "b"}]
        ids = [cluster.add_node(wait=False, labels=each).node_id for each in labels]
        cluster.wait_for_nodes()
        cluster.connect()
        yield ids


def where(**options):
    function = raygo.remote(lambda: raygo.get_runtime_context().get_node_id())
    return raygo.get(function.options(**options).remote(), timeout=DEADLINE)


def test_the_id_of_a_peer_is_a_label_like_any_other(peers):
    head, a, b = peers
    assert where(label_selector={"ray.io/node-id": f"!in({head},{a})"}) == b
    assert where(label_selector={"ray.io/node-id": f"in({a},{b})", "zone": "!b"}) == a
    assert where(scheduling_strategy=NodeAffinitySchedulingStrategy(b, soft=True), accelerator_type="T4") == a
    with pytest.raises(raygo.exceptions.TaskUnschedulableError):
        where(label_selector={"ray.io/node-id": raygo.NodeID.from_random().hex()})


def test_a_hard_affinity_to_a_peer_that_is_too_small_fails(peers):
    for peer in peers:
        there = NodeAffinitySchedulingStrategy(peer, soft=False)
        with pytest.raises(raygo.exceptions.TaskUnschedulableError, match="has less than the 1 GPU that it needs"):
            where(scheduling_strategy=there, num_gpus=1)
        actor = raygo.remote(scheduling_strategy=there, num_cpus=64)(type("Large", (), {})).remote()
        with pytest.raises(raygo.exceptions.ActorUnschedulableError, match="has less than the 64 CPUs that it needs"):
            raygo.get(actor.__ray_ready__.remote(), timeout=DEADLINE)


def test_rays_resources_that_name_places_choose_them(peers):
    head, a, _ = peers
    places = {"node:127.0.0.1": 3, "node:__internal_head__": 1, "accelerator_type:T4": 1}
    assert raygo.cluster_resources().items() >= places.items()
    assert where(resources={"node:__internal_head__": 0.001}) == head
    assert where(resources={"accelerator_type:T4": 0.001, "node:127.0.0.1": 0.001}) == a
    nested = raygo.remote(label_selector={"zone": "b"})(lambda: where(resources={"node:__internal_head__": 0.001}))
    assert raygo.get(nested.remote()) == head


def test_a_wish_for_a_busy_peer_spills_or_fails_as_asked(peers, tmp_path):
    _, a, b = peers
    blocker = raygo.remote(label_selector={"zone": "a"})(
        lambda: (tmp_path / "runs").touch() or eventually((tmp_path / "go").exists)
    ).remote()
    eventually((tmp_path / "runs").exists)
    assert where(scheduling_strategy=NodeAffinitySchedulingStrategy(a, True, _spill_on_unavailable=True)) != a
    assert where(scheduling_strategy=NodeLabelSchedulingStrategy({"zone": In("a", "b")}, soft={"zone": In("a")})) == b
    with pytest.raises(raygo.exceptions.TaskUnschedulableError):
        where(scheduling_strategy=NodeAffinitySchedulingStrategy(a, False, _fail_on_unavailable=True))
    (tmp_path / "go").touch()
    raygo.get(blocker)


def test_locations_follow_a_value(peers, tmp_path):
    head, _, b = peers
    small, pending = raygo.put("small"), when_exists.remote(tmp_path / "go")
    large = raygo.remote(label_selector={"zone": "b"})(lambda: bytes(1 << 20)).remote()
    raygo.wait([large], fetch_local=False)
    found = get_object_locations([small, pending, large])
    assert [(found[ref]["node_ids"], found[ref]["object_size"]) for ref in (small, pending, large)] == [
        ([head], 6),
        ([], None),
        ([b], 1 << 20),
    ]
    raygo.get(large)
    assert set(get_object_locations([large])[large]["node_ids"]) == {head, b}
    in_task = raygo.remote(label_selector={"zone": "a"})(lambda refs: get_object_locations(refs)[refs[0]]["node_ids"])
    assert set(raygo.get(in_task.remote([large]))) == {head, b}
    (tmp_path / "go").touch()


def test_wait_sends_for_all_values_though_one_is_enough(peers):
    large = raygo.remote(label_selector={"zone": "b"})(lambda: bytes(1 << 20)).remote()
    raygo.wait([large], fetch_local=False)
    raygo.wait([raygo.put("ready"), large])
    eventually(lambda: peers[0] in get_object_locations([large])[large]["node_ids"])


def test_a_put_gets_its_replicas(peers):
    ref = raygo.put(bytes(1 << 20), replicas=3)
    eventually(lambda: set(get_object_locations([ref])[ref]["node_ids"]) == set(peers))
    with pytest.raises(ValueError, match="replicas"):
        raygo.put(1, replicas=-1)
