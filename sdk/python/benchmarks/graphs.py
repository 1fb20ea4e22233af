"""Graphs of tasks on hosts with slow links, where the scheduler's own choices decide, on raygo, Ray and Dask.

It needs what hosts.py needs, dask for the part `arrays`, Go for the part `go`, and distributed for Dask's side.
With --page, the figures replace those of the same systems in graphs.json, from which the manual's section is made.
"""

import argparse
import contextlib
import functools
import importlib.metadata
import json
import operator
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import graph_table
import hosts
import page
import turns
from graph_cases import MIB, Case, Measured, System, Tasks, array_cases
from turns import Figures
from uneven_cases import UnevenTasks

PARTS = ["tasks", "go", "arrays"]  # those of the manual
GO_PROGRAM = "GRAPHS_GO_PROGRAM"  # the variable that tells a turn where it was built
STORE = 1024 * MIB


def cpus_of_hosts(args: argparse.Namespace) -> list[int]:
    return [args.cpus[host % len(args.cpus)] for host in range(args.hosts)]


def build_network(args: argparse.Namespace) -> None:
    hosts.add_switch()
    os.environ["OMP_NUM_THREADS"] = "1"  # as the others do by themselves, and Dask only with its nanny
    os.environ["RAY_worker_niceness"] = "0"  # or Ray's workers would yield to other programs, unlike Dask's
    os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [os.environ.get("PYTHONPATH"), str(page.HERE)]))
    for host, cpus in enumerate([0, *cpus_of_hosts(args)]):
        hosts.add_host(host, round(args.link * MIB))
        if args.system == "dask":
            worker = ["worker", hosts.HEAD, f"--nthreads={cpus}", "--no-nanny", "--memory-limit=0"]
            role = worker if host else ["scheduler", f"--port={hosts.PORT}"]
            subprocess.Popen([*hosts.on_host(host), "dask", *role, f"--host={hosts.address(host)}", "--no-dashboard"])
        else:
            hosts.start_node(host, cpus, STORE)


def connect_to_dask(args: argparse.Namespace) -> System:
    import distributed

    client = distributed.Client(hosts.HEAD)
    client.wait_for_workers(args.hosts, timeout=300)

    def submit_and_unpack(function: Callable[[], Any], results: int) -> list[Any]:
        whole = client.submit(function, pure=False)
        return [client.submit(operator.getitem, whole, index) for index in range(results)]

    return System(
        remote=lambda f: functools.partial(client.submit, f, pure=False),
        get=client.gather,
        wait=distributed.wait,
        put=client.scatter,
        remote_with_results=lambda f, results: functools.partial(submit_and_unpack, f, results),
    )


def connect_to_ray(args: argparse.Namespace) -> System:
    import ray

    context = ray.init(address=hosts.HEAD)
    while ray.cluster_resources().get("CPU", 0) < sum(cpus_of_hosts(args)):
        time.sleep(0.2)
    if args.part == "go":
        os.environ["RAYGO_ADDRESS"] = context["address"]
    if args.part == "arrays":
        import dask
        from ray.util.dask import ray_dask_get

        dask.config.set(scheduler=ray_dask_get)
    return System(
        remote=lambda f: ray.remote(f).remote,
        get=ray.get,
        wait=lambda refs: ray.wait(refs, num_returns=len(refs), fetch_local=False),
        put=ray.put,
        remote_with_results=lambda f, results: ray.remote(num_returns=results)(f).remote,
    )


def go_cases(slots: int) -> dict[str, Case]:
    command = [os.environ[GO_PROGRAM], f"-slots={slots}"]
    program = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def run(graph: str, measured: Measured) -> None:
        with measured:
            print(graph, file=program.stdin, flush=True)
            if program.stdout.readline().strip() != graph:
                sys.exit(f"the Go program failed in {graph}")

    run("start", contextlib.nullcontext())
    return {
        "independent chains, from Go": functools.partial(run, "chains"),
        "tree reduction, from Go": functools.partial(run, "tree"),
    }


def bytes_sent() -> int:
    """Return what the switch has received from all hosts. The first process is in its network namespace."""
    return sum(map(int, re.findall(r"port\d+: *(\d+)", Path("/proc/1/net/dev").read_text())))


def await_idle_links() -> None:
    """Wait for the transfers that outlast a graph, or they would count against the next. Its values are freed too."""
    before = -MIB
    while bytes_sent() - before > MIB // 2:
        before = bytes_sent()
        time.sleep(0.5)


def measure(args: argparse.Namespace) -> Figures:
    """Return the seconds and the bytes of each case."""
    figures: Figures = {}

    @contextlib.contextmanager
    def measured(name: str) -> Iterator[None]:
        start, before = time.perf_counter(), bytes_sent()
        yield
        figures[name] = time.perf_counter() - start, bytes_sent() - before

    system = connect_to_dask(args) if args.system == "dask" else connect_to_ray(args)
    slots = 1 if args.quick else sum(cpus_of_hosts(args))
    parts = {
        "tasks": lambda slots: Tasks(system, slots).cases(),
        "uneven": lambda slots: UnevenTasks(system, slots).cases(),
        "go": go_cases,
        "arrays": array_cases,
    }
    for name, case in parts[args.part](slots).items():
        if re.search(args.only, name):
            case(measured(name))
            await_idle_links()
    return figures


def measure_side(args: argparse.Namespace, system: str) -> graph_table.Side:
    """Run all turns of one system."""
    cases: dict[str, list[tuple[float, int]]] = {}
    for part in args.parts:
        if part == "go" and system != "raygo":
            continue
        with tempfile.TemporaryDirectory() as folder:
            if part == "go":
                os.environ[GO_PROGRAM] = f"{folder}/graphs"
                hosts.run("go", "build", "-C", str(page.HERE.parents[2]), "-o", folder, "./internal/rigs/graphs")
            for _ in range(args.turns):
                for name, (seconds, sent) in turns.run_turn(system, part, as_ray=True).items():
                    cases.setdefault(name, []).append((round(seconds, 2), sent))
    if system == "raygo":
        version = page.output_of(["raygo", "version"]).splitlines()[0]
    else:
        version = f"{graph_table.TITLES[system]} {importlib.metadata.version(system)}"
    method = [f"{version} ran on {len(os.sched_getaffinity(0))} real CPUs", args.note]
    return {"cluster": describe_cluster(args), "method": ", ".join(filter(None, method)) + ".", "cases": cases}


def describe_cluster(args: argparse.Namespace) -> str:
    cpus = " or ".join(map(str, args.cpus))
    return f"There are {args.hosts} hosts that offer {cpus} CPUs each, with links of {args.link:g} MiB/s each way."


def parse() -> argparse.Namespace:
    parser = turns.parser(__doc__, graph_table.TITLES)
    parser.add_argument("--hosts", type=turns.count, default=4, help="that work (default 4)")
    parser.add_argument("--cpus", nargs="+", type=turns.count, default=[2], help="of the hosts, in turn (default 2)")
    parser.add_argument("--link", type=float, default=10, metavar="MIB", help="a second, each way (default 10)")
    parser.add_argument("--parts", nargs="+", choices=[*PARTS, "uneven"], default=PARTS)
    parser.add_argument("--only", default="", metavar="REGEXP", help="measure only the cases that this finds")
    parser.add_argument("--page", action="store_true", help="save the figures, and write the manual's section")
    parser.add_argument("--note", default="", help='on the conditions, for the page: "while other programs ran"')
    args = hosts.parse(parser)
    if args.hosts > 250 or args.link <= 0:
        parser.error("--hosts takes a number up to 250, and --link one above 0")
    if args.page and (args.quick or args.only or args.parts != PARTS):
        parser.error("--page needs a whole run: leave out --quick, --only and --parts")
    for system, side in graph_table.saved().items():
        if args.page and system not in args.systems and side["cluster"] != describe_cluster(args):
            parser.error(f"the page's figures of {system} are of another cluster: add it to --systems")
    return args


def main() -> None:
    args = parse()
    if args.system:
        turns.raise_loopback()
        turns.save(hosts.turn(args, build_network, measure), args.folder)
        return
    page.use_own_commands()
    sides = {}
    for system in args.systems:
        sides[system] = measure_side(args, system)
        if args.page:  # At once, or a later system's failure would lose half an hour of figures.
            graph_table.SAVED.write_text(json.dumps(graph_table.saved() | sides) + "\n")
    print(graph_table.section(sides))
    if args.page:
        page.write_graphs()


if __name__ == "__main__":
    main()
