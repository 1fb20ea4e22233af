"""Cuts the power of one peer and of all, in turns, while they work: power_cuts.py FOLDER SEED ROUNDS

Each data directory is a file system of its own. It is shut down with its journal written and its data not, which is the
worst that ext4 does: the names of new files stay, and their content is lost.
"""

import fcntl
import json
import os
import random
import struct
import subprocess
import sys
import time
import uuid
from pathlib import Path

from peers import run, until, wheel, write

NO_DISKS, TIMED_OUT = 77, 124
SHUT_DOWN, KEEP_JOURNAL = 0x8004587D, 1
TOP, SEED, ROUNDS = Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3])
WORK = """
import json, sys, raygo
raygo.init(runtime_env={"pip": json.loads(sys.argv[2])})

@raygo.remote(memoize="v1", inputs=[], scheduling_strategy="SPREAD")
def block(n):
    import sample
    print("block", n)
    return bytes([n + sample.version]) * 200_000

assert raygo.get([block.remote(n) for n in range(12)]) == [bytes([n + int(sys.argv[1])]) * 200_000 for n in range(12)]
"""
COUNT = """
import raygo
raygo.init(namespace="drill")

@raygo.remote(checkpoint=True, max_restarts=-1, max_task_retries=-1, num_cpus=0)
class Counter:
    count = 0
    def add(self):
        self.count += 1
        return self.count

print(raygo.get(Counter.options(name="counter", lifetime="detached", get_if_exists=True).remote().add.remote()))
"""
BUSY = """
import pathlib, sys, time, raygo
raygo.init()
counter = raygo.get_actor("counter", "drill")
while not pathlib.Path(sys.argv[1], "enough").exists():
    raygo.get(counter.add.remote())
    pathlib.Path(sys.argv[1], "busy").touch()
    time.sleep(0.1)
"""
ATTACH = "import sys, raygo; raygo.init(attach=sys.argv[1]); sys.stdin.read()"
SHORT_LOG = "--job-log sync prevents this"
MODEL = "".join(f"{n}\n" for n in range(1, 100_001))


class Host:
    def __init__(self, number):
        self.name = f"host{number}"
        self.disk, self.image = TOP / self.name, TOP / f"{self.name}.img"
        self.socket = f"/run/{self.name}.sock"
        self.env = os.environ | {"RAYGO_ADDRESS": f"unix://{self.socket}"}
        self.process = None
        self.disk.mkdir()
        run("mkfs.ext4", "-q", "-J", "size=16", "-E", "lazy_itable_init", self.image, "4G")

    def boot(self, *flags, log="sync"):
        if subprocess.call(["mount", "-o", "loop,noinit_itable", self.image, self.disk]):
            sys.exit(1 if self.process else NO_DISKS)
        boot = TOP / str(uuid.uuid4())
        boot.write_text(f"{boot.name}\n")
        as_booted = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec raygo-peer "$@"'
        command = ["unshare", "--mount", "--propagation=slave", "sh", "-c", as_booted, boot, *flags]
        command += [f"--data-dir={self.disk}/data", f"--socket={self.socket}", f"--resources={self.name}=9"]
        command += [f"--job-log={log}", "--num-cpus=1", "--http=off", "--log-level=error"]
        command += ["--isolation=process-group"]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE)
        self.ready = json.loads(self.process.stdout.readline())

    def cut(self):
        self.process.kill()
        folder = os.open(self.disk, os.O_RDONLY)
        fcntl.ioctl(folder, SHUT_DOWN, struct.pack("I", KEEP_JOURNAL))
        os.close(folder)
        self.process.communicate()
        run("umount", "--lazy", self.disk)
        run("cp", "--sparse=always", self.image, TOP / "copy")  # dying workers may still hold the old one
        (TOP / "copy").rename(self.image)

    def raygo(self, *args):
        return run("raygo", *args, env=self.env, cwd=TOP / "empty")

    def python(self, *args):
        return run(sys.executable, *args, env=self.env, cwd=TOP / "code").stdout

    def submit(self, at, command):
        return self.raygo("submit", f"--resources={at.name}=1", "--", "sh", "-c", command).stdout.strip()


def await_cluster(hosts):
    until(lambda: all(f"Peers: {len(hosts)} alive" in host.raygo("status").stdout for host in hosts))


def work(version):
    return "work.py", str(version), json.dumps(wheel(TOP / "wheels", version))


def fetch(host, job):
    """Returns the model, or None, and how the command has ended."""
    target = TOP / str(uuid.uuid4())
    done = subprocess.run(["raygo", "fetch", job, "-o", target], env=host.env, capture_output=True, text=True)
    return (target / "model").read_text() if (target / "model").exists() else None, done


def one_round(number, hosts, draw):
    victim, other = draw.sample(hosts, 2)
    assert int(other.python("count.py")) == 2 * number + 1
    victim.python(*work(2 * number))
    written = TOP / f"written{number}"
    unfinished = other.submit(victim, f"seq 100000 >model; touch {written}; sleep 1000")
    until(written.exists)
    finished = other.submit(victim, "seq 100000 >model")
    other.raygo("wait", finished)
    command = [sys.executable, *work(2 * number + 1)]
    interrupted = subprocess.Popen(command, env=victim.env, cwd=TOP / "code", stderr=subprocess.DEVNULL)
    time.sleep(draw.uniform(0, 2))
    down = hosts if number % 2 else [victim]
    for host in down:
        host.process.kill()
    for host in down:
        host.cut()
    interrupted.kill()
    interrupted.wait()
    for host in down:
        host.boot()
    await_cluster(hosts)

    model, done = fetch(victim, finished)
    assert model == MODEL and done.returncode == 0, done
    model, done = fetch(other, unfinished)
    assert model == MODEL or "cut short" in done.stderr, done
    assert model in (MODEL, None) or done.returncode == 1, done
    assert int(other.python("count.py")) == 2 * number + 2
    victim.raygo("list", "tasks")
    victim.python(*work(2 * number + 1))
    victim.raygo("cache", "--clear")  # so that the packages are used
    victim.python(*work(2 * number))


def wait_for_jobs_without_history(host):
    listed = json.loads(host.raygo("list", "jobs", "--format=json").stdout)
    jobs = [row["job_id"] for row in listed["rows"] if row["state"] == "UNKNOWN" and row.get("history_cut")]
    waits = [subprocess.Popen(["raygo", "wait", "--timeout=2m", job], env=host.env) for job in jobs]
    codes = [wait.wait() for wait in waits]
    assert TIMED_OUT not in codes, (jobs, codes)


def restart_with_unsynced_logs(hosts):
    """Reboots all hosts. Nothing is lost, but the peers cannot know that."""
    for host in hosts:
        host.process.kill()
    run("sync", "--file-system", *(host.disk for host in hosts))
    for host in hosts:
        host.cut()
    for host in hosts:
        host.boot(log="write")
    await_cluster(hosts)


def await_warning(host, *args):
    said = TOP / str(uuid.uuid4())
    with said.open("w") as file:
        command = [sys.executable, *args]
        driver = subprocess.Popen(command, env=host.env, cwd=TOP / "code", stdin=subprocess.PIPE, stderr=file)
    until(lambda: SHORT_LOG in said.read_text())
    driver.communicate()


def warn_of_short_logs(hosts):
    restart_with_unsynced_logs(hosts)
    hosts[0].python("count.py")
    job = hosts[0].raygo("submit", "--restarts=3", TOP / "code/busy.py", TOP).stdout.strip()
    until((TOP / "busy").exists)
    restart_with_unsynced_logs(hosts)
    for host in hosts:
        await_warning(host, "-c", ATTACH, job)
    await_warning(hosts[1], "-c", COUNT + "import sys; sys.stdin.read()")
    (TOP / "enough").touch()
    for host in hosts:
        assert SHORT_LOG in host.raygo("wait", job).stderr
        assert SHORT_LOG in host.raygo("get", "job", job).stdout


def main():
    run("mount", "-t", "tmpfs", "none", "/run")
    os.environ.update(XDG_DATA_HOME="/run/data", XDG_RUNTIME_DIR="/run")
    write(TOP, {"code/work.py": WORK, "code/count.py": COUNT, "code/busy.py": BUSY, "empty/.keep": ""})
    hosts = [Host(number) for number in range(3)]
    hosts[0].boot()
    for host in hosts[1:]:
        host.boot(f"--bootstrap={hosts[0].ready['addrs'][0]}")
    await_cluster(hosts)
    draw = random.Random(SEED)
    for number in range(ROUNDS):
        one_round(number, hosts, draw)
    wait_for_jobs_without_history(hosts[0])
    warn_of_short_logs(hosts)


main()
