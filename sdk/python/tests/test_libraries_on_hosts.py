"""A job's files on hosts that share no disk, through a drain and a full disk. It needs about 12 GiB of disk.

A host is a set of namespaces with an address and a home of its own. Its processes are those of an ordinary user.
"""

import contextlib
import hashlib
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import test_libraries
from peers import write
from test_libraries import PATIENCE
from test_libraries_on_clusters import wait_for

pytestmark = [test_libraries.pytestmark, pytest.mark.long]

TRAIN = """
    import os, random, socket, sys, time
    import pyarrow, pyarrow.parquet, ray

    @ray.remote(num_cpus=0, max_retries=-1, retry_exceptions=[OSError])
    def save_part(number):
        time.sleep(0.2)
        os.makedirs("parts", exist_ok=True)
        pyarrow.parquet.write_table(pyarrow.table({"n": range(number, 20_000)}), f"parts/{number}.parquet")
        return socket.gethostname()

    def save_parts(numbers):
        nodes = [node["NodeID"] for node in ray.nodes() if node["Alive"] and node["Resources"].get("CPU")]
        near = lambda n: ray.util.scheduling_strategies.NodeAffinitySchedulingStrategy(nodes[n % len(nodes)], True)
        return sorted(set(ray.get([save_part.options(scheduling_strategy=near(n)).remote(n) for n in numbers])))

    ray.init(*sys.argv[2:])
    if not os.path.exists("model.pt"):
        print("parts at", *save_parts(range(6)))
        noise = random.Random(1).randbytes((1 << 20) - 4)
        with open("model.pt", "wb") as model:
            model.writelines(layer.to_bytes(4, "big") + noise for layer in range(2048))
        print("saved at", socket.gethostname())
        time.sleep(int(sys.argv[1]))
    print("going on")
    save_parts(range(6, 12))
    with open("report.txt", "w") as report:
        print(os.path.getsize("model.pt"), file=report)
"""
HOME = "/mnt"


class Host:
    def __init__(self, stack, disks, name, number, small=False):
        self.stack = stack
        self.address = f"10.77.0.{number}"
        (disks / name).mkdir()
        disk = "-t tmpfs -o size=64m none" if small else f"--bind {disks / name}"
        setup = f"hostname {name} && mount {disk} {HOME} && mount -t tmpfs none {disks}"
        setup += " && exec unshare --map-user=1000 --map-group=1000 sh -c 'echo; exec cat'"
        self.keeper = self.spawn(["unshare", "--net", "--mount", "--uts", "sh", "-c", setup], stdin=subprocess.PIPE)
        assert self.keeper.stdout.readline()
        self.home = Path(f"/proc/{self.keeper.pid}/root{HOME}")
        (self.home / "tmp").mkdir()
        (self.home / "run").mkdir(0o700)
        self.enter = ["nsenter", f"--target={self.keeper.pid}", "--net", "--mount", "--uts"]

    def ip(self, *lines):
        for line in lines:
            subprocess.run([*self.enter, "ip", *line.split()], check=True)

    def plug_into(self, switch):
        switch.ip(f"link add port{self.keeper.pid} up master switch type veth peer eth0 netns {self.keeper.pid}")
        self.ip(f"address add {self.address}/24 dev eth0", "link set lo up", "link set eth0 up")

    def spawn(self, command, **options):
        process = self.stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, **options))
        self.stack.callback(process.kill)
        return process

    def as_user(self, *words, cwd=""):
        variables = [f"HOME={HOME}", f"TMPDIR={HOME}/tmp", f"XDG_RUNTIME_DIR={HOME}/run", f"PATH={os.environ['PATH']}"]
        user = ["--user", "--preserve-credentials"]
        return [*self.enter, *user, "env", "-i", f"--chdir={HOME}/{cwd}", *variables, *words]

    def run(self, *words, cwd=""):
        return subprocess.check_output(self.as_user(*words, cwd=cwd), text=True, timeout=PATIENCE)

    def start(self, *flags):
        usual = ["--cluster-key=key", f"--listen={self.address}:7000", "--http=off", "--object-store-memory=128MiB"]
        self.peer = self.spawn(self.as_user("raygo-peer", *usual, *flags))
        assert json.loads(self.peer.stdout.readline())["ready"]

    @contextlib.contextmanager
    def full_disk(self):
        with pytest.raises(OSError, match="No space"):
            (self.home / "filler").write_bytes(bytes(65 << 20))
        yield
        (self.home / "filler").unlink()


def digests(folder):
    found = {}
    for path in filter(Path.is_file, folder.rglob("*")):
        digest = hashlib.sha256()
        with path.open("rb") as file:
            while block := file.read(1 << 20):
                digest.update(block)
        found[str(path.relative_to(folder))] = digest.hexdigest()
    return found


@pytest.fixture
def hosts(tmp_path):
    """A laptop and three hosts, on a bridge in a namespace of its own. None has a route to anything else."""
    with contextlib.ExitStack() as stack:
        stack.callback(shutil.rmtree, tmp_path, ignore_errors=True)
        names = ("switch", "laptop", "first", "second", "small")
        hosts = {name: Host(stack, tmp_path, name, number, name == "small") for number, name in enumerate(names)}
        switch = hosts.pop("switch")
        switch.ip("link add switch up type bridge")
        for host in hosts.values():
            host.plug_into(switch)
        yield hosts


def test_fetch_brings_the_files_of_a_local_run(hosts):
    laptop = hosts.pop("laptop")
    write(laptop.home, {"local/train.py": TRAIN, "project/train.py": TRAIN})
    laptop.run("raygo", "cluster", "create", "key")
    laptop.start("--transient", "--num-cpus=0")
    for name, host in hosts.items():
        shutil.copy(laptop.home / "key", host.home)
        disk = "small" if name == "small" else "large"
        host.start(f"--bootstrap={laptop.address}:7000", "--num-cpus=1", f"--labels=disk={disk}", "--drain-timeout=5s")
    for host in hosts.values():
        wait_for(lambda at=host: len(json.loads(at.run("raygo", "list", "nodes", "--format=json"))["rows"]) == 4)
    submit = ["raygo", "submit", "--restarts=1", "--label-selector=disk=large", "train.py", "9999"]
    job = laptop.run(*submit, cwd="project").strip()

    def output():
        return laptop.run("raygo", "logs", job, "--raw")

    wait_for(lambda: "saved at" in output())
    assert "parts at first second small" in output()
    leaving = hosts[output().partition("saved at")[2].split()[0]]
    leaving.peer.terminate()
    assert leaving.peer.wait(PATIENCE) == 0
    shutil.rmtree(leaving.home / ".local")
    with hosts["small"].full_disk():
        wait_for(lambda: "going on" in output() and "raygo files" in laptop.run("raygo", "status"))
    laptop.run("raygo", "wait", job)
    laptop.run("raygo", "fetch", job, cwd="project")

    laptop.run(sys.executable, "-m", "raygo", "train.py", "0", "local", cwd="local")
    wanted = digests(laptop.home / "local")
    assert len(wanted) == 15 and digests(laptop.home / "project") == wanted
