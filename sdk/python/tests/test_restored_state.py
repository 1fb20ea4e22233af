"""A restored actor is the one that answered, or its user was warned. The actors are in testdata/restored.py."""

import json
import shutil
import sys
from pathlib import Path

import numpy as np
import pytest
from peers import run, write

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
