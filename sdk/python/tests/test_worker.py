"""One task does not damage the next, and a cancel ends what its task has started."""

import asyncio
import ctypes
import importlib
import io
import os
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from waiting import DEADLINE, eventually, is_gone

import raygo
from raygo.exceptions import TaskCancelledError, WorkerCrashedError


@pytest.fixture(scope="module", autouse=True)
def _one_worker():
    raygo.shutdown()
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("OMP_NUM_THREADS", raising=False)
        raygo.init("local", num_cpus=1)
    yield
    raygo.shutdown()


@pytest.fixture
def screen(monkeypatch):
    """Returns what the driver has shown, once a test has called it."""
    text = io.StringIO()

    def shown():
        monkeypatch.setattr(sys, "stdout", text)
        monkeypatch.setattr(sys, "stderr", text)
        return text.getvalue()

    return shown


task = raygo.remote(max_retries=0)(lambda function, *args: function(*args))


def run(function, *args):
    return raygo.get(task.remote(function, *args), timeout=DEADLINE)


def cancel(ref):
    raygo.cancel(ref)
    assert isinstance(ref.future().exception(DEADLINE), TaskCancelledError)


@pytest.mark.parametrize(
    "write",
    [
        lambda: print("total 7", end=""),
        lambda: print("total 7", end="", file=sys.stderr),
        lambda: sys.stdout.buffer.write(b"\xff total 7"),
        lambda: print("\udce9 total 7"),
        lambda: ctypes.CDLL(None).printf(b"total %d", 7),
        lambda: os.system("printf 'total 7'"),
    ],
)
def test_output_comes_before_the_result(screen, write):
    screen()
    run(write)
    assert screen().endswith("total 7\n")


def test_what_the_drivers_stream_cannot_encode_is_escaped(monkeypatch):
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(io.BytesIO(), "ascii"))
    run(print, "café 7")
    assert sys.stdout.buffer.getvalue().endswith(rb"caf\xe9 7" + b"\n")


def test_the_text_of_an_exit_arrives():
    with pytest.raises(WorkerCrashedError, match="no input given"):
        run(sys.exit, "no input given")


def test_output_just_before_a_crash_arrives(screen):
    screen()
    with pytest.raises(WorkerCrashedError):
        run(lambda: print("total 7", end="") or os._exit(1))
    assert "total 7" in screen()


def test_lines_of_threads_do_not_mix(screen):
    def chatter():
        with ThreadPoolExecutor(4) as threads:
            list(threads.map(lambda n: print("line", n, "end"), range(2000)))

    screen()
    run(chatter)
    assert sorted(int(n) for n in re.findall(r"(?m)\) line (\d+) end$", screen())) == [*range(2000)]


def replace_stdout(make):
    sys.stdout = make()
    print("lost or not", end="")


@pytest.mark.parametrize(
    "spoil",
    [
        lambda: sys.stdout.close(),
        lambda: os.close(1),
        lambda: os.dup2(os.open(os.devnull, os.O_WRONLY), 1),
        lambda: replace_stdout(io.StringIO),
        lambda: replace_stdout(lambda: open(1, "w")),
        lambda: replace_stdout(lambda: io.TextIOWrapper(sys.stdout.buffer)),
        lambda: replace_stdout(lambda: io.TextIOWrapper(sys.stdout.detach())),
    ],
)
def test_the_next_task_has_its_stdout(screen, spoil):
    screen()
    pid = run(lambda: (spoil(), os.getpid())[1])
    assert run(lambda: print("still here") or os.getpid()) == pid
    assert screen().endswith(") still here\n")


def test_the_next_task_has_its_directory_signals_and_loop(tmp_path):
    def look():
        ignored = signal.getsignal(signal.SIGCHLD), signal.getsignal(signal.SIGPIPE)
        mask, timer = signal.pthread_sigmask(signal.SIG_BLOCK, ()), signal.getitimer(signal.ITIMER_REAL)
        return (
            os.getpid(),
            os.getcwd(),
            ignored,
            mask,
            timer,
            signal.getitimer(signal.ITIMER_VIRTUAL),
            subprocess.call("false"),
        )

    def spoil():
        os.chdir(tmp_path)
        asyncio.run(asyncio.sleep(0))
        signal.alarm(3600)
        signal.setitimer(signal.ITIMER_VIRTUAL, 3600)
        signal.signal(signal.SIGCHLD, signal.SIG_IGN)
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])

    before = run(look)
    run(spoil)
    assert run(look) == before
    if sys.version_info < (3, 14):  # from then on no process gets a loop by asking
        assert not run(lambda: asyncio.get_event_loop().is_closed())
    ref = task.remote(lambda: open(tmp_path / "began", "w").close() or time.sleep(3600))
    eventually((tmp_path / "began").exists)
    cancel(ref)
    assert run(os.getpid) == before[0]


def test_what_an_initializer_chose_stays(tmp_path):
    with raygo.Pool(1, os.chdir, [tmp_path]) as pool:
        assert [pool.apply(os.getcwd) for _ in range(2)] == [str(tmp_path)] * 2


def test_a_cancel_waits_for_an_import(tmp_path):
    (tmp_path / "slow").mkdir()
    (tmp_path / "slow/core.py").write_text("ANSWER = 42")
    (tmp_path / "slow/__init__.py").write_text(
        "import time, raygo, slow.core\n"
        f"open({str(tmp_path / 'began')!r}, 'w').close()\n"
        "while not raygo.get_runtime_context().is_canceled(): time.sleep(0.01)\n"
        "time.sleep(0.1)\n"
        "ANSWER = slow.core.ANSWER"
    )
    ref = task.remote(lambda: sys.path.append(str(tmp_path)) or importlib.import_module("slow") and time.sleep(3600))
    eventually((tmp_path / "began").exists)
    cancel(ref)
    assert run(lambda: importlib.import_module("slow").ANSWER) == 42


@pytest.mark.parametrize(
    ("way", "trap"),
    [
        (lambda line: subprocess.run(line, shell=True), "trap '' INT;"),
        (lambda line: [os.system(line) for _ in "ab"], ""),
    ],
)
def test_a_cancel_ends_the_commands_of_its_task_only(tmp_path, way, trap):
    file = tmp_path / "pid"
    server = task.remote(lambda: os.posix_spawnp("sleep", ["sleep", "600"], {}))
    ref = task.remote(way, f"{trap} sh -c 'echo $$ >> {file}; exec sleep 600'; true")
    pid = int(eventually(lambda: file.exists() and file.read_text()))
    cancel(ref)
    eventually(lambda: run(is_gone, pid))
    assert not run(is_gone, raygo.get(server))
    assert len(file.read_text().split()) == 1


def test_a_forked_child_ends_with_its_own_status():
    def fork():
        return os.waitstatus_to_exitcode(os.waitpid(os.fork() or sys.exit(3), 0)[1])

    assert run(fork) == 3
