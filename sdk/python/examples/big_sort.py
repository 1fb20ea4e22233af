"""Sort more data than the cluster's memory holds, while a machine dies: python big_sort.py [GIGABYTES].

It starts four peers on this machine, whose stores together hold a fifth of the data. The rest goes to their disks,
which need room for three times the data. One peer is killed when a quarter of the output is there. The sort has no
code for either: raygo spills what does not fit, and makes again what is lost.
"""

import itertools
import sys
import time
from typing import NamedTuple

import numpy as np

import raygo
from raygo.cluster_utils import Cluster

PEERS = 4
PARTS = 128
KEYS = 1 << 63


class Summary(NamedTuple):
    length: int
    checksum: int
    first: int
    last: int
    is_sorted: bool


def summarize(keys: np.ndarray) -> Summary:
    return Summary(len(keys), int(keys.sum()), int(keys[0]), int(keys[-1]), bool((keys[:-1] <= keys[1:]).all()))


@raygo.remote(num_returns=1 + PARTS)
def cut(seed: int, length: int) -> tuple[Summary | np.ndarray, ...]:
    """Makes one part of the input. Returns its summary, and a piece for each range of keys."""
    keys = np.random.default_rng(seed).integers(KEYS, size=length, dtype=np.uint64)
    summary = summarize(keys)
    keys.sort()
    bounds = np.arange(1, PARTS, dtype=np.uint64) * np.uint64(KEYS // PARTS)
    return summary, *np.split(keys, keys.searchsorted(bounds))


@raygo.remote
def merge(*pieces: np.ndarray) -> np.ndarray:
    keys = np.concatenate(pieces)
    keys.sort()
    return keys


def totals(parts: list[Summary]) -> tuple[int, int]:
    return sum(part.length for part in parts), sum(part.checksum for part in parts) % (1 << 64)


size = int(float(sys.argv[1] if len(sys.argv) > 1 else 10) * 1e9)
with Cluster() as cluster:
    peers = [cluster.add_node(num_cpus=1, object_store_memory=size // 5 // PEERS) for _ in range(PEERS)]
    cluster.connect()
    start = time.monotonic()

    inputs, *ranges = zip(*(cut.remote(seed, size // 8 // PARTS) for seed in range(PARTS)), strict=True)
    output = [merge.remote(*pieces) for pieces in ranges]
    del ranges  # so each piece is freed once it is merged

    raygo.wait(output, num_returns=PARTS // 4, fetch_local=False)
    cluster.remove_node(peers[-1], allow_graceful=False)
    print(f"killed a peer after {time.monotonic() - start:.0f} s")

    check = raygo.remote(summarize)
    outputs = raygo.get([check.remote(part) for part in output])
    assert all(part.is_sorted for part in outputs)
    assert all(left.last <= right.first for left, right in itertools.pairwise(outputs))
    assert totals(outputs) == totals(raygo.get(list(inputs)))
    print(f"sorted and checked {size / 1e9:g} GB in {time.monotonic() - start:.0f} s")
    raygo.shutdown()
