"""Workers that are forked from a template are like new interpreters."""

import os
import re
import signal
import site
import subprocess
import sys
import venv
from pathlib import Path

import pytest
from peers import Cluster, run, until, write

pytestmark = pytest.mark.linux("templates")

pytest.importorskip("pandas")

PROGRAM = """
import ctypes, random, resource, signal, subprocess, threading
import numpy as np, pandas as pd

@raygo.remote
class Frames:
    def run(self, function):
        return function(np, pd)

@raygo.remote
class Plain:
    def run(self, function):
        return function(None, None)

def each(actors, function):
    return raygo.get([actor.run.remote(function) for actor in actors])

def is_forked(*_):
    with open("/proc/self/stat") as file:
        return bool(int(file.read().rpartition(")")[2].split()[6]) & 0x40)  # PF_FORKNOEXEC

def started(cls, forked=None, **options):
    actors = []
    for expected in forked or (cls is not Plain, True, True):
        actors.append(cls.options(**options).remote())
        assert each(actors[-1:], is_forked) == [expected]
    return actors
"""


@pytest.fixture(scope="module", params=["process-group", "namespaces"])
def peer(request):
    with Cluster() as cluster:
        yield cluster.add(f"--isolation={request.param}", "--http=127.0.0.1:0", cpus=8)


def drive(peer, folder, script):
    return peer.drive(folder, PROGRAM + "if True:" + script)


def templates_of(peer):
    """The peer's grandchildren that call themselves templates."""

    def children(pid):
        listed = subprocess.run(["ps", "-o", "pid=,args=", "--ppid", str(pid)], capture_output=True, text=True)
        return [line.split(None, 1) for line in listed.stdout.splitlines()]

    below = [row for cell, _ in children(peer.process.pid) for row in children(cell)]
    return [int(pid) for pid, title in below if title.startswith("raygo template")]


def test_the_process_is_like_a_new_one(peer, tmp_path):
    script = """
    def describe(np, pd):
        status = dict(line.split(":", 1) for line in open("/proc/self/status"))
        fields = "Uid Gid Umask SigIgn SigCgt CapEff NoNewPrivs Seccomp PPid Cpus_allowed".split()
        variables = {name: text for name, text in os.environ.items() if name != "RAYGO_TEMPLATES"}
        del variables["RAYGO_PARENT_WORKER"]  # it names the file of the runtime_env, which differs here
        death_signal = ctypes.c_int()
        ctypes.CDLL(None).prctl(2, ctypes.byref(death_signal))
        return (
            [status[field] for field in fields], death_signal.value, variables, os.getcwd(), sys.path, sys.argv,
            len(sys.orig_argv), os.getpgrp() == os.getpid(), len(os.listdir("/proc/self/fd")), threading.active_count(),
            resource.getrlimit(resource.RLIMIT_CORE), open("/proc/self/oom_score_adj").read(), "pandas" in sys.modules,
        )

    for cls in Frames, Plain:
        (new,) = each(started(cls, [False], runtime_env={"env_vars": {"RAYGO_TEMPLATES": "off"}}), describe)
        others = each(started(cls, runtime_env={"env_vars": {"RAYGO_TEMPLATES": "on"}}), describe)
        assert others == [new] * 3, (new, others)
        assert new[-1] == (cls is Frames)
    """
    drive(peer, tmp_path, script)


@pytest.mark.long
def test_each_worker_has_its_own_random_numbers_and_pid(peer, tmp_path):
    script = """
    def draw(np, pd):
        return random.random(), np.random.random(), tuple(pd.Series(range(10000)).sample(8)), os.getpid()

    for values in zip(*each(started(Frames), draw)):
        assert len(set(values)) == 3, values
    """
    drive(peer, tmp_path, script)


def test_torch_has_its_own_seed_and_the_number_of_threads(peer, tmp_path):
    pytest.importorskip("torch")
    script = """
    import torch

    @raygo.remote(num_cpus=2)
    class Tensors:
        def run(self, function):
            return function(torch)

    drawn = each(started(Tensors), lambda torch: (torch.rand(4).tolist(), torch.get_num_threads()))
    assert len({tuple(numbers) for numbers, _ in drawn}) == 3
    assert len({threads for _, threads in drawn}) == 1
    """
    drive(peer, tmp_path, script)


@pytest.mark.long
def test_packages_read_the_workers_own_variables(peer, tmp_path):
    script = """
    def read(np, pd):
        import pyarrow
        return pyarrow.cpu_count(), np.ones((300, 300)).dot(np.ones(300))[0]

    assert each(started(Frames), read) == [(1, 300)] * 3
    assert each(started(Frames, num_cpus=2), read) == [(2, 300)] * 3
    assert each(started(Frames, runtime_env={"env_vars": {"OMP_NUM_THREADS": "5"}}), read) == [(5, 300)] * 3
    """
    drive(peer, tmp_path, script)


@pytest.mark.long
def test_the_programs_modules_run_in_each_worker_and_before_the_packages(peer, tmp_path):
    module = """
    import os
    os.environ["OMP_NUM_THREADS"] = "7"
    import pyarrow
    PID = os.getpid()

    class Own:
        def run(self, function):
            return function(PID, pyarrow)
    """
    script = """
    import own
    actors = started(raygo.remote(own.Own), [False, True, True])
    assert each(actors, lambda pid, arrow: (pid == os.getpid(), arrow.cpu_count())) == [(True, 7)] * 3
    """
    drive(peer, write(tmp_path, {"own.py": module}), script)


@pytest.mark.long
def test_output_exit_status_and_children(peer, tmp_path):
    script = """
    def start_daemon(*_):
        print("said by a forked worker")
        return subprocess.Popen(["sleep", "1000"], start_new_session=True).pid

    first, second, third = started(Frames)
    (daemon,) = each([third], start_daemon)
    try:
        each([third], lambda *_: os._exit(7))
    except raygo.exceptions.RayActorError as error:
        print(error)
    while each([second], lambda *_: os.path.exists(f"/proc/{daemon}")) == [True]:
        time.sleep(0.05)
    """
    done = drive(peer, tmp_path, script)
    assert "said by a forked worker" in done.stdout
    assert "exit code 7" in done.stdout


@pytest.mark.long
@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP])
def test_a_template_that_dies_or_hangs_costs_only_time(peer, tmp_path, fault):
    script = """
    actors = started(Plain)
    print(flush=True)
    input()
    actors += started(Plain, forked=[False, False, True])
    assert each(actors, lambda *_: 1) == [1] * 6
    """
    write(tmp_path, {"main.py": "import os, sys, time, raygo\n" + PROGRAM + "if True:" + script})
    until(lambda: not templates_of(peer))
    command = [sys.executable, tmp_path / "main.py"]
    with subprocess.Popen(command, env=peer.env, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as driver:
        driver.stdout.readline()
        (template,) = templates_of(peer)
        assert re.search(r"^raygo_worker_templates 1$", peer.raygo("metrics"), re.MULTILINE)
        os.kill(template, fault)
        driver.communicate(b"\n")
    assert driver.returncode == 0
    until(lambda: not templates_of(peer) and not Path(f"/proc/{template}").exists())  # they end with their job


@pytest.mark.long
def test_the_metrics_count_forks_and_a_template_that_refuses(tmp_path):
    script = """
    started(Frames)
    started(Frames, [False] * 2, runtime_env={"env_vars": {"PYTHONVERBOSE": "1"}})  # its imports print
    """
    with Cluster() as cluster:
        peer = cluster.add("--http=127.0.0.1:0")
        drive(peer, tmp_path, script)
        until(lambda: "raygo_worker_templates 0" in peer.raygo("metrics").splitlines())  # they end with their job
        metrics = peer.raygo("metrics")
    assert int(re.search(r"^raygo_worker_forks_total (\d+)$", metrics, re.MULTILINE)[1]) >= 3
    assert 'raygo_worker_forks_missed_total{reason="failed"} 1' in metrics.splitlines()
    assert 'raygo_worker_forks_missed_total{reason="bound"} 0' in metrics.splitlines()


@pytest.mark.long
@pytest.mark.parametrize(
    "file, code",
    [
        ("sitecustomize.py", "import os; os.started_as = os.getpid()"),
        ("thread.pth", "import _thread, os, time; _thread.start_new_thread(time.sleep, (999,))"),
        ("file.pth", "import os; os.open(os.devnull, os.O_RDONLY)"),
    ],
)
def test_what_the_start_of_an_interpreter_leaves_is_not_shared(tmp_path, file, code):
    with Cluster() as cluster:
        # A virtual environment ignores the user's .pth files, so one of this test's own stands before it.
        venv.create(cluster.shared, symlinks=True)
        (packages,) = cluster.shared.glob("lib/*/site-packages")
        write(packages, {file: code, "outer.pth": "\n".join(site.getsitepackages())})
        program = "import raygo\n" + PROGRAM + "started(Plain, forked=[False] * 3)"
        peer = cluster.add(cpus=3)
        for as_ray in (), ("-m", "raygo"):
            run(cluster.shared / "bin/python", *as_ray, write(tmp_path, {"main.py": program}) / "main.py", env=peer.env)


@pytest.mark.long
def test_the_workers_of_an_unedited_ray_program_are_forked(peer, tmp_path):
    write(tmp_path, {"main.py": "import ray as raygo\n" + PROGRAM + "started(Frames)"})
    run(sys.executable, "-m", "raygo", tmp_path / "main.py", env=peer.env)


@pytest.mark.long
def test_the_setting_turns_templates_off(peer, tmp_path):
    program = "import raygo\n" + PROGRAM + "started(Plain, forked=[False] * 3)"
    run(sys.executable, write(tmp_path, {"main.py": program}) / "main.py", env=peer.env | {"RAYGO_TEMPLATES": "off"})


def test_workers_with_gpus_are_forked_and_see_their_own(tmp_path):
    script = """
    actors = started(Frames, forked=[True] * 4, num_gpus=0.5)
    seen = each(actors, lambda *_: (os.environ["CUDA_VISIBLE_DEVICES"], *map(str, raygo.get_gpu_ids())))
    assert sorted(seen) == [("0", "0"), ("0", "0"), ("1", "1"), ("1", "1")], seen
    """
    with Cluster() as cluster:
        drive(cluster.add("--num-gpus=2", cpus=4), tmp_path, script)


@pytest.mark.long
def test_the_runners_of_rllib_are_forked_and_play_their_own_episodes(tmp_path):
    pytest.importorskip("torch")
    pytest.importorskip("gymnasium")
    script = """
from ray.rllib.algorithms.ppo import PPOConfig
from ray.rllib.env.env_runner_group import EnvRunnerGroup

def play(runner):
    (episode, *_) = runner.sample(num_timesteps=5)
    weight = next(runner.module.parameters()).sum().item()
    return is_forked(), episode.id_, tuple(episode.get_observations(0)), weight

raygo.init()
config = PPOConfig().environment("CartPole-v1").env_runners(num_env_runners=2)
runners = EnvRunnerGroup(config=config, local_env_runner=False)
forked, *drawn = zip(*runners.foreach_env_runner(play, local_env_runner=False))
assert forked == (True, True)
assert all(first != second for first, second in drawn), drawn
"""
    write(tmp_path, {"main.py": "import raygo" + PROGRAM + script})
    with Cluster() as cluster:
        run(sys.executable, "-m", "raygo", tmp_path / "main.py", env=cluster.add(cpus=2).env)
