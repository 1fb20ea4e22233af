"""How tests and their tasks wait for one another."""

import time
from pathlib import Path

import raygo

DEADLINE = 120


def eventually(condition):
    """Return the first true value of `condition`."""
    end = time.monotonic() + DEADLINE
    while not (value := condition()):
        assert time.monotonic() < end, "the condition did not come true"
        time.sleep(0.01)
    return value


def is_gone(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] == "Z"
    except OSError:
        return True


def attempt():
    """In a task: how many attempts came before this one."""
    return raygo._objects._session.current().task.attempt


@raygo.remote(num_cpus=0)
def when_exists(path):
    return eventually(path.exists)
