"""Reaches the cluster of ray://HOST or HOST:PORT from a machine on which `ray start` has begun no peer of it.

Ray Client's protocol is not spoken. A bridge, which is a private peer that offers nothing, joins the cluster.
"""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator

from raygo._calls import _cluster
from raygo._driver import _credentials, _peer, _started
from raygo._protocol import _connection, _hello, _queries

# The socket of a peer in the cluster, and that peer if it had to be started.
Entrance = tuple[str, _peer.PrivatePeer | None]

_ROWS = 1  # Rows of internal/ipc

_lasting: dict[str, Entrance] = {}


def is_meant(address: str) -> bool:
    """Say whether an address is for this module. Without credentials, HOST:PORT is rather a cluster of Ray."""
    if address.startswith(_started.CLIENT_SCHEME):
        return True
    if "://" in address or not _started.split(address):
        return False
    return _started.head_at(address) is not None or _credentials.exist()


def enter(address: str, temp_dir: str | None = None) -> Entrance:
    """Find or start a peer in the cluster. Raises ConnectionError."""
    where = _started.split(address)
    if where is None:
        raise ConnectionError(f"address {address!r} is neither ray://HOST nor ray://HOST:PORT")
    why = f"this machine has not joined it. {_credentials.ADVICE}"
    if _started.head_at(address) or _credentials.exist():
        try:
            bridge = _bridge(address, *where, temp_dir)
            return bridge.address, bridge
        except ConnectionError as error:
            why = str(error)
    # A token that lies about need not be that of the cluster which this machine has joined.
    for socket, peer in _joined(address, temp_dir):
        if not address.startswith(_started.CLIENT_SCHEME) or _has_peer_on(socket, where[0]):
            return socket, peer
        if peer:
            peer.stop()
    raise ConnectionError(f"cannot reach a raygo cluster at {address}: {why}")


def lasting_socket(address: str) -> str:
    """Return the socket of a peer in the cluster. If that has to be started, it ends with this process."""
    if address not in _lasting:
        _lasting[address] = enter(address)
    return _lasting[address][0]


def _bridge(address: str, host: str, port: int, temp_dir: str | None) -> _peer.PrivatePeer:
    head = _started.head_at(address)
    if head:
        port = head.head_port
    elif port == _started.CLIENT_PORT and not _started.listens(host, port):
        port = _started.HEAD_PORT
    flags = [f"--bridge={_started.host_port(host, port)}", "--log-level=warn"]
    if _credentials.are_in_variables():
        return _peer.PrivatePeer(flags, temp_dir)
    if not _started.listens(host, port):
        raise ConnectionError(f"nothing listens at {_started.host_port(host, port)}")
    with _credentials.hidden_folder() as folder:
        secret = _credentials.secret_for(head)
        if secret:
            flags.append(_credentials.key_flag(folder, secret))
        elif head:
            flags.append(_credentials.token_flag(folder, head.token))
        try:
            return _peer.PrivatePeer(flags, temp_dir)
        except ConnectionError as error:
            raise ConnectionError(f"{error}\n{_credentials.ADVICE}") from None


def _joined(address: str, temp_dir: str | None) -> Iterator[Entrance]:
    """Yield peers of the clusters that this machine is a member of without `ray start`."""
    is_name = address.startswith(_started.CLIENT_SCHEME)
    own = _peer.dial_own(_peer.default_address()) if is_name else None
    if own:
        own.close()
        yield _peer.default_address(), None
    if is_name or not (_credentials.are_in_variables() or address.endswith(f":{_started.HEAD_PORT}")):
        with contextlib.suppress(ConnectionError):
            bridge = _peer.PrivatePeer(["--bridge", "auto" if is_name else address], temp_dir)
            yield bridge.address, bridge


def _has_peer_on(socket: str, host: str) -> bool:
    with _peer.dial(socket) as sock:
        _connection.handshake(sock, {_hello.ROLE: "command", _hello.PID: os.getpid()})
        rows = _queries.ask(sock, "nodes", limit=10_000)[_ROWS]
    ips = set(_started.ips_of(host))
    return any(ips.intersection(_cluster.hosts_of(row)) for row in rows)
