"""How much of one machine's CPUs, memory bandwidth and GPU a program gets, on raygo and on Ray.

The sizes grow with --cpus. Rows that begin with "floor" use neither system. It needs numpy, and the part `gpu` needs
torch and an NVIDIA GPU.
"""

import argparse
import importlib
import multiprocessing
import os
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from types import ModuleType

import turns
from turns import Figures

MIB = 1 << 20
PARTS = ["tasks", "arrays", "gpu"]
PIECES = {"32 KiB": 32 << 10, "256 KiB": 256 << 10, "4 MiB": 4 * MIB, "64 MiB": 64 * MIB}


def spin(seconds: float) -> int:
    end = time.thread_time() + seconds
    while time.thread_time() < end:
        pass
    return 1


def timed(work: Callable[[], object]) -> float:
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def second_run(work: Callable[[], object]) -> float:
    """Return the seconds of a run that finds workers and pages from an earlier one."""
    work()
    time.sleep(0.3)  # The store frees the first run's values meanwhile.
    return timed(work)


def task_cases(ray: ModuleType, args: argparse.Namespace) -> Figures:
    """Measure the share of the CPUs that does the tasks' own work."""
    work = ray.remote(spin)

    @ray.remote
    def tree(leaves: int) -> int:
        return spin(0.002) if leaves == 1 else sum(ray.get([tree.remote(leaves // 4) for _ in range(4)]))

    def independent(run: Callable[[list[float]], object], millis: int) -> tuple[float, float]:
        tasks = [millis / 1000] * max(1, int(args.cpus * args.seconds * 1000 / millis))
        return second_run(lambda: run(tasks)), sum(tasks) / args.cpus

    def remotely(tasks: list[float]) -> object:
        return ray.get([work.remote(seconds) for seconds in tasks])

    figures = {f"CPU use with tasks of {millis} ms": independent(remotely, millis) for millis in (1, 10)}
    leaves = 16 if args.quick else 1024 if args.cpus < 8 else 4096
    took = timed(lambda: ray.get(tree.remote(leaves)))
    figures["CPU use with recursion, leaves of 2 ms"] = took, leaves * 0.002 / args.cpus
    ray.shutdown()
    with multiprocessing.get_context("spawn").Pool(args.cpus) as pool:
        for millis in 1, 10:
            case = f"floor: CPU use with a `multiprocessing.Pool`, tasks of {millis} ms"
            figures[case] = independent(lambda tasks: pool.map(spin, tasks, chunksize=1), millis)
    return figures


def array_cases(ray: ModuleType, args: argparse.Namespace) -> Figures:
    """Measure how fast large values get into the store and out of it."""
    np = importlib.import_module("numpy")
    size = args.cpus * args.mib * MIB
    make = ray.remote(lambda size: np.full(size // 8, 1.0))
    total = ray.remote(lambda *parts: sum(float(part.sum()) for part in parts))
    split = ray.remote(lambda size, parts: tuple(np.full(size // 8 // parts, 1.0) for _ in range(parts)))

    def make_and_read(piece: int) -> tuple[float, float]:
        count = max(1, min(size // piece, 2500 * args.cpus))
        return second_run(lambda: ray.get([total.remote(make.remote(piece)) for _ in range(count)])), count * piece

    def shuffle(parts: int) -> None:
        rows = [split.options(num_returns=parts).remote(size // parts, parts) for _ in range(parts)]
        if sum(ray.get([total.remote(*column) for column in zip(*rows, strict=True)])) != size // 8:
            raise RuntimeError("the shuffle has lost values")

    ray.get([total.remote(make.remote(8)) for _ in range(4 * args.cpus)])
    array = np.full(size // 16, 1.0)
    figures = {"bandwidth of `put`, into new pages": (timed(lambda: ray.put(array)), array.nbytes)}
    figures["bandwidth of `put`, into used pages"] = second_run(lambda: ray.put(array)), array.nbytes
    figures["bandwidth of a shuffle in 16 by 16 pieces"] = second_run(lambda: shuffle(16)), size
    for name, piece in PIECES.items():
        figures[f"bandwidth of making and reading arrays of {name}"] = make_and_read(piece)
    for writers in sorted({1, args.cpus}):
        figures[f"bandwidth of {writers} × `put` of 16 MiB at once"] = writer_case(ray, np, writers, args)
    with ThreadPoolExecutor(args.cpus) as threads:
        parts = np.array_split(np.empty_like(array), args.cpus), np.array_split(array, args.cpus)
        took = second_run(lambda: list(threads.map(np.copyto, *parts)))
    figures["floor: bandwidth of a copy by all CPUs, into used pages"] = took, array.nbytes
    return figures


def writer_case(ray: ModuleType, np: ModuleType, count: int, args: argparse.Namespace) -> tuple[float, float]:
    """Measure actors that do nothing but write."""
    piece, puts = 16 * MIB, max(1, args.mib // 2)

    @ray.remote(num_cpus=1)
    class Writer:
        def __init__(self) -> None:
            self.array = np.ones(piece, np.uint8)

        def write(self) -> None:
            for _ in range(puts):
                ray.put(self.array)

    writers = [Writer.remote() for _ in range(count)]
    return second_run(lambda: ray.get([writer.write.remote() for writer in writers])), count * puts * piece


def gpu_cases(ray: ModuleType, args: argparse.Namespace) -> Figures:
    """Measure a task with default options, which gets a new worker, and a tensor's way between two actors."""
    torch = importlib.import_module("torch")
    task = ray.remote(num_gpus=1)(lambda: float(torch.ones(4, device="cuda").sum()))
    figures = {"a short task with `num_gpus=1`": (second_run(lambda: ray.get(task.remote())), 0.0)}
    mib = 4 * args.mib

    @ray.remote(num_gpus=0.5)
    class Side:
        def make(self) -> object:
            return torch.ones(mib * MIB, dtype=torch.uint8, device="cuda")

        def read(self, tensor: object) -> int:
            return int(torch.count_nonzero(tensor))

    maker, reader = Side.remote(), Side.remote()
    took = second_run(lambda: ray.get(reader.read.remote(maker.make.remote())))
    return figures | {f"a CUDA tensor of {mib:,} MiB between actors": (took, 0)}


def turn(args: argparse.Namespace) -> Figures:
    ray = importlib.import_module("ray")
    store = max(3 * args.cpus * args.mib, 256) * MIB
    ray.init(num_cpus=args.cpus, object_store_memory=store, include_dashboard=False, log_to_driver=False)
    figures = {"tasks": task_cases, "arrays": array_cases, "gpu": gpu_cases}[args.part](ray, args)
    ray.shutdown()
    return figures


def main() -> None:
    parser = turns.parser(__doc__, ["raygo", "ray"])
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS[:2], help="(default all but gpu)")
    parser.add_argument("--cpus", type=turns.count, default=len(os.sched_getaffinity(0)), help="(default all)")
    parser.add_argument("--seconds", type=float, default=1.0, help="of work for each CPU (default 1)")
    parser.add_argument("--mib", type=turns.count, default=256, help="of data for each CPU (default 256)")
    args = parser.parse_args()
    if args.quick:
        args.seconds, args.mib = 0.02, 4
    turns.compare(args, args.only, turn)


if __name__ == "__main__":
    main()
