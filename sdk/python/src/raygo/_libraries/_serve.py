"""Where Serve has to behave otherwise than on Ray. Each function gets the one that it replaces."""

from __future__ import annotations

import importlib
import socket
from collections.abc import Callable
from types import ModuleType
from typing import Any

from raygo._libraries import _network
from raygo.runtime_context import RuntimeContext
from raygo.util import state


def _constants() -> ModuleType:
    return importlib.import_module("ray.serve._private.constants")


def controllers_peer(original: Callable[[], str]) -> str:
    """Return what Serve takes for the head: the peer of its controller, wherever that has restarted."""
    context, name = RuntimeContext(), _constants().SERVE_CONTROLLER_NAME
    if context.get_actor_name() == name:
        return context.get_node_id()
    controllers = state.list_actors(
        filters=[("name", "=", name), ("state", "=", "ALIVE")], raise_on_missing_output=False
    )
    return str(controllers[0].node_id) if controllers else original()


def listen_privately(original: Callable[[Any, str], int], server: object, address: str) -> int:
    """Keep a replica's gRPC port on loopback, unless the user has chosen gRPC between replicas.

    Every replica opens one on all interfaces, and unpickles what anybody sends there.
    """
    if address == "[::]:0":
        chosen = _constants().RAY_SERVE_USE_GRPC_BY_DEFAULT or _constants().RAY_SERVE_PROXY_USE_GRPC
        address = _network.build_address(_network.own_address() if chosen else _network.loopback_address(), 0)
    return original(server, address)


def answer_at_once(original: Callable[[socket.socket], bool], listener: socket.socket) -> bool:
    """Turn Nagle's algorithm off for the proxy's connections, or the body of each response waits for a delayed ACK.

    On Ray, uvloop does that. asyncio does not for a socket that was made without naming its protocol.
    """
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return original(listener)


def refuse_tokens(original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    """Fail in the program that starts Serve, before any port is open."""
    _network.authentication_mode()
    return original(*args, **kwargs)


def refuse_limit_per_node(original: Callable[[Any], None], config: Any) -> None:
    """Fail where the deployment is defined. Its replicas would wait for a resource that no peer has."""
    original(config)
    if config.max_replicas_per_node is not None:
        raise NotImplementedError(
            "raygo has no max_replicas_per_node. Give each peer a resource of your own with --resources, "
            "and ask for a share of it in ray_actor_options."
        )
