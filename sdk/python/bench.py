"""Runs the same code on raygo and, if it is installed, on Ray, in turns, and prints the ratio.

Each turn is a new process with a cluster of its own. A figure is the median of the turns.
Run it on a machine that does nothing else.

At every start Ray asks the metadata addresses of the clouds, even with its usage statistics off. So turns run in a
network namespace that has only loopback. Where `unshare` cannot make one, Ray runs only with --network.
"""

import argparse
import fcntl
import importlib
import importlib.util
import json
import os
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time

MEMORY = "memory of an idle actor"


def repeat(work, seconds):
    """Return the seconds that one run of `work` takes, after one run to warm up."""
    work()
    runs, start = 0, time.perf_counter()
    while not runs or time.perf_counter() - start < seconds:
        work()
        runs += 1
    return (time.perf_counter() - start) / runs


def pss(pid):
    """Return the memory of a process, with its share of what it shares: its PSS."""
    with open(f"/proc/{pid}/smaps_rollup") as file:
        return next(int(line.split()[1]) << 10 for line in file if line.startswith("Pss:"))


def actor_cases(ray, seconds):
    """Measure actors."""

    @ray.remote
    class Plain:
        def echo(self, x):
            return x

        def pid(self):
            return os.getpid()

    @ray.remote
    class Async:
        async def echo(self, x):
            return x

    def in_flight(actors, n=5000):
        assert ray.get([actors[i % len(actors)].echo.remote(i) for i in range(n)]) == list(range(n))

    def start(n):
        actors = [Plain.remote() for _ in range(n)]
        pids = ray.get([actor.pid.remote() for actor in actors])
        sizes.append(statistics.median(map(pss, pids)))
        for actor in actors:
            ray.kill(actor)

    four, awaiting, sizes = [Plain.remote() for _ in range(4)], Async.remote(), []
    cases = {
        "5,000 in flight, an actor": (lambda: in_flight(four[:1]), 5000),
        "5,000 in flight, an async actor": (lambda: in_flight([awaiting]), 5000),
        "5,000 in flight, four actors": (lambda: in_flight(four), 5000),
        "one at a time, an actor": (lambda: ray.get(four[0].echo.remote(0)), 1),
        "actors started, 20 at a time": (lambda: start(20), 20),
    }
    results = {case: (repeat(work, seconds), calls) for case, (work, calls) in cases.items()}
    return results | {MEMORY: (statistics.median(sizes), 0)}


def turn(args):
    """Measure one system. Return, for each case, its seconds (or bytes) and how many calls it makes."""
    start = time.perf_counter()
    ray = importlib.import_module(args.turn)
    ray.init(
        "local",
        num_cpus=args.cpus,
        object_store_memory=(3 * args.mib + 128) << 20,
        include_dashboard=False,
        _node_ip_address="127.0.0.1",
    )

    @ray.remote
    def echo(x):
        return x

    @ray.remote
    def total(array):
        return float(array.sum())

    def in_flight(n):
        assert ray.get([echo.remote(i) for i in range(n)]) == list(range(n))

    def wait_for_each(refs):
        while refs:
            _, refs = ray.wait(refs)

    def share(array):
        ref = ray.put(array)
        assert ray.get([total.remote(ref) for _ in range(4)]) == [len(array)] * 4

    def measure(case, work, calls=0):
        results[case] = repeat(work, args.seconds), calls

    in_flight(1)
    results = {"import to first result": (time.perf_counter() - start, 0)}
    measure("1,000 in flight", lambda: in_flight(1000), 1000)
    measure("10,000 in flight", lambda: in_flight(10_000), 10_000)
    measure("one at a time", lambda: ray.get(echo.remote(0)), 1)
    refs = [echo.remote(i) for i in range(1000)]
    measure("wait for each of 1,000 ready refs", lambda: wait_for_each(refs))
    measure("make 1,000 calls, wait for each", lambda: wait_for_each([echo.remote(i) for i in range(1000)]))
    results |= actor_cases(ray, args.seconds)
    if args.mib and importlib.util.find_spec("numpy"):
        array = importlib.import_module("numpy").ones(args.mib << 17)
        measure(f"{args.mib:,} MiB array to four tasks", lambda: share(array))
    ray.shutdown()
    return results


def without_network():
    """Return the words before a command that give it a network of its own; none if this machine cannot."""
    words = ["unshare", "--net", *(["--map-current-user", "--keep-caps"] if os.geteuid() else [])]
    works = shutil.which("unshare") and subprocess.run([*words, "true"], capture_output=True).returncode == 0
    return words if works else []


def raise_loopback():
    """In a new network namespace it is down."""
    get_flags, set_flags, up, request = 0x8913, 0x8914, 1, struct.Struct("16sH22x")
    with socket.socket() as sock:
        _, flags = request.unpack(fcntl.ioctl(sock, get_flags, request.pack(b"lo", 0)))
        if not flags & up:
            fcntl.ioctl(sock, set_flags, request.pack(b"lo", flags | up))


def run_turn(system, prefix):
    """Run `turn` in a process of its own."""
    env = {**os.environ, "RAY_USAGE_STATS_ENABLED": "0", "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0"}
    env.pop("PYTHONDONTWRITEBYTECODE", None)  # or each start would measure the compiler
    with tempfile.NamedTemporaryFile() as out:
        command = [*prefix, sys.executable, __file__, *sys.argv[1:], "--turn", system, "--out", out.name]
        done = subprocess.run(command, env=env, capture_output=True, text=True)
        if done.returncode:
            sys.exit(f"{system} failed:\n{done.stderr}")
        return json.load(out)


def figure(case, amount, calls):
    """Return what a case measured, as text."""
    if case == MEMORY:
        return f"{amount / (1 << 20):,.1f} MiB"
    if calls:
        return f"{calls / amount:,.{1 if calls / amount < 100 else 0}f} a second"
    return f"{amount * 1000:,.1f} ms"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--turns", type=int, default=3, help="of each system (default 3)")
    parser.add_argument("--seconds", type=float, default=1.0, help="that a case is repeated for (default 1)")
    parser.add_argument("--cpus", type=int, default=len(os.sched_getaffinity(0)), help="(default all)")
    parser.add_argument("--mib", type=int, default=1024, help="size of the array; 0 leaves it out (default 1024)")
    parser.add_argument("--network", action="store_true", help="stay in this machine's network, which Ray then uses")
    parser.add_argument("--turn", help=argparse.SUPPRESS)
    parser.add_argument("--out", help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.turn:
        raise_loopback()
        with open(args.out, "w") as out:
            json.dump(turn(args), out)
        return
    systems = ["raygo", "ray"] if importlib.util.find_spec("ray") else ["raygo"]
    prefix = [] if args.network else without_network()
    if "ray" in systems and not prefix and not args.network:
        sys.exit("unshare cannot make a network namespace here; with --network Ray runs, and asks metadata addresses")
    turns = [{system: run_turn(system, prefix) for system in systems} for _ in range(args.turns)]
    print(f"{f'{args.cpus} CPUs, Python {sys.version.split()[0]}':36}" + "".join(f"{name:>18}" for name in systems))
    for case, (_, calls) in turns[0]["raygo"].items():
        seconds = [statistics.median(each[system][case][0] for each in turns) for system in systems]
        figures = [figure(case, each, calls) for each in seconds]
        ratio = f"{seconds[1] / seconds[0]:9.1f}x" if len(systems) > 1 else ""
        print(f"{case:36}" + "".join(f"{text:>18}" for text in figures) + ratio)


if __name__ == "__main__":
    main()
