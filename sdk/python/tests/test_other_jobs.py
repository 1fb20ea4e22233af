"""What a program shares with the detached actor and the detached group of an earlier one."""

from peers import Cluster
from waiting import eventually

import raygo
from raygo import cluster_utils
from raygo.util import state

LEAVE = """
    raygo.init(namespace="shop")

    @raygo.remote
    class Counter:
        def ping(self):
            return "pong"

    @raygo.remote
    class Shelf:
        kept = None

        def swap(self, new):
            old, self.kept = self.kept, new
            return old

        def length(self, key):
            return len(raygo.get(self.kept[key]))

        def beside(self, pair):
            return raygo.get(pair[0]), pair[1].hex()

        def parts(self):
            yield [raygo.put(b"x" * 300_000)]
            yield [Counter.remote()]

    raygo.get(Shelf.options(name="shelf", lifetime="detached").remote().swap.remote(None))
    raygo.util.placement_group([{"CPU": 0.5}], name="rack", lifetime="detached")
"""

USE = """
    raygo.init(namespace="shop")
    shelf, rack = raygo.get_actor("shelf"), raygo.util.get_placement_group("rack")
    task = raygo.remote(lambda: "abc").options(num_cpus=0.5, placement_group=rack)
    refs = {"large": raygo.put(bytes(1 << 20)), "task": task.remote(), "rack": rack}
    shelf.swap.remote(refs)
    assert raygo.get([shelf.length.remote("large"), shelf.length.remote("task")]) == [1 << 20, 3]
    assert raygo.get(shelf.swap.remote(raygo.put(refs))) == refs

    for padding in b"", bytes(1 << 20):  # an ID that is data stays as it is
        pair = [refs["task"], refs["task"].binary(), padding]
        assert raygo.get(shelf.beside.remote(pair)) == ("abc", pair[0].hex())

    del refs, pair  # only the copies are left
    time.sleep(0.2)
    assert raygo.get(raygo.get(shelf.swap.remote(None))["large"]) == bytes(1 << 20)
    [large], [counter] = map(raygo.get, shelf.parts.remote())
    assert raygo.get(raygo.remote(len).options(num_cpus=0).remote(large)) == 300_000
    assert raygo.get(counter.ping.remote()) == "pong"
"""


def test_refs_handles_and_groups_cross_between_jobs():
    with Cluster() as cluster:
        peer = cluster.add()
        peer.drive(cluster.shared, LEAVE)
        peer.drive(cluster.shared, USE)


def test_a_task_reads_the_output_and_errors_of_its_own_job_only(no_session):
    @raygo.remote(resources={"far": 1})
    def fail():
        print("about to fail")
        raise ValueError("a secret")

    @raygo.remote
    def read(task):
        has_error = "a secret" in (state.get_task(task).error_message or "")
        try:
            return has_error, next(state.get_log(task_id=task))
        except Exception as error:
            assert "belongs to" in str(error)
            return has_error, "refused"

    def failed_task():
        ref = fail.remote()
        raygo.wait([ref])
        task = ref.task_id().hex()
        eventually(lambda: list(state.get_log(task_id=task)) and state.get_task(task).error_message)
        return task

    with cluster_utils.Cluster() as cluster:
        for name in ("owner", "far", "third"):
            cluster.add_node(resources={name: 1})
        cluster.connect()
        foreign = failed_task()
        raygo.shutdown()
        cluster.connect()
        own = failed_task()
        for name in ("owner", "far", "third"):
            there = read.options(resources={name: 1})
            assert raygo.get(there.remote(own)) == (True, "about to fail\n")
            assert raygo.get(there.remote(foreign)) == (False, "refused")
