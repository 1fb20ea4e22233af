"""`ray start`: a head is a peer with a cluster's key, and a worker is one that dials it.

Machines that have Ray's token derive the key from it. Otherwise it is new, and workers get a join token from the head.
A keeper process waits for each peer and then removes its files. With --block that is the command itself.
"""

from __future__ import annotations

import argparse
import contextlib
import fcntl
import ipaddress
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from raygo import _platform
from raygo._driver import _config, _credentials, _peer, _started
from raygo._driver._started import Node
from raygo._env import _auth_token
from raygo.scripts import _api, _stop
from raygo.scripts._flags import AddParser, Flags, command, json_object, mapping_file, port_number
from raygo.util.state import _source

_HEAD_WAIT = 120.0  # seconds that a worker waits for its head to listen
_JOIN_WAIT = 30.0  # and then for the token, and to be let in
_ROWS = 1  # Rows of internal/ipc
_WARNINGS = 2  # Membership
_TEXT = 1  # Warning
_OFFERS = ("num_cpus", "num_gpus", "memory", "object_store_memory")  # the peer checks their values
# These set up processes of Ray that raygo does not have.
_IGNORED_VALUES = """
    redis-username redis-password redis-shard-ports object-manager-port gcs-server-port min-worker-port max-worker-port
    worker-port-list dashboard-grpc-port node-name
    dashboard-agent-grpc-port runtime-env-agent-port plasma-directory metrics-export-port
    plasma-store-socket-name raylet-socket-name autoscaling-config storage tracing-startup-hook include-log-monitor
    system-reserved-cpu system-reserved-memory cgroup-path proxy-server-url
""".split()
_IGNORED_SWITCHES = "no-redirect-output no-monitor ray-debugger-external enable-resource-isolation".split()


def add_commands(add: AddParser) -> None:
    """Add `start`."""
    parser = command(add, "start", start)
    role = parser.add_mutually_exclusive_group(required=True)
    role.add_argument("--head", action="store_true", help="start a new cluster")
    role.add_argument("--address", metavar="HOST:PORT", help="join the cluster of the head at this address")
    parser.add_argument(
        "--port", type=port_number, default=6379, help="port of the head; 0 picks a free port (default 6379)"
    )
    parser.add_argument(
        "--node-manager-port", type=port_number, default=0, help="port of a worker node (default: a free port)"
    )
    parser.add_argument("--node-ip-address", help="address to listen on (default: all addresses)")
    _api.add_flags(parser)
    parser.add_argument(
        "--ray-client-server-port", type=port_number, default=_started.CLIENT_PORT, help="port for ray://HOST addresses"
    )
    parser.add_argument("--block", action="store_true", help="run in the foreground until the peer exits")
    for name in (*_OFFERS, "object_spilling_directory"):
        parser.add_argument("--" + name.replace("_", "-"))
    parser.add_argument("--resources", type=json_object, metavar="JSON")
    parser.add_argument("--labels", type=_labels, default={}, metavar="KEY=VALUE,...")
    parser.add_argument("--labels-file", type=mapping_file, default={})
    parser.add_argument("--system-config", type=json_object)
    parser.add_argument("--temp-dir", help="directory for the peer's files")
    for name in _IGNORED_VALUES:
        parser.add_argument(f"--{name}", dest=name, help=argparse.SUPPRESS)
    for name in (*_IGNORED_SWITCHES, "disable-usage-stats", "enable-object-reconstruction"):  # these two always hold
        parser.add_argument(f"--{name}", dest=name, action="store_true", help=argparse.SUPPRESS)


def _labels(text: str) -> dict[str, str]:
    if text.lstrip().startswith("{"):
        return json_object(text)
    pairs = [pair.partition("=") for pair in text.split(",") if pair.strip()]
    if not all(sign for _, sign, _ in pairs):
        raise argparse.ArgumentTypeError(f"{text!r} is not of the form KEY=VALUE,...")
    return {key.strip(): value.strip() for key, _, value in pairs}


def start(flags: Flags) -> int:
    """Start a peer, either as the first of a new cluster or to join an existing cluster."""
    ignored = [f"--{name}" for name in (*_IGNORED_VALUES, *_IGNORED_SWITCHES) if getattr(flags, name)]
    if ignored:
        print(f"ray (raygo): without effect, since Ray's processes do not run: {' '.join(ignored)}", file=sys.stderr)
    if flags.block:
        return _keep(flags, lambda: None)
    started, tell = os.pipe()
    keeper = os.fork()
    if keeper:
        os.close(tell)
        return 0 if os.read(started, 1) else os.waitstatus_to_exitcode(os.waitpid(keeper, 0)[1])

    def detach() -> None:
        os.setsid()
        os.chdir("/")
        with open(os.devnull, "r+") as null:  # or ssh and $(...) would wait for these to close
            for stream in range(3):
                os.dup2(null.fileno(), stream)
        os.write(tell, b".")
        os.closerange(3, 256)  # a launcher's own, such as the lock of flock(1)

    return _keep(flags, detach)


def _keep(flags: Flags, on_ready: Callable[[], None]) -> int:
    """Run the peer to its end, and return 0 if it succeeded, else 1. `on_ready` is called once it serves."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, signal.default_int_handler)
    _stop.sweep()
    with contextlib.closing(_Peer(flags)) as peer:
        try:
            peer.record.save()  # a worker may wait minutes for its head, and `ray stop` must end that too
            node = peer.lead() if flags.head else peer.join()
            with _api.beside(node, flags) as (node, note):
                node.save()
                print(_greeting(node) + note, flush=True)
                on_ready()
                return peer.wait()
        finally:
            Path(peer.record.file).unlink(missing_ok=True)


def _greeting(node: Node) -> str:
    head = _started.host_port(node.head_ips[0], node.head_port)
    if not node.token:
        return f"A raygo peer has joined the cluster of {head}. `ray stop` ends it."
    return (
        "A raygo peer has started a cluster. `ray stop` ends it. To add a machine with the same token or home:\n"
        f"  python -m raygo ray start --address='{head}'\n"
        f"Any other machine needs a copy of {node.folder}/keys/token, named in $RAYGO_JOIN_FILE.\n"
        f"Dashboard: raygo dashboard --address {node.address}"
    )


def _within(seconds: float, done: Callable[[], object]) -> bool:
    """Poll `done` for up to so many seconds, and say whether it became true."""
    deadline = time.monotonic() + seconds
    while not done():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.2)
    return True


def _await_head(address: str, has_credentials: bool) -> tuple[str, int, Node | None]:
    """Return where a head listens, and its record. Launchers often start it at the same time as its workers."""
    head = _started.head_at(address)
    if head and head.answers():
        return head.head_ips[0], head.head_port, head
    where = _started.split(address) or _started.split(f"{address}:6379")
    if where is None or address == "auto":
        raise ValueError(f"--address {address!r} names no head: write HOST:PORT, as `ray start --head` printed it")
    if not _within(_HEAD_WAIT, lambda: _started.listens(*where)):
        raise ConnectionError(f"nothing listens at {address} after {_HEAD_WAIT:g} s: run `ray start --head` there")
    address = _started.host_port(*where)
    if not has_credentials and not _within(_JOIN_WAIT, lambda: _started.head_at(address)):
        raise ConnectionError(
            f"the cluster at {address} requires its token, and {_started.home()} has none. " + _credentials.ADVICE
        )
    return *where, _started.head_at(address)


def _protocol_of(host: str) -> str:
    """Return the word that stands before a host in a multiaddr."""
    try:
        return f"ip{ipaddress.ip_address(host).version}"
    except ValueError:
        return "dns"


def _drop_credentials() -> None:
    """Keep raygo's variables from a peer that has no use for them. A launcher exports the same to all machines."""
    for name in _started.CREDENTIALS:
        os.environ.pop(name, None)


class _Peer:
    """A peer with a data directory that goes when it does."""

    def __init__(self, flags: Flags) -> None:
        self.flags = flags
        parent = flags.temp_dir or os.environ.get("RAY_TMPDIR") or tempfile.gettempdir()
        parent = os.path.abspath(os.path.expanduser(parent))
        os.makedirs(parent, exist_ok=True)
        self.folder = Path(tempfile.mkdtemp(prefix="raygo-ray-", dir=parent))
        self.keys = self.folder / "keys"
        self.keys.mkdir(0o700)
        self.process: subprocess.Popen[bytes] | None = None
        # This stands for the peer until it serves, and is then replaced in the same file.
        self.record = Node(
            host=socket.gethostname(),
            uts_namespace=_platform.uts_namespace(),
            slurm_job=os.environ.get("SLURM_JOB_ID", ""),
            started=time.time(),
            pid=os.getpid(),
            birth=_stop.birth_of(os.getpid()),
            folder=str(self.folder),
            cwd=os.getcwd(),
            peer="",
            address="",
            head_ips=[],
            head_port=0,
            dashboard_port=0,
            token="",
            client_port=flags.ray_client_server_port,
        )

    def lead(self) -> Node:
        """Start it as a head."""
        key = os.environ.get("RAYGO_CLUSTER_KEY")
        _drop_credentials()
        secret = None if key else _credentials.shared_secret()
        settings = [f"--cluster-key={key}" if key else _credentials.key_flag(self.keys, secret)]
        if key or secret:  # a client that has one of these has no record to tell it the head's port
            settings += self._for_clients()
        node = self._run("0.0.0.0", self.flags.port, settings)
        token = _peer.command(f"--address={node.address}", "cluster", "token", "--mine")
        _credentials.token_flag(self.keys, token)
        return node._replace(token=token)

    def _for_clients(self) -> list[str]:
        """Return the flag by which a head listens at the port of ray:// too, if that is free."""
        port = self.flags.ray_client_server_port
        if port in (0, self.flags.port):
            return []
        try:
            return [f"--listen={self._listen_at('0.0.0.0', port)}"]
        except OSError:
            print(f"ray (raygo): port {port} is not free, so give ray:// the head's own port", file=sys.stderr)
            self.record = self.record._replace(client_port=0)
            return []

    def join(self) -> Node:
        """Start it as a worker, and wait until it is in the cluster."""
        host, port, head = _await_head(self.flags.address, _credentials.exist())
        settings = self._admission(host, port, head)
        ips = head.head_ips if head else _started.ips_of(host)
        is_local = all(map(_started.is_local, ips))
        node = self._run("127.0.0.1" if is_local else "0.0.0.0", self.flags.node_manager_port, settings)
        if not _within(_JOIN_WAIT, lambda: self._is_in(node)):
            raise ConnectionError(f"{self.flags.address} has not let this peer in.\n{self._log()}")
        if head:
            node = node._replace(dashboard_port=head.dashboard_port, client_port=head.client_port)
        return node._replace(head_ips=ips, head_port=port, head_name=host)

    def _is_in(self, node: Node) -> bool:
        """Say whether a worker has met another peer. Raise if it never will."""
        with _source.asking(node.address) as ask:
            if len(ask("nodes", limit=2)[_ROWS]) > 1:
                return True
            if any("another cluster" in warning[_TEXT] for warning in ask("membership").get(_WARNINGS, ())):
                raise ConnectionError(
                    f"{self.flags.address} is the head of another cluster than that of this machine's token. "
                    + _credentials.ADVICE
                )
        return False

    def _admission(self, host: str, port: int, head: Node | None) -> list[str]:
        """Return the flags by which a worker finds its head, gets in, and ends."""
        # Launchers count on workers ending with their head. This one finishes its work first.
        leaving = "--idle-timeout=1m"
        address = _started.host_port(host, port)
        secret = _credentials.secret_for(head)
        if secret:
            return [f"--bootstrap={address}", _credentials.key_flag(self.keys, secret), f"--kept-by={address}", leaving]
        if head is None:
            return [f"--bootstrap={address}"]
        _drop_credentials()
        # With the head's ID, the worker stays out of the cluster that a later head begins there with the same key.
        only_this = f"--bootstrap=/{_protocol_of(host)}/{host}/tcp/{port}/p2p/{head.peer}"
        return [only_this, _credentials.token_flag(self.keys, head.token), f"--kept-by={head.peer}", leaving]

    def _offer(self) -> list[str]:
        """Return the peer's flags for its resources, its labels and its system settings."""
        flags = self.flags
        given = {name: getattr(flags, name) for name in _OFFERS} | {"resources": flags.resources}
        given |= {"spill_dir": flags.object_spilling_directory, "labels": flags.labels_file | flags.labels}
        config, of_drivers = _config.translate(flags.system_config)
        if of_drivers:
            print(
                f"ray (raygo): these are driver settings, so export them in the driver's environment: {of_drivers}",
                file=sys.stderr,
            )
        return _peer.flags(**_config.overridden(config | {name: value for name, value in given.items() if value}))

    def _listen_at(self, default_ip: str, port: int) -> str:
        """Return the HOST:PORT to listen at, or raise if it is taken.

        Peers bind so that they can share a port, so a second head would not notice the first by itself.
        """
        host = (self.flags.node_ip_address or default_ip).strip()
        ip = next(iter(_started.ips_of(host)), host)
        try:
            socket.create_server((ip, port), family=socket.AF_INET6 if ":" in ip else socket.AF_INET).close()
        except OSError as error:
            raise OSError(
                f"cannot listen at {_started.host_port(host, port)}: {error.strerror}. "
                "Run `ray stop` if an earlier head is there, or change --port or --node-ip-address"
            ) from None
        return _started.host_port(ip, port)

    def _run(self, default_ip: str, port: int, settings: list[str]) -> Node:
        """Start the process, and describe it as if it were a head."""
        default = Path(_peer.default_address().removeprefix("unix://"))
        default.parent.mkdir(0o700, exist_ok=True)
        lock = os.open(default.with_name("ray-start.lock"), os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW, 0o600)
        with open(lock, "w"), open(self.folder / "peer.log", "wb") as log:
            fcntl.flock(lock, fcntl.LOCK_EX)  # of several that start at once, one gets the default socket
            if not os.environ.get("RAYGO_FILES_DIR"):  # the files of jobs must outlast the data directory
                settings += [f"--files-dir={self.folder.parent}", "--files-dir-temporary"]
                if "KUBERNETES_SERVICE_HOST" in os.environ:  # a pod's home is deleted with it
                    settings.append("--ephemeral-disk")
            settings += [f"--data-dir={self.folder}", f"--listen={self._listen_at(default_ip, port)}", *self._offer()]
            taken = _peer.dial_own(_peer.default_address())
            if taken:
                taken.close()
            # In a Slurm job, the default socket would draw the programs of the user's other jobs on this machine.
            if taken or "SLURM_JOB_ID" in os.environ:
                settings.append(f"--socket={default.with_name(self.folder.name[-8:] + '.sock')}")
            self.process = subprocess.Popen(
                [_peer.find_binary("raygo-peer"), "--log-level=warn", *settings],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=log,
                env={name: value for name, value in os.environ.items() if name != _auth_token.VARIABLE},
                start_new_session=not self.flags.block,
            )
            assert self.process.stdout
            with self.process.stdout as out:
                line = out.readline()
        if not line:
            raise RuntimeError(f"the peer did not start: {self._log()}")
        sys.stderr.write(self._log())
        ready = json.loads(line)
        addresses = [address.split("/") for address in ready["addrs"]]  # /ip4/IP/tcp/PORT/...
        return self.record._replace(
            started=time.time(),
            pid=self.process.pid,
            birth=_stop.birth_of(self.process.pid),
            peer=ready["id"],
            address="unix://" + ready["socket"],
            head_ips=sorted(dict.fromkeys(parts[2] for parts in addresses), key=_started.is_local),
            head_port=port or next(int(parts[4]) for parts in addresses if int(parts[4]) != self.record.client_port),
            dashboard_port=self.flags.dashboard_port,
        )

    def _log(self) -> str:
        try:
            return (self.folder / "peer.log").read_bytes()[-4096:].decode(errors="replace")
        except FileNotFoundError:  # `ray stop` has removed it
            return ""

    def wait(self) -> int:
        """Wait for its end, and pass signals on meanwhile."""
        assert self.process
        while self.process.returncode is None:
            try:
                self.process.wait()
            except KeyboardInterrupt:
                self.process.terminate()
        if self.process.returncode:
            print(f"ray (raygo): the peer ended with {self.process.returncode}\n{self._log()}", file=sys.stderr)
        return int(self.process.returncode != 0)

    def close(self) -> None:
        """End it if it still runs, and remove its files."""
        if self.process:
            self.process.terminate()
            self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)
