"""A job that runs for months: its numbers, what it leaves behind, and the restarts of its driver's peer."""

import asyncio
import contextlib
import gc
import itertools
import subprocess
import sys

import pytest
from peers import PATIENCE, Cluster, Peer, until, write

import raygo
from raygo._objects import _session
from raygo._protocol import _wire
from raygo.util.placement_group import placement_group, remove_placement_group


def test_calls_go_on_when_their_numbers_are_used_up(no_session):
    @raygo.remote
    class Log:
        items = ()

        def add(self, item):
            self.items += (item,)
            return self.items

    raygo.init("local", num_cpus=1)
    early, log = raygo.put("early"), Log.remote()
    for start in (_wire.SEQ_LIMIT - 3, 2**32 - 3):
        _session.current()._sequence = itertools.count(start)
        refs = [log.add.remote(raygo.put(i)) for i in range(5)]
    assert raygo.get(refs[-1]) == (*range(5), *range(5))
    assert raygo.get(early) == "early"
    assert raygo.cluster_resources()["CPU"] == 1


@pytest.mark.long
def test_nothing_grows_in_the_driver_or_an_actor(no_session):
    def blocks():
        gc.collect()
        return sys.getallocatedblocks()

    @raygo.remote
    class Service:
        def answer(self):
            pass

        def items(self):
            yield from range(2)

        def blocks(self):
            return blocks()

        async def never(self):
            await asyncio.Event().wait()

    async def make_and_drop(number):
        name = f"round-{number}"
        group = placement_group([{"CPU": 1}], name=name)
        await nothing.options(placement_group=group, timeout=3600).remote()
        remove_placement_group(group)
        service.answer.options(name=name).remote().future().add_done_callback(id)
        next(service.items.remote())
        raygo.wait([never], timeout=0)
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(never, 0.0001)
        with contextlib.suppress(ValueError):
            raygo.get_actor(name)
        if number % 200 == 0:
            await Service.options(name=name).remote().answer.remote()

    async def least_blocks(first, rounds):
        samples = []
        for number in range(first, first + rounds):
            await make_and_drop(number)
            if number % 50 == 0:
                samples.append((blocks(), await service.blocks.remote()))
        return [min(column) for column in zip(*samples, strict=True)]

    raygo.init("local", num_cpus=2)
    _session.current()._sequence = itertools.count(_wire.SEQ_LIMIT - 1000)
    nothing, service, rounds = raygo.remote(lambda: None), Service.remote(), 2000
    never = service.never.remote()
    _, before, after = (asyncio.run(least_blocks(i * rounds, rounds)) for i in range(3))
    assert all(later - earlier < rounds / 2 for earlier, later in zip(before, after, strict=True)), (before, after)


@pytest.mark.parametrize("driver", ["first", pytest.param("later", marks=pytest.mark.long)])
def test_a_driver_sends_again_what_its_restarted_peer_had_not_passed_on(driver, tmp_path):
    script = """
        import sys, raygo
        from raygo._objects import _session
        raygo.init(attach=sys.argv[1]) if sys.argv[1] else raygo.init(detached=True)

        @raygo.remote(num_cpus=1)
        class Log:
            items = ()

            def add(self, item):
                self.items += (item,)
                return self.items

        log, refs, puts, streams = Log.remote(), [], [], []
        count = raygo.remote(lambda: (yield from range(3)))

        def work():
            puts.append(raygo.put(2 * len(refs)))
            refs.append(log.add.remote(puts[-1]))
            log.add.options(num_returns=0).remote(2 * len(refs) - 1)
            streams.append(count.remote())

        work()
        raygo.get(refs)
        arena = _session.current().arena
        write = arena.write
        arena.write = lambda *what: (write(*what), input("ready\\n"))  # the peer freezes in the middle of the put
        large = raygo.put(b"large" * 100_000)
        work()
        input("sent\\n")
        assert raygo.get(large) == b"large" * 100_000
        work()
        input("ready\\n")
        work()
        input("sent\\n")
        assert raygo.get(refs) == [tuple(range(2 * i + 1)) for i in range(4)]
        assert raygo.get(log.add.remote(puts[2])) == (*range(8), 4)
        assert [raygo.get(list(stream)) for stream in streams] == [[0, 1, 2]] * 4
    """
    with Cluster() as cluster:
        other, _, home = cluster.add(cpus=2), cluster.add(cpus=2), cluster.add(cpus=0)
        begin = "raygo.init(detached=True); print(raygo.get_runtime_context().get_job_id())"
        job = other.drive(tmp_path, begin).stdout.strip() if driver == "later" else ""
        command = [sys.executable, write(tmp_path, {"main.py": script}) / "main.py", job]
        program = subprocess.Popen(command, env=home.env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        cluster.callback(program.kill)
        for killed in (True, False):
            assert program.stdout.readline() == b"ready\n"
            until(lambda peer=home: sum(row["alive"] for row in peer.rows("nodes")) == 3)
            if killed:
                until(lambda: other.rows("jobs", "--detail")[0].get("followers", [])[0 if job else 1 :])
                home.freeze()
            program.stdin.write(b"\n")
            assert program.stdout.readline() == b"sent\n"
            (home.kill if killed else home.stop)()
            home = Peer(home.home, ["--num-cpus=0", f"--bootstrap={other.ready['addrs'][0]}"])
            cluster.callback(lambda peer=home: peer.process.returncode is None and peer.kill())
            assert home.process.stdout.readline()
            program.stdin.write(b"\n")
        program.communicate(timeout=PATIENCE)
        assert program.returncode == 0


def test_an_attached_driver_defines_few_classes_for_a_function_in_a_loop(no_session):
    def count_classes(address, job):
        calls = []
        with raygo.init(address, attach=job):
            refs = [raygo.remote(lambda: calls.append(1) or len(calls)).remote() for _ in range(50)]
            assert raygo.get(refs) == [1] * 50
            return len(_session.current().classes)

    with Cluster() as cluster:
        address = cluster.add().env["RAYGO_ADDRESS"]
        with raygo.init(address, detached=True):
            job = raygo.get_runtime_context().get_job_id()
        assert count_classes(address, job) < 20
