"""Data between nodes on loopback, where the CPUs bind, on raygo and on Ray.

It needs numpy, and the part `data` the extra of that name. GODEBUG=cpu.sha=off shows raygo on a CPU without
instructions for SHA-256.
"""

import argparse
import contextlib
import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import numpy as np
import turns
from turns import Figures

KIB = 1 << 10
MIB = 1 << 20


@contextlib.contextmanager
def cluster_of(*nodes: dict[str, Any], store: int = 2 << 30) -> Iterator[None]:
    """Start nodes with these settings, and a job at the first."""
    import ray.cluster_utils

    cluster = ray.cluster_utils.Cluster()
    try:
        for settings in nodes:
            cluster.add_node(object_store_memory=store, include_dashboard=False, **settings)
        ray.init(address=cluster.address)
        yield
    finally:
        ray.shutdown()
        cluster.shutdown()


def bytes_on_loopback() -> int:
    lines = Path("/proc/net/dev").read_text().splitlines()
    return next(int(line.split(":")[1].split()[0]) for line in lines if line.strip().startswith("lo:"))


def traffic(work: Callable[[], None], payload: int) -> float:
    """Return the bytes that the network carries for each byte of the payload."""
    before = bytes_on_loopback()
    work()
    return (bytes_on_loopback() - before) / payload


def between_nodes() -> dict[str, float]:
    """Two nodes work, and the driver is at a third. Each time is the better of two, as the first warms the stores."""
    from shapes import Nodes, Stage, resources_of, timed

    with cluster_of({"num_cpus": 0}, *({"num_cpus": 1, "resources": resources_of(node)} for node in range(2))):
        nodes = Nodes(2)
        near = nodes.on(0, Stage).remote()
        far = nodes.stages[1]
        nodes.converse(near, KIB, 1)
        cases = {
            "one object of 512 MiB": lambda: nodes.move(512 * MIB, 1),
            "500 objects of 1 MiB": lambda: nodes.move(MIB, 500),
            "32 MiB to two actors, ten times": lambda: timed(lambda: nodes.broadcast(32 * MIB, 10)),
            "shuffle of 512 MiB, pieces of 512 KiB": lambda: timed(lambda: nodes.shuffle(512 * KIB, 32)),
            "shuffle of 512 MiB, pieces of 32 KiB": lambda: timed(lambda: nodes.shuffle(32 * KIB, 128)),
            "actor to actor, 300 times 1 MiB": lambda: timed(lambda: nodes.converse(far, MIB, 300)),
            "actor to actor, 1,000 times 64 KiB": lambda: timed(lambda: nodes.converse(far, 64 * KIB, 1000)),
        }
        results = {case: min(run(), run()) for case, run in cases.items()}
        of_16_mib = {
            "traffic of actors on one node, 64 KiB a call": lambda: nodes.converse(near, 64 * KIB, 256),
            "traffic of actors on two nodes, 64 KiB a call": lambda: nodes.converse(far, 64 * KIB, 256),
            "traffic of a shuffle, pieces of 64 KiB": lambda: nodes.shuffle(64 * KIB, 16),
        }
        return results | {case: traffic(work, 16 * MIB) for case, work in of_16_mib.items()}


def through_the_disk() -> dict[str, float]:
    from shapes import Nodes, resources_of, timed

    with cluster_of({"num_cpus": 2, "resources": resources_of(0)}, store=512 * MIB):
        nodes = Nodes(1)
        return {"shuffle of 2 GiB through one store of 512 MiB": timed(lambda: nodes.shuffle(512 * KIB, 64))}


def by_ray_data() -> dict[str, float]:
    import ray.data
    from shapes import timed

    def widen(batch: dict[str, np.ndarray]) -> dict[str, np.ndarray]:
        return {"id": batch["id"], "x": batch["id"][:, None] + np.arange(1024)}  # 8 KiB a row

    def read(rows: int, shuffled: bool) -> None:
        dataset = ray.data.range(rows, override_num_blocks=32).map_batches(widen)
        if shuffled:
            dataset = dataset.random_shuffle()
        assert sum(len(batch["id"]) for batch in dataset.iter_batches(batch_size=1024)) == rows

    with cluster_of({"num_cpus": 1}, {"num_cpus": 1}, store=3 << 30):
        read(1024, shuffled=True)  # the workers import the library
        return {
            "Ray Data, 1 GiB into one reader": timed(lambda: read(1 << 17, shuffled=False)),
            "Ray Data, the same shuffled": timed(lambda: read(1 << 17, shuffled=True)),
        }


PARTS = {"nodes": between_nodes, "spill": through_the_disk, "data": by_ray_data}


def turn(args: argparse.Namespace) -> Figures:
    return {case: (amount, 0) for case, amount in PARTS[args.part]().items()}


def main() -> None:
    parser = turns.parser(__doc__)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, help="parts (default all)")
    args = parser.parse_args()
    os.environ["RAY_DATA_DISABLE_PROGRESS_BARS"] = "1"
    turns.compare(args, args.only, turn)


if __name__ == "__main__":
    main()
