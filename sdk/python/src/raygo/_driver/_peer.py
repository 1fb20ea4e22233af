"""Finds a peer, or starts one."""

from __future__ import annotations

import contextlib
import json
import os
import select
import socket
import stat
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence

_START = 60.0  # seconds that a peer may take to serve
_STOP = 40.0  # and to end, which includes the 30 that a retiring worker has


def find_binary(name: str) -> str:
    """Return the path of `raygo-peer` or `raygo`: the one that came with the wheel, else from PATH."""
    site = os.path.abspath(os.path.join(__file__, "../../.."))
    installed = [os.path.join(site, "bin"), os.path.normpath(os.path.join(site, "../../../bin"))]
    for folder in (*installed, os.path.dirname(sys.executable), *os.get_exec_path()):
        path = os.path.join(folder, name)
        if os.path.isfile(path) and os.access(path, os.X_OK):
            return path
    raise ConnectionError(f"{name} is neither beside {sys.executable} nor on PATH: install raygo's wheel, which has it")


def command(*arguments: str, stdin: str = "") -> str:
    """Run the command `raygo`, and return what it prints. Raises RuntimeError with its words if it fails."""
    path = os.pathsep.join([os.path.dirname(sys.executable), *os.get_exec_path()])  # so that it finds this Python
    done = subprocess.run(
        [find_binary("raygo"), *arguments],
        env={**os.environ, "PATH": path},
        input=stdin.encode(),
        capture_output=True,
    )
    if done.returncode:
        raise RuntimeError(done.stderr.decode(errors="replace").strip() or f"raygo ended with {done.returncode}")
    return done.stdout.decode(errors="replace")


def flags(**settings: object) -> list[str]:
    """Turn keywords of `init` into flags of a peer.

    >>> flags(num_cpus=2, num_gpus=None, labels={"zone": "eu"})
    ['--num-cpus=2', '--labels=zone=eu']
    """
    result = []
    for name, value in settings.items():
        if isinstance(value, Mapping) and any("," in f"{k}{v}" for k, v in value.items()):
            value = json.dumps({k: str(v) for k, v in value.items()})  # there a comma separates nothing
        elif isinstance(value, Mapping):
            value = ",".join(f"{k}={v}" for k, v in value.items()) or None
        elif isinstance(value, float) and name.endswith("memory"):
            value = int(value)
        if value is not None:
            result.append(f"--{name.replace('_', '-')}={value}")
    return result


def dial(address: str) -> socket.socket:
    """Connect to unix:///path. Raises ConnectionError."""
    sock = socket.socket(socket.AF_UNIX)
    try:
        sock.connect(address.removeprefix("unix://"))
    except OSError as error:
        sock.close()
        raise ConnectionError(f"no peer answers at {address}: {error}") from None
    return sock


def default_address() -> str:
    """Return where this user's peer listens unless it was told otherwise."""
    runtime = os.environ.get("XDG_RUNTIME_DIR", "")
    usable = os.path.isabs(runtime) and os.access(runtime, os.W_OK | os.X_OK)  # a batch job lacks the folder
    folder = f"{runtime}/raygo" if usable else f"/tmp/raygo-{os.getuid()}"
    return f"unix://{folder}/peer.sock"


def dial_own(address: str) -> socket.socket | None:
    """Connect if a peer is there, and no other user could have put it there."""
    try:
        folder = os.lstat(os.path.dirname(address.removeprefix("unix://")))
        if stat.S_ISDIR(folder.st_mode) and folder.st_uid == os.getuid() and not folder.st_mode & 0o077:
            return dial(address)
    except OSError:
        pass
    return None


def private_address() -> str | None:
    """Return the socket of this user's newest private peer that answers. Go's PrivateSockets looks in the same way."""
    import glob  # programs start faster without it

    made = {}
    for temp in filter(None, (os.environ.get("TMPDIR") or "/tmp", os.environ.get("RAY_TMPDIR"))):
        for path in glob.glob(f"{glob.escape(os.path.abspath(temp))}/raygo-p{os.geteuid()}/*/peer.sock"):
            with contextlib.suppress(OSError):  # its peer has just ended
                made[f"unix://{os.path.realpath(path)}"] = os.stat(path).st_mtime
    for address in sorted(made, key=made.__getitem__, reverse=True):
        if sock := dial_own(address):
            sock.close()
            return address
    return None


class PrivatePeer:
    """A peer for this process. It ends when its standard input does, so it cannot outlive us."""

    head_address = ""  # the HOST:PORT at which other machines can join it, if they can

    def __init__(self, flags: Sequence[str], temp_dir: str | None = None) -> None:
        command = [find_binary("raygo-peer"), "--private", *flags]
        env = None
        if temp_dir:
            os.makedirs(temp_dir, exist_ok=True)
            env = {**os.environ, "TMPDIR": temp_dir}
        with tempfile.TemporaryFile() as log:
            # In a session of its own: Ctrl-C is for the program, which may go on after it.
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, env=env, start_new_session=True
            )
            assert self.process.stdout
            try:
                with self.process.stdout as out:
                    poller = select.poll()
                    poller.register(out)
                    line = out.readline() if poller.poll(_START * 1000) else b""
                if not line:
                    log.seek(0)
                    output = log.read()[-4096:].decode(errors="replace").strip()
                    raise ConnectionError(f"{' '.join(command)} did not start: {output}")
                self.ready = json.loads(line)
            except BaseException:
                self.stop()
                raise
        self.address: str = "unix://" + self.ready["socket"]

    def disown(self) -> None:
        """Stop keeping the peer alive."""
        assert self.process.stdin
        self.process.stdin.close()

    def stop(self) -> None:
        """End the peer and wait for it."""
        self.disown()
        try:
            self.process.wait(_STOP)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
