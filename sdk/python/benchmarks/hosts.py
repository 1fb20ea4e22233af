"""Data between hosts with slow links, where the network binds, on raygo and on Ray.

The hosts are network namespaces on one bridge, with no route out. The driver runs on one more, which offers no CPU.
Each case names the least time that the busiest link needs for its payload. It needs root, iproute2 and numpy.
"""

import argparse
import json
import os
import re
import secrets
import subprocess
import sys
from collections.abc import Callable

import turns
from turns import Figures

KIB = 1 << 10
MIB = 1 << 20
LINK = 5_000_000  # bytes a second, each way
PORT = 6379
HEAD = f"10.77.0.1:{PORT}"


def run(*words: str) -> None:
    subprocess.run(words, check=True)


def on_host(host: int) -> list[str]:
    return ["nsenter", f"--net=/run/netns/host{host}"]


def address(host: int) -> str:
    return f"10.77.0.{host + 1}"


def add_switch() -> None:
    run("mount", "-t", "tmpfs", "none", "/run")  # for the names of the namespaces
    run("ip", "link", "add", "switch", "up", "type", "bridge")


def add_host(host: int, link: int = LINK) -> None:
    """Make a host whose link to the bridge carries so many bytes a second."""
    slow = f"root tbf rate {link * 8} burst 128k latency 50ms"
    for line in (
        f"ip netns add host{host}",
        f"ip link add port{host} up master switch type veth peer eth0 netns host{host}",
        f"ip -n host{host} address add {address(host)}/24 dev eth0",
        f"ip -n host{host} link set lo up",
        f"ip -n host{host} link set eth0 up",
        f"tc qdisc add dev port{host} {slow}",
        f"tc -n host{host} qdisc add dev eth0 {slow}",
    ):
        run(*line.split())


def start_node(host: int, cpus: int, store: int, *options: str) -> None:
    """Start a node on a host. That of host 0 is the head."""
    role = [f"--address={HEAD}"] if host else ["--head", f"--port={PORT}", "--include-dashboard=false"]
    offers = [f"--num-cpus={cpus}", f"--object-store-memory={store}"]
    run(*on_host(host), "ray", "start", f"--node-ip-address={address(host)}", *role, *offers, *options)


def build_network(hosts: int) -> None:
    from shapes import resources_of

    add_switch()
    add_host(0)
    start_node(0, 0, 400 * MIB)
    for node in range(hosts):
        add_host(node + 1)
        start_node(node + 1, 1, 400 * MIB, f"--resources={json.dumps(resources_of(node))}")


def measure(hosts: int, only: str, quick: bool) -> Figures:
    import ray
    from shapes import Nodes, timed

    ray.init(address=HEAD)
    nodes = Nodes(hosts)
    # The part of a shuffle that leaves each host.
    share = (hosts - 1) / hosts**2
    scale = 4 if quick else 1  # divides the sizes
    sent = 16 * MIB // scale
    many = 36 // scale
    few = 12 // scale
    shared = 32 * MIB // scale
    cases = {
        "ring of actors, 64 KiB a call": (lambda: nodes.ring(64 * KIB, sent), sent),
        "shuffle, pieces of 64 KiB": (lambda: nodes.shuffle(64 * KIB, many), 64 * KIB * many**2 * share),
        "shuffle, pieces of 1 MiB": (lambda: nodes.shuffle(MIB, few), MIB * few**2 * share),
        f"broadcast of {shared // MIB} MiB": (lambda: nodes.broadcast(shared), shared),
    }
    return {
        f"{hosts} hosts: {case}; at least {payload / LINK:.1f} s": (timed(work), 0)
        for case, (work, payload) in cases.items()
        if re.search(only, case)
    }


def turn(
    args: argparse.Namespace,
    build: Callable[[argparse.Namespace], None] = lambda args: build_network(int(args.part)),
    drive: Callable[[argparse.Namespace], Figures] = lambda args: measure(int(args.part), args.only, args.quick),
    driver_host: int = 0,
) -> Figures:
    """A turn enters two more namespaces, each by running this script again at its next stage."""
    again = [sys.executable, *sys.argv, "--stage"]
    if args.stage == "driver":
        return drive(args)
    if args.stage == "network":
        build(args)
        run(*on_host(driver_host), *again, "driver")
    else:
        if args.system == "ray":
            os.environ.update(RAY_AUTH_MODE="token", RAY_AUTH_TOKEN=secrets.token_hex())
        # All nodes end with the first process of this namespace.
        run("unshare", "--pid", "--kill-child", "--mount-proc", *again, "network")
    return turns.load(args.folder)


def parse(parser: argparse.ArgumentParser) -> argparse.Namespace:
    parser.add_argument("--stage", help=argparse.SUPPRESS)
    args = parser.parse_args()
    if os.geteuid():
        parser.error("making the hosts needs root")
    return args


def main() -> None:
    parser = turns.parser(__doc__)
    parser.add_argument("--hosts", nargs="+", type=int, default=[3, 6, 12], help="that work (default 3 6 12)")
    parser.add_argument("--only", default="", metavar="REGEXP", help="measure only the cases that this finds")
    args = parse(parser)
    if not all(2 <= hosts <= 250 for hosts in args.hosts):
        parser.error("--hosts takes numbers from 2 to 250")
    if args.quick:
        args.hosts = args.hosts[:1]
    turns.compare(args, map(str, args.hosts), turn)


if __name__ == "__main__":
    main()
