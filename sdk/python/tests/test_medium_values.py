"""Values of 8 to 100 KiB, which go from peer to peer and still outlast the peer that made them."""

import tracemalloc

import numpy as np
import pytest
from waiting import DEADLINE, eventually

import raygo
from raygo._objects import _values
from raygo.cluster_utils import Cluster
from raygo.experimental import get_object_locations

COUNT = 20


def test_medium_values_outlast_their_maker(no_session: None) -> None:
    @raygo.remote(num_cpus=0)
    class Stage:
        def __init__(self) -> None:
            self.kept: list[np.ndarray] = []

        def make(self, n: int) -> np.ndarray:
            return np.full(8000, n)

        def keep(self, array: np.ndarray) -> list[int]:
            self.kept.append(array)
            return [int(kept[-1]) for kept in self.kept]

        def count(self) -> int:
            return len(self.kept)

        def feed(self, other: raygo.actor.ActorHandle) -> list[raygo.ObjectRef]:
            for n in range(COUNT):
                other.keep.remote(self.make(n))
            return [raygo.put(self.make(n)) for n in range(COUNT)]

    with Cluster(initialize_head=True, connect=True, head_node_args={"num_cpus": 0}) as cluster:
        nodes = [cluster.add_node(resources={name: 1}) for name in "ab"]
        maker, reader = (Stage.options(resources={name: 1}).remote() for name in "ab")
        results = [maker.make.remote(n) for n in range(COUNT)]
        puts = raygo.get(maker.feed.remote(reader), timeout=DEADLINE)
        for place in get_object_locations([results[-1], puts[-1]]).values():
            assert {nodes[0].node_id, cluster.head_node.node_id} <= set(place["node_ids"])
        cluster.remove_node(nodes[0])

        assert [array[-1] for array in raygo.get(results + puts, timeout=DEADLINE)] == 2 * list(range(COUNT))
        eventually(lambda: raygo.get(reader.count.remote()) == COUNT)  # Calls of different callers are not ordered.
        assert raygo.get(reader.keep.remote(puts[0])) == [*range(COUNT), 0]
        for n in range(3):  # from the second on, `get` asks before the value is ready
            ref = reader.make.remote(n)
            assert raygo.get(ref)[0] == raygo.get(ref)[0] == n


def test_arrays_of_one_shape_keep_their_own_data_and_type() -> None:
    square = np.arange(16).reshape(4, 4)
    arrays = [square, square + 1, square.T, square.astype(">i8"), square.astype("f8"), square[:0], np.array(3)]
    for array in 2 * arrays:
        form, parts, size, _ = _values.encode(array)
        data = b"".join(parts)
        assert len(data) == size
        np.testing.assert_array_equal(_values.decode(form, data), array, strict=True)


@pytest.mark.not_detached("its driver keeps a copy of each put until the log has it, up to 64 MiB")
def test_many_medium_puts_are_kept_once_and_in_the_store(session: None) -> None:
    tracemalloc.start()
    try:
        refs = [raygo.put(np.full(10_000, n)) for n in range(400)]
        kept, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert kept < 400 * 80_000 / 4
    assert [array[-1] for array in raygo.get(refs)] == list(range(400))
    assert get_object_locations(refs[-1:])[refs[-1]]["node_ids"]
