"""Cluster starts and kills real peers."""

import os
import sys
import time
import warnings

import pytest
from peers import run
from waiting import DEADLINE, eventually

import raygo
from raygo.cluster_utils import Cluster
from raygo.experimental import internal_kv
from raygo.util import state
from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy


def test_a_result_is_made_again_after_its_peer_was_removed(no_session):
    with Cluster(initialize_head=True, connect=True, head_node_args={"num_cpus": 0}) as cluster:
        first = cluster.add_node()
        ref = raygo.remote(lambda: (raygo.get_runtime_context().get_node_id(), bytes(1 << 20))).remote()
        once = raygo.remote(max_retries=0)(lambda: bytes(1 << 20)).remote()
        raygo.wait([ref, once], num_returns=2, fetch_local=False)
        fetched = raygo.remote(max_retries=0)(lambda: b"x" * (1 << 20)).remote()
        raygo.wait([fetched])
        cluster.remove_node(first)
        assert raygo.get(fetched) == b"x" * (1 << 20)
        second = cluster.add_node(num_cpus=2)
        assert raygo.get(ref, timeout=120)[0] == second.node_id
        with pytest.raises(raygo.exceptions.RayTaskError, match="An argument could not be computed"):
            raygo.get(raygo.remote(len).remote(once), timeout=120)
    assert not second.any_processes_alive()
    assert not raygo.is_initialized()
    assert "RAYGO_ADDRESS" not in os.environ


def test_keys_outlive_most_peers_being_removed_at_once(no_session):
    with Cluster(initialize_head=True, connect=True) as cluster:
        others = [cluster.add_node(), cluster.add_node()]
        internal_kv._internal_kv_put("key", "value")
        for node in others:
            cluster.remove_node(node, allow_graceful=False)
        assert internal_kv._internal_kv_get("key") == b"value"


def test_an_actor_that_has_ended_comes_back_to_make_a_lost_result(no_session):
    @raygo.remote(num_cpus=1, max_restarts=-1, max_task_retries=-1)
    class Maker:
        def __init__(self, part):
            self.part = part

        def make(self):
            return raygo.get_runtime_context().get_node_id(), self.part * 2

    def has_ended():
        return [actor.state for actor in state.list_actors()] == ["DEAD"]

    with Cluster(initialize_head=True, connect=True, head_node_args={"num_cpus": 0}) as cluster:
        first = cluster.add_node()
        ref = Maker.remote(b"x" * (1 << 20)).make.remote()
        eventually(has_ended)
        cluster.remove_node(first)
        second = cluster.add_node()
        assert raygo.get(ref, timeout=DEADLINE) == (second.node_id, b"x" * (2 << 20))
        eventually(has_ended)


def test_a_task_says_that_its_peer_or_its_job_has_ended(no_session, tmp_path):
    nap = raygo.remote(max_retries=0)(lambda: (tmp_path / "runs").touch() or time.sleep(3600))
    with Cluster(initialize_head=True, connect=True, head_node_args={"num_cpus": 0}) as cluster:
        node = cluster.add_node()
        ref = nap.remote()
        eventually((tmp_path / "runs").exists)
        cluster.remove_node(node)
        with pytest.raises(raygo.exceptions.NodeDiedError, match=f"{node.node_id}, which had it, is"):
            raygo.get(ref, timeout=DEADLINE)
        waits = nap.remote().task_id().hex()
        eventually(lambda: state.get_task(waits))
        raygo.shutdown()
        cluster.connect()
        assert eventually(lambda: state.get_task(waits).error_message).startswith("job finished")


def test_an_affinity_to_a_peer_that_is_gone_is_explained(no_session, tmp_path):
    with Cluster(initialize_head=True, connect=True, head_node_args={"num_cpus": 0}) as cluster:
        node = cluster.add_node(num_cpus=1)
        there = raygo.remote(scheduling_strategy=NodeAffinitySchedulingStrategy(node.node_id, False))(lambda: 1)
        assert raygo.get(there.remote(), timeout=DEADLINE) == 1
        busy = raygo.remote(lambda: (tmp_path / "runs").touch() or eventually((tmp_path / "never").exists)).remote()
        eventually((tmp_path / "runs").exists)
        waits = there.remote()
        eventually(lambda: state.get_task(waits))
        cluster.remove_node(node)
        with pytest.raises(raygo.exceptions.TaskUnschedulableError, match=r"is gone.*Use soft=True"):
            raygo.get(waits, timeout=DEADLINE)
        with pytest.raises(raygo.exceptions.TaskUnschedulableError, match=r"is not there.*Use soft=True"):
            raygo.get(there.remote(), timeout=DEADLINE)
        raygo.cancel(busy)


def test_a_timeline_names_the_peers_that_it_lacks(no_session):
    with Cluster(initialize_head=True, connect=True) as cluster:
        node = cluster.add_node()
        with warnings.catch_warnings():
            warnings.simplefilter("error", UserWarning)
            raygo.timeline()
        cluster.remove_node(node, allow_graceful=False)
        with pytest.warns(UserWarning, match=f"may be incomplete: {node.node_id} did not answer"):
            raygo.timeline()


def test_small_results_can_be_made_to_stay_at_their_peer(no_session):
    head = {"num_cpus": 0, "_system_config": {"max_direct_call_object_size": 0}}
    with Cluster(initialize_head=True, connect=True, head_node_args=head) as cluster:
        node = cluster.add_node()
        echo, values = raygo.remote(max_retries=0)(lambda value: value), [None, b"", b"x", 1, [2]]
        assert raygo.get([echo.remote(raygo.put(value)) for value in values]) == values
        raygo.wait([ref := echo.remote(1)], fetch_local=False)
        cluster.remove_node(node)
        with pytest.raises(raygo.exceptions.ObjectLostError):
            raygo.get(ref, timeout=DEADLINE)
    assert "RAY_max_direct_call_object_size" not in os.environ


def test_a_cluster_outlives_its_object_and_a_forked_child():
    program = """if True:
        import gc, os, sys
        from raygo.cluster_utils import Cluster
        socket = Cluster(initialize_head=True).address.removeprefix("unix://")
        gc.collect()
        os.wait() if os.fork() else sys.exit()
        assert os.path.exists(socket)
    """
    run(sys.executable, "-c", program)


def test_each_peer_has_one_of_an_implicit_resource(no_session):
    @raygo.remote(num_cpus=0, resources={"node:__internal_implicit_resource_app:model": 1 / 2})
    class Replica:
        def peer(self):
            return raygo.get_runtime_context().get_node_id()

    with Cluster(initialize_head=True, connect=True) as cluster:
        cluster.add_node()
        replicas = [Replica.remote() for _ in range(4)]
        peers = raygo.get([replica.peer.remote() for replica in replicas], timeout=DEADLINE)
        assert sorted(peers) == sorted([node.node_id for node in cluster.list_all_nodes()] * 2)
        for freed in (peers.index(node.node_id) for node in cluster.list_all_nodes()):
            replicas.append(Replica.remote())
            asked = replicas[-1].peer.remote()
            assert not raygo.wait([asked], timeout=0.5)[0]
            raygo.kill(replicas[freed])
            assert raygo.get(asked, timeout=DEADLINE) == peers[freed]
