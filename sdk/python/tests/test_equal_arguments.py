"""Calls with an equal large argument share one object, whatever stands beside it."""

import time
from types import SimpleNamespace

import numpy as np
import pytest

import raygo
from raygo._objects import _pieces, _session
from raygo.util.state import list_objects

SIZE = 1 << 20
VALUES = {
    "array": lambda: np.arange(SIZE // 8),
    "bytes": lambda: bytes(SIZE),
    "list": lambda: [str(n).zfill(1024) for n in range(SIZE // 1024)],
    "object": lambda: SimpleNamespace(a=np.ones(SIZE // 16), b=np.zeros(SIZE // 16)),
}


@pytest.mark.parametrize("kind", VALUES)
@pytest.mark.needs_one_peer("in a cluster, sharing may begin at the second use, and outlasts the calls")
def test_waiting_calls_share_one_copy(session, kind):
    @raygo.remote(num_cpus=0)
    class Counter:
        def count(self, *args, **kwargs):
            return len(args) + len(kwargs)

    def large_objects():
        _session.current().tidy()
        _session.current().catch_up(None)
        return {each.object_id for each in list_objects(limit=10_000) if each.object_size >= SIZE}

    count, actor, make = raygo.remote(lambda *args, **kwargs: len(args)), Counter.remote(), VALUES[kind]
    before, never, calls = large_objects(), raygo.remote(lambda: time.sleep(3600)).remote(), []
    for n in range(3):
        calls += [
            count.remote(never, n, make()),
            count.remote(never, [str(i) for i in range(20 + n)], table=make()),
            count.remote(never, {"seed": n, "table": make()}),
            actor.count.remote(never, np.arange(n), make()),
        ]
    assert len(large_objects() - before) == 1
    raygo.cancel(never)
    raygo.wait(calls, num_returns=len(calls))
    assert not large_objects() - before


@pytest.mark.parametrize("size", [10, 2000, SIZE])
def test_arguments_keep_their_shared_objects_refs_and_changes(session, size):
    @raygo.remote
    def look(model, optimizer, one, *, text):
        return optimizer.model is model, int(model.weights.sum()), raygo.get(model.ref) + one, len(text)

    model = SimpleNamespace(weights=np.zeros(size), ref=raygo.put(2))
    calls = []
    for n in range(6):
        model.weights[size // 8] = n // 2
        calls.append(look.remote(model, SimpleNamespace(model=model), raygo.put(1), text="é" * size))
    del model
    assert raygo.get(calls) == [(True, n // 2, 3, size) for n in range(6)]


def test_arguments_are_cut_only_while_they_repeat():
    cutter = _pieces.Cutter()

    def count_cut(values):
        return sum(len(cutter.encode([value, 1], [value, 1])) > 1 for value in values)

    assert count_cut(np.full(5000, n) for n in range(1000)) < 150
    assert count_cut([np.arange(5000)] * 1000) > 950
    assert count_cut([np.arange(5)] * 100) == 0
    assert count_cut([np.arange(50_000)] * 10) == 9
