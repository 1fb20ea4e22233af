"""Starts the server of Ray's HTTP APIs: as `ray api-server`, or for `ray start` beside its peer."""

from __future__ import annotations

import argparse
import contextlib
import importlib.util
import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator

from raygo._driver import _peer, _started
from raygo._driver._started import Node
from raygo._env import _auth_token
from raygo.job_submission import _address
from raygo.job_submission._jobs import Jobs
from raygo.scripts._flags import AddParser, Flags, command, port_number

_LOOPBACK = "127.0.0.1"


def add_commands(add: AddParser) -> None:
    """Add `api-server`."""
    parser = command(add, "api-server", api_server)
    parser.add_argument("--address", help="address of a local peer (default: the peer that a program would use)")
    parser.add_argument("--host", default=_LOOPBACK, help="address to listen on (default 127.0.0.1)")
    parser.add_argument(
        "--port", type=port_number, default=8265, help="port to listen on; 0 picks a free port (default 8265)"
    )


def add_flags(parser: argparse.ArgumentParser) -> None:
    """Add the flags of `start` that are about the server."""
    parser.add_argument("--include-dashboard", default="true", metavar="BOOL", help="serve Ray's HTTP APIs on the head")
    parser.add_argument("--dashboard-host", default=_LOOPBACK, help="address of the HTTP APIs (default 127.0.0.1)")
    parser.add_argument(
        "--dashboard-port", type=port_number, default=8265, help="port to listen on; 0 picks a free port (default 8265)"
    )
    parser.add_argument("--dashboard-agent-listen-port", type=port_number, help="additional port for health probes")


def api_server(flags: Flags) -> None:
    """Serve Ray's HTTP APIs for jobs and Serve through a local peer, until interrupted."""
    address = _address.of(flags.address)
    if address == "auto":
        address = _peer.default_address()
    if not address.startswith("unix://"):
        raise ValueError(f"the server needs a peer on this machine, not {address}: give --address unix://SOCKET")
    Jobs(address).check()
    _auth_token.find()  # one that is unfit would admit nobody
    listener = _listen(flags.host, flags.port)
    from raygo._api import _server  # it needs aiohttp

    print(_where(listener), flush=True)
    _server.run(address, listener.detach(), None)


@contextlib.contextmanager
def beside(node: Node, flags: Flags) -> Iterator[tuple[Node, str]]:
    """Run a server within the block if the flags ask for one. Give the record with its port, and a note for the user.

    The peer is of use without it, so a failure is only reported.
    """
    api = None
    health = None
    note = ""
    if flags.head and flags.include_dashboard.strip().lower() not in ("0", "f", "false", "n", "no", "off"):
        api = _try_to_listen(flags.dashboard_host or _LOOPBACK, flags.dashboard_port, "--dashboard-port")
    if flags.dashboard_agent_listen_port:
        host = flags.node_ip_address or "0.0.0.0"  # a kubelet asks at the pod's address
        health = _try_to_listen(host, flags.dashboard_agent_listen_port, "--dashboard-agent-listen-port")
    if api:
        note = "\n" + _where(api)
        node = node._replace(dashboard_port=api.getsockname()[1])
    server = _spawn(node, api, health) if api or health else None
    try:
        yield node, note
    finally:
        if server:
            server.kill()  # it has nothing to save, and the next head needs the port
            server.wait()


def _spawn(node: Node, api: socket.socket | None, health: socket.socket | None) -> subprocess.Popen[bytes]:
    """Clients can connect at once, since the sockets listen before the server has started."""
    settings = {"address": node.address, "parent": os.getpid(), "scratch": node.folder}
    descriptors = {"api": api.detach() if api else None, "health": health.detach() if health else None}
    passed = [descriptor for descriptor in descriptors.values() if descriptor is not None]
    try:
        with open(os.path.join(node.folder, "api.log"), "wb") as log:
            return subprocess.Popen(
                [sys.executable, "-m", "raygo._api._server", json.dumps({**settings, **descriptors})],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                pass_fds=passed,
                start_new_session=True,
            )
    finally:
        for descriptor in passed:
            os.close(descriptor)


def _try_to_listen(host: str, number: int, flag: str) -> socket.socket | None:
    try:
        return _listen(host, number)
    except (OSError, RuntimeError) as error:
        print(f"ray (raygo): the peer runs, but serves no HTTP at {flag}: {error}", file=sys.stderr)
        return None


def _listen(host: str, number: int) -> socket.socket:
    if importlib.util.find_spec("aiohttp") is None:
        raise RuntimeError("Ray's HTTP APIs need aiohttp: pip install aiohttp")
    ips = _started.ips_of(host.strip().strip("[]"))
    if not ips:
        raise OSError(f"cannot listen at {host!r}, which has no address")
    family = socket.AF_INET6 if ":" in ips[0] else socket.AF_INET
    try:
        return socket.create_server((ips[0], number), family=family)
    except OSError as error:
        raise OSError(f"cannot listen at port {number} of {host}: {os.strerror(error.errno or 0)}") from None


def _where(listener: socket.socket) -> str:
    ip, number = listener.getsockname()[:2]
    host = f"[{ip}]" if ":" in ip else ip
    return f"Jobs and Serve: http://{host}:{number} (others need the token: ray get-auth-token --generate)"
