"""Ray's libraries, from its wheel. `.ci/run libraries` installs that, and runs these where nothing can leave."""

import os
import re
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest

from raygo._env import _wheel

pytestmark = pytest.mark.skipif("LOOPBACK_ONLY" not in os.environ, reason="they run under .ci/loopback-only")

ROOT = Path(__file__).resolve().parents[3]
PROGRAMS = Path(__file__).parent / "testdata/libraries"
PATIENCE = 1200  # seconds; each of their processes spends several on imports
PAGE = (ROOT / "docs/learn/libraries.md").read_text()
EXAMPLES = dict(re.findall(r"## (\w+)\n\n```python\n(.*?)```", PAGE, re.DOTALL))

# What must hold after each example of the manual.
AFTER = {
    "Data": """
        assert total == 25_000
        assert not [actor.class_name for actor in ray.util.state.list_actors() if actor.is_detached]
        assert ray.data.Dataset.deserialize_lineage(ray.data.range(3).serialize_lineage()).count() == 3
        import time, raygo._objects._session as session
        while not (requests := session.current().query("status").get(31)):  # ClusterStatus.Requests
            time.sleep(0.1)
        assert [request.get(3) for request in requests] == [session.current().job]  # it undoes no other job's
    """,
    "Tune": """
        assert best == {"x": 3} and not results.errors
        (error,) = tune.Tuner(lambda _: ray.get(ray.remote(lambda: 1).remote())).fit().errors
        assert "PlacementGroupFactory" in str(error) and "main.py" in str(error), error
    """,
    "Train": "assert RayTrainReportCallback.get_model(result.checkpoint).num_boosted_rounds() == 3",
    "Serve": """
        import ipaddress, psutil, pytest, requests
        assert requests.get("http://127.0.0.1:8000/?name=you").text == "Hello, you"
        assert requests.get("http://127.0.0.1:8000/").status_code == 500
        from types import SimpleNamespace
        handle = serve.get_app_handle("default")
        with pytest.raises(AttributeError, match="'str' object"):  # the first answer has reached the second call
            handle.remote(handle.remote(SimpleNamespace(query_params={"name": "x"}))).result()
        for _ in range(20):  # the failure races with the look at the result
            with pytest.raises(AttributeError, match="query_params"):
                handle.remote(None).result()
        for listener in [each.laddr for each in psutil.net_connections() if each.status == "LISTEN"]:
            assert ipaddress.ip_address(listener.ip.removeprefix("::ffff:")).is_loopback, listener
        serve.shutdown()
    """,
    "RLlib": "assert score > 0",
}


@pytest.fixture(autouse=True)
def _surroundings(monkeypatch, tmp_path):
    monkeypatch.setenv("HOME", str(tmp_path))  # for ray_results
    monkeypatch.setenv("no_proxy", "*")
    monkeypatch.setenv("RAY_USAGE_STATS_ENABLED", "1")
    for timeout in ("RAY_TRAIN_WORKER_GROUP_START_TIMEOUT_S", "RAY_SERVE_PROXY_READY_CHECK_TIMEOUT_S"):
        monkeypatch.setenv(timeout, str(PATIENCE))


def run_file(path, env=None, arguments=()):
    command = [sys.executable, "-m", "raygo", path, *arguments]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, env=env)
    own = [line for line in done.stderr.splitlines() if " pid=" not in line]  # its actors log a great deal
    assert done.returncode == 0, "\n".join([f"exit code {done.returncode}", *own[-30:], done.stdout, done.stderr])
    return done


def run_text(folder, *parts, env=None):
    (folder / "main.py").write_text("\n".join(map(textwrap.dedent, ("import os, ray", *parts))))
    return run_file(folder / "main.py", env)


@pytest.mark.parametrize("library", ["Data", "Tune", "Train", "Serve", pytest.param("RLlib", marks=pytest.mark.long)])
@pytest.mark.each_release
def test_the_example_of_the_manual(tmp_path, library):
    no_core = "assert '_raylet' not in open('/proc/self/maps').read()"
    done = run_text(tmp_path, "ray.init(num_cpus=3)", EXAMPLES[library], AFTER[library], no_core)
    assert not re.findall(".*(?:has no effect|did not take a metric).*", done.stderr)


@pytest.mark.long
@pytest.mark.parametrize("variables", [{}, {"RAY_AUTH_MODE": "token", "RAY_AUTH_TOKEN": "0123456789abcdef" * 2}])
@pytest.mark.each_release
@pytest.mark.skipif(_wheel.version() < "2.54", reason="a replica has no port")
def test_only_handles_can_call_a_replicas_port(variables):
    done = run_file(PROGRAMS / "replica_port.py", os.environ | variables)
    assert "has no effect" not in done.stderr


@pytest.mark.long
@pytest.mark.parametrize("library", ["data", "tune", "train", "serve", "rllib"])
def test_a_tiny_program(library):
    """`.ci/run ray-releases` runs this on every minor release."""
    assert "PASS" in run_file(PROGRAMS / "tiny.py", arguments=[library]).stdout.splitlines()


def test_submodules_need_no_import_and_public_names_are_where_ray_defines_them(tmp_path):
    program = """
        assert ray._private.ray_logging.default_impl and not hasattr(ray._private.ray_logging, "nothing")
        from ray._private.worker import get
        from ray.dashboard.modules.job.sdk import JobSubmissionClient
        from ray.runtime_env.runtime_env import RuntimeEnv
        import ray.job_submission
        assert JobSubmissionClient is ray.job_submission.JobSubmissionClient
        assert RuntimeEnv is ray.runtime_env.RuntimeEnv and get is ray.get
    """
    run_text(tmp_path, program)


@pytest.mark.long
def test_what_a_trial_writes_and_the_paths_that_tune_prints_outlast_the_program(tmp_path, monkeypatch):
    program = """
        from ray import tune
        def trial(config):
            open("model.pt", "w").close()
            raise ValueError("a wrong setting")
        ray.init(num_cpus=1)
        tune.Tuner(trial, run_config=tune.RunConfig(log_to_file=True)).fit()
    """
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    done = run_text(tmp_path, program)
    paths = re.findall(r"(?:Error file:|--logdir) (/[^\s`]+)", done.stdout + done.stderr)
    assert paths and all(map(os.path.exists, paths)), paths
    assert any(tmp_path.rglob("model.pt")) and any(tmp_path.rglob("stdout"))


@pytest.mark.long
def test_serve_keeps_to_max_replicas_per_node(tmp_path):
    program = """
        from ray import serve
        from ray.cluster_utils import Cluster

        @serve.deployment(num_replicas=2, max_replicas_per_node=1, ray_actor_options={"num_cpus": 0.1})
        def model():
            pass

        def replicas():
            return [actor for actor in ray.util.state.list_actors() if "model" in actor.class_name]

        with Cluster(initialize_head=True, connect=True) as cluster:
            serve.start(proxy_location="Disabled")
            serve.api._run(model.bind(), route_prefix=None, _blocking=False)
            while len(replicas()) < 2 or "ALIVE" not in [actor.state for actor in replicas()]:
                time.sleep(0.2)
            cluster.add_node()
            while {actor.state for actor in replicas()} != {"ALIVE"}:
                time.sleep(0.2)
            assert len({actor.node_id for actor in replicas()}) == 2
    """
    run_text(tmp_path, "import time", program)


def test_the_table_has_every_private_name_that_the_libraries_use():
    assert run_file(PROGRAMS / "private_names.py").stdout.split() == []


def test_tunes_registry_takes_a_large_trainable_and_goes_with_its_job(tmp_path):
    program = """
        import subprocess, sys
        from ray import tune
        from ray.cluster_utils import Cluster
        from ray.experimental.internal_kv import _internal_kv_del, _internal_kv_list, _internal_kv_put
        import pytest

        def other_program(end):
            start = "import os, ray; from ray import tune; ray.init(); tune.register_env('e', print); "
            before = set(_internal_kv_list("Tune"))
            subprocess.run([sys.executable, "-m", "raygo", "-c", start + end])
            return set(_internal_kv_list("Tune")) - before

        with Cluster() as cluster:
            cluster.add_node(num_cpus=2)
            ray.init(cluster.address)
            assert not other_program("ray.shutdown()")
            keeper = "ray.remote(type('K', (), {})).options(lifetime='detached').remote()"
            (kept,) = other_program(f"ray.get({keeper}.__ray_ready__.remote()); ray.shutdown()")
            (left,) = other_program("os._exit(0)")
            while ray.util.state.get_job(left.decode().split(":")[1]).status == "RUNNING":
                pass
            large = bytes(5 << 20)
            assert tune.Tuner(lambda _: {"size": len(large)}).fit()[0].metrics["size"] == len(large)
            assert {kept, left} & set(_internal_kv_list("Tune")) == {kept}

            for number in range(8):
                _internal_kv_put(f"ballast{number}", bytes(4_000_000))
            with pytest.raises(ray.exceptions.RaySystemError, match="name registry is full"):
                tune.register_env("large", lambda _, data=bytes(3 << 20): data)
            tune.register_env("small", print)
            _internal_kv_del("ballast", del_by_prefix=True)
    """
    run_text(tmp_path, program)


def test_serve_keeps_large_arguments(tmp_path):
    program = """
        from ray import serve
        from ray.experimental.internal_kv import _internal_kv_list

        @serve.deployment(ray_actor_options={"num_cpus": 0})
        class Model:
            def __init__(self, weights):
                self.weights = weights
            def __call__(self):
                return len(self.weights)

        def deploy(name, size):
            assert serve.run(Model.bind(bytes(size)), name=name, route_prefix=None).remote().result() == size

        def recovered():
            ray.kill(ray.get_actor("SERVE_CONTROLLER_ACTOR", "serve"), no_restart=False)
            while True:
                try:
                    return sorted(serve.status().applications)
                except ray.exceptions.RayActorError:
                    pass

        def shelves():
            return [a for a in ray.util.list_named_actors(True) if a["namespace"] == "raygo-serve-pieces"]

        ray.init(num_cpus=2)
        serve.start(proxy_location="Disabled")
        deploy("large", 8 << 20)
        assert recovered() == ["large"] and not shelves()
        deploy("model", 40 << 20)
        assert shelves()
        for shelf in shelves():
            ray.kill(ray.get_actor(**shelf), no_restart=False)
        assert recovered() == ["large", "model"]
        deploy("small", 1)
        serve.shutdown()
        assert not _internal_kv_list("", namespace="raygo-serve-pieces") and not shelves()
    """
    run_text(tmp_path, program)


def test_the_ends_of_objects_and_actors_are_those_that_the_owner_sees(tmp_path):
    program = """
        import queue
        from ray.core.generated.gcs_pb2 import ActorTableData

        @ray.remote
        class Holder:
            def hold(self, refs):
                self.refs = refs

        holder, held, loose, freed = Holder.remote(), ray.put(1), ray.put(2), queue.SimpleQueue()
        ids = [loose.binary(), held.binary()]
        for ref in held, loose:
            ray._private.worker.global_worker.core_worker.add_object_out_of_scope_callback(ref, freed.put)
        ray.get(holder.hold.remote([held]))
        del ref, held, loose
        assert freed.get() == ids[0] and holder._get_local_state() == ActorTableData.ALIVE and freed.empty()
        ray.kill(holder)
        assert freed.get() == ids[1]
        while holder._get_local_state() != ActorTableData.DEAD:
            pass
    """
    run_text(tmp_path, program)


@pytest.mark.parametrize(
    "package, base, drawn",
    [
        ("ray.serve", "Application", "logging.getLogger('ray.serve').handlers[0].formatter.component_log_fmt"),
        pytest.param("torch", "nn.Module", "torch.rand(1).item()", marks=pytest.mark.long),
    ],
)
def test_forked_workers_do_not_share_what_an_import_has_drawn(tmp_path, package, base, drawn):
    program = f"""
        import logging, {package}
        @ray.remote
        class Worker({package}.{base}):
            def __init__(self):
                pass
            def draw(self):
                is_forked = int(open("/proc/self/stat").read().rpartition(")")[2].split()[6]) & 0x40
                return is_forked and {drawn}
        drawn = ray.get([Worker.remote().draw.remote() for _ in range(3)])
        assert all(drawn) and len(set(drawn)) == 3, drawn
    """
    run_text(tmp_path, program)


def test_the_namespace_reports_a_connection_to_another_address():
    # The address is one for documentation, and the program itself listens on it.
    program = "import socket; s = socket.create_server(('', 81)); socket.create_connection(('192.0.2.1', 81))"
    command = [sys.executable, ROOT / ".ci/loopback-only", sys.executable, "-c", program]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    assert (done.returncode, done.stderr) == (1, "loopback-only: something tried to reach 192.0.2.1 port 81\n")


@pytest.mark.long
@pytest.mark.parametrize("name", ["collective", "data_pipeline", "rllib_ppo", "serve_http", "train_torch", "tune_asha"])
@pytest.mark.each_release
def test_a_whole_program(name):
    if name == "collective" and _wheel.version() < "2.45":
        pytest.skip("this release's gloo needs the package pygloo")
    assert "PASS" in run_file(PROGRAMS / f"{name}.py").stdout.splitlines()
