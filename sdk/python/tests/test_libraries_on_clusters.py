"""Ray's libraries on several peers: from a laptop, submitted, and while machines are lost."""

import contextlib
import http.client
import json
import os
import subprocess
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
import test_libraries
from peers import Cluster, write
from test_libraries import EXAMPLES, PATIENCE, _surroundings, run_text  # noqa: F401

pytestmark = [test_libraries.pytestmark, pytest.mark.long]

# The first to call it names its peer, and waits to die with that.
TRAP = """
    import time
    def trap():
        try:
            os.symlink(ray.get_runtime_context().get_node_id(), {!r})
        except FileExistsError:
            return
        time.sleep(9999)
"""
WITH_A_TRAP = {
    "Data": """
        import numpy as np
        class Widen:
            def __call__(self, batch):
                if 6 in batch["id"]:
                    trap()
                return {"id": batch["id"], "wide": np.ones((len(batch["id"]), 50_000))}
        pool = ray.data.ActorPoolStrategy(size=1)
        rows = ray.data.range(8, override_num_blocks=8).map_batches(Widen, compute=pool).take_all()
        assert sorted(row["id"] for row in rows) == list(range(8))
    """,
    "Tune": """
        from ray import tune
        def objective(config):
            trap()
            return {"y": config["x"] * 2}
        again = tune.RunConfig(failure_config=tune.FailureConfig(max_failures=2))
        results = tune.Tuner(objective, param_space={"x": tune.grid_search([1, 2])}, run_config=again).fit()
        assert sorted(result.metrics["y"] for result in results) == [2, 4]
    """,
    "Train": """
        import tempfile, ray.train.xgboost
        def loop():
            trap()
            ray.train.report({"y": 7}, checkpoint=ray.train.Checkpoint(tempfile.mkdtemp()))
        again = ray.train.RunConfig(failure_config=ray.train.FailureConfig(max_failures=2))
        two = ray.train.ScalingConfig(num_workers=2)
        assert ray.train.xgboost.XGBoostTrainer(loop, scaling_config=two, run_config=again).fit().metrics["y"] == 7
    """,
    "RLlib": """
        from ray.rllib.algorithms.ppo import PPOConfig
        config = PPOConfig().environment("CartPole-v1").callbacks(on_episode_end=lambda **_: trap())
        config.env_runners(num_env_runners=1, sample_timeout_s=600)
        algorithm = config.training(train_batch_size_per_learner=128, num_epochs=1).build_algo()
        while not algorithm.train().get("env_runners", {}).get("num_episodes"):
            pass
        algorithm.stop()
    """,
}


@pytest.fixture
def cluster():
    with Cluster() as cluster:
        yield cluster


def wait_for(condition):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.5)


def peer_of(cluster, id):
    return next(peer for peer in cluster.peers if peer.ready["addrs"][0].endswith(id))


def all_examples():
    return "\n".join(EXAMPLES[name] for name in ("Data", "Tune", "Train", "Serve")) + (
        "import requests\nprint(total, best, bool(result.checkpoint), requests.get('http://127.0.0.1:8000?name=x').text)"
    )


def test_from_a_laptop(cluster):
    env = os.environ | {"RAYGO_ADDRESS": cluster.add(cpus=3).ready["addrs"][0]}
    env |= {name: str(cluster.dir / name) for name in ("XDG_RUNTIME_DIR", "XDG_DATA_HOME")}  # for the cluster's key
    assert "25000 {'x': 3} True Hello, x" in run_text(cluster.shared, all_examples(), env=env).stdout


def test_submitted(cluster):
    peer = cluster.add(cpus=3)
    script = write(cluster.shared, {"main.py": all_examples()}) / "main.py"
    job = json.loads(peer.raygo("submit", "--format=json", script))["job_id"]
    subprocess.run(["raygo", "wait", job], env=peer.env, timeout=PATIENCE)
    assert "25000 {'x': 3} True Hello, x" in peer.raygo("logs", job)


def test_what_data_and_tune_write_at_other_peers_is_fetched(cluster, tmp_path):
    program = """
        import os, ray
        from ray import tune

        def trial(config):
            os.makedirs(tune.get_context().get_trial_dir(), exist_ok=True)
            open(os.path.join(tune.get_context().get_trial_dir(), "kept.txt"), "w").close()
            open("model.pt", "w").close()

        rows = ray.data.range(60, override_num_blocks=6)
        rows.write_csv("out")
        rows.write_csv("out")
        rows.write_parquet(os.path.abspath("tables"))
        for use in (ray.data.read_csv, lambda path: rows.write_csv(path, mode="overwrite")):
            try:
                use("out")
            except ValueError as error:
                print(error)
        shared = os.environ["SHARED_TABLES"]
        rows.write_parquet(shared)
        assert ray.data.read_parquet(shared).sum("id") == sum(range(60))
        assert not tune.Tuner(trial).fit().errors
    """
    peer, _ = cluster.add(cpus=2), cluster.add("--labels=kind=desk", cpus=0)
    script = write(cluster.shared, {"main.py": program}) / "main.py"
    peer.env["SHARED_TABLES"] = str(cluster.shared / "tables")
    job = peer.raygo("submit", "--label-selector=kind=desk", script).strip()
    ended = subprocess.run(["raygo", "wait", job], env=peer.env, timeout=PATIENCE)
    output = peer.raygo("logs", job)
    assert ended.returncode == 0 and "cannot read 'out'" in output and "cannot overwrite 'out'" in output, output
    got = tmp_path / "got"
    peer.raygo("fetch", job, "-o", got)
    numbers = [int(line) for part in got.glob("out/*") for line in part.read_text().split()[1:]]
    assert sorted(numbers) == sorted([*range(60)] * 2)
    assert all(any(got.rglob(name)) for name in ("tables/*.parquet", "model.pt", "kept.txt"))


@pytest.mark.parametrize("library", WITH_A_TRAP)
@pytest.mark.each_release
def test_a_run_survives_the_machine_that_it_works_on(cluster, library):
    cpus = 3 if library == "Train" else 2  # older releases of Train take one for their trainer
    driver, _, _ = cluster.add(cpus=0), cluster.add(cpus=cpus), cluster.add(cpus=cpus)
    sprung = cluster.dir / "sprung"
    with ThreadPoolExecutor() as pool:
        run = pool.submit(run_text, cluster.shared, TRAP.format(str(sprung)), WITH_A_TRAP[library], env=driver.env)
        wait_for(lambda: sprung.is_symlink() or run.done())
        assert not run.done(), run.result()
        peer_of(cluster, os.readlink(sprung)).kill()
        run.result()


@pytest.mark.parametrize(("library", "laptop"), [("Tune", False), ("Train", False), ("Train", True)])
def test_a_drain_is_no_failure_of_a_run(cluster, library, laptop):
    """From a laptop, the peer that drains has the job and Train's controller too."""
    env = None if laptop else cluster.add(cpus=0).env
    first = cluster.add("--drain-timeout=3s", cpus=2)
    if laptop:
        env = os.environ | {"RAYGO_ADDRESS": first.ready["addrs"][0]}
        env |= {name: str(cluster.dir / name) for name in ("XDG_RUNTIME_DIR", "XDG_DATA_HOME")}
    program = WITH_A_TRAP[library].replace("max_failures=2", "max_failures=0")
    sprung = cluster.dir / "sprung"
    with ThreadPoolExecutor() as pool:
        run = pool.submit(run_text, cluster.shared, TRAP.format(str(sprung)), program, env=env)
        wait_for(lambda: sprung.is_symlink() or run.done())
        assert not run.done(), run.result()
        cluster.add(cpus=2)
        first.stop()
        run.result()


def test_the_blocks_of_a_pool_that_has_ended_are_made_again(cluster):
    program = """
        import numpy as np, time
        from ray.util.state import list_actors
        class Widen:
            def __call__(self, batch):
                return {"id": batch["id"], "wide": np.ones((len(batch["id"]), 50_000))}
        pool = ray.data.ActorPoolStrategy(size=1)
        wide = ray.data.range(8, override_num_blocks=4).map_batches(Widen, compute=pool).materialize()
        while any("Widen" in actor.class_name and actor.state != "DEAD" for actor in list_actors()):
            time.sleep(0.1)
        os.symlink("ended", os.environ["ENDED"])
        while ray.cluster_resources().get("first"):
            time.sleep(0.1)
        assert wide.sort("id").sum("id") == 28
    """
    driver, first, ended = cluster.add(cpus=0), cluster.add("--resources=first=1", cpus=2), cluster.dir / "ended"
    with ThreadPoolExecutor() as pool:
        run = pool.submit(run_text, cluster.shared, program, env=driver.env | {"ENDED": str(ended)})
        wait_for(lambda: ended.is_symlink() or run.done())
        first.kill()
        cluster.add(cpus=2)
        run.result()


def test_helpers_keep_no_machine_and_metrics_reach_the_peer(cluster):
    program = """
        import subprocess, time, ray.data
        from ray import tune
        assert len(ray.data.range(8, override_num_blocks=8).map(lambda row: row).take_all()) == 8
        assert not tune.Tuner(lambda _: None, tune_config=tune.TuneConfig(num_samples=3)).fit().errors
        os.symlink("done", os.environ["DONE"])
        while sum(node["Alive"] for node in ray.nodes()) > 1:
            time.sleep(0.1)
        while "\\nray_data_" not in subprocess.check_output(["raygo", "metrics"], text=True):
            time.sleep(0.1)
    """
    first, done = cluster.add("--http=127.0.0.1:0"), cluster.dir / "done"
    second = cluster.add("--idle-timeout=1s", "--kept-by=stdin", cpus=2)
    with ThreadPoolExecutor() as pool:
        run = pool.submit(run_text, cluster.shared, program, env=first.env | {"DONE": str(done)})
        wait_for(lambda: done.is_symlink() or run.done())
        second.process.communicate(timeout=PATIENCE)  # which closes its stdin
        run.result()


@pytest.mark.parametrize("drains", ["the controller's peer", "another"])
@pytest.mark.each_release
def test_a_draining_machine_fails_no_request(cluster, drains):
    application = """
        import asyncio
        from ray import serve
        @serve.deployment(num_replicas=2, ray_actor_options={"num_cpus": 1})
        async def where():
            await asyncio.sleep(0.2)
            return ray.get_runtime_context().get_node_id()
        serve.run(where.bind())
    """

    def get(proxy, path):
        proxy.request("GET", path)
        answer = proxy.getresponse()
        return answer.status, answer.read().decode()

    def is_healthy(proxy):
        try:
            return get(proxy, "/-/healthz")[0] == 200
        except OSError:
            return False

    def ask():
        """All proxies share the port here. As a load balancer does, this uses only those that call themselves well."""
        while not over.wait(0.1):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 8000, timeout=PATIENCE)) as proxy:
                if is_healthy(proxy):
                    status, text = get(proxy, "/")
                    assert status == 200, text
                    answers.append(text)

    first, second = (cluster.add(f"--drain-timeout={PATIENCE}s") for _ in range(2))
    run_text(cluster.shared, application, env=first.env)
    spare, answers, over = cluster.add(), [], threading.Event()
    with ThreadPoolExecutor() as pool:
        clients = [pool.submit(ask) for _ in range(4)]
        try:
            wait_for(lambda: len(set(answers)) == 2 or any(client.done() for client in clients))
            (second if drains == "another" else first).stop()
            enough = len(answers) + 20
            wait_for(lambda: len(answers) > enough or any(client.done() for client in clients))
        finally:
            over.set()
        for client in clients:
            client.result()
    assert spare in [peer_of(cluster, id) for id in answers]


@pytest.mark.each_release
def test_an_application_outlives_its_program_and_the_first_machine(cluster):
    def answers():
        try:
            with urllib.request.urlopen("http://127.0.0.1:8000/?name=x", timeout=10) as answer:
                return answer.read() == b"Hello, x"
        except OSError:
            return False

    first, second, _ = cluster.add(), cluster.add(), cluster.add()
    run_text(cluster.shared, EXAMPLES["Serve"], env=first.env)
    wait_for(answers)
    first.kill()
    wait_for(lambda: second.rows("actors", "--filter=class_name=ServeController", "--filter=state=ALIVE"))
    wait_for(answers)
    run_text(cluster.shared, "from ray import serve; serve.delete('default'); serve.shutdown()", env=second.env)
    wait_for(lambda: not answers())


def test_a_users_pins_stay_and_the_libraries_helpers_outlive_their_first_user(cluster):
    program = """
        import time, ray.data
        @ray.remote(resources={"node:__internal_head__": 0.001})
        def place():
            time.sleep(0.5)
            return ray.get_runtime_context().get_node_id()
        assert set(ray.get([place.remote() for _ in range(4)])) == {ray.get_runtime_context().get_node_id()}

        @ray.remote
        class User:
            def read(self):
                ray.data.range(1, override_num_blocks=1).take_all()
        user = User.remote()
        ray.get(user.read.remote())
        ray.kill(user)
        ray.get(place.remote())
        ray.get(ray.get_actor("AutoscalingCoordinator", "AutoscalingCoordinator").__ray_ready__.remote())
    """
    head = cluster.add(cpus=1)
    cluster.add(cpus=2)
    run_text(cluster.shared, program, env=head.env)


def test_a_later_program_sees_each_line_of_its_replicas_once(cluster):
    env = cluster.add(cpus=2).env
    start = "from ray import serve; serve.start(proxy_location='Disabled')"
    deploy = """
        @serve.deployment
        class Echo:
            def __init__(self):
                print("<begun>")
            def __call__(self):
                print("<called>")
        serve.run(Echo.bind()).remote().result()
        serve.delete("default")
    """
    run_text(cluster.shared, start, env=env)
    done = run_text(cluster.shared, start, deploy, env=env)
    assert [(done.stdout + done.stderr).count(line) for line in ("<begun>", "<called>")] == [1, 1]
