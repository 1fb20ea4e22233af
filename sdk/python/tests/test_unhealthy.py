"""A peer that cannot run a job's tasks costs only its own capacity."""

import json
import subprocess
import time

import pytest
from waiting import DEADLINE

import raygo
from raygo.cluster_utils import Cluster
from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy


def command(*words):
    return subprocess.run(["raygo", *words], capture_output=True, text=True, check=True, timeout=DEADLINE).stdout


def faults():
    rows = json.loads(command("status", "--format", "json"))["nodes"]["rows"]
    return {row["peer_id"]: row["unhealthy"] for row in rows if row.get("unhealthy")}


def first_at(node):
    return NodeAffinitySchedulingStrategy(node.node_id, soft=True)


def test_other_peers_run_what_one_cannot(no_session):
    def peer():
        return raygo.get_runtime_context().get_node_id()

    def import_unless_at(lacking):
        if peer() in lacking:
            __import__("not_installed")

    class Imports:
        """Unpickles as an object of a module that some peers lack."""

        def __init__(self, *lacking):
            self.lacking = lacking

        def __reduce__(self):
            return import_unless_at, (self.lacking,)

    with Cluster() as cluster:
        owner, healthy, broken = cluster.add_node(), cluster.add_node(), cluster.add_node(worker_start="1ms")
        cluster.connect()
        ids = owner.node_id, healthy.node_id

        plain = raygo.remote(max_retries=0, scheduling_strategy=first_at(broken))(lambda: time.sleep(0.01) or peer())
        refs = [plain.remote() for _ in range(20)]
        assert set(raygo.get(refs, timeout=DEADLINE)) <= set(ids)
        assert list(faults()) == [broken.node_id]
        assert " 1ms" in faults()[broken.node_id][0]["reason"]
        assert "UNHEALTHY" in command("status")
        assert f"{broken.node_id} is unhealthy for this job" in command("explain", refs[0].task_id().hex())

        at_owner = {"scheduling_strategy": first_at(owner)}
        module = Imports(owner.node_id)
        in_function = raygo.remote(max_retries=0, **at_owner)(lambda: module or peer()).remote()
        in_argument = raygo.remote(max_retries=0, **at_owner)(lambda _: peer()).remote(module)
        assert raygo.get([in_function, in_argument], timeout=DEADLINE) == [healthy.node_id] * 2
        in_body = raygo.remote(**at_owner)(lambda: import_unless_at(ids[:1]) or peer())
        with pytest.raises(ModuleNotFoundError):  # The function has begun, so it must not run again.
            raygo.get(in_body.remote(), timeout=DEADLINE)
        assert "No module named 'not_installed'" in faults()[owner.node_id][0]["reason"]

        with pytest.raises(ModuleNotFoundError):
            raygo.get(raygo.remote(lambda _: None).remote(Imports(*ids)), timeout=DEADLINE)
        only_there = NodeAffinitySchedulingStrategy(broken.node_id, soft=False)
        with pytest.raises(raygo.exceptions.RuntimeEnvSetupError, match=r"(within|no progress for) 1ms"):
            raygo.get(plain.options(scheduling_strategy=only_there).remote(), timeout=DEADLINE)
