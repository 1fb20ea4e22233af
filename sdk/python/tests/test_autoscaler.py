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
