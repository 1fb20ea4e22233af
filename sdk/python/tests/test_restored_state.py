"""A restored actor is the one that answered, or its user was warned. Most actors are in testdata/restored.py."""

import io
import json
import logging
import random
import shutil
import sys
import threading
import time
from pathlib import Path

import numpy as np
import pytest
from peers import run, write
from waiting import DEADLINE, eventually

import raygo
from raygo.util.state import get_actor


def check(folder, names, imported=False):
    shutil.copy(Path(__file__).parent / "testdata" / "restored.py", folder)
    write(folder, {"shelf.py": "books = []", "main.py": "import restored; restored.main()"})
    done = run(sys.executable, "main.py" if imported else "restored.py", *names, cwd=folder)
    outcomes = json.loads(done.stdout)
    for name in names:
        outcome = outcomes[name]
        warnings = [line for line in done.stderr.splitlines() if f"checkpoints of {name}:" in line]
        if "warns" in outcome:
            assert [outcome["warns"] in line for line in warnings] == [True], (name, done.stderr)
        else:
            assert not warnings
            assert outcome["crashed"] == outcome["whole"], name


@pytest.mark.parametrize("imported", [False, True])
def test_what_the_code_and_the_process_have_is_kept(tmp_path, imported):
    check(tmp_path, ["Variables", "Objects", "Process", "Ordinary"], imported)


def test_arrays_share_what_they_did_and_frames_do_not(tmp_path):
    check(tmp_path, ["Arrays", "LargeArrays", "Aliases", "Frames"])


def test_what_cannot_be_kept_is_named_once(tmp_path):
    check(tmp_path, "Ticking Polling Mapped Locking Flagged Caching Writing Viewing Addressing Signalled".split())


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


def test_a_logger_and_a_memmap_write_to_their_files_after_a_crash(session, tmp_path):
    class Auditor:
        def __init__(self):
            self.log = logging.getLogger("audit")
            self.log.setLevel(logging.INFO)
            self.log.addHandler(logging.FileHandler(tmp_path / "log"))
            self.rows = np.memmap(tmp_path / "rows", "u1", "w+", shape=1)

        def step(self):
            self.log.info("a step")
            self.rows += 1
            self.rows.flush()
            return (tmp_path / "log").read_text().count("a step"), (tmp_path / "rows").read_bytes()[0]

    assert steps_around_a_crash(Auditor) == [(n, n) for n in range(1, 5)]


@pytest.mark.needs_driver("it reads the driver's output")
def test_the_driver_is_told_of_a_thread_that_no_restore_starts(session, monkeypatch):
    @raygo.remote(checkpoint=True)
    class Clock:
        def __init__(self):
            threading.Thread(target=self.tick, daemon=True).start()

        def tick(self):
            time.sleep(DEADLINE)

    monkeypatch.setattr(sys, "stderr", screen := io.StringIO())
    clock = Clock.remote()
    eventually(lambda: "the thread that runs tick()" in screen.getvalue())
    raygo.kill(clock)
