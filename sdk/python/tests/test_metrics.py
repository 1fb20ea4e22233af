"""What a program records reaches its peer's Prometheus endpoint."""

import collections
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


def test_names_that_are_not_utf8_are_counted_as_one(no_session):
    with Cluster() as cluster, raygo.init(cluster.add("--http=127.0.0.1:0").env["RAYGO_ADDRESS"]):
        parse = raygo.remote(lambda: 1)
        raygo.get([parse.options(name=name).remote() for name in ("caf\udce9", "caf\udce8")])
        series = 'raygo_task_attempts_total{function="caf\ufffd",outcome="finished"} 2'
        until(lambda: series in cluster.peers[0].raygo("metrics"))


def test_a_name_sends_no_escape_code_to_the_terminal(tmp_path):
    script = r"""
    raygo.get(raygo.remote(print).options(name="a\x1b[2Jb").remote("\x1b[1mbold"))
    raygo.wait([raygo.remote(print).options(name="c\x1b[2Jd", resources={"absent": 1}).remote()], timeout=3)
    """
    with Cluster() as cluster:
        peer = cluster.add("--http=127.0.0.1:0")
        done = peer.drive(tmp_path, script)
        until(lambda: 'function="a [2Jb"' in peer.raygo("metrics"))
    assert "\x1b[1mbold" in done.stdout and "\x1b[2J" not in done.stdout + done.stderr


def totals(peer):
    """The sum of each counter of programs, over all its series."""
    found = collections.Counter()
    for name, value in re.findall(r"^ray_(\w+)_total\S* (\d+)$", peer.raygo("metrics"), re.MULTILINE):
        found[name] += int(value)
    return found


def test_a_process_reports_at_its_end(tmp_path):
    script = """
    import subprocess
    from raygo.util.metrics import Counter

    def count(name):
        raygo._calls._samples._EVERY = 1000  # so that no round does it
        Counter(name).inc()

    @raygo.remote
    class Short:
        def count(self):
            count("actor")

    raygo.get(Short.remote().count.remote())
    raygo.get(raygo.remote(max_calls=1)(count).remote("worker"))
    command = [raygo._driver._peer.find_binary("raygo"), "metrics"]
    while not all(name in subprocess.check_output(command) for name in (b"ray_actor_total", b"ray_worker_total")):
        time.sleep(0.05)
    count("driver")
    raygo.shutdown()
    """
    with Cluster() as cluster:
        peer = cluster.add("--http=127.0.0.1:0")
        peer.drive(tmp_path, script)
        until(lambda: totals(peer) == {"actor": 1, "worker": 1, "driver": 1})


def test_counters_that_are_one_series_add_up(tmp_path):
    script = """
    from raygo.util.metrics import Counter

    raygo.init()
    Counter("rows", "Rows.").inc(100)
    Counter("rows").inc(1)
    Counter("tagged", tag_keys=["a"]).inc(100, {"a": ""})
    Counter("tagged", tag_keys=["a"]).inc(1)
    """
    with Cluster() as cluster:
        peer = cluster.add("--http=127.0.0.1:0")
        peer.drive(tmp_path, script)
        until(lambda: totals(peer) == {"rows": 101, "tagged": 101})


def test_a_report_that_finds_the_peer_busy_is_made_again(tmp_path):
    script = """
    import threading
    from raygo._protocol import _queries
    from raygo.util.metrics import Counter

    raygo.init()
    refused = threading.Event()
    session = raygo._objects._session.current()

    def busy(*_, **__):
        del session.query
        refused.set()
        _queries.joined([{1: {1: _queries._QUEUE_FULL, 2: "16 queries are in flight"}}])

    session.query = busy
    Counter("late").inc()
    refused.wait()
    """
    with Cluster() as cluster:
        peer = cluster.add("--http=127.0.0.1:0")
        assert "did not take" not in peer.drive(tmp_path, script).stderr
        until(lambda: totals(peer) == {"late": 1})
