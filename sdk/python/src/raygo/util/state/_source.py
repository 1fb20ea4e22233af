"""Asks a peer about the cluster: through this process's job if it has one, else as the command `raygo` does."""

from __future__ import annotations

import contextlib
import functools
import os
import socket
from collections.abc import Callable, Iterator
from typing import Any

from raygo._driver import _driver, _peer, _settings
from raygo._objects import _session
from raygo._protocol import _connection, _hello, _queries
from raygo.util.state.exception import ServerUnavailable

Ask = Callable[..., Any]  # takes what `Session.query` does


@contextlib.contextmanager
def asking(address: str | None) -> Iterator[Ask]:
    """Give a function that asks the peer at this address. No job is begun for it."""
    session = _session.active()
    if session and address in (None, "auto", "local", session.address):
        yield _session.current().query
    else:
        with connected(address) as sock:
            yield functools.partial(_queries.ask, sock)


def _connect(place: _settings.Place) -> tuple[socket.socket, _peer.PrivatePeer | None]:
    """Connect as a program does. Without a cluster, take the private peer of a program that runs."""
    if place.address == "local" and (running := _peer.private_address()):
        return _peer.dial(running), None
    try:
        return _driver.connect(place)
    except ConnectionError:
        if place.address == "auto" and (running := _peer.private_address()):
            return _peer.dial(running), None
        raise


@contextlib.contextmanager
def connected(address: str | None, *, finds_private: bool = True) -> Iterator[socket.socket]:
    """Give a connection that carries nothing but questions. `finds_private` allows another program's private peer."""
    connect = _connect if finds_private else _driver.connect
    session = _session.active()
    if session and address in (None, "auto", "local"):
        address = session.address
    try:
        sock, private = connect(_settings.place(address or "auto", {}, {}, None, stays=False))
    except ConnectionError as error:
        raise ServerUnavailable(str(error)) from None
    try:
        with sock:
            _connection.handshake(sock, {_hello.ROLE: "command", _hello.PID: os.getpid()})
            sock.settimeout(None)
            yield sock
    finally:
        if private:
            private.stop()
