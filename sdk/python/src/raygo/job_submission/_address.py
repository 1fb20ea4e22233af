"""Decides whether an address means a peer or an HTTP server."""

from __future__ import annotations

import contextlib
import os

from raygo._driver import _remote, _settings, _started
from raygo._env import _auth_token, _parent, _script_env
from raygo._objects import _session


def is_url(address: str) -> bool:
    """Return whether this is the address of a server."""
    return address.startswith(("http://", "https://"))


def of(address: str | None) -> str:
    """Return a URL, or what `raygo --address` takes."""
    for variable in ("RAYGO_ADDRESS", "RAY_API_SERVER_ADDRESS", "RAY_ADDRESS"):
        if not address or address == "auto":
            address = os.environ.get(variable)
    if address and is_url(address):
        return _peer_for(address) or address
    parents = _settings.socket_of_parent(address)
    if parents or not address or address == "auto":
        return parents or _own_cluster()
    started = _started.socket_for(address)
    if started:
        return started
    if "://" not in address and address.rstrip("/").endswith(":8265"):
        return of(f"http://{address}")
    if _remote.is_meant(address):
        return _remote.lasting_socket(address)
    if not _settings.is_address(address):
        raise ConnectionError(
            f"{address} names no cluster that this machine is in: give the URL of its server, as in http://HOST:8265"
        )
    return address


def _peer_for(url: str) -> str | None:
    """Return the peer that stands in for a URL. Members need no server and no token."""
    with contextlib.suppress(ConnectionError):  # the machine shares the head's home, and has no peer
        started = _started.socket_for(url)
        if started:
            return started
    where = _started.split(url)
    if where is None:
        return None
    is_in_job = _parent.SOCKET in os.environ or _script_env.SOCKET in os.environ
    would_be_refused = is_in_job and not _auth_token.find()
    if any(map(_started.is_local, _started.ips_of(where[0]))) and (would_be_refused or not _started.listens(*where)):
        return _settings.socket_of_parent(url) or _own_cluster()
    return _settings.socket_of_parent(url) if would_be_refused else None


def _own_cluster() -> str:
    """Return the address of the cluster that a program would find."""
    named = os.environ.get("RAYGO_ADDRESS")
    if named and not is_url(named):
        return named
    session = _session.active()
    return session.address if session else _started.socket_for("auto") or "auto"
