"""The graphs of graphs.py. No task is pinned to a host, and the number of tasks grows with the cluster's CPUs."""

import time
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any, NamedTuple

import numpy as np

KIB = 1 << 10
MIB = 1 << 20
TINY = 8  # bytes

Measured = AbstractContextManager[None]  # encloses the part of a case that counts
Case = Callable[[Measured], None]


class System(NamedTuple):
    """What the graphs need of a scheduler."""

    remote: Callable[[Callable[..., Any]], Callable[..., Any]]
    get: Callable[[list[Any]], Any]
    wait: Callable[[list[Any]], Any]  # without fetching the values
    put: Callable[[Any], Any]
    remote_with_results: Callable[[Callable[[], Any], int], Callable[[], list[Any]]]


def noise(size: int) -> np.ndarray:
    return np.random.default_rng().integers(1 << 63, size=size // 8)


def sleeper(name: str) -> Callable[..., np.ndarray]:
    """Make a function that takes a given time and returns a given size. Schedulers learn about it by its name."""

    def work(seconds: float, size: int, *_inputs: np.ndarray) -> np.ndarray:
        end = time.perf_counter() + seconds
        result = noise(size)
        time.sleep(max(0, end - time.perf_counter()))
        return result

    work.__name__ = work.__qualname__ = name
    return work


class Tasks:
    """Graphs of tasks that sleep, so that the CPUs of this one machine do not bind."""

    def __init__(self, system: System, slots: int) -> None:
        self.get, self.wait, self.slots = system.get, system.wait, slots
        functions = [system.remote(sleeper(name)) for name in ("load", "other", "step", "merge")]
        self.load, self.load_other, self.step, self.merge = functions
        for function in 2 * functions:  # starts the workers
            self.get([function(0.3, TINY) for _ in self.per_cpu(2)])

    def cases(self) -> dict[str, Case]:
        return {
            "independent chains": self.chains,
            "pairs, as in `a[i] + b[i]`": self.pairs,
            "tree reduction": self.tree,
            "stencil": self.stencil,
            "rounds, as in k-means": self.rounds,
            "the same 2 MiB in every call": lambda measured: self.same_argument(measured, 2 * MIB, 0.2, 10),
            "the same 80 KiB in every call": lambda measured: self.same_argument(measured, 80 * KIB, 0.02, 125),
            "another 512 KiB in every call": self.other_arguments,
            "results of 512 KiB, read in order": self.results,
            "a long chain behind loose tasks": self.critical_path,
            "first result of three stages": self.first_result,
            "models of 16 MiB, mixed calls": self.models,
            "one input of 16 MiB for all": self.hot_object,
        }

    def per_cpu(self, tasks: float) -> range:
        return range(round(tasks * self.slots))

    def chains(self, measured: Measured) -> None:
        with measured:
            blocks = [self.load(0.1, 4 * MIB) for _ in self.per_cpu(6)]
            for _ in range(3):
                blocks = [self.step(0.1, 4 * MIB, block) for block in blocks]
            self.get([self.merge(0.1, TINY, block) for block in blocks])

    def pairs(self, measured: Measured) -> None:
        with measured:
            sides = [[load(0.1, 4 * MIB) for _ in self.per_cpu(8)] for load in (self.load, self.load_other)]
            self.get([self.merge(0.1, TINY, *pair) for pair in zip(*sides, strict=True)])

    def tree(self, measured: Measured) -> None:
        with measured:
            level = [self.load(0.1, 4 * MIB) for _ in self.per_cpu(16)]
            while len(level) > 2:
                level = [self.merge(0.1, 4 * MIB, *level[i : i + 2]) for i in range(0, len(level), 2)]
            self.get([self.merge(0.1, TINY, *level)])

    def stencil(self, measured: Measured) -> None:
        with measured:
            row = [self.load(0.1, 2 * MIB) for _ in self.per_cpu(6)]
            for _ in range(5):
                row = [self.step(0.1, 2 * MIB, *row[max(i - 1, 0) : i + 2]) for i in range(len(row))]
            self.wait(row)

    def rounds(self, measured: Measured) -> None:
        parts = [self.load(0.1, 8 * MIB) for _ in self.per_cpu(4)]
        self.wait(parts)
        with measured:
            for _ in range(8):
                self.get([self.step(0.1, 800, part, noise(800)) for part in parts])

    def same_argument(self, measured: Measured, size: int, seconds: float, calls: int) -> None:
        table = noise(size)
        with measured:
            self.get([self.step(seconds, TINY, table) for _ in self.per_cpu(calls)])

    def other_arguments(self, measured: Measured) -> None:
        with measured:
            self.get([self.step(0.5, TINY, noise(512 * KIB)) for _ in self.per_cpu(8)])

    def results(self, measured: Measured) -> None:
        with measured:
            for result in [self.load(0.5, 512 * KIB) for _ in self.per_cpu(8)]:
                self.get([result])

    def critical_path(self, measured: Measured) -> None:
        with measured:
            loose = [self.load(0.2, TINY) for _ in self.per_cpu(17.5)]
            chain = self.step(0.2, TINY)
            for _ in range(19):
                chain = self.step(0.2, TINY, chain)
            self.get([*loose, chain])

    def first_result(self, measured: Measured) -> None:
        with measured:
            blocks = [self.load(0.2, MIB) for _ in self.per_cpu(20)]
            blocks = [self.step(0.2, MIB, block) for block in blocks]
            results = [self.merge(0.2, TINY, block) for block in blocks]
            self.get(results[:1])
        self.get(results)

    def models(self, measured: Measured) -> None:
        models = [self.load(0.2, 16 * MIB) for _ in self.per_cpu(1)]
        self.wait(models)
        mixed = [models[i] for i in np.random.default_rng(0).permutation(len(models))]
        with measured:
            self.get([self.step(0.15, TINY, model) for model in 24 * mixed])

    def hot_object(self, measured: Measured) -> None:
        table = self.load(0, 16 * MIB)
        self.wait([table])
        with measured:
            self.get([self.step(0.2, TINY, table) for _ in self.per_cpu(20)])


def array_cases(slots: int) -> dict[str, Case]:
    """Return graphs that dask.array builds, over blocks of 2 MiB, for dask's default scheduler."""
    import dask.array

    def tall() -> Any:
        return dask.array.random.default_rng().random((12 * slots * 8192, 32), chunks=(8192, 32))

    def case(build: Callable[[Any, Any], Any]) -> Case:
        def run(measured: Measured) -> None:
            with measured:
                build(tall(), tall()).compute()

        return run

    tall().sum().compute()  # the workers import dask
    builders = {
        "anomaly": lambda x, _: abs(x - x.mean(axis=0)).max(),
        "covariance": lambda x, y: x.T @ y,
        "quadratic means": lambda x, y: (x * x).mean() + (y * y).mean() + (x * y).mean(),
        "SVD": lambda x, _: dask.array.linalg.svd(x)[0].sum(),
        "smoothing": lambda x, _: x.map_overlap(lambda block: block * 0.5, depth={0: 16}, boundary="none").sum(),
    }
    return {f"dask.array: {name}": case(build) for name, build in builders.items()}
