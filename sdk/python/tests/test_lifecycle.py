import asyncio
import contextlib
import os
import re
import signal
import subprocess
import sys
import textwrap
import time
from pathlib import Path

import pytest
from peers import run, write
from waiting import DEADLINE, eventually, is_gone

import raygo
from raygo._driver import _peer
from raygo._objects import _session
from raygo.exceptions import NodeDiedError, OutOfMemoryError

pytestmark = pytest.mark.usefixtures("no_session")


@contextlib.contextmanager
def program(folder, source):
    (folder / "main.py").write_text(textwrap.dedent(source))
    command = [sys.executable, "-m", "raygo", folder / "main.py", "argument"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def output(folder, source):
    with program(folder, source) as process:
        out, err = process.communicate(timeout=DEADLINE)
    assert process.returncode == 0, err
    return out, err


def test_a_ray_program_runs_unchanged_and_its_last_lines_are_shown(tmp_path):
    source = """
        import sys, ray

        @ray.remote
        def greet(name):
            from ray.exceptions import RayError
            print("hello", name)
            print(RayError.__module__, file=sys.stderr)

        ray.get(greet.remote(sys.argv[1]))
    """
    out, err = output(tmp_path, source)
    assert re.fullmatch(r"\(greet pid=\d+\) hello argument\n", out)
    assert re.fullmatch(r"\(greet pid=\d+\) raygo.exceptions\n", err)


def test_a_program_says_once_where_it_runs_if_commands_cannot_find_that(monkeypatch, capsys, request, tmp_path):
    def said(*address, **offer):
        with raygo.init(*address, **offer):
            return capsys.readouterr().err.removeprefix("(raygo) this program runs ")

    monkeypatch.setattr("raygo._driver._driver._places_announced", set())
    assert said() == said(num_cpus=1) == ""
    assert said(_temp_dir=str(tmp_path)).startswith(f"on a private peer in {tmp_path}; see it: ")

    peer = _peer.PrivatePeer(["--num-cpus=1"])
    request.addfinalizer(peer.stop)
    assert said(peer.address) == ""
    with monkeypatch.context() as patch:
        patch.setattr(_peer, "default_address", lambda: peer.address)
        assert said() == ""

    monkeypatch.setenv("RAYGO_ADDRESS", peer.address)
    monkeypatch.setenv("RAYGO_HINTS", "off")
    assert said() == ""
    monkeypatch.delenv("RAYGO_HINTS")
    assert said() == f"at the peer that $RAYGO_ADDRESS names; see it: raygo dashboard --address {peer.address}\n"
    assert said() == ""
    monkeypatch.setenv("RAYGO_PLACE", "where its launcher says")
    assert said().startswith("where its launcher says; see it: ")
    monkeypatch.setenv("RAYGO_PLACE", "told")
    assert said() == ""


def test_the_command_ray_finds_the_private_peer_of_a_running_program(monkeypatch, tmp_path):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    raygo.init(num_cpus=1)
    raygo.get(raygo.remote(lambda: 1).remote())
    monkeypatch.delenv("RAYGO_PARENT_ADDRESS")  # as in another terminal
    assert "FINISHED: 1" in run(sys.executable, "-m", "raygo", "ray", "summary", "tasks").stdout
    assert " CPU" in run(sys.executable, "-m", "raygo", "ray", "status").stdout


def test_a_client_for_jobs_does_not_take_another_programs_private_peer_for_the_cluster(monkeypatch, tmp_path):
    for variable in ("TMPDIR", "XDG_DATA_HOME", "XDG_RUNTIME_DIR"):
        monkeypatch.setenv(variable, str(tmp_path))
    raygo.init(num_cpus=1)
    monkeypatch.delenv("RAYGO_PARENT_ADDRESS")  # as in another terminal
    program = """
        from raygo.job_submission import JobSubmissionClient
        try:
            JobSubmissionClient()
        except ConnectionError:
            print("no cluster")
    """
    assert run(sys.executable, "-c", textwrap.dedent(program)).stdout == "no cluster\n"


def test_the_error_of_a_task_has_only_the_users_frames_and_names_the_host():
    raygo.init(num_cpus=1)
    with pytest.raises(ZeroDivisionError) as raised:
        raygo.get(raygo.remote(lambda: 1 / 0).remote())
    assert [entry.path for entry in raised.traceback] == [Path(__file__)]
    assert f"host={os.uname().nodename})" in str(raised.value)

    async def awaiting():
        with pytest.raises(ZeroDivisionError) as raised:
            await raygo.remote(lambda: 1 / 0).remote()
        return [entry.path for entry in raised.traceback]

    assert asyncio.run(awaiting()) == [Path(__file__)]


@pytest.mark.linux("titles of processes")
def test_a_worker_shows_its_task_in_ps(no_session):
    def title(pid):
        return Path(f"/proc/{pid}/cmdline").read_text().rstrip("\0")

    raygo.init(num_cpus=1)
    look = raygo.remote(lambda: (os.getpid(), title("self")))
    assert raygo.get(look.options(name="resize").remote())[1] == "ray::resize"
    pid, cut = raygo.get(look.options(name="x" * 250).remote())
    assert cut.rstrip("x") == "ray::"
    eventually(lambda: title(pid) == "ray::IDLE")


def test_an_uncaught_error_shows_only_the_program_and_says_what_raygo_lacks(tmp_path):
    with program(tmp_path, "import ray.serve") as process:
        _, err = process.communicate(timeout=DEADLINE)
    assert process.returncode == 1
    assert re.findall('File "(.*)"', err) == [str(tmp_path / "main.py")]
    assert "Ray's core only" in err


@pytest.mark.long_after_first
@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
@pytest.mark.parametrize("standing", [False, True])
def test_no_process_outlives_a_driver(tmp_path, monkeypatch, request, how, standing):
    if standing:
        peer = _peer.PrivatePeer(["--num-cpus=1"])
        request.addfinalizer(peer.stop)
        monkeypatch.setenv("RAYGO_ADDRESS", peer.address)
    source = """
        import signal, time, ray
        signal.signal(signal.SIGINT, signal.default_int_handler)
        ray.init()
        print(ray._session.current().query("nodes")[1][0][17], flush=True)
        ray.get(ray.remote(lambda: print("started") or time.sleep(3600)).remote())
    """
    with program(tmp_path, source) as driver:
        peer_pid = int(driver.stdout.readline())
        worker_pid = int(re.search(r"pid=(\d+)", driver.stdout.readline())[1])
        assert not is_gone(worker_pid)
        driver.send_signal(how)
        assert abs(driver.wait(DEADLINE)) == how
    eventually(lambda: is_gone(worker_pid))
    eventually(lambda: is_gone(peer_pid) != standing)


def test_when_the_peer_is_killed_calls_fail_and_new_ones_work():
    raygo.init(num_cpus=1)
    worker = raygo.get(raygo.remote(lambda: _session.current().pid).remote())
    ref = raygo.remote(time.sleep).remote(3600)
    future = ref.future()
    _session.current().private.process.kill()
    assert isinstance(future.exception(DEADLINE), NodeDiedError)
    eventually(lambda: is_gone(worker))
    assert raygo.get(raygo.remote(abs).remote(-1)) == 1
    with pytest.raises(NodeDiedError):
        raygo.get(ref)


def test_a_worker_is_ended_when_memory_runs_out(monkeypatch):
    monkeypatch.setenv("RAYGO_MEMORY_HIGH", "0.00001")  # any machine is above this
    greedy = raygo.remote(max_retries=0)(lambda: (b"x" * (64 << 20), time.sleep(3600)))
    with pytest.raises(OutOfMemoryError):
        raygo.get(greedy.remote(), timeout=DEADLINE)


def test_a_session_survives_interrupts_at_any_point(tmp_path):
    source = """
        import random, signal, sys, ray
        signal.signal(signal.SIGALRM, signal.default_int_handler)
        sys.unraisablehook = id
        size = ray.remote(len)

        def work():
            refs = [size.remote(bytes(n)) for n in (1, 50_000, 200_000)]
            ray.wait(refs)
            assert ray.get(refs) == [1, 50_000, 200_000]
            return ray.get_runtime_context().get_job_id()

        job, rng = work(), random.Random(1)
        for _ in range(500):
            try:
                signal.setitimer(signal.ITIMER_REAL, rng.uniform(1e-6, 1e-3))
                work()
                signal.setitimer(signal.ITIMER_REAL, 0)
            except KeyboardInterrupt:
                pass
        print(work() == job)
    """
    assert output(tmp_path, source)[0] == "True\n"


def test_a_forked_driver_has_a_job_of_its_own(tmp_path):
    source = """
        import os, sys, ray
        ref = ray.put(-1)
        if not os.fork():
            del ref
            ray.init("auto")
            sys.exit(ray.get(ray.put(7)))
        print(os.waitstatus_to_exitcode(os.wait()[1]), ray.get(ray.remote(abs).remote(ref)))
    """
    assert output(tmp_path, source)[0] == "7 1\n"


def test_a_child_that_is_terminated_as_it_begins_ends_and_its_parent_goes_on(tmp_path):
    source = """
        import os, signal, ray

        def terminate_a_new_child():
            read, write = os.pipe()
            child = os.fork()
            if not child:
                os.read(read, 1)
                os._exit(0)
            os.kill(child, signal.SIGTERM)
            os.write(write, b"x")
            os.close(read)
            os.close(write)
            return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])

        def check():
            for mask in ({signal.SIGTERM}, set()):
                signal.pthread_sigmask(signal.SIG_SETMASK, mask)
                assert {terminate_a_new_child() for _ in range(20)} == {0 if mask else -signal.SIGTERM}
                assert signal.pthread_sigmask(signal.SIG_BLOCK, ()) == mask

        ray.init()
        ray.get(ray.remote(max_retries=0)(check).remote())
        check()
        ray.shutdown()
        check()
    """
    output(tmp_path, source)


@pytest.mark.linux("a list of threads")
def test_a_session_leaves_no_thread_and_no_descriptor():
    def held():
        return {(kind, name) for kind in ("fd", "task") for name in os.listdir(f"/proc/self/{kind}")}

    before, magnitude = held(), raygo.remote(abs)
    with raygo.init():
        old = magnitude.remote(-1)
        assert old.future().result() == 1
    with raygo.init():
        assert raygo.get(magnitude.remote(-2)) == 2
        with pytest.raises(ValueError, match="session that has ended"):
            magnitude.remote([old])
        with pytest.raises(RuntimeError, match="twice"):
            raygo.init()
    eventually(lambda: len(held()) <= len(before))


@pytest.mark.parametrize(
    ("settings", "said"),
    [({"address": "auto"}, "no peer answers"), ({"address": "host:6379"}, "multiaddr"), ({"num_cpus": -1}, "negative")],
)
def test_init_says_why_it_cannot_start(settings, said):
    with pytest.raises(ConnectionError, match=said):
        raygo.init(**settings)
    assert not raygo.is_initialized()


def test_the_package_has_the_version_of_its_peer():
    assert _session.current().query("nodes")[1][0][9] == raygo.__version__


def test_workers_hide_the_packages_that_the_driver_hides(tmp_path):
    script = "import sys, raygo; print(raygo.get(raygo.remote(lambda: sys.flags.no_user_site).remote()))"
    assert subprocess.check_output([sys.executable, "-s", "-c", script], cwd=tmp_path, timeout=120) == b"1\n"


def test_a_detached_job_without_a_peer_says_what_it_needs():
    with pytest.raises(ConnectionError, match="a detached job needs a peer"):
        raygo.init(detached=True)


def test_ctrl_c_is_not_lost_while_a_ref_is_dropped(tmp_path):
    script = """
        import raygo, signal, sys, time
        signal.signal(signal.SIGINT, signal.default_int_handler)
        ref = raygo.put(1)
        session = type(ref._entry.session)
        tick_soon = session.tick_soon
        def interrupted(self):
            if sys._getframe(1).f_code is not raygo.ObjectRef.__del__.__code__:
                return tick_soon(self)
            session.tick_soon = tick_soon
            signal.raise_signal(signal.SIGINT)
        session.tick_soon = interrupted
        try:
            del ref
            time.sleep(30)
        except KeyboardInterrupt:
            print("interrupted")
    """
    write(tmp_path, {"main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "interrupted\n"
