"""dask's graphs take refs, and what they persist stays in the cluster."""

import gc
import operator
import os
import signal
import threading

import dask
import dask.array
import dask.bag
import dask.dataframe
import numpy as np
import pandas as pd
import pytest
from waiting import eventually

import raygo
from raygo._objects import _session
from raygo.util.dask import disable_dask_on_ray, enable_dask_on_ray, ray_dask_get


@pytest.fixture(autouse=True)
def _on_raygo(in_caller):
    in_caller(enable_dask_on_ray)
    yield
    in_caller(disable_dask_on_ray)


def test_a_ref_in_a_graph_arrives_as_its_value():
    one, table = raygo.put(1), np.arange(5000)
    assert ray_dask_get({"a": one, "b": (operator.add, "a", one), "c": [one]}, ["a", "b", "c"]) == (1, 2, [1])
    assert dask.delayed(dict)(a=one, b=[{"c": one}]).compute() == {"a": 1, "b": [{"c": 1}]}
    assert dask.delayed(lambda t, n: t.sum() + n)(table, one).compute() == table.sum() + 1


@pytest.mark.long_after_first
@pytest.mark.parametrize(
    "make",
    [
        lambda: dask.array.arange(10, chunks=5) + 1,
        lambda: dask.dataframe.from_pandas(pd.Series(range(10)), npartitions=2) + 1,
        lambda: dask.bag.range(10, npartitions=2).map(lambda n: n + 1),
        lambda: dask.delayed(np.arange)(11),
    ],
    ids=["array", "frame", "bag", "delayed"],
)
def test_persisted_values_are_refs_that_go_with_their_collection(make):
    kept = make().persist()
    ids = {each.binary() for each in dict(kept.__dask_graph__()).values() if isinstance(each, raygo.ObjectRef)}
    assert ids
    assert kept.sum().compute() == 55
    assert kept.persist().sum().compute() == 55
    assert kept.sum().compute(scheduler="sync") == 55
    del kept
    gc.collect()
    _session.current().tidy()
    assert not ids & _session.current().entries.keys()


def test_persist_raises_the_error_of_a_node():
    with pytest.raises(ValueError, match="invalid literal"):
        dask.delayed(int)("x").persist()


@pytest.mark.parametrize("keys", [["q"], ["q", "r"], ["r", "pair"]])
def test_items_are_taken_by_the_task_that_makes_the_whole(keys):
    graph = {"pair": (divmod, 7, 2), "q": (operator.getitem, "pair", 0), "r": (operator.getitem, "pair", 1)}
    refs = list(ray_dask_get(graph, keys, ray_persist=True))
    assert raygo.get(refs) == [{"pair": (3, 1), "q": 3, "r": 1}[key] for key in keys]
    assert len({ref.task_id() for ref in refs}) == 1


def test_graphs_with_many_selections_give_dasks_own_results():
    x = dask.array.random.default_rng(1).random((64, 4), chunks=(16, 4))
    smooth = x.map_overlap(lambda block: np.roll(block, 1, 0), depth={0: 2}, boundary="none")
    for each in (dask.array.linalg.svd(x)[0], smooth, x.rechunk((64, 1)), x[3:40][::2]):
        np.testing.assert_allclose(each.compute(), each.compute(scheduler="sync"))


@pytest.mark.parametrize("persist", [False, True])
def test_after_an_error_no_more_nodes_start(tmp_path, persist):
    def fail():
        eventually((tmp_path / "began").exists)
        raise KeyError

    def first():
        (tmp_path / "began").touch()
        eventually((tmp_path / "go").exists)
        (tmp_path / "ended").touch()

    def later(*_):
        (tmp_path / "later").touch()

    graph = {"fail": (fail,), "first": (first,), "later": (later, "first"), "last": (later, "later", "fail")}
    with pytest.raises(KeyError):
        ray_dask_get(graph, "last", ray_persist=persist)
    raygo.get(raygo.remote(abs).remote(0))  # the peer has read what was sent before
    (tmp_path / "go").touch()
    raygo.get(raygo.remote(num_cpus=4)(abs).remote(0))
    eventually(lambda: raygo.available_resources().get("CPU") == 4)
    assert sorted(path.name for path in tmp_path.iterdir()) == ["began", "ended", "go"]


@pytest.mark.needs_driver("only a driver takes Ctrl-C")
def test_after_an_interrupt_no_more_nodes_start(tmp_path):
    def first():
        (tmp_path / "began").touch()
        eventually((tmp_path / "go").exists)

    def interrupt():
        eventually((tmp_path / "began").exists)
        os.kill(os.getpid(), signal.SIGINT)

    graph = {"first": (first,), "later": (lambda _: (tmp_path / "later").touch(), "first")}
    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's background job ignores it
    try:
        with pytest.raises(KeyboardInterrupt):
            threading.Thread(target=interrupt).start()
            ray_dask_get(graph, "later")
    finally:
        signal.signal(signal.SIGINT, before)
    raygo.get(raygo.remote(abs).remote(0))  # the peer has read what was sent before
    (tmp_path / "go").touch()
    raygo.get(raygo.remote(num_cpus=4)(abs).remote(0))
    eventually(lambda: raygo.available_resources().get("CPU") == 4)
    assert not (tmp_path / "later").exists()
