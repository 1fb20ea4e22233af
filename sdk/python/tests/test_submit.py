"""raygo submit and raygo wait. Jobs are submitted through a client that leaves, as from a laptop."""

import json
import os
import subprocess

import pytest
from peers import PATIENCE, Cluster, run, until, write


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as cluster:
        for _ in range(3):
            cluster.add()
        yield cluster


def submit(cluster, *args, **options):
    peer = cluster.peers[-1]
    private = {name: str(cluster.dir / name) for name in ("XDG_RUNTIME_DIR", "XDG_DATA_HOME")}
    command = ["raygo", f"--address={peer.ready['addrs'][0]}", "submit", *args]
    return run(*command, env=os.environ | private, **options)


def wait(peer, job, *flags):
    command = ["raygo", "wait", "--format=json", *flags, job]
    done = subprocess.run(command, env=peer.env, capture_output=True, text=True, timeout=PATIENCE)
    return done.returncode, json.loads(done.stdout or "{}")


def test_a_script_runs_with_its_folder_and_its_calls_are_its_jobs(cluster, tmp_path):
    script = """
        import atexit, os, sys, ray, helper
        atexit.register(print, "bye")
        assert not ray.is_initialized()
        ray.init(num_cpus=4, runtime_env={"working_dir": ".", "env_vars": {"UNIT": "kg"}})

        @ray.remote
        def weigh(n):
            return f"{helper.twice(n)}{os.environ['UNIT']}{open('data.txt').read()}"

        if __name__ == "__main__":
            print(*sys.argv, ray.get(weigh.remote(2)), ray.get_runtime_context().get_job_id())
            ray.shutdown()
    """
    write(tmp_path, {"train.py": script, "helper.py": "def twice(n): return 2 * n", "data.txt": "!"})
    job = submit(cluster, tmp_path / "train.py", "--epochs", "3").stdout.strip()
    peer = cluster.peers[0]
    assert peer.raygo("logs", job, "-f", "--raw") == f"train.py --epochs 3 4kg! {job}\nbye\n"
    code, row = wait(peer, job)
    assert (code, row["state"], row["exit_code"], row["name"], row["finished"]) == (0, "FINISHED", 0, "train.py", 2)


@pytest.mark.long_after_first
@pytest.mark.parametrize(("line", "code"), [("sys.exit(3)", 3), ("1 / 0", 1), ("os._exit(4)", 4)])
def test_a_script_that_ends_by_itself_gives_its_exit_code_and_runs_once(cluster, tmp_path, line, code):
    write(tmp_path, {"main.py": f"import os, sys\nprint('began', flush=True)\n{line}"})
    job = submit(cluster, "--restarts=2", tmp_path / "main.py").stdout.strip()
    got, row = wait(cluster.peers[0], job)
    assert (got, row["exit_code"], row["state"]) == (code, code, "FAILED")
    output = cluster.peers[0].raygo("logs", job, "--raw")
    assert output.count("began") == 1
    assert ("ZeroDivisionError" in output) == ("ZeroDivisionError" in row.get("reason", "")) == (code == 1)


def test_a_job_runs_until_it_is_cancelled(cluster, tmp_path):
    write(tmp_path, {"main.py": "import time\nprint('began')\ntime.sleep(600)"})
    job, peer = submit(cluster, tmp_path / "main.py").stdout.strip(), cluster.peers[0]
    until(lambda: "began" in peer.raygo("logs", job))
    assert peer.rows("jobs", f"--filter=job_id={job}")[0]["state"] == "RUNNING"
    assert wait(peer, job, "--timeout=100ms") == (124, {})
    peer.raygo("cancel", job)
    code, row = wait(peer, job)
    assert (code, row["state"], row.get("exit_code")) == (130, "STOPPED", None)


def test_a_script_that_does_not_compile_is_not_submitted(cluster, tmp_path):
    write(tmp_path, {"main.py": "def"})
    done = submit(cluster, tmp_path / "main.py", ok=False)
    assert not done.stdout and "line 1" in done.stderr


@pytest.mark.long
def test_a_script_starts_again_when_its_machines_die_and_memoized_calls_do_not(tmp_path):
    """The calls have all that could make them look new, and the last owner joins only after them."""
    script = """
        import dataclasses, os, sys, time, uuid, raygo, helper
        from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy

        @dataclasses.dataclass
        class Model:
            name: str

        @raygo.remote(memoize=True)
        def step(given):
            return Model(uuid.uuid4().hex)

        @raygo.remote(num_cpus=0)
        def leave_a_used_worker():
            sys.used = True

        assert not hasattr(sys, "used")
        here = raygo.get_runtime_context().get_node_id()
        for node in raygo.nodes():
            there = NodeAffinitySchedulingStrategy(node["NodeID"], soft=True)
            raygo.get(leave_a_used_worker.options(scheduling_strategy=there).remote())
        first = raygo.get(step.remote(0))
        assert type(first) is Model
        later = raygo.get([step.remote(first), step.remote(set("abcdefgh")), helper.step.remote()])
        print(here, first, *later, flush=True)
        time.sleep(600)
    """
    helper = """
        import os, uuid, raygo

        @raygo.remote(memoize=True)
        def step():
            return os.path.exists(__file__) and uuid.uuid4().hex
    """
    write(tmp_path, {"main.py": script, "helper.py": helper})

    def printed_at(peers):
        """Returns the peer that runs the script, and what the script has printed there."""
        lines = peers[0].raygo("logs", job, "--raw").splitlines()
        assert not any("Error" in line for line in lines), lines
        found = [(peer, line.split()[1:]) for peer in peers for line in lines if line.startswith(peer.ready["id"])]
        return found[0] if found else None

    def followers():
        return sum(len(row.get("followers", [])) for row in alive[0].rows("jobs", "--detail"))

    with Cluster() as cluster:
        alive = [cluster.add("--drain-timeout=1s", "--grace-period=12s") for _ in range(3)]
        job = alive[0].raygo("submit", "--restarts=9", tmp_path / "main.py").strip()
        runner, first = until(lambda: printed_at(alive))
        until(lambda: followers() == 2)
        assert runner is not alive[0]
        alive.remove(runner)
        runner.kill()
        owner, second = until(lambda: printed_at(alive))
        assert second == first

        last = cluster.add()
        until(lambda: followers() == 2)
        alive.remove(owner)
        alive.pop().stop()
        alive.append(owner)
        until(lambda: followers() == 1)
        owner.stop()
        assert until(lambda: printed_at([last]))[1] == first


@pytest.mark.long_after_first
@pytest.mark.parametrize(
    ("git", "args", "hidden"),
    [
        ("", ["main.py"], ".python-version .wanted/a"),
        ("", ["--", "python", "main.py"], ".python-version .wanted/a"),
        ("git init && git add .env.tracked .app/a", ["main.py"], ".app/a .env.tracked .python-version .wanted/a"),
        ("", ["--working-dir=.", "main.py"], ".app/a .app/secrets .env .env.tracked .envrc .python-version .wanted/a"),
    ],
)
def test_a_folder_that_was_not_named_keeps_its_secrets(cluster, tmp_path, git, args, hidden):
    script = """
        import glob, os
        print(*sorted(filter(os.path.isfile, glob.glob(".*") + glob.glob(".*/*"))), flush=True)
        open(".env")
    """
    names = ".app/a", ".app/secrets", ".env", ".env.tracked", ".envrc", ".python-version", ".wanted/a"
    write(tmp_path, dict.fromkeys(names, ""))
    write(tmp_path, {"main.py": script, ".rayignore": "!.wanted\n.rayignore"})
    run("sh", "-c", git, cwd=tmp_path)
    submitted = submit(cluster, *args, cwd=tmp_path)
    job, peer = submitted.stdout.strip(), cluster.peers[0]
    code, row = wait(peer, job)
    assert hidden in peer.raygo("logs", job, "--raw").splitlines()
    stays = ".env" not in hidden.split()
    assert (code, ".env is not uploaded" in submitted.stderr, ".env was not sent" in str(row)) == (stays,) * 3
