"""Commands that find the jobs of private peers by themselves."""

import contextlib
import json
import subprocess
import sys

from peers import run, write


def test_the_first_failure_is_neither_retried_nor_cancelled_nor_inherited(monkeypatch, tmp_path):
    source = """
        import os, time, raygo

        @raygo.remote(retry_exceptions=True)
        def flaky(mark):
            if not os.path.exists(mark):
                open(mark, "w").close()
                raise OSError("only once")

        @raygo.remote
        def check(word):
            raise ValueError(word)

        raygo.get(flaky.remote(os.path.abspath("mark")))
        sleeper = raygo.remote(lambda: time.sleep(600)).remote()
        raygo.cancel(sleeper)
        raygo.wait([sleeper])
        chain = check.remote("first")
        for _ in range(3):
            chain = raygo.remote(lambda value: value).remote(chain)
        raygo.wait([chain])
        raygo.wait([check.remote(word) for word in ["red", "green", "blue", "white"] * 2], num_returns=8)
        raygo.get(chain)
    """
    write(tmp_path, {"app/main.py": source})
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    run(sys.executable, "main.py", cwd=tmp_path / "app", ok=False)
    job = json.loads(run("raygo", "explain", "main.py", "--format=json").stdout)
    first = job["first_failure"]
    assert (first["func_name"], first["error_message"]) == ("check", "ValueError: first")
    assert (first["failed_because_of_it"], first["other_failures"]) == (3, 8)
    assert first["peer_id"] == job["peer_id"]
    assert "raise ValueError(word)" in first["error_stack"]


def test_cancel_does_not_choose_between_programs(monkeypatch, tmp_path):
    source = """
        import sys, raygo

        raygo.init()
        print(raygo.get_runtime_context().get_job_id(), flush=True)
        sys.stdin.read()
    """
    write(tmp_path, {"app/main.py": source})
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with contextlib.ExitStack() as stack:
        first, second = (
            stack.enter_context(subprocess.Popen([sys.executable, "main.py"], cwd=tmp_path / "app", **pipes))
            for _ in range(2)
        )
        jobs = [program.stdout.readline().strip() for program in (first, second)]
        for args in ([], ["main.py"]):
            assert ", ".join(sorted(jobs)) in run("raygo", "cancel", *args, ok=False).stderr
        second.communicate()
        assert f"cancelling job {jobs[0]}" in run("raygo", "cancel", "main.py").stderr


def test_files_are_not_removed_by_a_jobs_name(monkeypatch, tmp_path):
    source = """
        import pathlib, raygo

        raygo.init(runtime_env={"working_dir": "."})
        raygo.get(raygo.remote(lambda: pathlib.Path("model").write_text("weights")).remote())
    """
    write(tmp_path, {"app/main.py": source})
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    run(sys.executable, "main.py", cwd=tmp_path / "app")
    assert "needs a job's ID" in run("raygo", "files", "main.py", "--remove", ok=False).stderr
    (folder,) = json.loads(run("raygo", "files", "main.py", "--format=json").stdout)["rows"]
    assert "1 folder removed" in run("raygo", "files", folder["job_id"], "--remove").stdout


def test_the_beginning_of_an_id_must_fit_one_job_in_all_places(monkeypatch, tmp_path):
    source = """
        import sys, raygo

        raygo.init(num_cpus=0)
        print(raygo.get_runtime_context().get_job_id(), flush=True)
        sys.stdin.read()
    """
    write(tmp_path, {"main.py": source})
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with contextlib.ExitStack() as stack:
        by_digit = {}
        while True:  # at most 17 times
            program = stack.enter_context(subprocess.Popen([sys.executable, "main.py"], cwd=tmp_path, **pipes))
            job = program.stdout.readline().strip()
            if (other := by_digit.setdefault(job[0], job)) != job:
                break
        for command in (["cancel"], ["files", "--remove"], ["explain"]):
            refusal = run("raygo", *command, job[0], ok=False).stderr
            assert job in refusal
            assert other in refusal
        assert job in run("raygo", "get", "job", job[:-1]).stdout
