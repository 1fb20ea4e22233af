"""Plain actors: calls, handles, names, and how actors end."""

import atexit
import copy
import gc
import io
import os
import pickle
import re
import signal
import sys
import time

import pytest
import settings
from waiting import DEADLINE, eventually, is_gone, when_exists

import raygo
from raygo.dag import InputNode
from raygo.exceptions import (
    ActorAlreadyExistsError,
    ActorDiedError,
    ActorUnschedulableError,
    PendingCallsLimitExceeded,
    RayActorError,
    RuntimeEnvSetupError,
    TaskCancelledError,
    TaskTimeoutError,
)
from raygo.util import ActorPool, list_named_actors
from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy

pytestmark = pytest.mark.usefixtures("session")


@raygo.remote
class Log:
    LIMIT = 3

    def __init__(self, *first):
        self.items = list(first)

    def add(self, item):
        self.items.append(item)
        return len(self.items)

    def items(self):  # an attribute hides it
        return self.items

    def pid(self):
        return os.getpid()

    def await_file(self, path):
        path.with_suffix(".begun").touch()
        eventually(path.exists)
        self.items.append(raygo.get_runtime_context().is_canceled())

    def each(self, n):
        yield from range(n)
        self.items.append(n)

    @raygo.method(num_returns=2)
    def ends(self):
        return self.items[0], self.items[-1]

    @staticmethod
    def limit():
        return Log.LIMIT


def run(actor, function, *args):
    return raygo.get(actor.__ray_call__.remote(function, *args))


def test_a_callers_calls_run_in_order_even_if_an_argument_is_late(tmp_path):
    log = Log.remote(raygo.put("first"))
    log.add.remote(when_exists.remote(tmp_path / "go"))
    for n in range(500):
        log.add.remote(item=n)
    (tmp_path / "go").touch()
    assert raygo.get(log.items.remote()) == ["first", True, *range(500)]
    assert raygo.get(log.ends.remote()) == ["first", 499]
    assert raygo.get(log.limit.remote()) == Log.LIMIT == 3


def test_mistakes_are_told_at_the_call_and_exceptions_leave_the_actor_alive():
    log = Log.remote()
    with pytest.raises(TypeError, match=r"Log\.add\(\): missing"):
        log.add.remote()
    with pytest.raises(TypeError, match=r"add\.remote"):
        log.add(1)
    with pytest.raises(AttributeError, match="Log has no such method"):
        log.remove  # noqa: B018
    with pytest.raises(ValueError, match="max_retries"):
        Log.options(max_retries=1)
    with pytest.raises(ValueError, match="no concurrency group 'io'"):
        log.add.options(concurrency_group="io")
    with pytest.raises(IndexError, match="in ends"):
        raygo.get(log.ends.remote())
    assert raygo.get(log.add.remote(1)) == 1


def test_what_a_call_does_to_its_process_stays(tmp_path):
    numpy = pytest.importorskip("numpy")
    log = Log.remote(numpy.full(1 << 18, 1))
    run(log, lambda _: os.chdir(tmp_path))
    log.add.remote(numpy.full(1 << 18, 2))
    for _ in range(3):  # these would take the place of an argument that was let go
        raygo.put(numpy.zeros(1 << 18))
    assert run(log, lambda self: (os.getcwd(), [int(a.min()) for a in self.items])) == (str(tmp_path), [1, 2])


def test_a_generator_does_not_hold_up_the_calls_that_its_consumer_makes():
    log = Log.remote()
    assert [raygo.get(log.add.remote(ref)) for ref in log.each.remote(100)] == list(range(2, 102))


def test_an_actor_lives_as_long_as_a_handle_in_an_object_does(tmp_path):
    log = Log.remote()
    pid = raygo.get(log.pid.remote())
    run(log, lambda _: atexit.register((tmp_path / "ended").touch) and None)
    box = raygo.put({"log": log, "add": log.add})
    assert raygo.get(box)["log"] == log == copy.deepcopy(log) and len({log, raygo.get(box)["log"]}) == 1
    del log
    assert raygo.get(raygo.remote(lambda box: raygo.get(box["add"].remote(1))).remote(box)) == 1
    del box
    eventually(lambda: is_gone(pid))
    assert (tmp_path / "ended").exists()
    assert raygo.get(Log.remote(7).items.remote()) == [7]
    assert raygo.get(pickle.loads(pickle.dumps(Log.remote(8))).items.remote()) == [8]


def test_a_name_is_unique_and_keeps_nothing_alive():
    log = Log.options(name="diary").remote(1)
    with pytest.raises(ActorAlreadyExistsError, match="diary"):
        Log.options(name="diary").remote()
    found = Log.options(name="diary", get_if_exists=True).remote(2)
    assert found == log == raygo.get_actor("diary", raygo.get_runtime_context().namespace)
    assert raygo.get(raygo.remote(lambda: raygo.get(raygo.get_actor("diary").items.remote())).remote()) == [1]
    assert list_named_actors() == ["diary"]
    assert run(log, lambda _: raygo.get_runtime_context().get_actor_name()) == "diary"
    assert run(log, lambda _: raygo.get_runtime_context().current_actor) == log
    found = raygo.get_actor("diary")
    del log
    eventually(lambda: not list_named_actors())
    with pytest.raises(ValueError, match="diary"):
        raygo.get_actor("diary")
    with pytest.raises(ActorDiedError):
        raygo.get(found.items.remote())


def test_a_detached_actor_lives_until_it_is_killed():
    pid = raygo.get(Log.options(name="kept", lifetime="detached").remote().pid.remote())
    log = raygo.get_actor("kept")
    assert raygo.get(log.pid.remote()) == pid
    raygo.kill(log)
    with pytest.raises(ActorDiedError) as raised:
        raygo.get(log.pid.remote())
    assert raised.value.actor_id == log._actor_id.hex() and list_named_actors() == []
    eventually(lambda: is_gone(pid))


def test_a_failed_constructor_is_the_cause_of_death():
    @raygo.remote(max_restarts=3)
    class Broken:
        def __init__(self):
            raise KeyError("no model")

    with pytest.raises(ActorDiedError, match=r"(?s)in __init__.*no model") as raised:
        raygo.get(Broken.remote().__ray_ready__.remote())
    assert raised.value.actor_init_failed and isinstance(raised.value.cause, KeyError)
    assert str(pickle.loads(pickle.dumps(raised.value))) == str(raised.value)


def test_a_crash_restarts_the_actor_and_repeats_only_calls_with_retries():
    def crash_once(self):
        context = raygo.get_runtime_context()
        return self.items if context.was_current_actor_reconstructed else sys.exit(3)

    log = Log.options(max_restarts=1).remote("start")
    before = log.add.remote("lost")
    assert raygo.get(log.__ray_call__.options(max_task_retries=1).remote(crash_once)) == ["start"]
    assert raygo.get(before) == 2
    with pytest.raises(ActorDiedError, match="died: its worker process.*(SIGKILL|killed)"):
        run(log, lambda _: os.kill(os.getpid(), signal.SIGKILL))


def test_an_actor_that_exits_cleans_up_in_order(tmp_path):
    def note(word):
        with open(tmp_path / "notes", "a") as file:
            print(word, file=file)

    @raygo.remote(max_restarts=1)
    class Tidy:
        def __init__(self):
            atexit.register(note, "atexit")

        def __ray_shutdown__(self):
            note("shutdown")

        def __del__(self):
            note("del")

    actor = Tidy.remote()
    before, end, after = actor.__ray_ready__.remote(), actor.__ray_terminate__.remote(), actor.__ray_ready__.remote()
    for ref in (end, after):
        with pytest.raises(RayActorError, match="exit_actor"):
            raygo.get(ref)
    assert raygo.get(before) and (tmp_path / "notes").read_text().split() == ["shutdown", "atexit", "del"]


@pytest.mark.needs_driver("it would end the actor")
def test_only_an_actor_can_exit():
    with pytest.raises(TypeError, match="outside an actor"):
        raygo.actor.exit_actor()


def test_cancel_and_timeouts_drop_what_waits_and_only_tell_what_runs(tmp_path):
    log = Log.remote()
    running, queued = log.await_file.remote(tmp_path / "go"), log.add.remote("cancelled")
    eventually((tmp_path / "go.begun").exists)
    with pytest.raises(ValueError, match="force"):
        raygo.cancel(running, force=True)
    raygo.cancel(running)
    raygo.cancel(queued)
    with pytest.raises(TaskCancelledError):
        raygo.get(queued)
    with pytest.raises(TaskTimeoutError):
        raygo.get(log.add.options(timeout=0.05).remote("late"))
    sentinel = log.add.remote("sentinel")  # its Stop follows the others
    raygo.cancel(sentinel)
    raygo.wait([sentinel])
    (tmp_path / "go").touch()
    with pytest.raises(TaskCancelledError):
        raygo.get(running)
    assert raygo.get(log.items.remote()) == [True]


def test_max_pending_calls_refuses_until_a_call_has_ended(tmp_path):
    log = Log.options(max_pending_calls=2).remote()
    refs = [log.await_file.remote(tmp_path / "go"), log.add.remote(1)]
    with pytest.raises(PendingCallsLimitExceeded):
        log.add.remote(2)
    (tmp_path / "go").touch()
    raygo.get(refs)
    assert raygo.get(log.add.remote(3)) == 3


def test_resources_are_held_for_life_and_not_lent():
    def look(_):
        raygo.get(raygo.remote(num_cpus=0)(time.sleep).remote(0))
        return raygo.get_runtime_context().get_assigned_resources(), os.environ["COLOUR"]

    log = Log.options(num_cpus=3, runtime_env={"env_vars": {"COLOUR": "red"}}).remote()
    assert run(log, look) == ({"CPU": 3}, "red")
    eventually(lambda: raygo.available_resources().get("CPU") == 1)
    del log
    eventually(lambda: raygo.available_resources().get("CPU") == 4)


def test_a_pool_gives_each_value_to_an_idle_actor():
    pool = ActorPool([Log.remote(), Log.remote()])
    assert list(pool.map(lambda log, n: log.__ray_call__.remote(lambda _: n * n), range(5))) == [0, 1, 4, 9, 16]
    assert len(set(pool.map_unordered(lambda log, _: log.pid.remote(), range(5)))) == 2
    idle = pool.pop_idle()
    pool.push(idle)
    with pytest.raises(ValueError, match="already"):
        pool.push(idle)


def test_a_graph_calls_methods_in_the_order_of_their_binding():
    with InputNode() as item:
        log = Log.bind("first")
        log.add.bind(item)
        graph = log.items.bind()
    assert raygo.get(graph.execute("second")) == ["first", "second"]
    with pytest.raises(AttributeError, match="'Log' has no attribute 'remote'"):
        log.remote()


def test_a_generator_runs_to_its_end_without_its_consumer():
    log = Log.remote()
    assert raygo.get(next(log.each.remote(1000))) == 0
    log.each.remote(3)
    assert raygo.get(log.items.remote()) == [1000, 3]
    eventually(lambda: not raygo._objects._session.current().streams)


@pytest.mark.needs_one_peer("in a cluster, the actor waits for a peer to join")
def test_an_actor_that_no_peer_can_run_says_so():
    with pytest.raises(ActorUnschedulableError, match="TPU") as raised:
        raygo.get(Log.options(resources={"TPU": 1}).remote().pid.remote())
    assert pickle.loads(pickle.dumps(raised.value)).actor_id == raised.value.actor_id is not None


def test_an_actor_that_is_bound_to_a_missing_or_full_peer_says_so():
    """The class of the error goes by the peer's words, so each of them has a case, here or above."""
    here = raygo.get(raygo.remote(lambda: raygo.get_runtime_context().get_node_id()).remote())
    missing = NodeAffinitySchedulingStrategy(raygo.NodeID.from_random().hex(), False)
    with pytest.raises(ActorUnschedulableError, match="its affinity is to peer"):
        raygo.get(Log.options(scheduling_strategy=missing).remote().pid.remote(), timeout=DEADLINE)
    holder = Log.options(num_cpus=1).remote()
    raygo.get(holder.pid.remote())
    full = NodeAffinitySchedulingStrategy(here, False, _fail_on_unavailable=True)
    with pytest.raises(ActorUnschedulableError, match="not scheduled within"):
        raygo.get(Log.options(num_cpus=4, scheduling_strategy=full).remote().pid.remote(), timeout=DEADLINE)


def test_an_actor_whose_worker_cannot_start_says_so():
    with pytest.raises(RuntimeEnvSetupError, match="nonexistent") as raised:
        raygo.get(Log.options(runtime_env={"py_executable": "/nonexistent"}).remote().pid.remote())
    assert isinstance(raised.value, ActorDiedError)


@pytest.mark.needs_driver("it reads the driver's output")
def test_the_driver_sees_who_prints_and_who_dies_though_it_reads_no_result(monkeypatch):
    @raygo.remote
    class Parrot:
        def __init__(self, words):
            print("hatching", file=sys.stderr)
            self.name = words["name"]

        def __repr__(self):
            return self.name

        def die(self):
            print("last words", file=sys.stderr)
            os._exit(7)

    monkeypatch.setenv("RAY_DEDUP_LOGS", "0")
    monkeypatch.setattr("sys.stderr", screen := io.StringIO())
    parrots = Parrot.remote({"name": "Polly"}), Parrot.remote({})
    parrots[0].die.remote()
    for line in (
        r"\(Parrot pid=\d+\) hatching",
        r"\(Polly pid=\d+\) last words",
        r"actor Parrot .* has died: exit code 7",
        r"\(Parrot pid=\d+\) KeyError: 'name'",
    ):
        eventually(lambda line=line: re.search(line, screen.getvalue()))
    said = screen.getvalue()
    assert said.count("has died") == 1 and "Unhandled" not in said and not re.search("Polly.*hatching", said)


def test_a_handle_in_garbage_does_not_keep_the_resources_that_its_program_waits_for():
    whole = Log.options(num_cpus=raygo.cluster_resources()["CPU"])
    gc.disable()
    try:
        cycle = [whole.remote()]
        cycle.append(cycle)
        first = raygo.get(cycle[0].pid.remote())
        del cycle
        raygo._objects._session.current().stalls.next_collection = 0  # Earlier waits may have used up its time.
        assert raygo.get(whole.remote().pid.remote(), timeout=DEADLINE) != first
    finally:
        gc.enable()


def test_the_error_of_a_method_says_which_actor_raised_it():
    @raygo.remote
    class Shard:
        def __repr__(self):
            return "Shard 7"

        def read(self):
            raise KeyError("row")

    shard = Shard.remote()
    with pytest.raises(KeyError, match=f"actor_id={shard._actor_id.hex()}, repr=Shard 7") as raised:
        raygo.get(shard.read.remote())
    assert str(pickle.loads(pickle.dumps(raised.value))) == str(raised.value)


@pytest.mark.needs_driver("it reads the driver's output")
def test_a_driver_that_waits_long_is_told_once_of_an_actor_without_room(monkeypatch):
    monkeypatch.setattr("raygo._objects._stalls._WARN_AFTER", 0.02)
    monkeypatch.setattr("sys.stderr", screen := io.StringIO())
    whole = Log.options(num_cpus=raygo.cluster_resources()["CPU"])
    first = whole.remote()
    raygo.get(first.pid.remote())
    raygo._objects._session.current().stalls._warned.clear()
    second = whole.remote()
    waiting = second.pid.remote()
    warning = f"actor Log ({second._actor_id.hex()}) has not started: "
    eventually(lambda: not raygo.wait([waiting], timeout=0.2)[0] and warning in screen.getvalue())
    del first
    raygo.get(waiting)
    assert screen.getvalue().count(warning) == 1
    assert warning + ("all peers are busy" if settings.CURRENT else "not enough CPU") in screen.getvalue()
