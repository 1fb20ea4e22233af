"""A function's limit of concurrent calls."""

import itertools
import time

import pytest

import raygo
from raygo.cluster_utils import Cluster


def test_the_limit_holds_across_peers_names_and_callers(no_session):
    @raygo.remote(max_concurrent_calls=2)
    def query():
        began = time.time()
        time.sleep(0.1)
        return [(began, 1), (time.time(), -1)]

    @raygo.remote(scheduling_strategy="SPREAD")
    def parent(i):
        return raygo.get(query.options(name=f"query {i}").remote())

    with Cluster() as cluster:
        for _ in range(2):
            cluster.add_node(num_cpus=3)
        cluster.connect()
        spans = raygo.get([*map(parent.remote, range(4)), *(query.remote() for _ in range(12))], timeout=120)
    assert max(itertools.accumulate(change for _, change in sorted(itertools.chain(*spans)))) <= 2


def test_a_negative_limit_is_refused():
    with pytest.raises(ValueError, match="max_concurrent_calls"):
        raygo.remote(max_concurrent_calls=-1)(lambda: None)
