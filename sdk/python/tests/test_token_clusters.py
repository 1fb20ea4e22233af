"""Machines that share nothing but Ray's token. Each is a home of its own, and all peers listen on loopback."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from peers import PATIENCE, Cluster, free_port, run, until, write

from raygo import _platform
from raygo._driver import _peer, _started

TOKEN = "c2l4dGVlbiBieXRlcyBh+mQgc2l4dGVlbiBt/3JlISE="
RAY = (sys.executable, "-m", "raygo.scripts.scripts")
COUNT = "import raygo; raygo.init(); print(raygo.get(raygo.remote(raygo.cluster_resources).remote())['CPU'])"


class Site:
    def __init__(self, folder):
        self.folder = folder
        self.port = free_port()
        self.client_port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.started = []

    def env(self, machine, **variables):
        home = self.folder / machine
        home.mkdir(0o700, exist_ok=True)
        own = dict.fromkeys(("HOME", "XDG_DATA_HOME", "XDG_RUNTIME_DIR", "RAY_TMPDIR"), str(home))
        return os.environ | own | {"RAY_AUTH_TOKEN": TOKEN, "RAY_AUTH_MODE": "token"} | variables

    def run(self, machine, *words, ok=True, **variables):
        done = run(*words, ok=ok, env=self.env(machine, **variables))
        return done.stdout if ok else done.stderr

    def python(self, machine, code, **variables):
        return self.run(machine, sys.executable, "-c", code, **variables)

    def start(self, machine, *flags, **variables):
        words = [*RAY, "start", "--block", "--num-cpus=1", "--node-ip-address=127.0.0.1", *flags]
        env = self.env(machine, **variables)
        self.started.append(subprocess.Popen(words, env=env, stdout=subprocess.PIPE, start_new_session=True))
        return self.started[-1]

    def head(self, machine="head", **variables):
        ports = f"--port={self.port}", f"--ray-client-server-port={self.client_port}"
        head = self.start(machine, "--head", "--include-dashboard=false", *ports, **variables)
        assert head.stdout.readline()
        return head


@pytest.fixture
def site(no_session, monkeypatch):
    with Cluster() as cluster:
        monkeypatch.chdir(cluster.shared)
        site = Site(cluster.dir)
        yield site
        for process in site.started:
            process.terminate()
            process.communicate(timeout=PATIENCE)


def test_a_token_forms_a_cluster_and_admits_clients(site):
    check = *RAY, "health-check", f"--address={site.address}", "--skip-version-check"
    worker = site.start("worker", f"--address={site.address}")
    site.head()
    assert b"has joined" in worker.stdout.readline()
    site.run("laptop", *check)
    assert site.python("laptop", COUNT, RAY_ADDRESS=f"ray://localhost:{site.client_port}") == "2.0\n"
    assert not list(site.folder.glob("laptop/**/cluster.key"))
    join = *RAY, "start", f"--address={site.address}"
    assert "another cluster" in site.run("stranger", *join, ok=False, RAY_AUTH_TOKEN=TOKEN[::-1])
    assert "short enough to guess" in site.run("stranger", *join, ok=False, RAY_AUTH_TOKEN="secret")


@pytest.mark.long
def test_a_worker_that_joins_by_the_heads_file_is_a_machine_of_the_same_user(site):
    site.head()
    (file,) = site.folder.glob("head/*/keys/token")
    flags = f"--address={site.address}", '--resources={"worker": 1}'
    site.start("worker", *flags, RAY_AUTH_TOKEN="", RAY_AUTH_MODE="", RAYGO_JOIN_FILE=str(file)).stdout.readline()
    program = """if True:
        import os, raygo
        raygo.init("auto")
        print(raygo.get(raygo.remote(resources={"worker": 1})(lambda: os.getenv("SHOP_TOKEN")).remote()))
    """
    assert site.python("head", program, SHOP_TOKEN="made-up") == "made-up\n"


@pytest.mark.long
def test_a_client_without_the_token_stays_out(site):
    assert "nothing listens" in site.run("laptop", *RAY, "health-check", f"--address={site.address}", ok=False)
    site.head()
    for token in ("", TOKEN[::-1]):
        check = *RAY, "health-check", f"--address=ray://{site.address}"
        assert "RAY_AUTH_TOKEN" in site.run("stranger", *check, ok=False, RAY_AUTH_TOKEN=token)


@pytest.mark.long
def test_a_head_with_an_empty_disk_takes_the_place_of_a_lost_one(site):
    program = """if True:
        import raygo
        from raygo.experimental import internal_kv as kv
        raygo.init("auto", namespace="n")
        class Counter:
            n = 0
            def add(self):
                self.n += 1
                return self.n
        options = dict(name="c", lifetime="detached", get_if_exists=True, resources={"worker": 1})
        existed = kv._internal_kv_put("key", "value")
        print(existed, raygo.get(raygo.remote(Counter).options(**options).remote().add.remote()))
    """
    head = site.head()
    site.start("worker", f"--address={site.address}", '--resources={"worker": 1}').stdout.readline()
    assert site.python("head", program) == "False 1\n"
    os.killpg(head.pid, signal.SIGKILL)
    until(lambda: not _started.listens("127.0.0.1", site.port))
    site.head("next")
    assert site.python("next", program) == "True 2\n"


@pytest.mark.long
def test_the_token_stays_on_its_machine(site):
    site.run("head", *RAY, "get-auth-token", "--generate", RAY_AUTH_TOKEN="")
    file = site.folder / "head/.ray/auth_token"
    token = file.read_text()
    site.head(RAY_AUTH_TOKEN=token, RAYGO_ISOLATION="namespaces")
    raygo = _peer.find_binary("raygo")
    invite = site.run("head", raygo, "cluster", "invite", "--role=client", "--user=bob")
    site.run("bob", raygo, "status", RAYGO_JOIN=invite)
    look = f"""if True:
        import raygo, subprocess
        raygo.init(detached=True)
        print(raygo.get(raygo.remote(lambda: subprocess.getoutput("env; cat {file}")).remote()))
    """
    for machine, own in ("head", token), ("bob", TOKEN):  # Bob has joined, and his token is for something else
        seen = site.python(machine, look, RAY_AUTH_TOKEN=own, RAY_ADDRESS="ray://127.0.0.1:1")
        assert "PATH=" in seen and token not in seen and own not in seen
    command_lines = str([_platform.command_line(process.pid) for process in _platform.processes()])
    assert token not in site.run("head", raygo, "list", "jobs", "--detail") + command_lines
    holders = [path for path in site.folder.rglob("*") if path.is_file() and token.encode() in path.read_bytes()]
    assert holders == [file]


@pytest.mark.long
def test_symmetric_run_on_one_machine(site):
    words = *RAY, "symmetric-run", "--num-cpus", "3", "--address", site.address, "--include-dashboard=false"
    Path("main.py").write_text(COUNT + "; import sys; print(sys.argv[1:]); sys.exit(7)")
    done = run(*words, "--", sys.executable, "main.py", "--address", "--", env=site.env("head"), ok=False)
    assert (done.returncode, done.stdout) == (7, "3.0\n['--address', '--']\n"), done.stderr
    assert not _started.listens("127.0.0.1", site.port)
    assert "after --" in site.run("head", *words, "true", ok=False)
    assert "to itself" in site.run("head", *words, "--min-nodes=2", "--", "true", ok=False)


@pytest.mark.long
def test_init_admits_other_machines_only_if_a_variable_names_the_token(site):
    program = """if True:
        import raygo
        context = raygo.init(num_cpus=0, _node_ip_address="127.0.0.1")
        print(context.address_info["gcs_address"], flush=True)
        assert raygo.get_runtime_context().gcs_address == context["gcs_address"]
        if not context["gcs_address"].startswith("unix://"):
            print(raygo.get(raygo.remote(lambda: 42).remote(), timeout=180))
    """
    command = [sys.executable, "-c", program]
    with subprocess.Popen(command, env=site.env("head"), stdout=subprocess.PIPE, text=True) as driver:
        address = f"--address={driver.stdout.readline().strip()}"
        site.run("stranger", *RAY, "health-check", address, ok=False, RAY_AUTH_TOKEN=TOKEN[::-1])
        site.start("worker", address)
        assert driver.stdout.read() == "42\n"
    write(site.folder, {"head/.ray/auth_token": TOKEN})
    for variables in {"RAY_AUTH_TOKEN": ""}, {"RAY_AUTH_TOKEN": "short"}, {"RAY_AUTH_MODE": "disabled"}:
        assert site.python("head", program, **variables).startswith("unix://")
