"""breakpoint(), raygo debug, raygo stack and raygo replay. The tasks run on another peer than the driver's."""

import contextlib
import json
import os
import pty
import select
import subprocess
import sys

import pytest
from peers import PATIENCE, Cluster, run, until, write


@pytest.fixture(scope="module")
def home():
    with Cluster() as cluster:
        home = cluster.add(cpus=0)
        cluster.add(cpus=3)
        yield home


def script(folder, text):
    write(folder, {"tasks.py": text, "main.py": "import tasks; tasks.main()"})
    return [sys.executable, str(folder / "main.py")]


@contextlib.contextmanager
def started(command, env):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen(command, env=env, text=True, **pipes) as process:
        try:
            yield process
        finally:
            process.kill()


def rows(env, *command):
    return json.loads(run("raygo", *command, "--format=json", env=env).stdout)["rows"]


def debug(peer, commands):
    until(lambda: rows(peer.env, "debug", "--list"))
    return run("raygo", "debug", env=peer.env, input=commands).stdout


DOUBLE = """
    import os, pdb, sys, raygo

    @raygo.remote
    def double(x):
        y = 2 * x
        {stop}
        y += 1
        return y

    @raygo.remote
    def is_traced():
        return bool(sys.gettrace())

    def main():
        ref = double.remote(21)
        print("result", raygo.get(ref), raygo.get(is_traced.remote()), ref.task_id().hex())
"""


@pytest.mark.long_after_first
@pytest.mark.parametrize("stop", ["breakpoint()", "pdb.set_trace()", "raygo.util.pdb.set_trace()"])
def test_a_breakpoint_is_reached_left_and_reached_again(home, tmp_path, stop):
    stop = "os.unlink(sys._getframe().f_code.co_filename); " + stop  # as on another machine
    with started(script(tmp_path, DOUBLE.format(stop=stop)), home.env) as driver:
        first = debug(home, "p y + 1000\nwhere\nlist\nprint('é' * 100_000)\n")
        assert "(Pdb) 1042\n" in first and "double()" in first and "é" * 100_000 in first
        assert "_worker/" not in first and "return y" in first
        debug(home, "!y = 100\n" + "step\n" * 9)  # off the end of the task
        out, err = driver.communicate(timeout=PATIENCE)
    assert out.startswith("result 101 False")
    assert f"raygo debug {out.split()[-1]}" in err


def test_tasks_take_turns_and_one_can_be_cancelled(home, tmp_path):
    text = """
        import raygo

        @raygo.remote
        def stop(x):
            breakpoint()
            return x

        def main():
            ref = stop.remote(0)
            input()
            raygo.cancel(ref)
            try:
                raygo.get(ref)
            except raygo.exceptions.TaskCancelledError:
                print("cancelled", flush=True)
            print(raygo.get([stop.remote(1), stop.remote(2)]))
    """
    with started(script(tmp_path, text), home.env) as driver:
        until(lambda: rows(home.env, "debug", "--list"))
        print(file=driver.stdin, flush=True)
        assert driver.stdout.readline() == "cancelled\n"
        until(lambda: len(rows(home.env, "debug", "--list")) == 2)
        seen = debug(home, "p x * 111\nc\n" * 2)
        assert "111" in seen and "222" in seen
        assert driver.stdout.readline() == "[1, 2]\n"


def at_a_terminal(command, env, commands):
    """Run a command in a terminal, and type one line at each of pdb's prompts."""
    ours, theirs = pty.openpty()
    process = subprocess.Popen(["setsid", "-wc", *command], env=env, stdin=theirs, stdout=theirs, stderr=theirs)
    os.close(theirs)
    screen, typed = b"", 0
    with contextlib.suppress(OSError), open(ours, "r+b", buffering=0) as terminal:
        while select.select([terminal], [], [], PATIENCE)[0]:
            screen += terminal.read(4096)
            if screen.count(b"(Pdb) ") > typed:
                terminal.write(commands[typed].encode() + b"\n")
                typed += 1
    assert process.wait(PATIENCE) == 0, screen
    return screen.decode()


def test_the_debugger_opens_in_the_drivers_terminal_and_in_a_replay(home, tmp_path):
    screen = at_a_terminal(script(tmp_path, DOUBLE.format(stop="breakpoint()")), home.env, ["p y + 1000", "c"])
    assert "1042" in screen and "result 43" in screen
    screen = at_a_terminal(["raygo", "replay", screen.split()[-1]], home.env, ["p y + 2000", "c"])
    assert "2042" in screen and "result 0: 43" in screen


@pytest.mark.long
@pytest.mark.linux("stacks of native code")
def test_stacks_of_tasks_that_are_stuck(home, tmp_path):
    text = """
        import ctypes, threading, time, raygo

        def in_a_thread():
            time.sleep(3600)

        @raygo.remote
        def waits():
            threading.Thread(target=in_a_thread, name="helper").start()
            raygo.get(loops.remote())

        @raygo.remote
        def loops():
            while True:
                time.monotonic()

        @raygo.remote
        def native():
            ctypes.PyDLL(None).sleep(3600)  # keeps the interpreter's lock, and would return at a signal

        def main():
            raygo.get([waits.remote(), native.remote()])
    """

    def stacks():
        found = {row["func_name"].rpartition(".")[2]: row["stack"] for row in rows(home.env, "stack")}
        return len(found) == 3 and "native code" in found["native"] and "in loops" in found["loops"] and found

    with started(script(tmp_path, text), home.env):
        until(stacks)
        found = until(stacks)  # all are still there
    assert "line 19 in native" in found["native"] and "_worker" not in found["native"]
    assert "raygo.get(loops.remote())" in found["waits"] and "helper" in found["waits"]


def test_a_private_peer_is_found(tmp_path):
    env = os.environ | {"TMPDIR": str(tmp_path), "RAYGO_HINTS": "off"}
    with started(script(tmp_path, DOUBLE.format(stop="breakpoint()")), env) as driver:
        while "raygo debug" not in (line := driver.stderr.readline()):
            assert line
        assert "in double" in until(lambda: rows(env, "debug", "--list") and rows(env, "stack"))[0]["stack"]
        run("raygo", "debug", env=env, input="c\n")
        assert driver.stdout.readline().startswith("result 43")


BURN = """
    import raygo

    @raygo.remote
    def burn():
        print("burning", flush=True)
        while True:
            pass

    def main():
        print(raygo.get_runtime_context().get_job_id(), flush=True)
        raygo.get(burn.remote())
"""


@pytest.mark.linux("py-spy without root")
def test_a_profile_names_the_busy_function(home, tmp_path):
    with started(script(tmp_path, BURN), home.env) as driver:
        job = driver.stdout.readline().strip()
        assert "burning" in driver.stdout.readline()
        profile = json.loads(run("raygo", "profile", job, "--seconds=1", "--format=json", env=home.env).stdout)
        assert any(f["name"] == "burn" and f["self_seconds"] > 0 for f in profile["functions"]), profile
