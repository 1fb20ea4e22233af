"""A submitted program is a process like any other: what it sees, where it runs, how it stops, what it leaves."""

import os
import shutil
import signal
import subprocess

import pytest
from peers import PATIENCE, Cluster, until, write


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as cluster:
        cluster.add("--resources=desk=1")
        cluster.add("--resources=shelf=1")
        yield cluster


def raygo(peer, *args, cwd=None):
    command = ["raygo", *map(str, args)]
    return subprocess.run(command, env=peer.env, cwd=cwd, capture_output=True, text=True, timeout=PATIENCE)


def submit(peer, folder, *args):
    done = raygo(peer, "submit", *args, cwd=folder)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def output_of(peer, job, code=0):
    ended, output = raygo(peer, "wait", job), peer.raygo("logs", job, "--raw")
    assert ended.returncode == code, ended.stdout + ended.stderr + output
    return output


@pytest.mark.long
def test_a_script_and_its_children_see_what_they_do_under_run(cluster, tmp_path):
    script = """
        import multiprocessing, os, pathlib, signal, subprocess, sys, ray

        HERE = pathlib.Path(__file__).parent
        sys.path.append(str(HERE / "lib"))
        import tool

        @ray.remote(resources={"desk": 1})
        def look():
            return (HERE / "data.txt").read_text(), tool.NAME, os.environ["SET_BY_SCRIPT"]

        def square(n):
            return n * n

        if __name__ == "__main__":
            print(os.path.isabs(__file__), sys.argv[1:], signal.getsignal(signal.SIGINT), os.getenv("OMP_NUM_THREADS"))
            with multiprocessing.get_context("spawn").Pool(1) as pool:
                print(pool.map(square, [3]))
            os.environ["SET_BY_SCRIPT"] = "$yes"
            ray.init(namespace="mine")
            print(ray.get_runtime_context().worker.mode, ray.get(look.remote()), flush=True)
            child = "import ray; ray.init('auto'); print(ray.get(ray.remote(lambda: 5).remote()), len(ray.nodes()))"
            subprocess.run([sys.executable, "-c", child], check=True)
            subprocess.run(["raygo", "status"], check=True, stdout=subprocess.DEVNULL)
    """
    write(tmp_path, {"main.py": script, "lib/tool.py": "NAME = 'tool'", "data.txt": "data"})
    peer = cluster.peers[0]
    here = raygo(peer, "run", "main.py", "x", cwd=tmp_path)
    assert here.stdout.endswith("('data', 'tool', '$yes')\n5 2\n"), here.stderr
    assert output_of(peer, submit(peer, tmp_path, "main.py", "x")) == here.stdout


def test_a_command_runs_elsewhere_and_its_programs_join_the_job(cluster, tmp_path):
    step = "import ray; ray.init(); c = ray.get_runtime_context(); print(c.get_job_id(), c.get_node_id())"
    write(tmp_path, {"step.py": step, "all.sh": "python step.py && python3 step.py; exit 9"})
    peer, other = cluster.peers
    job = submit(peer, tmp_path, "--name=steps", "--metadata=by=a=b", "--", "sh", "all.sh")
    assert output_of(peer, job, 9) == 2 * f"{job} {other.ready['id']}\n"
    (row,) = peer.rows("jobs", f"--filter=job_id={job}")
    assert (row["name"], row["command"], row["metadata"]) == ("steps", ["sh", "all.sh"], {"by": "a=b"})
    assert "cannot execute no-such" in output_of(peer, submit(peer, tmp_path, "--", "no-such"), 127)


def test_a_program_holds_its_resources_and_runs_here_with_a_warning(cluster, tmp_path):
    write(tmp_path, {"main.py": "import ray; ray.init(); print(ray.available_resources().get('desk', 0))"})
    done = raygo(cluster.peers[0], "submit", "--resources=desk=0.75", "main.py", cwd=tmp_path)
    assert "runs on this machine" in done.stderr
    assert output_of(cluster.peers[0], done.stdout.strip()) == "0.25\n"


@pytest.mark.long
@pytest.mark.parametrize("name", ["SIGTERM", "SIGINT"])
def test_a_cancelled_program_saves_what_its_actor_has(cluster, tmp_path, name):
    script = """
        import signal, sys, time, ray

        @ray.remote
        class Model:
            def weights(self):
                return "weights"

        def rest():
            print("began")
            time.sleep(600)

        model = Model.remote()
        signal.signal(signal.Signals[sys.argv[1]], lambda number, _: sys.exit(print(signal.Signals(number).name)))
        try:
            rest()
        finally:
            open("saved", "w").write(ray.get(model.weights.remote()))
    """
    write(tmp_path, {"main.py": script})
    peer = cluster.peers[0]
    job = submit(peer, tmp_path, "--stop-timeout=10m", "--", "bash", "-c", f"python main.py {name}; echo next")
    until(lambda: "began" in peer.raygo("logs", job))
    assert "in rest" in peer.raygo("stack", job)
    peer.raygo("cancel", job)
    assert output_of(peer, job, 130) == f"began\n{name}\n"
    peer.raygo("fetch", job, "-o", tmp_path)
    assert (tmp_path / "saved").read_text() == "weights"


def test_a_program_that_ignores_a_cancel_is_killed(cluster, tmp_path):
    peer = cluster.peers[0]
    job = submit(peer, tmp_path, "--stop-timeout=0.1", "--", "sh", "-c", "trap '' TERM INT; echo began; sleep 600")
    until(lambda: "began" in peer.raygo("logs", job))
    peer.raygo("cancel", job)
    assert output_of(peer, job, 130) == "began\n"


@pytest.mark.long
@pytest.mark.parametrize("fault", [signal.SIGKILL, pytest.param(signal.SIGSTOP, marks=pytest.mark.long)])
def test_two_copies_never_run_at_once(tmp_path, fault):
    """Only the peer is hit. The lock is held by a child that has left the program's session."""
    lock = tmp_path / "lock"
    script = f"exec 9>{lock}; flock -n 9 || exit 5; setsid sleep 600 & echo $RAYGO_ADDRESS >>{lock}.log; wait"
    log = tmp_path / "lock.log"
    with Cluster() as cluster:
        first, runner = (cluster.add("--grace-period=12s") for _ in range(2))
        job = submit(first, tmp_path, "--restarts=1", "--", "sh", "-c", script)
        until(log.exists)
        cluster.add("--grace-period=12s")  # The runner owns the job, and it takes two to replace an owner.
        until(lambda: len(first.rows("jobs", "--detail")[0].get("followers", [])) == 2)
        os.kill(runner.process.pid, fault)
        try:
            until(lambda: log.read_text().count("\n") == 2 or raygo(first, "wait", job, "--timeout=1s").returncode == 5)
        finally:
            runner.kill()
        assert log.read_text().count("\n") == 2
        first.raygo("cancel", job)


@pytest.mark.long
def test_of_two_peers_the_other_runs_its_jobs_without_the_submitter(tmp_path):
    """One job runs and one is queued behind it when their submitter is killed."""
    script = f"until [ -e {tmp_path}/go ]; do sleep .1; done"
    with Cluster() as cluster:
        first, runner = cluster.add(), cluster.add("--labels=host=b", "--num-cpus=1")
        flags = "--label-selector=host=b", "--num-cpus=1"
        jobs = [submit(first, tmp_path, *flags, "--", "sh", "-c", script) for _ in range(2)]
        first.kill()
        (tmp_path / "go").touch()
        for job in jobs:
            runner.raygo("wait", job)


@pytest.mark.long
def test_a_command_runs_where_there_is_no_python(cluster, tmp_path):
    folder, peer = tmp_path / "project", cluster.peers[0]
    write(
        tmp_path,
        {
            "bin/python3": "#!/bin/false",
            "project/copy.sh": "cat in.go >out; raygo exec echo ::: task",
            "project/in.go": "!",
        },
    )
    (folder / "copy.sh").chmod(0o755)
    (tmp_path / "bin/python3").chmod(0o755)
    alone = shutil.copy(shutil.which("raygo"), tmp_path / "bin")
    command = [alone, "submit", "--working-dir", folder, "--", "./copy.sh"]
    job = subprocess.check_output(command, env=peer.env | {"PATH": f"{tmp_path}/bin:{os.defpath}"}, text=True).strip()
    assert output_of(peer, job).startswith("task\n")
    peer.raygo("fetch", job, "-o", tmp_path / "got")
    assert {file.name: file.read_text() for file in (tmp_path / "got").iterdir()} == {"out": "!"}


@pytest.mark.long
def test_processes_and_restarts_do_not_take_each_others_classes_for_their_own(cluster, tmp_path):
    script = """
        import enum, subprocess, sys, ray

        class Config:
            pass

        Config.name = open("name").read().strip()
        Label = enum.Enum("Label", {"A": Config.name})
        look = ray.remote(resources={"desk": 1})(lambda: (Config.name, Label.A.value))
        print(*ray.get(look.remote()), flush=True)
        if Config.name == "cat":
            print("dog", file=open("name", "w"), flush=True)
            subprocess.run([sys.executable, *sys.argv], check=True)
            print(*ray.get(look.remote()))
    """
    write(tmp_path, {"main.py": script})
    once = tmp_path / "once"
    line = f"if mkdir {once} 2>&-; then echo cat >name; python main.py; kill -9 $$; fi; echo owl >name; python main.py"
    peer = cluster.peers[0]
    job = submit(peer, tmp_path, "--restarts=1", "--", "sh", "-c", line)
    assert sorted(output_of(peer, job).splitlines()) == ["cat cat", "cat cat", "dog dog", "owl owl"]


@pytest.mark.long
def test_placement_groups_end_with_the_process_that_they_were_made_for(cluster, tmp_path):
    script = """
        import os, sys, ray
        from ray.util.placement_group import placement_group

        def reserve(resource):
            ray.get(placement_group([{resource: 1}]).ready())

        @ray.remote(num_cpus=0)
        class Trainer:
            def reserve(self):
                reserve("shelf")

        for again in (True, False):
            ray.init()
            reserve("desk")
            ray.get(Trainer.remote().reserve.remote())
            print("reserved", file=open(sys.argv[1], "a"), flush=True)
            if again:
                ray.shutdown()
        if len(open(sys.argv[1]).readlines()) == 2:
            os.kill(os.getpid(), 9)
    """
    write(tmp_path, {"main.py": script})
    peer = cluster.peers[0]
    output_of(peer, submit(peer, tmp_path, "--restarts=1", "main.py", tmp_path / "log"))
    assert (tmp_path / "log").read_text() == 4 * "reserved\n"


@pytest.mark.long
@pytest.mark.parametrize("code", [0, 3])
def test_a_detached_actor_changes_nothing_about_the_programs_end(cluster, tmp_path, code):
    script = """
        import os, sys, time, ray

        @ray.remote(num_cpus=0)
        class Service:
            def greet(self):
                print("hello")

        ray.get(Service.options(lifetime="detached", name="service").remote().greet.remote())
        while not os.path.exists(sys.argv[1]):
            time.sleep(0.05)
        print("last")
        sys.exit(int(sys.argv[2]))
    """
    write(tmp_path, {"main.py": script})
    peer = cluster.peers[0]
    job = submit(peer, tmp_path, "main.py", tmp_path / "go", code)
    command = ["raygo", "logs", "--raw", "--follow", job]
    with subprocess.Popen(command, env=peer.env, stdout=subprocess.PIPE, text=True) as follower:
        try:
            assert follower.stdout.readline() == "hello\n"
            (tmp_path / "go").touch()
            assert follower.communicate(timeout=PATIENCE)[0] == "last\n" and follower.returncode == 0
        finally:
            follower.kill()
    assert sorted(raygo(peer, *command[1:]).stdout.split()) == ["hello", "last"]
    peer.raygo("cancel", job)
    until(lambda: peer.rows("jobs", "--detail", f"--filter=job_id={job}")[0].get("end_time"))
    output_of(peer, job, code)


@pytest.mark.long
@pytest.mark.parametrize("where", ["desk", "shelf"])
def test_a_program_is_told_why_its_task_waits(cluster, tmp_path, where):
    """One of the two places is the job's owner."""
    script = """
        import ray
        ray.get(ray.remote(lambda: print("from a task")).remote())
        ray.get(ray.remote(resources={"unicorn": 1})(lambda: 1).remote())
    """
    write(tmp_path, {"main.py": script})
    peer = cluster.peers[0]
    job = submit(peer, tmp_path, f"--resources={where}=1", "main.py")
    until(lambda: "unicorn" in peer.raygo("logs", job))
    assert peer.raygo("logs", job).count("from a task") == 1
    peer.raygo("cancel", "--force", job)


@pytest.mark.long
def test_those_who_wait_for_the_cpus_of_another_job_are_told(tmp_path):
    script = """
        import io
        sys.stderr = io.StringIO()
        ref = raygo.remote(abs).remote(0)
        while "waiting for 1 CPU" not in sys.stderr.getvalue():
            assert not raygo.wait([ref], timeout=0.5)[0]
    """
    with Cluster() as cluster:
        peer = cluster.add()
        running = submit(peer, tmp_path, "--num-cpus=1", "--", "sh", "-c", "echo began; sleep 600")
        until(lambda: "began" in peer.raygo("logs", running))
        queued = submit(peer, tmp_path, "--num-cpus=1", "--", "true")
        peer.drive(tmp_path, script)
        until(lambda: "CPU" in raygo(peer, "wait", queued, "--timeout=5s").stderr)
        assert "WAITING" in next(line for line in peer.raygo("list", "jobs").splitlines() if queued in line)
