"""A worker that ends without a fault loses nothing that its tasks have written."""

import atexit
import gzip
import multiprocessing
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from waiting import eventually

import raygo

pytestmark = pytest.mark.usefixtures("no_session")
WRITERS = ["child", "file", "file.gz", "finalizer", "handler", "pool", "thread"]


def _writer():
    """Return a function that leaves a write of each kind unfinished."""

    class Finalizer:
        def __init__(self, path):
            self.file = open(path, "w")  # noqa: SIM115

        def __del__(self):
            self.file.write("done")

    def write(folder, seconds):
        def later(name):
            time.sleep(seconds)
            (folder / name).write_text("done")

        global kept
        kept = Finalizer(folder / "finalizer")
        multiprocessing.get_context("fork").Process(target=later, args=("child",)).start()
        sys.left_open = open(folder / "file", "w"), gzip.open(folder / "file.gz", "wt")  # noqa: SIM115
        for file in sys.left_open:
            file.write("done")
        atexit.register((folder / "handler").write_text, "done")
        ThreadPoolExecutor().submit(later, "pool")
        threading.Thread(target=later, args=("thread",)).start()

    return write


def _written(folder):
    def content(path):
        return gzip.decompress(path.read_bytes()) if path.suffix else path.read_bytes()

    return sorted(path.name for path in folder.iterdir() if content(path) == b"done")


@pytest.mark.parametrize(("options", "seconds"), [({"max_calls": 1}, 2), ({"num_gpus": 1}, 2), ({}, 0.1)])
def test_a_worker_finishes_its_writes_although_the_job_ends(tmp_path, options, seconds):
    raygo.init("local", num_cpus=1, num_gpus=1)
    raygo.get(raygo.remote(num_cpus=1, **options)(_writer()).remote(tmp_path, seconds))
    raygo.shutdown()
    assert _written(tmp_path) == WRITERS


def test_only_a_gpu_in_the_decorator_gives_each_call_a_new_worker():
    raygo.init("local", num_cpus=1, num_gpus=1)
    for function, workers in (raygo.remote(os.getpid), 1), (raygo.remote(num_gpus=1)(os.getpid), 3):
        assert len({raygo.get(function.options(num_gpus=1).remote()) for _ in range(3)}) == workers


def test_a_task_with_a_new_worker_begins_when_the_idle_one_on_its_gpu_has_ended(tmp_path):
    raygo.init("local", num_cpus=2, num_gpus=1)
    raygo.get(raygo.remote(num_gpus=1, max_calls=0)(_writer()).remote(tmp_path, 1))
    raygo.get(raygo.remote(num_gpus=1)(lambda: None).remote())
    assert _written(tmp_path) == WRITERS


def test_a_gpu_goes_to_the_next_task_when_its_worker_has_ended(tmp_path):
    raygo.init("local", num_cpus=2, num_gpus=1)
    raygo.get(raygo.remote(num_gpus=1)(_writer()).remote(tmp_path, 1))
    raygo.get(raygo.remote(lambda: None).options(num_gpus=1).remote())
    assert _written(tmp_path) == WRITERS


def test_a_thread_of_a_retired_worker_can_print_and_call(tmp_path, capsys):
    @raygo.remote(max_calls=1)
    def task():
        def later():
            threading.main_thread().join()
            print("the answer is", raygo.get(raygo.remote(abs).remote(-42)))

        threading.Thread(target=later).start()

    raygo.init("local", num_cpus=1)
    raygo.get(task.remote())
    eventually(lambda: "the answer is 42" in capsys.readouterr().out)


def test_an_endless_thread_keeps_neither_its_worker_nor_exit_handlers(tmp_path):
    @raygo.remote
    def task():
        atexit.register((tmp_path / "handler").write_text, "done")
        threading.Thread(target=threading.Event().wait).start()

    raygo.init("local", num_cpus=1)
    raygo.get(task.remote())
    raygo.shutdown()
    assert _written(tmp_path) == ["handler"]


def test_an_actor_closes_its_files_when_the_job_ends(tmp_path):
    @raygo.remote
    class Log:
        def write(self):
            self.file = open(tmp_path / "file", "w")  # noqa: SIM115
            self.file.write("done")

    raygo.init("local", num_cpus=1)
    log = Log.remote()
    raygo.get(log.write.remote())
    raygo.shutdown()
    assert _written(tmp_path) == ["file"]
