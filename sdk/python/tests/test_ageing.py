"""Short jobs exceed the bounds of a cluster, while three long ones must keep their code, output and metrics."""

import subprocess
import sys
from pathlib import Path

import pytest
from peers import Cluster, until, write

NOTEBOOK = """
import sys, raygo, words

@raygo.remote(num_cpus=0)
def notebook():
    print("from the notebook")
    return words.WORD

raygo.get(notebook.options(resources={"first": 1}).remote())
print(raygo.get_runtime_context().get_job_id(), file=open("job", "w"), flush=True)
sys.stdin.read()
assert raygo.get([notebook.options(resources={at: 1}).remote() for at in ("late", "again")]) == ["kept"] * 2
"""
SERVICE = """
import os, sys, time, raygo

@raygo.remote(num_cpus=0)
def service():
    print("from the service")

raygo.get(service.options(resources={"first": 1}).remote())
raygo.get([service.options(resources={at: 1}).remote() for at in ("late", "again")])  # waits for those peers
"""
ACTOR = """
raygo.init(namespace="old")

@raygo.remote(num_cpus=0, resources={"first": 1})
class Keeper:
    def actor(self, *places):
        print("from the actor")
        raygo.get([raygo.remote(resources={at: 1})(lambda: None).remote() for at in places])
        return raygo.get_runtime_context().get_job_id()

keeper = Keeper.options(name="keeper", lifetime="detached", get_if_exists=True).remote()
open(%r, "w").write(raygo.get(keeper.actor.remote(*%r)))
"""
SHORT_JOBS = """
import pathlib
folder = pathlib.Path(__file__).with_name("edited")
folder.mkdir()
step = raygo.remote(resources={"first": 1}, max_calls=1)(lambda: print("short"))
for job in range(110):
    (folder / "setting").write_text(str(job))
    raygo.init(runtime_env={"working_dir": str(folder)})
    raygo.get([step.options(name=f"a step {job}.{n}").remote() for n in range(3)])
    raygo.shutdown()
"""


@pytest.mark.long
def test_long_jobs_outlast_many_short_ones(tmp_path, monkeypatch):
    monkeypatch.setattr("peers.PATIENCE", 600)
    write(tmp_path, {"notebook/main.py": NOTEBOOK, "notebook/words.py": "WORD = 'kept'", "service/main.py": SERVICE})
    with Cluster() as cluster:
        first = cluster.add("--resources=first=9", "--history-size=128KiB", "--http=127.0.0.1:0", isolated=False)
        second = cluster.add()
        notebook = cluster.enter_context(
            subprocess.Popen(
                [sys.executable, "main.py"], cwd=tmp_path / "notebook", env=first.env, stdin=subprocess.PIPE
            )
        )
        cluster.callback(notebook.kill)
        jobs = {"service": first.raygo("submit", "--resources=first=1", tmp_path / "service/main.py").strip()}
        first.drive(tmp_path / "actor", ACTOR % (str(tmp_path / "job"), []))
        jobs["actor"] = (tmp_path / "job").read_text()
        until((tmp_path / "notebook/job").exists)
        jobs["notebook"] = until((tmp_path / "notebook/job").read_text).strip()

        first.drive(tmp_path / "short", SHORT_JOBS)

        metrics, listed = first.raygo("metrics"), first.raygo("list", "jobs")
        for name, job in jobs.items():
            assert f"from the {name}" in first.raygo("logs", job)
            assert f'{name}",outcome="finished"' in metrics
            assert job in listed
            assert list(first.home.glob(f"history/*-{job}"))
        second.stop()
        cluster.add(f"--data-dir={second.home}", "--resources=again=9")
        cluster.add("--resources=late=9")
        notebook.communicate(timeout=180)
        assert notebook.returncode == 0
        first.raygo("wait", jobs["service"])
        first.drive(tmp_path / "actor", ACTOR % (str(tmp_path / "job"), ["late", "again"]))


def test_a_timeline_counts_what_another_peer_has_dropped(tmp_path: Path) -> None:
    with Cluster() as cluster:
        owner = cluster.add("--max-events=10", isolated=False)
        cluster.add("--max-events=10", "--resources=far=1", isolated=False)
        script = """
            far = raygo.remote(resources={"far": 1})(lambda: None)
            raygo.get([far.remote() for _ in range(25)])
            raygo.timeline()
        """
        assert "dropped 15 older records" in owner.drive(tmp_path, script).stderr


def test_a_job_is_warned_of_its_own_losses_only(tmp_path: Path) -> None:
    with Cluster() as cluster:
        peer = cluster.add("--max-events=10", isolated=False)
        script = """
            from raygo.util import state
            raygo.get([raygo.remote(lambda: None).remote() for _ in range(%d)])
            raygo.timeline()
            state.list_tasks(filters=[("job_id", "=", raygo.get_runtime_context().get_job_id())])
            state.list_tasks(filters=[("state", "=", "RUNNING")])
        """
        assert peer.drive(tmp_path, script % 25).stderr.count("dropped 15 older attempts") == 1
        assert "dropped" not in peer.drive(tmp_path, script % 1).stderr
