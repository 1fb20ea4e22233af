"""`ray symmetric-run`: every machine runs the same command, and the one that has the address becomes the head."""

from __future__ import annotations

import contextlib
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator

from raygo._driver import _started
from raygo.scripts._flags import AddParser, Flags, command
from raygo.util import state

_WAIT_VARIABLE = "RAY_SYMMETRIC_RUN_CLUSTER_WAIT_TIMEOUT"
_PATIENCE = 120.0  # seconds for the machines to come, and for a head that is silent
_POLL = 0.5  # seconds between two looks at the head
_GRACE = 5.0  # seconds between a signal and the harder one that follows
_CHOSEN_HERE = ("--head", "--port", "--node-ip-address", "--block")


def add_commands(add: AddParser) -> None:
    """Add `symmetric-run`."""
    parser = command(add, "symmetric-run", symmetric_run)
    parser.usage = "%(prog)s --address HOST:PORT [--min-nodes N] [FLAGS OF ray start] -- COMMAND..."
    parser.add_argument("--address", required=True, metavar="HOST:PORT", help="of the head")
    parser.add_argument(
        "--min-nodes", type=int, default=1, metavar="N", help="number of machines to wait for (default 1)"
    )
    parser.set_defaults(rest=[])


def symmetric_run(flags: Flags) -> int:
    """Start a cluster on all machines that run this, run a command at its head, and end the cluster."""
    if "--" not in flags.rest[:-1]:
        raise ValueError("write the command after --, as in: ray symmetric-run --address node1:6379 -- python a.py")
    cut = flags.rest.index("--")
    start = flags.rest[:cut]
    for word in start:
        if word.partition("=")[0] in _CHOSEN_HERE:
            raise ValueError(f"symmetric-run decides {word} by --address: leave it out")
    where = _started.split(flags.address)
    ips = _started.ips_of(where[0]) if where else []
    if not where or not ips:
        raise ValueError(f"--address {flags.address!r} is not the HOST:PORT of a known machine")
    host, port = where
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if not any(map(_is_own, ips)):
        with _node([f"--address={flags.address}", *start]) as worker:
            return _stay_with_head(worker, host, port)
    if host in ("localhost", *ips):  # a machine's name may mean loopback to itself, and another address to the others
        if flags.min_nodes > 1 and _started.is_local(ips[0]):
            raise ValueError(
                f"each machine would resolve {host} to itself: use an --address that all machines can reach"
            )
        start.append(f"--node-ip-address={host}")
    with _node(["--head", f"--port={port}", *start]):
        _await_nodes(flags.address, flags.min_nodes)
        code = _run(flags.rest[cut + 1 :], flags.address)
    if flags.min_nodes > 1:
        time.sleep(4 * _POLL)  # workers must see the port closed before a launcher's next run opens it
    return code


def _is_own(ip: str) -> bool:
    try:
        with socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET) as probe:
            probe.bind((ip, 0))
    except OSError:
        return False
    return True


@contextlib.contextmanager
def _node(flags: list[str]) -> Iterator[subprocess.Popen[bytes]]:
    """Run `ray start` for as long as the block, which begins when its peer is in the cluster."""
    words = [sys.executable, "-m", "raygo.scripts.scripts", "start", "--block", *flags]
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout
            if not process.stdout.readline():
                sys.exit(process.wait() or 1)  # it has said why
            yield process
        finally:
            _end(process, then=signal.SIGTERM)  # a peer drains at the first signal, and stops at the second


def _end(process: subprocess.Popen[bytes], then: signal.Signals) -> None:
    process.terminate()
    try:
        process.wait(_GRACE)
    except subprocess.TimeoutExpired:
        process.send_signal(then)


def _await_nodes(address: str, wanted: int) -> None:
    seconds = float(os.environ.get(_WAIT_VARIABLE) or _PATIENCE)
    deadline = time.monotonic() + seconds
    while True:
        alive = state.list_nodes(address, [("state", "=", "ALIVE")], max(wanted, 1), raise_on_missing_output=False)
        if len(alive) >= wanted:
            return
        if time.monotonic() > deadline:
            raise TimeoutError(
                f"{len(alive)} of {wanted} machines have joined in {seconds:g} s: see what the others have printed, "
                f"or raise ${_WAIT_VARIABLE}"
            )
        time.sleep(_POLL)


def _run(words: list[str], address: str) -> int:
    """Run the user's command in this cluster, and return its exit code as a shell would."""
    variables = os.environ | {"RAY_ADDRESS": address}
    variables.pop("RAYGO_ADDRESS", None)
    with subprocess.Popen(words, env=variables) as process:
        try:
            code = process.wait()
        finally:
            _end(process, then=signal.SIGKILL)
    return code if code >= 0 else 128 - code


def _stay_with_head(worker: subprocess.Popen[bytes], host: str, port: int) -> int:
    """Return when the head or this machine's peer has ended."""
    heard = time.monotonic()
    while worker.poll() is None:
        try:
            socket.create_connection((host, port), timeout=_GRACE).close()
            heard = time.monotonic()
        except ConnectionRefusedError:
            return 0
        except OSError as error:
            if time.monotonic() - heard > _PATIENCE:
                raise ConnectionError(f"the head at {host} has not answered for {_PATIENCE:g} s: {error}") from None
        time.sleep(_POLL)
    return worker.returncode
