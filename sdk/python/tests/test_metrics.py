"""What a program records reaches its peer's Prometheus endpoint."""

import re

from peers import Cluster, until

import raygo
from raygo.util.metrics import Counter, Gauge, Histogram


def test_metrics_of_a_task_are_exported(no_session):
    rows = Counter("app.rows", "Rows.", ("table",)).set_default_tags({"table": "users"})

    @raygo.remote
    class Reader:
        def read(self):
            for value in (1, 2, 7):
                rows.inc(value)
                Histogram("size", boundaries=[2, 5]).observe(value)
                Gauge("last").set(value)

    def exported():
        return set(re.sub(r'WorkerId="\w+",?', "", cluster.peers[0].raygo("metrics")).splitlines())

    with Cluster() as cluster, raygo.init(cluster.add("--http=127.0.0.1:0").env["RAYGO_ADDRESS"]):
        reader = Reader.remote()
        raygo.get(reader.read.remote())
        until(lambda: "ray_last{} 7" in exported())
        assert exported() >= {'ray_app_rows_total{table="users"} 10', 'ray_size_bucket{le="2"} 2', "ray_size_count{} 3"}
