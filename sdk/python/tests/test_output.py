"""Repeated lines and progress bars in the output of tasks."""

import io
import re
import time

import pytest
from waiting import eventually

import raygo
from raygo._objects import _repeats
from raygo.cluster_utils import Cluster
from raygo.experimental.tqdm_ray import tqdm


def test_only_lines_of_other_workers_are_folded(monkeypatch):
    monkeypatch.setattr(_repeats, "_WINDOW", 3600)
    repeats, out = _repeats.Repeats(), io.StringIO()
    assert [repeats.holds(out, source, f"step {i}") for i, source in enumerate("aabc")] == [False, False, True, True]
    assert not repeats.holds(out, "b", "something else")
    repeats.flush()
    assert out.getvalue().startswith("(c) step 3 [repeated 2x by other workers]")


@pytest.mark.needs_driver("it reads the driver's output")
def test_the_driver_draws_the_bar_of_a_task(session, monkeypatch):
    screen = io.StringIO()
    monkeypatch.setattr("sys.stderr", screen)
    assert raygo.get(raygo.remote(lambda: sum(tqdm(range(5), "adding"))).remote()) == 10
    deadline = time.monotonic() + 60
    while "adding: 100%" not in screen.getvalue():
        assert time.monotonic() < deadline, screen.getvalue()
        time.sleep(0.02)
    assert "raygo progress" not in screen.getvalue()


@pytest.mark.long
def test_a_task_waits_for_a_driver_that_reads_slowly(no_session, monkeypatch):
    class Slow(io.TextIOBase):
        lines = 0

        def write(self, text):
            self.lines += text.count("\n")
            time.sleep(len(text) / 20e6)

    cluster = Cluster()
    try:
        for name in ("near", "far"):
            cluster.add_node(num_cpus=1, resources={name: 1})
        raygo.init(address=cluster.address)
        monkeypatch.setattr("sys.stdout", screen := Slow())
        flood = raygo.remote(lambda: [print("x" * 50_000) for _ in range(700)])
        raygo.get([flood.options(resources={name: 1}).remote() for name in ("near", "far")])
        assert screen.lines == 1400
    finally:
        raygo.shutdown()
        cluster.shutdown()


def test_only_failures_that_nobody_read_are_shown(no_session, monkeypatch):
    @raygo.remote
    def fail(why):
        raise KeyError(why)

    monkeypatch.delenv("RAY_IGNORE_UNHANDLED_ERRORS", raising=False)
    monkeypatch.setattr("sys.stderr", screen := io.StringIO())
    raygo.init(num_cpus=1)
    try:
        fail.remote("dropped at once")
        fail.options(num_returns=2).remote("two results")
        kept, dropped, read = (fail.remote(why) for why in ("kept", "dropped later", "read"))
        raygo.wait([kept, dropped, read], num_returns=3)
        del dropped
        assert read.future().exception()
        eventually(lambda: screen.getvalue().count("Unhandled error") == 3)
    finally:
        raygo.shutdown()
    shown = re.findall(r"KeyError: '(.*)'", screen.getvalue())
    assert sorted(shown) == ["dropped at once", "dropped later", "kept", "two results"]
