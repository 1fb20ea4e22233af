"""Real peers on this machine, and drivers that are scripts as a user writes them."""

import contextlib
import json
import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import textwrap
import time
import zipfile
from pathlib import Path

import pytest

from raygo import _platform

PATIENCE = 180  # seconds; no test waits so long unless it fails

# Linux chooses ports from 32768 up for sockets that name none, and macOS from 49152. The order is random
# so that test runs on one machine do not try the same ports.
UNTRIED_PORTS = random.sample(range(20_000, 30_000), k=10_000)


def until(condition):
    deadline = time.monotonic() + PATIENCE
    while not (result := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.05)
    return result


def free_port():
    """A port for a server that starts later. The kernel does not give it to another socket in the meantime."""
    while True:
        port = UNTRIED_PORTS.pop()
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return port


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(textwrap.dedent(text))
    return folder


def wheel(folder, version, name="sample", needs=None):
    """Writes a version of a package with a command of its name, and returns requirements that need no network."""
    folder.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(folder / f"{name}-{version}-py3-none-any.whl", "w") as file:
        info = f"{name}-{version}.dist-info"
        requires = f"Requires-Dist: {needs}\n" if needs else ""
        file.writestr(f"{name}.py", f"version = {version}\ndef main(): print(version)")
        file.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n{requires}")
        file.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        file.writestr(f"{info}/entry_points.txt", f"[console_scripts]\n{name} = {name}:main\n")
        file.writestr(f"{info}/RECORD", "".join(f"{path},,\n" for path in [*file.namelist(), f"{info}/RECORD"]))
    return ["--no-index", f"--find-links {folder}", f"{name}=={version}"]


def run(*command, ok=True, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, **options)
    assert (done.returncode == 0) == ok, done.stdout + done.stderr
    return done


class Peer:
    def __init__(self, home, flags):
        self.home = home
        private = {name: str(home.parent / name) for name in ("XDG_RUNTIME_DIR", "XDG_DATA_HOME", "TMPDIR")}
        for folder in private.values():
            os.makedirs(folder, exist_ok=True)
        command = ["raygo-peer", f"--data-dir={home}", f"--socket={home}.sock", "--http=off", "--log-level=warn"]
        stdin = subprocess.PIPE if "--kept-by=stdin" in flags else None
        self.process = subprocess.Popen(
            [*command, *flags], stdin=stdin, stdout=subprocess.PIPE, env=os.environ | private
        )
        self.env = os.environ | {"RAYGO_ADDRESS": f"unix://{home}.sock"}

    def kill(self):
        self.process.kill()
        self.process.communicate()

    def stop(self):
        self.process.terminate()
        self.process.communicate()

    def freeze(self):
        """Returns when every thread has stopped. They run on until one of them has taken the signal."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)

    def raygo(self, *args, ok=True):
        return run("raygo", *args, env=self.env, ok=ok).stdout

    def rows(self, what, *flags):
        return json.loads(self.raygo("list", what, "--format=json", *flags))["rows"]

    def drive(self, folder, script):
        """Runs a script to its end, as a driver at this peer."""
        write(folder, {"main.py": "import os, sys, time, raygo\n" + textwrap.dedent(script)})
        return run(sys.executable, folder / "main.py", env=self.env)


class Cluster(contextlib.ExitStack):
    def __init__(self):
        super().__init__()
        self.peers = []
        # Tasks may be other users, to whom $TMPDIR may be closed.
        folder = tempfile.TemporaryDirectory(prefix="raygo-test-", dir="/tmp", ignore_cleanup_errors=True)
        self.dir = Path(self.enter_context(folder))
        self.dir.chmod(0o755)
        self.shared = self.dir / "shared"
        self.shared.mkdir()

    def add(self, *flags, cpus=1, isolated=True):
        """Starts a peer, and waits until all peers know each other."""
        if not _platform.IS_LINUX and any(flag.startswith("--hide") for flag in flags):
            pytest.skip("only Linux has isolation")
        alive = [peer for peer in self.peers if peer.process.returncode is None]
        join = [f"--bootstrap={peer.ready['addrs'][0]}" for peer in alive[:1]]
        isolation = ["--isolation=namespaces"] if isolated else []
        peer = Peer(self.dir / str(len(self.peers)), [f"--num-cpus={cpus}", *isolation, *join, *flags])
        self.callback(lambda: peer.process.returncode is None and peer.kill())
        peer.ready = json.loads(peer.process.stdout.readline())
        self.peers.append(peer)
        alive.append(peer)
        until(lambda: all(sum(row["alive"] for row in p.rows("nodes")) == len(alive) for p in alive))
        return peer
