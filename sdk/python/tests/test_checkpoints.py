"""Actors with checkpoints: their state outlives their process and their peer."""

import asyncio
import os
import signal
import threading
import time

import numpy as np
import pytest
from peers import Cluster, Peer, until
from settings import CPUS
from waiting import DEADLINE, eventually

import raygo
from raygo._calls import _actors
from raygo._objects import _session
from raygo.exceptions import ActorUnavailableError, ObjectLostError
from raygo.util import get_placement_group, placement_group, remove_placement_group
from raygo.util.scheduling_strategies import PlacementGroupSchedulingStrategy
from raygo.util.state import get_actor


class Counting:
    def __init__(self, size=1):
        self.counts = np.zeros(size)
        self.kept = {}

    def add(self, seconds=0):
        time.sleep(seconds)
        self.counts += 1
        return int(self.counts[-1])

    def add_and_crash(self, once=None):
        count = self.add()
        if once and once.exists():
            return count
        if once:
            once.touch()
        os._exit(1)

    def add_and_raise(self):
        raise KeyError(self.add())

    def keep(self, make):
        self.kept["it"] = make()

    @raygo.method(read_only=True)
    def use(self, how):
        return how(self.kept["it"])

    @raygo.method(read_only=True)
    def place(self):
        context = raygo.get_runtime_context()
        return context.get_node_id(), context.was_current_actor_restored


class AsyncCounting(Counting):
    async def add(self, seconds=0):
        await asyncio.sleep(seconds)
        return super().add()


Counter = raygo.remote(checkpoint=True)(Counting)
AsyncCounter = raygo.remote(checkpoint=True)(AsyncCounting)
LARGE = 100_000


def get(refs):
    return raygo.get(refs, timeout=DEADLINE)


def restart(actor):
    raygo.kill(actor, no_restart=False)
    assert get(actor.place.remote())[1]


@pytest.mark.parametrize("size", [1, LARGE])
def test_an_interrupted_call_changes_the_state_once(session, tmp_path, size):
    counter = Counter.remote(size)
    refs = [counter.add_and_crash.remote(tmp_path / "crashed") if i == 7 else counter.add.remote() for i in range(20)]
    assert get(refs) == list(range(1, 21))
    row = get_actor(counter._actor_id.hex())
    assert row.num_restarts == 1
    assert 8 * size < row.checkpoint_bytes < 8 * size + 1000


@pytest.mark.long
def test_a_call_that_always_crashes_fails_and_the_others_go_on(session):
    counter = Counter.remote()
    raising, crashing, last = counter.add_and_raise.remote(), counter.add_and_crash.remote(), counter.add.remote()
    with pytest.raises(KeyError):
        get(raising)
    with pytest.raises(ActorUnavailableError, match="without this call"):
        get(crashing)
    assert get(last) == 2


def test_refs_and_handles_in_the_state_stay_valid(session):
    counter = Counter.remote()
    get(counter.keep.remote(lambda: (raygo.put(np.ones(LARGE)), Counter.options(checkpoint=False).remote())))
    restart(counter)
    use = counter.use.remote(lambda kept: (raygo.get(kept[0]).sum(), raygo.get(kept[1].add.remote())))
    assert get(use) == (LARGE, 1)


def test_a_state_that_cannot_be_saved_names_its_field_and_the_last_one_stays(session):
    counter = Counter.remote()
    first, bad, second = counter.add.remote(), counter.keep.remote(lambda: [1, threading.Lock()]), counter.add.remote()
    with pytest.raises(TypeError, match=r"self\.kept\['it'\]\[1\]"):
        get(bad)
    assert get([first, second]) == [1, 2]


def test_a_checkpoint_that_cannot_be_restored_stays(session, tmp_path):
    needed = tmp_path / "needed"

    class Reader:
        def __reduce__(self):
            return needed.read_text, ()

    counter = Counter.remote()
    get([counter.add.remote(), counter.keep.remote(Reader)])
    with pytest.raises(RuntimeError, match=r"cannot be restored.*FileNotFoundError"):
        restart(counter)
    needed.touch()
    eventually(lambda: get_actor(counter._actor_id.hex()).state == "ALIVE")
    assert get(counter.add.remote()) == 2


@pytest.mark.long
@pytest.mark.parametrize(("cls", "at_once"), [(Counter, 1), (Counter, 3), (AsyncCounter, 3)])
def test_a_busy_actor_is_saved_at_its_interval(session, cls, at_once):
    counter = cls.options(checkpoint=0.05, max_concurrency=at_once).remote()
    get(counter.keep.remote(lambda: bytes(5000)))
    busy = [counter.add.remote(0.02) for _ in range(30)]
    eventually(lambda: get_actor(counter._actor_id.hex()).checkpoint_bytes > 5000)
    restart(counter)
    get(busy)
    assert get(counter.use.remote(len)) == 5000


class Waiting(Counting):
    def wait_for(self, count):
        while self.counts[-1] < count:
            time.sleep(0.01)


class AsyncWaiting(AsyncCounting):
    async def wait_for(self, count):
        while self.counts[-1] < count:
            await asyncio.sleep(0.01)


@pytest.mark.parametrize("cls", [Waiting, AsyncWaiting])
def test_a_checkpoint_does_not_hold_back_the_call_that_a_running_one_waits_for(session, cls):
    counter = raygo.remote(checkpoint=0.1, max_concurrency=4)(cls).remote()
    waiting = counter.wait_for.remote(2)
    get(counter.add.remote())
    time.sleep(0.5)  # by then a checkpoint waits, and the next is due
    get([counter.add.remote(), waiting])


@pytest.mark.long
@pytest.mark.parametrize("cls", [Waiting, AsyncWaiting])
def test_calls_fail_while_a_long_one_keeps_the_actor_from_being_saved(session, cls):
    counter = raygo.remote(checkpoint=0.1, max_concurrency=4)(cls).remote()
    waiting = counter.wait_for.remote(1)
    eventually(lambda: "no checkpoint of" in str(counter.keep.remote(int).future().exception()))
    get(counter.place.remote())
    with pytest.raises(TypeError, match="the call has run"):
        get(counter.add.remote())
    get(waiting)
    assert get(counter.add.remote()) == 2


@pytest.mark.parametrize(("cls", "at_once"), [(Counter, 1), (Counter, 3), (AsyncCounter, 3)])
def test_with_an_interval_calls_fail_until_the_state_can_be_saved(session, cls, at_once):
    counter = cls.options(checkpoint=3600, max_concurrency=at_once).remote()
    for call in (lambda: counter.keep.remote(lambda: threading.Lock()), counter.add.remote):
        with pytest.raises(TypeError, match=r"the call has run.*self\.kept\['it'\]"):
            get(call())
    get(counter.keep.remote(lambda: bytes(5000)))
    eventually(lambda: get_actor(counter._actor_id.hex()).checkpoint_bytes > 5000)
    assert get(counter.add.remote()) == 2


def test_what_a_thread_of_the_actor_changes_is_saved(session):
    class Growing(Counting):
        def __setstate__(self, state):
            vars(self).update(state)

        def start(self):
            threading.Timer(0.5, lambda: (self.keep(lambda: bytes(5000)), time.sleep(DEADLINE))).start()

    counter = raygo.remote(checkpoint=0.1)(Growing).remote()
    get(counter.start.remote())
    eventually(lambda: get_actor(counter._actor_id.hex()).checkpoint_bytes > 5000)
    raygo.kill(counter)


def test_an_instance_of_a_subclass_is_restored_as_one(session):
    class Base(Counting):
        def __new__(cls, *sizes):
            return object.__new__(type("Sub", (cls,), {"add": lambda self: "sub"}) if sizes else cls)

    counter = raygo.remote(checkpoint=True)(Base).remote(1)
    assert get(counter.add.remote()) == "sub"
    restart(counter)
    assert get(counter.add.remote()) == "sub"


@pytest.mark.long
def test_calls_fail_if_every_restore_crashes(session):
    class Fragile(Counting):
        def __setstate__(self, state):
            os._exit(1)

    counter = raygo.remote(checkpoint=True)(Fragile).remote()
    get(counter.add.remote())
    with pytest.raises(ActorUnavailableError, match="whenever it loads the checkpoint"):
        restart(counter)
    raygo.kill(counter)


@pytest.mark.long
def test_a_call_that_crashes_an_async_actor_fails_none_that_wait_behind_it(session):
    counter = AsyncCounter.options(max_concurrency=1).remote()
    crashing, *others = counter.keep.remote(lambda: os._exit(1)), counter.add.remote(), counter.add.remote()
    with pytest.raises(ActorUnavailableError):
        get(crashing)
    assert sorted(get(others)) == [1, 2]


def test_calls_before_exit_actor_are_answered(no_session):
    with Cluster() as cluster:
        raygo.init(cluster.add(cpus=0).env["RAYGO_ADDRESS"])
        cluster.add()
        counter = Counter.options(num_cpus=1).remote(20 * LARGE)
        refs = [counter.add.remote() for _ in range(3)]
        counter.keep.remote(raygo.actor.exit_actor)
        assert get(refs) == [1, 2, 3]


def test_a_generator_does_not_run_again_for_a_lost_item(no_session):
    class Painter(Counting):
        def paint(self):
            for _ in range(6):
                yield np.full(LARGE, self.add(0.3))

    with Cluster() as cluster:
        raygo.init(cluster.add(cpus=0).env["RAYGO_ADDRESS"])
        doomed = cluster.add()
        painter = raygo.remote(checkpoint=True, num_cpus=1, max_task_retries=-1)(Painter).remote()
        get(painter.place.remote())
        cluster.add()
        items = painter.paint.remote()
        first = next(items)
        doomed.kill()
        next(items), next(items)
        with pytest.raises(ObjectLostError):
            get(first)
        list(items)
        assert get(painter.add.remote()) == 7


def test_what_cannot_be_promised_is_refused(session):
    for cls in (AsyncCounter, Counter.options(max_concurrency=2)):
        with pytest.raises(ValueError, match="one call at a time"):
            cls.remote()
    for value in (0, -1, float("nan"), "often"):
        with pytest.raises((ValueError, TypeError), match="checkpoint must be"):
            Counter.options(checkpoint=value)
    counter = AsyncCounter.options(max_concurrency=1).remote()
    get(counter.add.remote())
    restart(counter)
    assert get(counter.add.remote()) == 2


def test_a_peer_that_drains_hands_its_actors_over(no_session):
    with Cluster() as cluster:
        raygo.init(cluster.add(cpus=0).env["RAYGO_ADDRESS"])
        leaving = cluster.add(cpus=2)
        in_group = PlacementGroupSchedulingStrategy(placement_group([{"CPU": 1}]))
        counters = [
            Counter.options(name="named", lifetime="detached").remote(LARGE),
            Counter.options(checkpoint=3600, max_restarts=0).remote(LARGE),
            Counter.options(checkpoint=3600, max_restarts=0, scheduling_strategy=in_group).remote(),
            AsyncCounter.options(checkpoint=3600, max_concurrency=2).remote(),
        ]
        assert get([counter.add.remote() for counter in counters]) == [1] * 4
        refs = [[counter.add.remote(0.05) for _ in range(20)] for counter in counters]
        leaving.stop()
        cluster.add(cpus=2)
        assert [sorted(get(each)) for each in refs] == [list(range(2, 22))] * 4
        assert get([counter.add.remote() for counter in counters]) == [22] * 4


@pytest.mark.long_after_first
@pytest.mark.parametrize("as_ref", [False, True])
def test_the_large_results_of_answered_calls_outlive_the_machine(no_session, as_ref):
    @raygo.remote(checkpoint=True, num_cpus=1)
    class Painter:
        count = 0

        def paint(self):
            self.count += 1
            return self.show()

        @raygo.method(read_only=True)
        def show(self):
            picture = np.full(LARGE, self.count)
            return raygo.put(picture) if as_ref else picture

    with Cluster() as cluster:
        raygo.init(cluster.add(cpus=0).env["RAYGO_ADDRESS"])
        doomed = cluster.add()
        painter = Painter.remote()
        get(painter.show.remote())
        cluster.add()
        refs = [method.remote() for _ in range(20) for method in (painter.show, painter.paint)]
        raygo.wait(refs, num_returns=20, fetch_local=False, timeout=DEADLINE)
        doomed.kill()
        pictures = get(get(refs)) if as_ref else get(refs)
        assert [picture[-1] for picture in pictures] == [(i + 1) // 2 for i in range(40)]


@pytest.mark.long_after_first
@pytest.mark.parametrize("peers", [1, 3])
def test_a_detached_actor_outlives_all_peers(no_session, peers):
    def find(peer):
        raygo.init(peer.env["RAYGO_ADDRESS"], namespace="shop")
        options = {"lifetime": "detached", "get_if_exists": True}
        return [Counter.options(name=f"of {size}", **options).remote(size) for size in (1, LARGE)]

    with Cluster() as cluster:
        first = [cluster.add() for _ in range(peers)]
        counters = find(first[0])
        assert get([counter.add.remote() for counter in counters for _ in range(3)]) == [1, 2, 3] * 2
        for peer in first:
            peer.process.kill()
        for peer in first:
            peer.kill()
        raygo.shutdown()
        again = [Peer(peer.home, ["--num-cpus=1", "--isolation=namespaces"]) for peer in first]
        for peer in again:
            cluster.callback(peer.kill)
            peer.process.stdout.readline()
        assert get([counter.add.remote() for counter in find(again[-1])]) == [4, 4]


def test_shutdown_does_not_fail_if_the_peer_of_a_detached_actor_dies_meanwhile(no_session):
    with Cluster() as cluster:
        peer = cluster.add()
        raygo.init(peer.env["RAYGO_ADDRESS"], namespace="shop")
        assert get(Counter.options(name="counter", lifetime="detached").remote().add.remote()) == 1
        peer.process.send_signal(signal.SIGSTOP)
        os.waitpid(peer.process.pid, os.WUNTRACED)
        threading.Timer(1, peer.process.kill).start()
        raygo.shutdown()
        assert not raygo.is_initialized()


@pytest.mark.long
@pytest.mark.parametrize("victim", ["the caller's owner", "the actor's owner"])
def test_calls_from_a_laptop_count_once_at_an_actor_of_another_job(no_session, victim):
    calls = 1500  # more than a proxy has under way
    with Cluster() as cluster:
        servers = {peer.ready["id"]: peer for peer in [cluster.add() for _ in range(3)]}
        first, *_, last = servers.values()
        raygo.init(first.env["RAYGO_ADDRESS"], namespace="shop")
        counter = Counter.options(name="counter", lifetime="detached").remote()
        assert get(counter.add.remote()) == 1
        raygo.shutdown()

        laptop = Peer(cluster.dir / "laptop", [f"--bridge={last.ready['addrs'][0]}"])
        cluster.callback(laptop.kill)
        laptop.process.stdout.readline()
        raygo.init(laptop.env["RAYGO_ADDRESS"], namespace="shop")
        job = raygo.get_runtime_context().get_job_id()

        def callers_owner():
            return next((servers.get(row["peer_id"]) for row in last.rows("jobs") if row["job_id"] == job), None)

        doomed = until(callers_owner) if victim == "the caller's owner" else first
        counter = raygo.get_actor("counter")
        refs = [counter.add.remote(0.002) for _ in range(calls)]
        get(refs[100])
        doomed.kill()
        assert get(refs) == list(range(2, calls + 2))
        assert get(counter.add.remote()) == calls + 2


class Managing(Counting):
    def __init__(self, crashed):
        super().__init__(LARGE)
        self.hire("first", crashed)

    def hire(self, name, crashed=None):
        group = placement_group([{"CPU": raygo.cluster_resources()["CPU"] / 2}], name=name)
        helper = Counter.options(name=name, scheduling_strategy=PlacementGroupSchedulingStrategy(group))
        self.kept[name] = helper.remote()
        get(self.kept[name].add.remote())
        if crashed and not crashed.exists():
            self.kept[name].add.remote(10 * DEADLINE)
            self.add(0.2)
            self.add_and_crash(crashed)

    def give_away(self):
        return Counter.remote()

    def ask(self):
        return get([helper.add.remote() for helper in self.kept.values()])


@pytest.mark.long_after_first
@pytest.mark.parametrize("lifetime", [None, "detached"])
def test_what_an_actor_has_made_follows_its_checkpoint(session, tmp_path, lifetime):
    manager = raygo.remote(checkpoint=True, lifetime=lifetime)(Managing).remote(tmp_path / "in the constructor")
    given = get(manager.give_away.remote())
    get(manager.hire.remote("second", tmp_path / "in a call"))
    restart(manager)
    assert get([manager.ask.remote(), given.add.remote()]) == [[2, 2], 1]
    raygo.kill(manager)
    if not lifetime:  # these groups last as long as the job, which later tests share
        for name in ("first", "second"):
            remove_placement_group(get_placement_group(name))
    eventually(lambda: raygo.available_resources().get("CPU") == CPUS)


@pytest.mark.long
def test_what_was_made_since_the_last_interval_goes_unless_another_has_it(no_session):
    raygo.init("local", num_cpus=1)
    manager = raygo.remote(checkpoint=3600, lifetime="detached")(Managing).remote(None)
    given, _ = get([manager.give_away.remote(), manager.hire.remote("second")])
    raygo.get_actor("second").add.remote(10 * DEADLINE)
    restart(manager)
    get(manager.hire.remote("second"))
    assert get([manager.ask.remote(), given.add.remote()]) == [[2, 2], 1]


@pytest.mark.long
def test_a_lookup_just_before_a_restart_keeps_nothing(no_session, monkeypatch):
    raygo.init("local", num_cpus=1)
    manager = raygo.remote(checkpoint=3600, lifetime="detached")(Managing).remote(None)
    get(manager.hire.remote("second"))
    session, request = _session.current(), _actors._request

    def request_and_stall(*args):
        answer = request(*args)
        session.flush()
        time.sleep(1)
        return answer

    with monkeypatch.context() as starved:  # as if this process got no CPU just after the kill
        starved.setattr(type(session), "tick_soon", lambda _: None)
        starved.setattr(_actors, "_request", request_and_stall)
        time.sleep(0.5)  # for a tick that is due already
        raygo.get_actor("second")  # its answer has the handle
        restart(manager)
    get(manager.hire.remote("second"))
    assert get(manager.ask.remote()) == [2, 2]
