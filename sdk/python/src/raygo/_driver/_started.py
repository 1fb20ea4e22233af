"""The peers that `ray start` began, and which of them an address in Ray's form stands for.

Each has a record in the user's data directory, which only the user can read. Where machines share that, a head's
record hands its token to the workers.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import socket
from typing import NamedTuple

from raygo import _platform
from raygo._driver import _peer

CREDENTIALS = ("RAYGO_JOIN", "RAYGO_JOIN_FILE", "RAYGO_CLUSTER_KEY")  # the variables by which a peer joins a cluster

HEAD_PORT = 6379
CLIENT_PORT = 10001  # that of ray://HOST
CLIENT_SCHEME = "ray://"

# The sockets of the heads that `init` has begun in this process, by their HOST:PORT. They have no record.
heads_of_init: dict[str, str] = {}

_VERSION = 1
_ADDRESS = re.compile(r"(https?://|ray://)?(?P<host>[\w.-]+|\[[\da-fA-F:.]+\]):(?P<port>\d{1,5})/?")


class Node(NamedTuple):
    """The record of one peer. Until that is in its cluster, it has the process of `ray start`, and no address."""

    # The name of the peer's machine.
    host: str
    # The ID of the Slurm job that started it. It is empty outside Slurm.
    slurm_job: str
    started: float
    pid: int
    birth: str  # tells the process from a later one with its ID
    folder: str  # the peer's data directory
    cwd: str
    peer: str
    address: str  # of its socket
    # The addresses and the port of the head, which is the peer of `ray start --head`. They identify the cluster.
    head_ips: list[str]
    head_port: int
    dashboard_port: int  # of the head's HTTP server; it names the cluster even if none runs
    # The token by which other machines join the cluster. It is empty except at a head.
    token: str
    # The head's host as a worker was told it. The name may lead to other addresses once the head is replaced.
    head_name: str = ""
    client_port: int = CLIENT_PORT
    # What `_platform.uts_namespace` gave. It is None in a record of 0.4.0.
    uts_namespace: str | None = None

    def runs(self) -> bool:
        """Say whether its process is one that this process can see."""
        return bool(self.birth) and _platform.birth_of(self.pid) == self.birth

    def is_here(self) -> bool:
        """Say whether it is of this machine. A Mac's name changes with its network, so its process counts too."""
        return self.host == socket.gethostname() or (self.uts_namespace == _platform.uts_namespace() and self.runs())

    @property
    def file(self) -> str:
        """The path of the record."""
        return os.path.join(home(), f"{os.path.basename(self.folder)}.json")

    def save(self) -> None:
        """Write the record, whole or not at all."""
        for folder in (os.path.dirname(home()), home()):  # makedirs gives the mode only to the last
            os.makedirs(folder, 0o700, exist_ok=True)
        with open(os.open(self.file + ".new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
            json.dump({"version": _VERSION, **self._asdict()}, file)
            file.flush()
            os.fsync(file.fileno())
        os.replace(self.file + ".new", self.file)

    def ports_for(self, address: str) -> tuple[int, ...]:
        """Return the ports by which an address of that form names its cluster."""
        if address.startswith(CLIENT_SCHEME):
            return self.client_port, self.head_port
        return (self.dashboard_port if "://" in address else self.head_port,)

    def answers(self) -> bool:
        """Say whether the peer runs on this machine."""
        sock = _peer.dial_own(self.address) if self.address and self.is_here() else None
        if sock:
            sock.close()
        return sock is not None and os.path.isdir(self.folder)


def home() -> str:
    """Return the folder of the records. Peers hide it from tasks, with the rest of the data directory."""
    data = os.environ.get("XDG_DATA_HOME", "")
    return os.path.join(data if os.path.isabs(data) else os.path.expanduser("~/.local/share"), "raygo", "ray")


def nodes() -> list[Node]:
    """List the records: this machine's first, among those the heads, and then the newest."""
    found = []
    for name in os.listdir(home()) if os.access(home(), os.R_OK) else ():
        if not name.endswith(".json"):
            continue
        # One may be going just now, or be of a later release.
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError), open(os.path.join(home(), name)) as file:
            fields = json.load(file)
            if fields["version"] == _VERSION and os.fstat(file.fileno()).st_uid == os.getuid():
                found.append(Node(**{field: fields[field] for field in Node._fields if field in fields}))
    return sorted(found, key=lambda node: (not node.is_here(), not node.token, -node.started))


def own_nodes() -> list[Node]:
    """List those of this machine. A Slurm job sees only its own, since another job may share the machine."""
    job = os.environ.get("SLURM_JOB_ID", "")
    return [node for node in nodes() if node.is_here() and job in ("", node.slurm_job)]


def split(address: str) -> tuple[str, int] | None:
    """Return the host and port of HOST:PORT, http://HOST:PORT or ray://HOST[:PORT]."""
    parts = _ADDRESS.fullmatch(address)
    if not parts and address.startswith(CLIENT_SCHEME):
        parts = _ADDRESS.fullmatch(f"{address.removesuffix('/')}:{CLIENT_PORT}")
    return (parts["host"].strip("[]"), int(parts["port"])) if parts and int(parts["port"]) < 1 << 16 else None


def host_port(host: str, port: int) -> str:
    """Undo `split`."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def listens(host: str, port: int) -> bool:
    """Say whether anything takes connections there."""
    try:
        socket.create_connection((host, port), timeout=5).close()
    except OSError:
        return False
    return True


def ips_of(host: str) -> list[str]:
    """Return the IP addresses of a name, with those of IPv4 first. There are none if it is unknown."""
    try:
        found = {str(entry[4][0]) for entry in socket.getaddrinfo(host, None)}
    except (OSError, UnicodeError):
        return []
    return sorted(found, key=lambda ip: (":" in ip, ip))


def is_local(ip: str) -> bool:
    """Say whether an IP address means this machine wherever it is used."""
    return ip.startswith("127.") or ip in ("0.0.0.0", "::1")


def of_cluster(address: str) -> list[Node]:
    """List the nodes whose head has this address, or this address of a dashboard."""
    where = split(address)
    if where is None:
        return []
    found = [node for node in nodes() if where[1] in node.ports_for(address)]
    ips = ips_of(where[0]) if found else []
    if any(map(is_local, ips)):
        found = [node for node in found if node.is_here()]
    else:
        found = [node for node in found if where[0] == node.head_name or set(ips) & set(node.head_ips)]
    own = own_nodes()
    return sorted(found, key=lambda node: node not in own)  # two jobs on a machine may name one dashboard


def head_at(address: str) -> Node | None:
    """Return the record of the head that an address names, if that shares this home."""
    return next((node for node in (own_nodes() if address == "auto" else of_cluster(address)) if node.token), None)


def head_of(address: str) -> Node | None:
    """Return the head of the cluster that the peer at this socket is in, if `ray start` made that."""
    clusters = [(node.head_ips, node.head_port) for node in own_nodes() if node.address == address and node.answers()]
    return next((node for node in nodes() if node.token and (node.head_ips, node.head_port) in clusters), None)


def socket_for(address: str | None) -> str | None:
    """Return the socket of this machine's peer in the cluster that an address names, if `ray start` made that."""
    if address in heads_of_init:
        return heads_of_init[address]
    named = [] if address is None or address == "auto" else of_cluster(address)
    for node in own_nodes() if address in (None, "auto") else named:
        if node.answers():
            return node.address
    return None
