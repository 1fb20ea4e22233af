"""Where Serve has to behave otherwise than on Ray. Most functions get the one that they replace."""

from __future__ import annotations

import functools
import importlib
import os
import socket
import threading
from collections.abc import Callable
from types import ModuleType
from typing import Any

from raygo._env import _heavy
from raygo._gcs import Cluster
from raygo._protocol import _wire
from raygo.actor import ActorClass, kill
from raygo.runtime_context import RuntimeContext
from raygo.util import list_named_actors, state

INCARNATION = "\0actor "  # parts a proxy's name from its ID

# The controller replaces the actors of these modules when their peer drains, and that peer must wait for it.
_REPLACED_IN_A_DRAIN = ("ray.serve._private.proxy", "ray.serve._private.replica")


def prepare_actor(cls: ActorClass[Any]) -> ActorClass[Any]:
    """Return the class of one of Serve's own actors as peers need it. As on Ray, it runs on uvloop."""
    if os.environ.get("RAY_USE_UVLOOP", "1").lower() in ("1", "true"):
        cls._ray_template.source.variables[_wire.UVLOOP] = "1"
    options: dict[str, Any] = {"_holds_drain": cls.__module__ in _REPLACED_IN_A_DRAIN}
    return cls.options(**options)


def name_incarnation(original: Callable[[Any, str], bytes], request: object, proxy_actor_name: str) -> bytes:
    """Have a proxy's requests name its ID too. A later proxy can get the same name."""
    return original(request, _own_incarnation(proxy_actor_name))


@functools.lru_cache(1)
def _own_incarnation(name: str) -> str:
    return f"{name}{INCARNATION}{RuntimeContext().get_actor_id()}"


@functools.lru_cache(1024)
def find_proxy(get_actor: Callable[..., Any], incarnation: str, namespace: str | None) -> Any:
    """Look a proxy up once. A replica does so for every request, and its loop would wait for the job's owner."""
    return get_actor(incarnation.partition(INCARNATION)[0], namespace)


def _constants() -> ModuleType:
    return importlib.import_module("ray.serve._private.constants")


def _is_controller() -> bool:
    return bool(RuntimeContext().get_actor_name() == _constants().SERVE_CONTROLLER_NAME)


def controllers_peer(original: Callable[[], str]) -> str:
    """Return what Serve takes for the head: the peer of its controller, wherever that has restarted."""
    if _is_controller():
        return RuntimeContext().get_node_id()
    name = _constants().SERVE_CONTROLLER_NAME
    controllers = state.list_actors(
        filters=[("name", "=", name), ("state", "=", "ALIVE")], raise_on_missing_output=False
    )
    return str(controllers[0].node_id) if controllers else original()


def leave_a_draining_peer(original: Callable[[Any], None], peers: Any) -> None:
    """Restart the controller elsewhere when its peer begins to drain. Serve takes its peer for one that stays.

    The next incarnation recovers as after a crash, and then moves that peer's replicas and drains its proxy.
    """
    original(peers)
    peers._raygo_draining = Cluster().get_draining_nodes()
    context = RuntimeContext()
    staying = peers.get_active_node_ids()
    if context.get_node_id() in staying:
        peers._raygo_may_leave = True  # one that has restarted on a draining peer would do so again
    elif staying and vars(peers).pop("_raygo_may_leave", False) and _is_controller():
        kill(context.current_actor, no_restart=False)
        threading.Event().wait()  # a replica that it began to start would confuse the recovery


def draining_peers(peers: Any) -> dict[str, int]:
    """Return those that drained at the last update. Before 2.60, Serve handles a drain but never asks for one."""
    return dict(vars(peers).get("_raygo_draining", {}))


def adopt_proxies(original: Callable[[Any, list[Any]], None], manager: Any, target_nodes: list[Any]) -> None:
    """Have a new controller take over all proxies. It would overlook the one at its former peer, and never drain it."""
    if not vars(manager).get("_raygo_has_adopted"):
        manager._raygo_has_adopted = True
        namespace = _constants().SERVE_NAMESPACE
        living = list_named_actors(all_namespaces=True)
        target_nodes = target_nodes + [
            peer
            for peer in manager._cluster_node_info_cache.get_alive_nodes()
            if {"name": manager._generate_actor_name(peer[0]), "namespace": namespace} in living
        ]
    original(manager, target_nodes)


def answer_at_once(original: Callable[[socket.socket], bool], sock: socket.socket) -> bool:
    """Turn Nagle's algorithm off for the proxy's connections, or the body of each response waits for a delayed ACK.

    uvloop does that. Where it is missing, asyncio does not for a socket that was made without naming its protocol.
    """
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return original(sock)


def name_own_process(original: Callable[[], None]) -> None:
    """Set Serve's default logger up again in each forked worker. Its lines have the ID of the process."""
    _heavy.renewals.add(original)
    original()
