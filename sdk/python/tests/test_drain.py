"""raygo drain, and what a drain does to programs and their child processes."""

import json
import subprocess
import time

import pytest
from peers import PATIENCE, Cluster, until, write
from test_files import write_at
from test_submit_process import output_of, submit

PROGRAM = """
    import os, pathlib, signal, subprocess, sys, time, ray
    seen = pathlib.Path(sys.argv[1])
    if os.path.exists("saved"):
        print("resumed from", open("saved").read())
        sys.exit()

    @ray.remote(resources={"card": 1}, checkpoint=True)
    class Model:
        def weights(self):
            return "weights"

    @ray.remote(resources={"card": 1})
    def pack(text):
        return text + ".zip"

    def save(*_):
        (seen / "signalled").touch()
        wait_for("may-save")
        pathlib.Path("saved").write_text(ray.get(pack.remote(model.weights.remote())))
        sys.exit(0)

    def wait_for(name):
        while not (seen / name).exists():
            time.sleep(0.05)

    model = Model.remote()
    ray.get(model.weights.remote())
    signal.signal(signal.SIGTERM, save)
    (seen / "began").touch()
    wait_for("cordoned")
    child = "import ray; ray.init(); ray.get(ray.remote(resources={'card': 1})(lambda: 1).remote())"
    run_child = ray.remote(resources={"card": 1})(lambda: subprocess.check_call([sys.executable, "-c", child]))
    ray.get(run_child.remote())
    (seen / "served").touch()
    wait_for("never")
"""


def refusal(peer, *args):
    done = subprocess.run(["raygo", "drain", *args], env=peer.env, capture_output=True, text=True, timeout=PATIENCE)
    assert done.returncode != 0, done.stdout
    return done.stderr


def test_a_drained_program_saves_its_work_and_goes_on_elsewhere(tmp_path):
    with Cluster() as cluster:
        seen = cluster.shared
        seen.chmod(0o777)
        peer, leaving = cluster.add(), cluster.add("--labels=kind=node", "--resources=card=4", cpus=4)
        name = leaving.ready["id"]
        write(tmp_path, {"main.py": PROGRAM})
        flags = ("--restarts=1", "--stop-timeout=2m", "--label-selector=kind=node")
        job = peer.raygo("submit", *flags, str(tmp_path / "main.py"), str(seen)).strip()
        until((seen / "began").exists)
        cluster.add("--labels=kind=node")
        assert "no reachable peer" in refusal(peer, "nobody")
        assert "names 3 peers" in refusal(peer, peer.rows("nodes")[0]["hostname"])
        assert "positive" in refusal(peer, name, "--timeout=0s")

        assert "is cordoned" in peer.raygo("drain", name, "--timeout=1h")
        assert json.loads(peer.raygo("drain", name, "--undo", "--format=json"))["state"] == "ALIVE"
        assert json.loads(peer.raygo("drain", name, "--timeout=1h", "--format=json"))["drain_phase"] == "cordoned"
        (seen / "cordoned").touch()
        until((seen / "served").exists)
        assert "cordoned" in peer.raygo("status")

        peer.raygo("drain", name, "--timeout=1ms")
        until((seen / "signalled").exists)
        assert "evacuating" in peer.raygo("status")
        assert "no longer" in refusal(peer, name, "--undo")
        (seen / "may-save").touch()
        assert leaving.process.wait(PATIENCE) == 0
        peer.raygo("wait", job)
        assert "resumed from weights.zip" in peer.raygo("logs", job, "--raw")


@pytest.mark.long
def test_a_drain_after_an_undone_one_hands_the_files_over_again(tmp_path):
    with Cluster() as cluster:
        first, leaving = cluster.add(cpus=0), cluster.add("--labels=host=model")
        write_at(first, "model", tmp_path)
        seen = cluster.shared
        seen.chmod(0o777)
        hold = f"touch {seen}/began; until [ -e {seen}/go ]; do sleep 0.1; done"
        job = submit(first, tmp_path, "--label-selector=host=model", "--", "sh", "-c", hold)
        until((seen / "began").exists)
        first.raygo("drain", leaving.ready["id"], "--timeout=1h")
        time.sleep(1)  # for the cordon's offers, which copy nothing new
        first.raygo("drain", leaving.ready["id"], "--undo")
        (seen / "go").touch()
        output_of(first, job)
        first.stop()
        heir = cluster.add()
        leaving.stop()
        assert list(heir.home.rglob("model"))


@pytest.mark.long
def test_a_drain_that_times_out_has_handed_the_files_over(tmp_path):
    with Cluster() as cluster:
        first, leaving = cluster.add(cpus=0), cluster.add("--labels=host=model", "--drain-timeout=3s")
        write_at(first, "model", tmp_path)
        cluster.shared.chmod(0o777)
        hold = f"touch {cluster.shared}/began; trap '' TERM; sleep 600"
        submit(first, tmp_path, "--label-selector=host=model", "--", "sh", "-c", hold)
        until((cluster.shared / "began").exists)
        first.stop()
        heir = cluster.add()
        leaving.stop()
        assert list(heir.home.rglob("model"))
