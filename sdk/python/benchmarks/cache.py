"""Small calls with `memoize="v1"`, beside plain calls and joblib's Memory. It prints a table in Markdown.

Each run is a new process, with a private peer if it uses raygo. CPU time includes that peer and its workers.
"""

from __future__ import annotations

import argparse
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time

import turns

RUNS = [
    ("raygo", "raygo, without a cache"),
    ("cached", "raygo, first run"),
    ("cached", "raygo, second run"),
    ("joblib", "joblib, first run"),
    ("joblib", "joblib, second run"),
]


def square(x: int) -> int:
    """Do next to nothing."""
    return x * x


def work(system: str, calls: int) -> None:
    """Make the calls, and check their results."""
    if system == "joblib":
        import joblib

        cached = joblib.Memory(os.environ["XDG_DATA_HOME"], verbose=0).cache(square)
        results = [cached(x) for x in range(calls)]
    else:
        import raygo

        raygo.init("local", num_cpus=2)
        task = raygo.remote(memoize="v1" if system == "cached" else False, inputs=[])(square)
        results = raygo.get([task.remote(x) for x in range(calls)])
        raygo.shutdown()
    if results != [square(x) for x in range(calls)]:
        sys.exit(f"{system} has returned wrong results")


def measure(system: str, calls: int, folder: str) -> tuple[float, float]:
    """Return the seconds and the CPU seconds of one run."""
    command = [sys.executable, __file__, "--calls", str(calls), "--work", system]
    before, start = resource.getrusage(resource.RUSAGE_CHILDREN), time.perf_counter()
    subprocess.run(command, env={**os.environ, "XDG_DATA_HOME": folder}, check=True)
    seconds, after = time.perf_counter() - start, resource.getrusage(resource.RUSAGE_CHILDREN)
    return seconds, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def main() -> None:
    """Measure all runs in turns, each turn with empty caches."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--calls", type=turns.count, default=100_000)
    parser.add_argument("--turns", type=turns.count, default=3)
    parser.add_argument("--work", help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.work:
        work(args.work, args.calls)
        return
    taken: dict[str, list[tuple[float, float]]] = {title: [] for _, title in RUNS}
    for _ in range(args.turns):
        with tempfile.TemporaryDirectory() as folder:
            for system, title in RUNS:
                taken[title].append(measure(system, args.calls, folder))
    print(turns.head([f"{args.calls:,} calls", "seconds", "CPU seconds", "CPU ms for each call"]))
    for title, figures in taken.items():
        seconds, cpu = map(statistics.median, zip(*figures, strict=True))
        print(turns.row([title, f"{seconds:.1f}", f"{cpu:.1f}", f"{1000 * cpu / args.calls:.3f}"]))


if __name__ == "__main__":
    main()
