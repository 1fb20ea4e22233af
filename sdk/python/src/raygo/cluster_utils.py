"""Several peers on this machine, to test how a program spreads and what it survives."""

from __future__ import annotations

import atexit
import json
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Mapping
from types import SimpleNamespace
from typing import Any

import raygo
from raygo._calls import _notices
from raygo._driver import _config, _peer
from raygo._objects import _session

cluster_not_supported = False  # test suites written for Ray ask this

_MAX_PARENT = 56  # bytes; the peers' sockets lie below it, and their paths may have 103 on macOS


class Node(_peer.PrivatePeer):
    """A peer of a Cluster. You can pass its address to raygo.init."""

    @property
    def node_id(self) -> str:
        """The peer's ID, as in raygo.nodes."""
        return str(self.ready["id"])

    unique_id = node_id
    node_ip_address = "127.0.0.1"

    def drain(self) -> None:
        """Lets the peer finish its tasks and hand over what it has, and waits for its end."""
        self.process.terminate()
        self.process.wait()

    def any_processes_alive(self) -> bool:
        """Whether the peer runs."""
        return self.process.poll() is None

    remaining_processes_alive = any_processes_alive

    def _peers(self) -> list[dict[str, Any]]:
        command = [_peer.find_binary("raygo"), "list", "nodes", "--format=json", "--address", self.address]
        return list(json.loads(subprocess.run(command, capture_output=True, check=True, timeout=60).stdout)["rows"])

    def _sees(self) -> set[str]:
        return {peer["peer_id"] for peer in self._peers() if peer["alive"]}


class Cluster:
    """Peers on loopback. They end with shutdown, with a with block, or with this process.

    Programs connect to the first peer, called the head, which $RAYGO_ADDRESS names
    while the cluster runs. initialize_head starts it with head_node_args, and connect calls init.

    >>> with Cluster() as cluster:
    ...     head = cluster.add_node(num_cpus=0)
    ...     cluster.remove_node(cluster.add_node(resources={"disk": 1}))
    ...     cluster.list_all_nodes() == [head]
    True
    """

    def __init__(
        self,
        initialize_head: bool = False,
        connect: bool = False,
        head_node_args: Mapping[str, Any] | None = None,
        shutdown_at_exit: bool = True,
    ) -> None:
        if not shutdown_at_exit:
            _notices.no_effect("shutdown_at_exit=False", "the peers of a Cluster end with the process that made it")
        self._nodes: list[Node] = []
        self._founder = ""  # the peer that leads the directory of names for as long as it runs
        self._unnoticed = 0  # peers that were killed since all last agreed on who runs
        # The settings from `_system_config`, which every later peer gets too.
        self._common: dict[str, Any] = {}
        self._folder = ""  # has the peers' files, from the first add_node until shutdown
        self._variables: dict[str, str] = {}  # that drivers get while the cluster has a peer
        # The environment from before the cluster, from which `_announce` restores variables.
        self._outer = dict(os.environ)
        if initialize_head:
            self.add_node(**(head_node_args or {}))
        if connect:
            self.connect()

    @property
    def head_node(self) -> Node | None:
        """The oldest peer."""
        return self._nodes[0] if self._nodes else None

    @property
    def worker_nodes(self) -> set[Node]:
        """The other peers."""
        return set(self._nodes[1:])

    @property
    def address(self) -> str | Any:
        """The head's address, for raygo.init. Without a peer it is None, as in Ray."""
        return self._nodes[0].address if self._nodes else None

    gcs_address = address

    @property
    def global_state(self) -> SimpleNamespace:
        """global_state.node_table() is raygo.nodes()."""
        return SimpleNamespace(node_table=raygo.nodes)

    def connect(self, namespace: str | None = None) -> None:
        """Begins a job at the head."""
        if not self._nodes:
            raise RuntimeError("the cluster has no peer: call add_node() first")
        raygo.init(self.address, namespace=namespace)

    def add_node(self, wait: bool = True, **settings: Any) -> Node:
        """Starts a peer, and with wait returns when all peers see each other.

        Settings are flags of raygo-peer: num_cpus (1), num_gpus (0), object_store_memory (1 GiB),
        memory, resources, labels and so on. Sizes are bytes. Raises ConnectionError with the
        peer's error message if it rejects a setting.

        _system_config holds for later peers and jobs too. {"max_direct_call_object_size": 0} keeps
        even small results at the peer that made them, so a test can lose them without making large values.
        """
        common, variables = _config.translate(settings.pop("_system_config", None))
        self._common |= common
        self._variables |= variables
        if not settings.pop("enable_object_reconstruction", True):
            settings["no_lineage"] = True
        folder = settings.pop("object_spilling_directory", None)
        if folder:
            settings["spill_dir"] = folder
        if not self._folder:
            self._make_folder()
        home = tempfile.mkdtemp(dir=self._folder)
        defaults: dict[str, Any] = {
            "num_cpus": 1,
            "num_gpus": 0,
            "object_store_memory": 1 << 30,
            "isolation": "process-group",  # tasks may do what the test may
            "data_dir": home,
            "files_dir": tempfile.gettempdir(),  # they outlast the cluster
            "socket": f"{home}/peer.sock",
            "listen": "/ip4/127.0.0.1/tcp/0",
            "bootstrap": self._nodes[0].ready["addrs"][0] if self._nodes else None,
        }
        node = Node(_peer.flags(**_config.overridden(defaults | self._common | _config.without_rays_own(settings))))
        if not self._nodes:
            self._founder = node.node_id
        self._nodes.append(node)
        self._announce()
        if wait:
            self.wait_for_nodes()
        return node

    def _make_folder(self) -> None:
        parent = tempfile.gettempdir()
        if len(parent) > _MAX_PARENT or not parent.isascii():
            parent = "/tmp"
        self._folder = tempfile.mkdtemp(prefix="raygo-cluster-", dir=parent)
        # This also keeps the cluster alive when the program drops its last reference to it.
        atexit.register(self._remove_folder, os.getpid())

    def _remove_folder(self, maker: int) -> None:
        if maker == os.getpid():  # a forked child leaves the cluster to its parent
            shutil.rmtree(self._folder, ignore_errors=True)

    def remove_node(self, node: Node, allow_graceful: bool = True) -> None:
        """Kills a peer, with its tasks and objects.

        With allow_graceful it returns when the others have noticed. To drain a peer in place of
        killing it, call node.drain() first.
        """
        may_lead_a_pair = len(self._nodes) == 2 and (node is self._nodes[0] or self._nodes[0].node_id != self._founder)
        self._unnoticed += node.any_processes_alive()
        may_cost_majority = self._unnoticed > 1 or (self._unnoticed == 1 and may_lead_a_pair)
        self._kill(node)
        if allow_graceful or may_cost_majority:
            self.wait_for_nodes()
        if may_cost_majority and self._nodes:
            # Names would wait for the killed peers, and only this class knows that those never start again.
            _peer.command(f"--address={self.address}", "recover", "peers")

    def _kill(self, node: Node) -> None:
        self._nodes.remove(node)
        self._announce()
        node.process.kill()
        node.stop()

    def wait_for_nodes(self, timeout: float = 60) -> None:
        """Waits until all peers agree on which peers are running. Raises TimeoutError after timeout seconds."""
        wanted, deadline = {node.node_id for node in self._nodes}, time.monotonic() + timeout
        for node in self._nodes:
            while (seen := node._sees()) != wanted:
                if time.monotonic() > deadline:
                    raise TimeoutError(f"after {timeout} s, {node.node_id} sees {sorted(seen)}, not {sorted(wanted)}")
                time.sleep(0.1)
        self._unnoticed = 0

    def list_all_nodes(self) -> list[Node]:
        """The peers that were not removed, the head first."""
        return list(self._nodes)

    def remaining_processes_alive(self) -> bool:
        """Whether all of them still run."""
        return all(node.any_processes_alive() for node in self._nodes)

    def shutdown(self) -> None:
        """Ends this process's job if it runs here, then all peers, and removes their files."""
        if not self._folder:
            return
        session = _session.active()
        if session and session.address.startswith(f"unix://{self._folder}/"):
            raygo.shutdown()
        while self._nodes:
            self._kill(self._nodes[-1])
        self._remove_folder(os.getpid())
        atexit.unregister(self._remove_folder)
        self._folder = ""

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()

    def _announce(self) -> None:
        """Point $RAYGO_ADDRESS at the head and set the drivers' variables. Without a peer, restore them all."""
        if self._nodes:
            os.environ.update(self._variables, RAYGO_ADDRESS=self.address)
            return
        for name in ("RAYGO_ADDRESS", *self._variables):
            if name in self._outer:
                os.environ[name] = self._outer[name]
            else:
                os.environ.pop(name, None)
