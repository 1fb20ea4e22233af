"""Ordinary programs whose tasks wait for, or feed, one another. They run in every setting of settings.py."""

import asyncio
import itertools
import time

import pytest
from settings import CPUS
from waiting import DEADLINE, eventually

import raygo

pytestmark = pytest.mark.usefixtures("session")

BLOCKED_PER_SLOT = 8


def most_at_once(spans):
    changes = sorted(change for began, ended in spans for change in ((began, 1), (ended, -1)))
    return max(itertools.accumulate(step for _, step in changes))


@pytest.mark.long
def test_callers_of_a_busy_actor_do_not_all_get_a_process():
    @raygo.remote
    class Model:
        def predict(self):
            time.sleep(0.3)

    @raygo.remote(num_cpus=CPUS)
    def handle_file(model):
        began = time.time()
        raygo.get(model.predict.remote())
        return began, time.time()

    model = Model.remote()
    raygo.get(model.predict.remote())
    spans = raygo.get([handle_file.remote(model) for _ in range(60)], timeout=DEADLINE)
    assert most_at_once(spans) <= 2 * BLOCKED_PER_SLOT


@pytest.mark.long
def test_callers_of_an_actor_that_is_still_loading_do_not_all_get_a_process():
    @raygo.remote
    class Model:
        def __init__(self):
            time.sleep(15)

        def predict(self):
            pass

    @raygo.remote(num_cpus=CPUS)
    def handle_file(model):
        began = time.time()
        raygo.get(model.predict.remote())
        return began, time.time()

    model = Model.remote()
    spans = raygo.get([handle_file.remote(model) for _ in range(60)], timeout=DEADLINE)
    assert most_at_once(spans) <= 2 * BLOCKED_PER_SLOT


@pytest.mark.long
def test_tasks_that_need_each_other_all_run_while_others_of_their_function_end():
    players = BLOCKED_PER_SLOT + 4

    @raygo.remote
    class Lobby:
        def __init__(self):
            self.joined, self.full = 0, asyncio.Event()

        async def join(self):
            self.joined += 1
            if self.joined == players:
                self.full.set()
            await self.full.wait()

        async def count(self):
            return self.joined

    @raygo.remote(num_cpus=CPUS)
    def run(function, argument):
        return function(argument)

    @raygo.remote(num_cpus=0)
    def monitor(lobby):
        while raygo.get(run.remote(int, lobby.count.remote())) < players:
            time.sleep(0.5)

    lobby = Lobby.remote()
    watcher = monitor.remote(lobby)
    games = [run.remote(lambda lobby: raygo.get(lobby.join.remote()), lobby) for _ in range(players)]
    assert raygo.get([watcher, *games], timeout=DEADLINE) == [None] * (1 + players)


@pytest.mark.long
def test_loads_do_not_run_far_ahead_of_their_readers():
    @raygo.remote
    def load():
        time.sleep(0.05)
        return time.time(), bytes(4 << 20)

    @raygo.remote
    def score(chunk):
        time.sleep(0.05)
        return chunk[0], time.time()

    chunks = (load.remote() for _ in range(120))
    scores = [[score.remote(chunk) for _ in range(4)] for chunk in chunks]
    assert most_at_once(max(raygo.get(refs, timeout=DEADLINE)) for refs in scores) <= 40


def test_a_stalled_pipeline_leaves_the_idle_cpus_to_another(tmp_path):
    load = raygo.remote(lambda: bytes(1 << 20))
    infer = raygo.remote(max_concurrent_calls=1)(lambda batch: eventually((tmp_path / "go").exists))
    double = raygo.remote(lambda x: 2 * x)
    stalled = [infer.remote(load.remote()) for _ in range(60)]
    assert raygo.get([double.remote(double.remote(i)) for i in range(40)], timeout=DEADLINE) == list(range(0, 160, 4))
    (tmp_path / "go").touch()
    assert all(raygo.get(stalled, timeout=DEADLINE))


@pytest.mark.parametrize(("count", "size"), [(300, 80_000), (4000, 6000)])
def test_a_task_merges_many_results_that_together_exceed_a_frame(count, size):
    part = raygo.remote(lambda i: i.to_bytes(size, "little"))
    merge = raygo.remote(lambda *parts: [int.from_bytes(part, "little") for part in parts])
    assert raygo.get(merge.remote(*map(part.remote, range(count))), timeout=DEADLINE) == list(range(count))


@pytest.mark.long
def test_several_tasks_each_take_all_results_of_a_wide_map():
    results = list(map(raygo.remote(abs).remote, range(16_000)))
    total = raygo.remote(lambda *parts: sum(parts))
    assert raygo.get([total.remote(*results) for _ in range(8)], timeout=DEADLINE) == 8 * [sum(range(16_000))]
