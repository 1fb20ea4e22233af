"""`raygo explain` after a script has ended with its private peer."""

import json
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
