"""A `sentinel` is the same object in every task and actor, and when it comes back."""

import sys

import pytest
from peers import run, write

pytestmark = pytest.mark.skipif(sys.version_info < (3, 15), reason="sentinel came with Python 3.15")

SCRIPT = """
    import pickle, lib, raygo
    STOP = sentinel("STOP", repr="<stop>")
    class Queue:
        EMPTY = sentinel("Queue.EMPTY")

    @raygo.remote
    def task(value=STOP):
        assert pickle.loads(pickle.dumps(STOP)) is STOP
        return value is STOP, value is Queue.EMPTY, value is lib.MISSING, repr(value), value

    @raygo.remote(checkpoint=True)
    class Actor:
        def __init__(self): self.last = STOP
        def ask(self): return raygo.get(task.remote(self.last))

    assert raygo.get([task.remote(), Actor.remote().ask.remote()]) == [(True, False, False, "<stop>", STOP)] * 2
    assert raygo.get(task.remote(Queue.EMPTY)) == (False, True, False, "Queue.EMPTY", Queue.EMPTY)
    assert raygo.get(task.remote(lib.MISSING)) == (False, False, True, "MISSING", lib.MISSING)
    try:
        task.remote(sentinel("STOP"))
    except Exception:
        print("a namesake is refused")
"""


def test_a_sentinel_keeps_its_identity(tmp_path):
    write(tmp_path, {"main.py": SCRIPT, "lib.py": "MISSING = sentinel('MISSING')"})
    assert run(sys.executable, tmp_path / "main.py").stdout == "a namesake is refused\n"
