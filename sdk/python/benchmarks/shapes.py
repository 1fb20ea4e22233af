"""The ways in which programs move data, for transfers.py and hosts.py. It runs on whatever `import ray` gives."""

import itertools
import time
from collections.abc import Callable
from typing import Any

import numpy as np
import ray

KIB = 1 << 10
MIB = 1 << 20


def numbers(serial: int, size: int) -> np.ndarray:
    """Return `size` bytes. They differ for each serial, so content addresses save nothing."""
    return np.arange(serial, serial + size // 8)


make = ray.remote(numbers)


@ray.remote
def split(serial: int, piece: int, parts: int) -> list[np.ndarray]:
    return np.split(numbers(serial, piece * parts), parts)


@ray.remote
def weigh(*arrays: np.ndarray) -> int:
    return sum(array.nbytes for array in arrays)


@ray.remote(num_cpus=0, max_concurrency=2)
class Stage:
    def take(self, array: np.ndarray) -> int:
        return array.nbytes

    def send_each(self, to: Any, serial: int, size: int, calls: int) -> int:
        return sum(ray.get(to.take.remote(numbers(serial + i, size))) for i in range(calls))

    def send_all(self, to: Any, serial: int, size: int, calls: int) -> int:
        return sum(ray.get([to.take.remote(numbers(serial + i, size)) for i in range(calls)]))


def timed(work: Callable[[], object]) -> float:
    start = time.perf_counter()
    work()
    return time.perf_counter() - start


def resources_of(node: int) -> dict[str, int]:
    """Return what a node must offer, so that work can be pinned to it."""
    return {f"node{node}": 100}


class Nodes:
    """The nodes that work, with an actor on each. Each shape checks that all bytes have arrived."""

    def __init__(self, count: int) -> None:
        self.count = count
        self.serials = itertools.count(step=1 << 32)
        self.stages = [self.on(node, Stage).remote() for node in range(count)]
        # This starts every worker.
        ray.get([stage.take.remote(np.ones(1)) for stage in self.stages])
        self.shuffle(KIB, 2 * count)

    def on(self, node: int, remote: Any, **options: Any) -> Any:
        return remote.options(resources=dict.fromkeys(resources_of(node % self.count), 1), **options)

    def move(self, size: int, objects: int) -> float:
        """Return the seconds for one task to get objects that another node has ready."""
        refs = [self.on(0, make).remote(next(self.serials), size) for _ in range(objects)]
        ray.wait(refs, num_returns=objects, fetch_local=False)
        start = time.perf_counter()
        assert ray.get(self.on(1, weigh).remote(*refs)) == size * objects
        return time.perf_counter() - start

    def shuffle(self, piece: int, parts: int) -> None:
        """Each of `parts` tasks makes a piece for each of as many others."""
        rows = [self.on(i, split, num_returns=parts).remote(next(self.serials), piece, parts) for i in range(parts)]
        sums = [self.on(i, weigh).remote(*column) for i, column in enumerate(zip(*rows, strict=True))]
        assert ray.get(sums) == [piece * parts] * parts

    def broadcast(self, size: int, times: int = 1) -> None:
        """The driver puts a value, and every actor reads it."""
        for _ in range(times):
            ref = ray.put(numbers(next(self.serials), size))
            assert ray.get([stage.take.remote(ref) for stage in self.stages]) == [size] * self.count

    def converse(self, to: Any, size: int, calls: int) -> None:
        """The first node's actor calls another, one call at a time."""
        assert ray.get(self.stages[0].send_each.remote(to, next(self.serials), size, calls)) == size * calls

    def ring(self, size: int, total: int) -> None:
        """Every actor sends `total` bytes to its neighbour, with all calls in flight."""
        sent = [
            stage.send_all.remote(self.stages[i - 1], next(self.serials), size, total // size)
            for i, stage in enumerate(self.stages)
        ]
        assert ray.get(sent) == [total] * self.count
