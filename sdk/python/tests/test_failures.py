import ctypes
import dataclasses
import io
import linecache
import os
import pickle
import resource
import signal
import sys
import threading
import time

import pytest
from waiting import DEADLINE, attempt, eventually

import raygo
from raygo import exceptions
from raygo.util import state
from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy

pytestmark = pytest.mark.usefixtures("session")


@raygo.remote
def fail(make):
    raise make()


def error_of(ref):
    return ref.future().exception(DEADLINE)


def test_an_error_is_its_cause_and_shows_the_remote_lines():
    @raygo.remote
    def outer():
        return raygo.get(fail.remote(lambda: FileNotFoundError(2, "gone", "a.txt")))

    error = pickle.loads(pickle.dumps(error_of(outer.remote())))
    assert isinstance(error, FileNotFoundError) and isinstance(error, exceptions.RayTaskError)
    assert (error.errno, error.filename, type(error.cause)) == (2, "a.txt", FileNotFoundError)
    assert "raise make()" in str(error) and "return raygo.get(fail" in str(error)
    assert "_task.py" not in str(error)


def test_lines_that_only_the_driver_has_are_shown(monkeypatch):
    source = "lambda: 1 / 0  # in a cell"
    monkeypatch.setitem(linecache.cache, "cell-1", (len(source), None, [source], "cell-1"))
    assert source in str(error_of(raygo.remote(eval(compile(source, "cell-1", "eval"))).remote()))


def test_awkward_exceptions():
    class Picky(Exception):
        def __init__(self, *, status):
            super().__init__(f"status {status}")
            self.status = status

    @dataclasses.dataclass(frozen=True)
    class Frozen(Exception):
        status: int

    for cls in (Picky, Frozen):
        error = error_of(fail.remote(lambda cls=cls: cls(status=404)))
        assert isinstance(error, cls) and error.status == 404
    assert isinstance(error_of(fail.remote(MemoryError)), MemoryError)
    assert len(str(error_of(fail.remote(lambda: ValueError("x" * (20 << 20)))))) < 100_000
    assert not isinstance(error_of(fail.remote(KeyboardInterrupt)), KeyboardInterrupt)
    assert isinstance(error_of(raygo.remote(lambda: threading.Lock()).remote()), TypeError)


@pytest.mark.parametrize(("retry", "last"), [(False, 0), (True, 2), ([LookupError], 2), ([OSError], 0)])
def test_which_exceptions_are_retried(retry, last):
    ref = fail.options(retry_exceptions=retry, max_retries=2).remote(lambda: KeyError(attempt()))
    assert error_of(ref).args == (last,)


@pytest.mark.parametrize("leave", [os._exit, sys.exit])
def test_a_crash_is_retried(leave):
    crash = raygo.remote(lambda: attempt() or leave(1))
    assert raygo.get(crash.remote()) == 1
    assert isinstance(error_of(crash.options(max_retries=0).remote()), exceptions.WorkerCrashedError)


def test_a_crash_is_charged_to_its_own_task():
    task = raygo.remote(max_retries=0)(lambda crash: os._exit(1) if crash else bytes(90_000))
    refs = [task.remote(i % 100 == 99) for i in range(800)]  # short, so they are sent ahead
    for i, ref in enumerate(refs):
        if i % 100 == 99:
            assert isinstance(error_of(ref), exceptions.WorkerCrashedError)
        else:
            raygo.get(ref)


@pytest.mark.needs_driver("it reads the driver's output")
def test_a_crash_in_native_code_shows_where_it_was_called(monkeypatch):
    @raygo.remote(max_retries=0)
    def culprit():
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        ctypes.string_at(0)

    monkeypatch.setattr(sys, "stderr", io.StringIO())
    assert "segmentation fault" in str(error_of(culprit.remote()))
    eventually(lambda: " in culprit" in sys.stderr.getvalue())


@pytest.mark.parametrize("force", [False, True])
def test_cancel_reaches_children_and_dependents(tmp_path, force):
    @raygo.remote(num_cpus=4)
    def child():
        (tmp_path / "started").touch()
        time.sleep(3600)

    parent = raygo.remote(lambda: raygo.get(child.remote())).remote()
    dependent = raygo.remote(abs).remote(parent)
    eventually((tmp_path / "started").exists)
    raygo.cancel(parent, force=force)
    assert isinstance(error_of(dependent), exceptions.TaskCancelledError)
    assert raygo.get(raygo.remote(abs).remote(-1), timeout=DEADLINE) == 1  # the child's CPUs are free


def test_a_cancel_never_hits_another_task():
    nap = raygo.remote(lambda i: time.sleep(0.001) or i)
    refs = [nap.remote(i) for i in range(400)]
    for i in range(0, 400, 2):
        assert raygo.get(refs[i]) == i
        raygo.cancel(refs[i + 1])
    assert {type(error_of(ref)) for ref in refs} <= {type(None), exceptions.TaskCancelledError}


def test_an_exception_that_except_cannot_catch_is_warned_of_once(caplog):
    class Final(Exception):
        def __init_subclass__(cls):
            raise TypeError

    for _ in range(2):
        assert isinstance(error_of(fail.remote(Final)).cause, Final)
    assert caplog.text.count("`except Final` will not catch it") == 1


@pytest.mark.parametrize("soft", [False, True])
@pytest.mark.needs_one_peer("in a cluster, the task waits for a peer to join")
def test_an_affinity_is_blamed_only_if_it_is_hard(soft):
    here = NodeAffinitySchedulingStrategy(raygo.get_runtime_context().get_node_id(), soft)
    ref = fail.options(num_cpus=5, scheduling_strategy=here).remote(None)
    for text in (str(error_of(ref)), eventually(lambda: state.get_task(ref)).error_message):
        assert "CPU" in text and ("its affinity" in text) != soft
    assert ("Use soft=True" in str(error_of(ref))) != soft


def test_a_worker_that_has_ended_says_why():
    def ended(id):
        (row,) = eventually(lambda: state.list_workers(filters=[("worker_id", "=", id), ("is_alive", "=", False)]))
        return row

    ref = raygo.remote(max_retries=0)(lambda: signal.raise_signal(signal.SIGTERM) or time.sleep(3600)).remote()
    assert "SIGTERM" in str(error_of(ref))
    row = ended(eventually(lambda: state.get_task(ref).worker_id))
    assert row.exit_type == "SYSTEM_ERROR" and "SIGTERM" in row.exit_detail
    once = raygo.remote(max_calls=1)(lambda: state.get_worker(raygo.get_runtime_context().get_worker_id()))
    row = raygo.get(once.remote())
    assert (row.is_alive, row.exit_type, row.end_time_ms) == (True, None, None)
    assert ended(row.worker_id).exit_type == "INTENDED_SYSTEM_EXIT"
