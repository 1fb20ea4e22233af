"""A request for resources reaches the status from which the scaler works, at any peer."""

import json

from peers import Cluster


def test_the_newest_request_counts(tmp_path):
    with Cluster() as cluster:
        first, second = cluster.add(), cluster.add()

        def requested():
            bundles = json.loads(first.raygo("status", "--format=json"))["requested"]["bundles"] or ()
            return [(bundle["shape"], bundle["count"]) for bundle in bundles]

        first.drive(tmp_path, "raygo.autoscaler.sdk.request_resources(9, [{'GPU': 1}] * 2)")
        assert requested() == [({"GPU": 1}, 2), ({"CPU": 1}, 9)]
        second.drive(tmp_path, "raygo.autoscaler.sdk.request_resources(0)")
        assert requested() == []


def test_the_requests_of_jobs_add_up(tmp_path):
    script = """
    from raygo.autoscaler.sdk import _request_for_job as request
    from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy

    for node in raygo.init() and raygo.nodes():  # as a coordinator that restarts at another peer
        there = NodeAffinitySchedulingStrategy(node["NodeID"], soft=False)
        raygo.get(raygo.remote(scheduling_strategy=there)(lambda: request([{"GPU": 1}] * COUNT)).remote())
    """
    with Cluster() as cluster:
        first, second = cluster.add(), cluster.add()
        first.drive(cluster.shared, "raygo.autoscaler.sdk.request_resources(9)")
        for count in "2", "3", "0":
            second.drive(cluster.shared, script.replace("COUNT", count))
        bundles = json.loads(first.raygo("status", "--format=json"))["requested"]["bundles"]
        assert sorted(bundle["count"] for bundle in bundles) == [2, 3, 9]


def test_a_request_that_another_program_has_replaced_is_not_renewed(tmp_path):
    script = """
    import subprocess, threading
    from raygo.autoscaler import sdk

    raygo.init()
    sdk._RENEW, others = 0.05, set(threading.enumerate())
    sdk.request_resources(9)
    (renewer,) = set(threading.enumerate()) - others
    subprocess.run([sys.executable, "-c", "import raygo; raygo.autoscaler.sdk.request_resources(0)"], check=True)
    renewer.join()
    """
    with Cluster() as cluster:
        cluster.add().drive(tmp_path, script)
