"""How long each kind of work pauses when a machine loses power. It prints the table of docs/reference/failures.md.

Each column is a cluster of five hosts, which are network namespaces. The clusters run side by side. In each, all kinds
of work repeat one operation at a time, and one host is unplugged and its processes are killed. It needs root and
iproute2, and Ray Serve for that row.
"""

import argparse
import contextlib
import importlib.util
import json
import math
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import hosts
import pause_cases
import turns
from turns import Figures

# The hosts. Programs that go on run on DRIVER. Tasks run on EXECUTOR and SPARE, and so do actors.
DRIVER, OWNER, EXECUTOR, SPARE, BYSTANDER = range(5)
RESOURCES = {EXECUTOR: [pause_cases.WORK], SPARE: [pause_cases.WORK, pause_cases.CALLER]}
LOST = {"A bystander": BYSTANDER, "An executor, or the actor's machine": EXECUTOR, "The job's owner": OWNER}
# Where the program that measures each kind of job runs. OWNER has begun all the work that they measure.
PROGRAMS = {"attached": OWNER, "detached": DRIVER, "named": DRIVER}

LINK = 125_000_000  # bytes a second
STORE = 100 * hosts.MIB
BEFORE_CUT = 3  # seconds of work
PATIENCE = 300  # seconds for a step that has no reason to take long


def grace_period(args: argparse.Namespace) -> int:
    return 10 if args.quick else 60


def socket_of(args: argparse.Namespace, host: int) -> str:
    return f"{args.folder}/{host}.sock"


def wait_until(what: str, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not holds():
        if time.monotonic() > deadline:
            sys.exit(f"after {PATIENCE} s, still waiting until {what}")
        time.sleep(0.2)


def build_network(args: argparse.Namespace) -> None:
    key = f"{args.folder}/key"
    hosts.run("raygo", "cluster", "create", key)
    hosts.add_switch()
    for host in range(BYSTANDER + 1):
        hosts.add_host(host, LINK)
        flags = {
            "cluster-key": key,
            "listen": f"{hosts.address(host)}:{hosts.PORT}",
            "bootstrap": hosts.HEAD,
            "socket": socket_of(args, host),
            "data-dir": f"{args.folder}/data{host}",
            "http": "off",
            "log-level": "warn",
            "num-cpus": 2,
            "object-store-memory": STORE,
            "resources": ",".join(f"{name}=100" for name in RESOURCES.get(host, ())),
            "labels": f"{pause_cases.HOME}={host == EXECUTOR}",
            "grace-period": f"{grace_period(args)}s",
        }
        subprocess.Popen([*hosts.on_host(host), "raygo-peer", *(f"--{name}={value}" for name, value in flags.items())])
    wait_until("all peers have joined", lambda: len(rows(args, "nodes")) == BYSTANDER + 1)


def rows(args: argparse.Namespace, kind: str) -> list[dict[str, object]]:
    """Return a list of the cluster. It is empty while the peer does not answer."""
    command = ["raygo", f"--address={socket_of(args, DRIVER)}", "list", kind, "--format=json"]
    done = subprocess.run(command, capture_output=True, text=True)
    return json.loads(done.stdout)["rows"] if done.returncode == 0 else []


def check_owners(args: argparse.Namespace) -> None:
    """The table would be wrong if a job had moved away from the host that began it."""
    owners = {job["job_id"]: job["peer_id"] for job in rows(args, "jobs")}
    for name in pause_cases.BEGINNERS:
        job, peer = pause_cases.read(Path(args.folder, name))
        if owners.get(job) != peer:
            sys.exit(f"the job of {name} is owned by {owners.get(job)}, and not by {peer}")


def start_program(args: argparse.Namespace, host: int, name: str) -> subprocess.Popen[bytes]:
    command = [sys.executable, "-m", "raygo", pause_cases.__file__, name, args.folder, *(["serve"] * args.serve)]
    env = os.environ | {"RAYGO_ADDRESS": f"unix://{socket_of(args, host)}"}
    return subprocess.Popen([*hosts.on_host(host), *command], env=env)


def cut_power(host: int) -> None:
    """Unplug a host first, so that no other learns of the end of its connections."""
    hosts.run("nsenter", "--target=1", "--net", "ip", "link", "set", f"port{host}", "nomaster")
    inside = subprocess.run(["ip", "netns", "pids", f"host{host}"], capture_output=True, text=True, check=True)
    for pid in inside.stdout.split():
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGKILL)


def measure(args: argparse.Namespace) -> Figures:
    """Return the longest pause and the failed operations of each row. The pause of a killed program has no end."""
    folder, lost = Path(args.folder), LOST[args.part]
    for name in pause_cases.BEGINNERS:
        if start_program(args, OWNER, name).wait(PATIENCE):
            sys.exit(f"{name} has failed")
    programs = {name: start_program(args, host, name) for name, host in PROGRAMS.items()}
    for name, program in programs.items():
        ready = folder / f"{name}.ready"
        wait_until(f"{name} is ready", lambda ready=ready, program=program: ready.exists() or program.poll())
        if program.poll():
            sys.exit(f"{name} has failed")
    check_owners(args)

    # Some pauses begin only when the host is declared dead, so the work goes on beyond that.
    until = time.monotonic() + BEFORE_CUT + grace_period(args) * 7 / 6 + 25
    pause_cases.write(folder / "until", until)
    time.sleep(BEFORE_CUT)
    cut_power(lost)
    figures: Figures = {}
    for name, program in programs.items():
        code = program.wait(PATIENCE)
        if PROGRAMS[name] == lost and code == -signal.SIGKILL:
            figures |= dict.fromkeys(pause_cases.read(folder / f"{name}.ready"), (math.inf, 0))
        elif code:
            sys.exit(f"{name} has failed")
        else:
            figures |= pause_cases.read(folder / f"{name}.figures")
    return figures


def cell(runs: list[tuple[float, int]]) -> str:
    pauses = [pause for pause, _ in runs]
    if min(pauses) == math.inf:
        return "the job ends"
    text = "under 1 s" if max(pauses) < 1 else turns.spread(pauses, "s")
    return f"{text}, with errors" if any(failures for _, failures in runs) else text


def main() -> None:
    parser = turns.parser(__doc__, ["raygo"])
    parser.set_defaults(turns=1, serve=importlib.util.find_spec("starlette") is not None)
    parser.add_argument("--without-serve", dest="serve", action="store_false", help="leave its row out")
    args = hosts.parse(parser)
    if args.system:
        turns.raise_loopback()
        turns.save(hosts.turn(args, build_network, measure), args.folder)
        return
    with ThreadPoolExecutor(len(LOST)) as pool:
        runs = [list(pool.map(lambda lost: turns.run_turn("raygo", lost, True), LOST)) for _ in range(args.turns)]
    print(turns.head(["Work", *LOST]))
    for work in runs[0][0]:
        print(turns.row([work, *(cell([figures[work] for figures in column]) for column in zip(*runs, strict=True))]))


if __name__ == "__main__":
    main()
