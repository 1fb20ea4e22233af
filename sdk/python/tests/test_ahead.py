"""Short tasks are sent to busy workers ahead, and taken back."""

import collections
import ctypes
import os
import time

from waiting import DEADLINE

import raygo


def test_a_task_that_holds_the_gil_keeps_no_other_waiting(no_session, tmp_path):
    raygo.init("local", num_cpus=2)
    gate, log = tmp_path / "gate", tmp_path / "log"
    os.mkfifo(gate)

    @raygo.remote
    def work(number):
        with log.open("a") as file:
            print(number, file=file)
        if number == 100:  # PyDLL keeps the GIL, and this call returns when the gate has a writer
            os.close(ctypes.PyDLL(None).open(bytes(gate), os.O_RDONLY))
        time.sleep(0.002)
        return number

    refs = [work.remote(number) for number in range(300)]
    try:
        raygo.get(refs[:100] + refs[101:], timeout=DEADLINE)
    finally:
        gate.open("w").close()
    assert raygo.get(refs) == list(range(300))
    assert raygo.get([work.remote(number) for number in range(300, 400)]) == list(range(300, 400))
    assert sorted(map(int, log.read_text().split())) == list(range(400))


def test_a_task_runs_once_however_often_tasks_are_taken_back(no_session, tmp_path):
    raygo.init("local", num_cpus=3)
    log = tmp_path / "log"

    @raygo.remote
    def work(number):
        with log.open("a") as file:
            print(number, file=file)
        if number % 20 == 0:  # It ends about when those behind it are recalled.
            ctypes.PyDLL(None).usleep(4000 + number % 3000)

    raygo.get([work.remote(number) for number in range(6000)], timeout=DEADLINE)
    assert collections.Counter(map(int, log.read_text().split())) == dict.fromkeys(range(6000), 1)
