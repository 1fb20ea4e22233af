"""raygo.util: helpers, state, and the backends for joblib and dask."""

import io
import itertools
import os
import threading
import time

import pytest
from waiting import eventually

import raygo
from raygo.util import state

pytestmark = pytest.mark.usefixtures("session")


def test_as_completed_does_not_wait_for_the_first_ref():
    slow = raygo.remote(lambda: time.sleep(600)).remote()
    assert next(raygo.util.as_completed([slow, raygo.put(7)], chunk_size=1)) == 7
    raygo.cancel(slow, force=True)


def test_map_unordered_reads_no_further_ahead_than_asked():
    items = itertools.count()
    results = raygo.util.map_unordered(raygo.remote(lambda x: x), items, backpressure_size=3, chunk_size=1)
    assert next(results) in range(3)
    assert next(items) == 4


def test_progress_keeps_the_order_and_counts_each_task_once():
    a, b, screen = raygo.put("a"), raygo.put("b"), io.StringIO()
    assert raygo.util.progress([b, a, b], file=screen) == ["b", "a", "b"]
    assert "2/2" in screen.getvalue()


def test_inspect_serializability_names_the_way_to_the_culprit(capsys):
    settings = {"fine": 1, "guard": threading.Lock()}
    settings["cycle"] = settings
    ok, (failure,) = raygo.util.inspect_serializability(lambda: settings, "f")
    assert (ok, failure.obj) == (False, settings["guard"])
    assert "f -> settings -> ['guard']" in capsys.readouterr().out
    assert raygo.util.inspect_serializability([1]) == (True, set())


def test_state_tells_of_a_failed_task():
    @raygo.remote(name="doomed")
    def doomed():
        print("first\nlast")
        raise KeyError("no such key")

    ref = doomed.remote()
    (task,) = eventually(lambda: state.list_tasks(filters=[("name", "=", "doomed"), ("state", "=", "failed")]))
    assert task["error_type"] == "TASK_EXECUTION_EXCEPTION"
    assert "no such key" in task.error_message
    assert (task.retried, task.rerun, task.cause_task_id) == (False, False, None)
    assert 0 < task.start_time_ms <= task.end_time_ms
    assert state.get_task(ref).task_id == task.task_id
    assert state.get_node(task.node_id).state == "ALIVE"
    assert state.get_job(raygo.get_runtime_context().get_job_id()).status == "RUNNING"
    assert state.summarize_tasks()["cluster"]["summary"]["doomed"]["state_counts"] == {"FAILED": 1}
    eventually(lambda: "last\n" in state.get_log(task_id=task.task_id))
    (driver,) = state.list_tasks(
        exclude_driver=False, filters=[("type", "=", "DRIVER_TASK"), ("job_id", "=", task.job_id)]
    )
    assert driver.state == "RUNNING"
    with pytest.raises(ValueError, match="one of task_id"):
        state.list_tasks(filters=[("colour", "=", "red")])


def test_state_tells_of_objects_and_workers():
    ref = raygo.put(bytes(1 << 20))
    (row,) = eventually(lambda: state.list_objects(filters=[("object_id", "=", ref.hex())]))
    assert row.object_size >= 1 << 20
    assert state.summarize_objects()["cluster"]["total_size_mb"] >= 1
    assert raygo.get(raygo.remote(lambda: os.getpid() in [w.pid for w in state.list_workers()]).remote())


def test_joblib_shares_large_arrays_and_copies_small_ones():
    import joblib
    import numpy as np

    from raygo.util.joblib import register_ray

    register_ray()
    large, small = np.ones(1 << 18), np.ones(4)
    look = joblib.delayed(lambda a, b: (a[0], a.flags.writeable, b.flags.writeable))
    with joblib.Parallel(2, backend="raygo") as parallel:
        assert parallel(look(large, small) for _ in range(20)) == [(1, False, True)] * 20
        with pytest.raises(ValueError, match="invalid literal"):
            parallel(joblib.delayed(int)(text) for text in "1x3")
        large[0] = 2
        assert parallel([look(large, small)]) == [(2, False, True)]


def test_dask_computes_graphs_and_collections():
    import dask
    import dask.array

    from raygo.util.dask import enable_dask_on_ray, ray_dask_get

    assert ray_dask_get({"a": 1, "b": "a", "c": (sum, ["a", "b"])}, ["c", ["a"]]) == (2, (1,))
    with enable_dask_on_ray():
        assert dask.delayed(os.getpid)().compute() != os.getpid()
        ones = dask.array.ones((40, 40), chunks=20)
        assert (ones + ones.T).sum().compute() == 3200
        with pytest.raises(ValueError, match="invalid literal"):
            (dask.delayed(int)("x") + 1).compute()
