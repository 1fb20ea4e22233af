"""A restored actor is the one that answered, or the call has failed. Most actors are in testdata/restored.py."""

import json
import logging
import random
import shutil
import sys
from pathlib import Path

import numpy as np
import pytest
from peers import run, write
from waiting import DEADLINE

import raygo
from raygo.util.state import get_actor

COUNTS = """
    STEP, SEEN, last = 1, set(), 0

    def take():
        global last
        last += 1

    def make():
        class Made: ...
        return Made

    Small = make()
"""


def check(folder, names, imported=False):
    shutil.copy(Path(__file__).parent / "testdata" / "restored.py", folder)
    write(folder, {"shelf.py": "books = []", "main.py": "import restored; restored.main()"})
    write(folder, {"store/__init__.py": "", "store/counts.py": COUNTS})
    done = run(sys.executable, "main.py" if imported else "restored.py", *names, cwd=folder)
    outcomes = json.loads(done.stdout)
    for name in names:
        outcome = outcomes[name]
        if "refused" in outcome:
            assert outcome["refused"] in outcome["error"], name
        else:
            assert outcome["crashed"] == outcome["whole"], name
    assert "warning" not in done.stderr


@pytest.mark.long_after_first
@pytest.mark.parametrize("imported", [False, True])
def test_what_the_code_and_the_process_have_is_kept(tmp_path, imported):
    check(tmp_path, ["Variables", "Objects", "Process", "Ordinary", "Large", "Delegating"], imported)


@pytest.mark.long
def test_arrays_share_what_they_did_and_frames_do_not(tmp_path):
    check(tmp_path, ["Arrays", "LargeArrays", "Aliases", "Frames"])


@pytest.mark.long
def test_what_cannot_be_kept_fails_the_first_call_by_name(tmp_path):
    check(tmp_path, "Ticking Polling Mapped Locking Writing Viewing Addressing Signalled".split())


def test_state_in_a_module_that_is_imported_late_fails_the_first_call(tmp_path):
    check(tmp_path, ["Importing", "ImportingByName", "Making", "Reloading"])


def test_a_checkpoint_has_neither_constants_nor_what_lies_between_views(session):
    constant = list(range(5000))

    @raygo.remote(checkpoint=True)
    class Reader:
        def __init__(self):
            matrix = np.zeros((10, 10_000))
            self.columns = matrix[:, 0], matrix[:, 1]
            self.left_out = constant

        def __getstate__(self):
            return {"columns": self.columns}

        def read(self):
            return constant[7]

    reader = Reader.remote()
    assert raygo.get(reader.read.remote()) == 7
    assert get_actor(reader._actor_id.hex()).checkpoint_bytes < 1000


def steps_around_a_crash(cls):
    actor = raygo.remote(checkpoint=True)(cls).remote()
    before = raygo.get([actor.step.remote() for _ in range(2)], timeout=DEADLINE)
    raygo.kill(actor, no_restart=False)
    return before + raygo.get([actor.step.remote() for _ in range(2)], timeout=DEADLINE)


def test_views_markers_and_class_attributes_outlast_a_crash(session):
    unset = object()

    class Trainer:
        orders = []

        def __init__(self):
            self.weights, self.best = np.zeros(4), unset
            self.layer = self.weights[:2]

        def step(self):
            self.layer += 1
            self.orders.append("one")
            return self.weights.sum(), len(self.orders), self.best is unset

    assert steps_around_a_crash(Trainer) == [(2 * n, n, True) for n in range(1, 5)]


def test_seeded_draws_go_on_after_a_crash(session):
    class Player:
        def __init__(self):
            random.seed(1)
            np.random.seed(1)

        def step(self):
            return random.random(), np.random.rand()

    plain, of_numpy = random.Random(1), np.random.RandomState(1)
    assert steps_around_a_crash(Player) == [(plain.random(), of_numpy.rand()) for _ in range(4)]


def test_a_logger_writes_to_its_file_after_a_crash(session, tmp_path):
    class Auditor:
        def __init__(self):
            self.log = logging.getLogger("audit")
            self.log.setLevel(logging.INFO)
            self.log.addHandler(logging.FileHandler(tmp_path / "log"))

        def step(self):
            self.log.info("a step")
            return (tmp_path / "log").read_text().count("a step")

    assert steps_around_a_crash(Auditor) == [1, 2, 3, 4]


def test_a_change_through_another_name_outlasts_a_crash(session):
    rows = [{"count": 0} for _ in range(100_000)]

    class Counter:
        steps = 0

        def step(self):
            self.steps += 1
            for row in rows[-2:]:
                row["count"] += self.steps - 1  # The first call changes nothing.
            return rows[-1]["count"]

    assert steps_around_a_crash(Counter) == [0, 1, 3, 6]


def test_a_field_stays_one_with_the_global_that_a_later_call_has_given_it(session):
    settings = {"rate": 0}

    class Follower:
        def __init__(self):
            self.steps, self.settings, self.padding = 0, {}, [[] for _ in range(50_000)]

        def step(self):
            self.steps += 1
            if self.steps == 2:
                self.settings = settings
            elif self.steps > 2:
                self.settings["rate"] += 1
            return settings["rate"]

    assert steps_around_a_crash(Follower) == [0, 0, 1, 2]


def test_fields_stay_parts_of_large_globals(session):
    accounts, grid = [{"sum": 0} for _ in range(1000)], np.zeros((100, 100))

    class Clerk:
        def __init__(self):
            self.steps, self.account, self.row = 0, accounts[700], grid[3]

        def step(self):
            self.steps += 1
            if self.steps > 2:
                self.account["sum"] += 1
                self.row += 1
            return accounts[700]["sum"], grid.sum()

    assert steps_around_a_crash(Clerk) == [(0, 0), (0, 0), (1, 100), (2, 200)]


def test_a_level_that_a_later_call_sets_outlasts_a_crash(session):
    class Talker:
        steps = 0

        def step(self):
            self.steps += 1
            if self.steps == 2:
                logging.getLogger("talker").setLevel(5)
            return logging.getLogger("talker").level

    assert steps_around_a_crash(Talker) == [0, 5, 5, 5]


def test_a_class_with_setstate_rebuilds_the_rest(session, tmp_path):
    class Journal:
        def __init__(self):
            self.count = 0
            self.__setstate__({})

        def __setstate__(self, state):
            vars(self).update(state)
            self.file = open(tmp_path / "journal", "a+")
            logging.getLogger("journal").addHandler(logging.NullHandler())

        def step(self):
            print("a step", file=self.file, flush=True)
            return (tmp_path / "journal").read_text().count("a step"), len(logging.getLogger("journal").handlers)

    assert steps_around_a_crash(Journal) == [(n, 1) for n in range(1, 5)]
