"""Measures what many files and many past jobs cost, with the raygo and raygo-peer on PATH. It needs Linux.

python disks.py files      a submitted job that writes 10,000 files, until `raygo wait` returns
python disks.py packages   a first install of sympy and scipy
python disks.py past       an idle peer with the folders of 10,000 jobs, and its drain
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

MANY = 10_000
IDLE = 30  # seconds
INSTALL = """
import raygo
raygo.init(runtime_env={"uv": ["sympy==1.13.3", "scipy==1.15.3"]})
raygo.get(raygo.remote(lambda: None).remote())
"""


class Peer:
    """A peer with a resource of its folder's name."""

    def __init__(self, home: Path, *flags: str) -> None:
        self.home = home
        self.env = os.environ | {"RAYGO_ADDRESS": f"unix://{home}.sock"}
        self.start(*flags)

    def start(self, *flags: str) -> None:
        command = ["raygo-peer", f"--data-dir={self.home}", f"--socket={self.home}.sock", "--http=off", *flags]
        command += [f"--resources={self.home.name}=1", "--log-level=error"]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE)
        assert self.process.stdout
        self.address = json.loads(self.process.stdout.readline())["addrs"][0]

    def kill(self) -> None:
        self.process.kill()
        self.process.communicate()

    def run(self, *command: str) -> str:
        with tempfile.TemporaryDirectory() as empty:
            done = subprocess.run(command, env=self.env, cwd=empty, capture_output=True, text=True, check=True)
        return done.stdout.strip()

    def cpu(self) -> float:
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def write_files(front: Peer, count: int) -> None:
    script = f"for n in $(seq {count}); do printf %1000s $n >$n; done"
    front.run("raygo", "wait", front.run("raygo", "submit", "--resources=worker=1", "--", "sh", "-c", script))


def multiply_folders(peers: list[Peer]) -> None:
    """Clone each peer's only folder under new IDs, which are the same at all peers."""
    folders = [next(peer.home.glob("files/*")) for peer in peers]
    job = folders[0].name.partition("-")[0]
    own_id = re.findall(rb"[A-Z2-7]{26}", (folders[0] / "record").read_bytes())[0]
    for number in range(MANY):
        other = secrets.token_hex(8)
        for folder in folders:
            record = shutil.copytree(folder, folder.with_name(folder.name.replace(job, other))) / "record"
            text = record.read_bytes().replace(job.encode(), other.encode())
            record.write_bytes(text.replace(own_id, b"%026d" % number))


def past(front: Peer, worker: Peer) -> None:
    peers = [front, worker]
    write_files(front, 1)
    time.sleep(5)
    for peer in peers:
        peer.kill()
    multiply_folders(peers)
    for peer in peers:
        peer.start()
    time.sleep(2 * IDLE)  # a peer that starts offers its recent folders again
    before = [peer.cpu() for peer in peers]
    time.sleep(IDLE)
    for peer, used in zip(peers, before, strict=True):
        print(f"the idle {peer.home.name} uses {(peer.cpu() - used) / IDLE:.2%} of a core")
    began = time.monotonic()
    worker.process.terminate()
    worker.process.wait()
    print(f"the worker drains in {time.monotonic() - began:.1f} s")


def main() -> None:
    if sys.argv[1:] not in (["files"], ["packages"], ["past"]):
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as top, contextlib.ExitStack() as stack:
        front = Peer(Path(top, "front"))
        stack.callback(front.kill)
        worker = Peer(Path(top, "worker"), f"--bootstrap={front.address}", "--num-cpus=0")
        stack.callback(worker.kill)
        if sys.argv[1] == "past":
            past(front, worker)
            return
        began = time.monotonic()
        if sys.argv[1] == "files":
            write_files(front, MANY)
        else:
            front.run(sys.executable, "-c", INSTALL)
        print(f"{time.monotonic() - began:.1f} s")


if __name__ == "__main__":
    main()
