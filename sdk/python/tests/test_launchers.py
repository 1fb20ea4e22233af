"""`python -m raygo` before any command, and raygo's own `ray` under it. All peers listen on loopback."""

import asyncio
import json
import os
import re
import socket
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

import pytest
from peers import PATIENCE, Cluster, run, until, write

from raygo._driver import _started
from raygo.job_submission import JobStatus, JobSubmissionClient

PREFIX = (sys.executable, "-m", "raygo")
LOOPBACK = "--node-ip-address=127.0.0.1"
PACKAGES = Path(sysconfig.get_path("purelib"))
CODE = "import ray, sys; print('raygo' in ray.__version__, *sys.argv[1:]); sys.exit(3)"

needs_wheel = pytest.mark.skipif(not (PACKAGES / "raygo-as-ray.pth").exists(), reason="needs raygo from its wheel")


def ray(*words, ok=True, **variables):
    """Runs the command by its module, so that this can never be Ray's own."""
    done = run(sys.executable, "-m", "raygo.scripts.scripts", *words, ok=ok, env=os.environ | variables)
    return done.stdout + ("" if ok else done.stderr)


@pytest.fixture
def head(no_session, monkeypatch):
    """The address of a head with three CPUs, which was started in the current folder."""
    with Cluster() as cluster:
        for name in ("XDG_RUNTIME_DIR", "XDG_DATA_HOME", "RAY_TMPDIR"):
            (cluster.dir / name).mkdir(0o700)
            monkeypatch.setenv(name, str(cluster.dir / name))
        monkeypatch.chdir(cluster.shared)
        said = ray("start", "--head", "--port=0", LOOPBACK, "--num-cpus", "3", "--include-dashboard=False")
        yield re.search(r"--address='(.*)'", said)[1]
        ray("stop", "--force")
        files_of_jobs = {f"raygo-p{os.getuid()}"}
        until(lambda: not _started.nodes() and set(os.listdir(cluster.dir / "RAY_TMPDIR")) <= files_of_jobs)


@pytest.mark.parametrize(
    "words",
    [
        ["launch.sh"],
        ["bash", "launch.sh"],
        ["tool"],
        ["A=1", "tool"],
        ["-c", CODE],
        ["-"],
        ["-uc", CODE],
        ["-E", "-W", "ignore", "main.py"],
    ],
    ids=lambda words: words[0],
)
def test_the_prefix_goes_before_anything(words, tmp_path):
    files = {
        "main.py": CODE,
        "launch.sh": 'yes | true; tool "$@"',
        "bin/tool": f"#!{sys.executable}\n{CODE}",
        "tool/x": "",
    }
    (write(tmp_path, files) / "bin/tool").chmod(0o755)
    env = os.environ | {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}
    done = run(*PREFIX, *words, "a b", cwd=tmp_path, env=env, input=CODE, ok=False)
    assert (done.returncode, done.stdout, done.stderr) == (3, "True a b\n", "")


@needs_wheel
def test_a_launcher_may_replace_pythonpath():
    find = "from importlib.util import find_spec; print(find_spec('ray').origin)"
    assert "_as_ray" in run(*PREFIX, "PYTHONPATH=.", sys.executable, "-c", find).stdout


@needs_wheel
def test_the_startup_hook_leaves_other_programs_alone():
    done = run(sys.executable, "-v", "-c", "import sys; print('raygo' in sys.modules, '_as_ray' in str(sys.path))")
    assert done.stdout == "False False\n"
    assert PACKAGES.joinpath("raygo-as-ray.start").exists()
    assert "raygo-as-ray.pth are deprecated" not in done.stderr
    assert ("entry point: _raygo_as_ray:start" in done.stderr) == (sys.version_info >= (3, 15))


def another_python(folder):
    """Makes a Python without packages. The machine's own may have any."""
    venv.create(folder, symlinks=True)
    return folder / "bin/python"


def test_a_child_with_an_old_cloudpickle_is_told_to_upgrade_it(tmp_path):
    python = another_python(tmp_path / "venv")
    write(next(tmp_path.glob("venv/lib/*/site-packages")), {"cloudpickle.py": "__version__ = '2.2.1'"})
    assert "needs cloudpickle 3" in run(*PREFIX, python, "-c", "import ray", ok=False).stderr


@pytest.mark.parametrize("which", ["own", "another"])
def test_a_child_may_put_ray_first_on_its_path(which, tmp_path):
    python = sys.executable if which == "own" else another_python(tmp_path / "venv")
    write(tmp_path, {"packages/ray/__init__.py": "__version__ = 'real'", "sitecustomize.py": "word = 'kept'"})
    code = "import sys; sys.path[:1] = ['packages']; import ray, sitecustomize as s; print(ray.__version__, s.word)"
    said = run(*PREFIX, python, "-c", code, cwd=tmp_path, env=os.environ | {"PYTHONPATH": str(tmp_path)}).stdout
    assert "+raygo" in said and "kept" in said


def test_a_launcher_finds_our_command():
    assert "raygo" in run(*PREFIX, "sh", "-c", "ray --version").stdout
    assert "raygo" in run(*PREFIX, "-c", "from ray.scripts.scripts import main; main()", "--version").stdout
    assert run(*PREFIX, "no-such-command", ok=False).returncode == 127
    assert "raygo up" in ray("up", "cluster.yaml", ok=False)


def test_a_head_and_a_worker(head):
    ray("start", f"--address={head}", "--num-cpus=1", '--resources={"disk": 2}', "--labels=zone=b")
    count = "import ray, sys; ray.init(*sys.argv[1:]); print(ray.cluster_resources()['CPU'])"
    for arguments, variables in [(["auto"], {}), ([head], {}), ([], {"RAY_ADDRESS": head})]:
        assert run(*PREFIX, "-c", count, *arguments, env=os.environ | variables).stdout == "4.0\n"
    status = ray("status", "--address", head)
    assert status.count("node_") == 2 and " 0.0/4.0 CPU" in status and " 0.0/2.0 disk" in status
    assert ray("list", "nodes").count("ALIVE") == 2
    assert len(json.loads(ray("list", "jobs", "--format=json", "-f", "type=DRIVER"))) == 3
    assert "total_tasks: 0" in ray("summary", "tasks")
    assert "ray stop" in ray("start", "--head", LOOPBACK, "--port", head.split(":")[1], ok=False)
    assert "num-cpus" in ray("start", f"--address={head}", "--num-cpus=many", ok=False)


@pytest.mark.long
def test_a_machine_with_another_home_needs_the_token(head, tmp_path):
    (node,) = _started.nodes()
    token = Path(node.folder, "keys/token")
    assert not (token.stat().st_mode | os.stat(node.file).st_mode) & 0o077
    impatient = "from raygo.scripts import _start, scripts; _start._JOIN_WAIT = 0; scripts.main()"
    other = {"XDG_DATA_HOME": str(tmp_path)}
    refused = run(sys.executable, "-c", impatient, "start", f"--address={head}", env=os.environ | other, ok=False)
    assert "RAYGO_JOIN_FILE" in refused.stderr
    ray("start", f"--address={head}", RAYGO_JOIN_FILE=str(token), **other)
    try:
        until(lambda: ray("status").count("node_") == 2)
    finally:
        ray("stop", "--force", **other)


def test_stop_ends_only_what_start_began(head):
    with Cluster() as cluster:
        bystander = cluster.add()
        (node,) = _started.nodes()
        node._replace(peer="earlier", pid=bystander.process.pid, folder=node.folder + "-gone").save()  # a reused ID
        command = [sys.executable, "-m", "raygo.scripts.scripts", "start", "--block", f"--address={head}"]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as blocking:
            blocking.stdout.readline()
            from_a_job, from_here = ray("stop", SLURM_JOB_ID="8"), ray("stop")
        assert "No peer" in from_a_job and "stopped: 2" in from_here
        assert blocking.returncode == 0 and bystander.rows("nodes")


def test_stop_finds_its_peers_after_the_machine_was_renamed(head):
    (node,) = _started.nodes()
    node._replace(host="on-another-network").save()
    assert "stopped: 1" in ray("stop", "--force")


def test_stop_ends_a_start_that_waits_for_its_head(head):
    with socket.socket() as deaf:  # it keeps the port, and does not listen
        deaf.bind(("127.0.0.1", 0))
        address = f"--address=127.0.0.1:{deaf.getsockname()[1]}"
        with subprocess.Popen([sys.executable, "-m", "raygo.scripts.scripts", "start", address]) as waiting:
            try:
                until(lambda: len(_started.nodes()) == 2)
                assert ray("status").count("node_") == 1
                assert "stopped: 2" in ray("stop")
                assert waiting.wait(PATIENCE) == 130
            finally:
                waiting.kill()


@pytest.mark.long
def test_a_peer_is_not_idle_while_it_starts_a_worker_for_a_task_without_cpus(no_session):
    with Cluster() as cluster:
        first = cluster.add(isolated=False)
        second = cluster.add("--idle-timeout=1s", "--kept-by=stdin", "--labels=role=leaving", isolated=False)
        slow = write(cluster.shared, {"slow": f'#!/bin/sh\nsleep 4; exec {sys.executable} "$@"'}) / "slow"
        slow.chmod(0o755)
        options = dict(num_cpus=0, label_selector={"role": "leaving"}, runtime_env={"py_executable": str(slow)})
        program = f"import raygo; raygo.get(raygo.remote(max_retries=0, **{options})(lambda: 1).remote(), timeout=90)"
        with subprocess.Popen([sys.executable, "-c", program], env=first.env, cwd=cluster.shared) as driver:
            until(lambda: second.rows("workers"))
            second.process.stdin.close()
            second.process.stdin = None
        assert driver.returncode == 0


@pytest.mark.long
def test_a_job_without_a_working_dir_runs_where_the_head_began(head):
    script = """
        import ray, helper
        ray.init(address="auto")
        open("result", "w").write(ray.get(ray.remote(lambda: helper.read()).remote()))
        print("done")
    """
    write(Path.cwd(), {"src/main.py": script, "src/helper.py": "def read(): return open('data').read()", "data": "7"})
    said = ray("job", "submit", "--address=http://127.0.0.1:8265", "--", "python", "src/main.py", "--no-wait")
    assert "done\n" in said and "succeeded" in said and Path("result").read_text() == "7"
    variables = '--runtime-env-json={"env_vars": {"A": "set"}}'
    assert "a  b set\n" in ray("job", "submit", variables, "--job-id=j", "echo", "a  b", "$A", "&&", "false", ok=False)
    assert "failed" in ray("job", "status", "j")


@pytest.mark.long
def test_the_client(head, tmp_path):
    client = JobSubmissionClient("http://localhost:8265")
    job = {"entrypoint": "cat data; sleep 3600", "submission_id": "mine", "metadata": {"a": "b=c"}}
    assert client.submit_job(**job, runtime_env={"working_dir": write(tmp_path, {"data": "7\n"})}) == "mine"
    until(lambda: "7\n" in client.get_job_logs("mine"))
    info = client.get_job_info("mine")
    assert info.status == JobStatus.RUNNING and job.items() <= info.dict().items()
    with pytest.raises(RuntimeError, match="already exists"):
        client.submit_job(**job)
    with pytest.raises(RuntimeError, match="has ended can be deleted"):
        client.delete_job("mine")
    assert client.stop_job("mine")
    until(lambda: client.get_job_status("mine") == JobStatus.STOPPED)
    assert not client.stop_job("mine") and client.delete_job("mine") and client.list_jobs() == []

    async def tail(name):
        return "".join([text async for text in client.tail_job_logs(name)])

    client.submit_job(entrypoint="echo again; exit 4", submission_id="mine", entrypoint_num_cpus=1)
    assert "again\n" in asyncio.run(tail("mine"))
    assert until(lambda: client.get_job_info("mine").driver_exit_code) == 4
    assert client.get_job_info("mine").message.endswith("again")


def test_a_jobs_log_has_its_lines_as_they_were_printed(head):
    script = """
        import os, sys, time
        for number in range(200):
            print(number, file=[sys.stdout, sys.stderr][number % 2])
        print("€" * 2_000_000)
        print("accuracy:", end=" ")
        while not os.path.exists("seen"):
            time.sleep(0.05)
        print(0.9)
    """
    write(Path.cwd(), {"main.py": script})
    client = JobSubmissionClient()
    job = client.submit_job(entrypoint="python main.py")

    async def tail():
        log = ""
        async for text in client.tail_job_logs(job):
            log += text
            if "accuracy:" in log[-20:]:
                Path("seen").touch()
        return log

    for log in asyncio.run(tail()), client.get_job_logs(job):
        assert log.replace("€" * 2_000_000, "long").splitlines() == [*map(str, range(200)), "long", "accuracy: 0.9"]


def test_a_job_is_stopped_by_the_signal_that_it_asked_for(head):
    client = JobSubmissionClient()
    line = "trap 'echo by INT; exit' INT; trap 'echo by TERM; exit' TERM; echo began; while true; do sleep 1; done"
    job = client.submit_job(entrypoint=line, runtime_env={"env_vars": {"RAY_JOB_STOP_SIGNAL": "SIGINT"}})
    until(lambda: "began" in client.get_job_logs(job))
    assert client.stop_job(job)
    until(lambda: client.get_job_status(job) == JobStatus.STOPPED)
    assert "by INT" in client.get_job_logs(job)


def test_the_tasks_of_a_job_run_in_the_folder_of_the_head_unless_they_name_another(head):
    script = """
        import ray
        look = ray.remote(lambda: open("sign").read())
        ray.init(runtime_env={"worker_process_setup_hook": "os.getpid"})
        print(ray.get([look.remote(), look.options(runtime_env={"working_dir": "repo"}).remote()]))
        ray.shutdown()
        ray.init(runtime_env={"working_dir": "repo"})
        print(ray.get(look.remote()))
    """
    write(Path.cwd(), {"sign": "head", "repo/sign": "repo", "repo/main.py": script})
    client = JobSubmissionClient()
    job = client.submit_job(entrypoint="python repo/main.py")
    until(lambda: client.get_job_status(job).is_terminal())
    assert "['head', 'repo']\nrepo\n" in client.get_job_logs(job)


@pytest.mark.long
def test_a_stopped_job_gets_the_time_that_it_asked_for(head):
    client = JobSubmissionClient()
    line = "trap 'sleep 12; echo saved; exit' TERM; echo began; while true; do sleep 1; done"
    with pytest.raises(ValueError, match="number of seconds"):
        client.submit_job(entrypoint=line, runtime_env={"env_vars": {"RAY_JOB_STOP_WAIT_TIME_S": "soon"}})
    job = client.submit_job(entrypoint=line, runtime_env={"env_vars": {"RAY_JOB_STOP_WAIT_TIME_S": "600"}})
    until(lambda: "began" in client.get_job_logs(job))
    assert client.stop_job(job)
    until(lambda: client.get_job_status(job) == JobStatus.STOPPED)
    assert "saved" in client.get_job_logs(job)
