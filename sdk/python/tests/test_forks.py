"""An array that a forked child inherits keeps its values until the child ends."""

import json
import multiprocessing
import os
import sys

import numpy as np
import pytest
from peers import run, write
from waiting import DEADLINE, eventually

import raygo

SIZE = 1 << 18


@raygo.remote
def full(number):
    return np.full(SIZE, number)


def check_later(array, number, go):
    os.closerange(3, 1000)  # as a daemon does
    go.wait(DEADLINE)
    os._exit(0 if (array == number).all() else 1)


@raygo.remote
class Saver:
    def __init__(self):
        self.go, self.children = multiprocessing.get_context("fork").Event(), []

    def save(self, array, number):
        self.children.append(
            multiprocessing.get_context("fork").Process(target=check_later, args=(array, number, self.go))
        )
        self.children[-1].start()

    def finish(self):
        self.go.set()
        return [child.join() or child.exitcode for child in self.children]


def test_the_arguments_of_a_call_outlast_it_in_a_child(session):
    saver = Saver.remote()
    for number in range(6):
        raygo.get(saver.save.remote(full.remote(number), number))
    assert raygo.get(saver.finish.remote()) == 6 * [0]


def test_the_results_that_a_caller_has_dropped_last_in_its_children(session):
    fork = multiprocessing.get_context("fork")
    go, children = fork.Event(), []
    for number in range(6):
        children.append(fork.Process(target=check_later, args=(raygo.get(full.remote(number)), number, go)))
        children[-1].start()  # which drops the arguments
    go.set()
    assert [child.join() or child.exitcode for child in children] == 6 * [0]


@pytest.mark.linux("locks that a child keeps; elsewhere it gets a copy")
def test_the_store_gets_its_room_back_when_the_child_ends(no_session):
    def pinned():
        command = ["raygo", f"--address={raygo._objects._session.current().address}", "list", "nodes", "--format=json"]
        return json.loads(run(*command).stdout)["rows"][0]["object_store"]["pinned"]

    raygo.init("local", num_cpus=1)
    fork = multiprocessing.get_context("fork")
    go, children = fork.Event(), []
    for number in range(6):
        children.append(fork.Process(target=check_later, args=(raygo.get(full.remote(number)), number, go)))
        children[-1].start()
    assert pinned() > 0
    go.set()
    assert [child.join() or child.exitcode for child in children] == 6 * [0]
    eventually(lambda: not pinned())


@pytest.mark.long_after_first
@pytest.mark.parametrize("size", [SIZE, 100 * SIZE], ids=["in memory", "on disk"])
@pytest.mark.parametrize("end", ["raygo.shutdown()", "sys.exit()", "os._exit(0)"])
def test_a_child_outlives_its_parent_and_the_job(tmp_path, size, end):
    script = f"""
        import os, sys, time, numpy as np, raygo
        from raygo import _platform

        raygo.init("local", num_cpus=1, object_store_memory=80 << 20)
        peer = raygo._objects._session.current().private.process.pid
        array = raygo.get(raygo.remote(lambda: np.full({size}, 7)).remote())
        if os.fork():
            {end}
        else:
            while _platform.birth_of(peer):
                time.sleep(0.01)
            print((array == 7).all(), flush=True)
            os._exit(0)
    """
    assert run(sys.executable, write(tmp_path, {"main.py": script}) / "main.py").stdout == "True\n"
