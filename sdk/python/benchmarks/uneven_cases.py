"""Graphs of graphs.py whose tasks and blocks are not all alike."""

import random
import time

import numpy as np
from graph_cases import MIB, TINY, Case, Measured, System, Tasks, noise, sleeper

PIECES = 16  # of each block of a shuffle


class UnevenTasks(Tasks):
    """Graphs in which a function's mean time and size say little about its next call."""

    def __init__(self, system: System, slots: int) -> None:
        super().__init__(system, slots)
        self.system = system

    def cases(self) -> dict[str, Case]:
        return {
            "the largest blocks come last": self.skewed_blocks,
            "a few tasks are far longer": self.heavy_tail,
            "a quick function turns slow": self.one_wrapper,
            "a running total": self.running_total,
            "a driver that submits slowly": self.slow_driver,
            "shuffle": self.shuffle,
            "all pairs": self.all_pairs,
            "parts that the driver has put": self.driver_data,
        }

    def skewed_blocks(self, measured: Measured) -> None:
        sizes = [MIB // 8 for _ in self.per_cpu(12)] + [2 * MIB] * 2
        blocks = [self.load(0.05, size) for size in sizes]
        self.wait(blocks)
        with measured:
            self.get([self.step(2 * size / MIB, TINY, block) for size, block in zip(sizes, blocks, strict=True)])

    def heavy_tail(self, measured: Measured) -> None:
        draw = random.Random(3)
        times = [min(2, draw.lognormvariate(-3, 1.5)) for _ in self.per_cpu(37.5)]
        with measured:
            self.get([self.step(seconds, TINY, self.load(0.01, MIB // 4)) for seconds in times])

    def one_wrapper(self, measured: Measured) -> None:
        wrapper, table = self.system.remote(sleeper("wrapper")), self.load(0, 4 * MIB)
        self.get([wrapper(0.001, TINY, table) for _ in self.per_cpu(37.5)])
        with measured:
            self.get([wrapper(2, TINY, table) for _ in self.per_cpu(2)])

    def running_total(self, measured: Measured) -> None:
        with measured:
            total = self.load(0, TINY)
            for _ in self.per_cpu(12):
                total = self.merge(0.01, TINY, total, self.load(0.3, 4 * MIB))
            self.get([total])

    def slow_driver(self, measured: Measured) -> None:
        with measured:
            sums = []
            for _ in self.per_cpu(7.5):
                first = self.load(0.2, 4 * MIB)
                time.sleep(0.02)
                sums.append(self.merge(0.1, TINY, first, self.load(0.2, 4 * MIB)))
                time.sleep(0.02)
            self.get(sums)

    def shuffle(self, measured: Measured) -> None:
        def split() -> list[np.ndarray]:
            time.sleep(0.8)
            return [noise(MIB // 4) for _ in range(PIECES)]

        remote_split = self.system.remote_with_results(split, PIECES)
        with measured:
            rows = [remote_split() for _ in self.per_cpu(4)]
            self.get([self.merge(0.2, TINY, *column) for column in zip(*rows, strict=True)])

    def all_pairs(self, measured: Measured) -> None:
        left = [self.load(0.1, 2 * MIB) for _ in self.per_cpu(2)]
        right = [self.load(0.1, 2 * MIB) for _ in self.per_cpu(2)]
        self.wait(left + right)
        with measured:
            self.get([self.step(0.12, TINY, a, b) for a in left for b in right])

    def driver_data(self, measured: Measured) -> None:
        with measured:
            parts = [self.system.put(noise(MIB)) for _ in self.per_cpu(3)]
            self.get([self.step(0.15, TINY, part) for part in 8 * parts])
