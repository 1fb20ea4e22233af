"""Calls with `memoize="VERSION"`, in scripts that are edited and run again, each time with a new private peer."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest
from peers import Cluster, write

import raygo
from raygo._driver._peer import find_binary

PRELUDE = """
import dataclasses, enum, os, signal
import numpy as np
import raygo

def ran(name):
    with open(os.environ["RAN"], "a") as file:
        print(name, file=file)

cached = raygo.remote(memoize=os.environ.get("VERSION", "v1"), inputs=[])
raygo.init("local", num_cpus=1)
"""


class Project:
    """A folder of scripts, and a home of its own."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.env = {name: value for name, value in os.environ.items() if name != "RAYGO_ADDRESS"}
        self.env |= {"XDG_DATA_HOME": str(folder / "data"), "RAN": str(folder / "ran")}
        self.runs = 0
        self.out = self.err = ""

    def run(self, text: str, file: str = "main.py", code: int = 0, **env: str) -> list[str]:
        """Run a script, and list the calls that have run."""
        script, log = self.folder / file, self.folder / "ran"
        script.parent.mkdir(exist_ok=True)
        self.runs += 1
        script.write_text("\n" * self.runs + PRELUDE + textwrap.dedent(text))  # every function moves
        log.write_text("")
        env = self.env | env | {"PYTHONHASHSEED": str(self.runs)}
        done = subprocess.run([sys.executable, file], env=env, cwd=self.folder, capture_output=True, text=True)
        assert done.returncode == code, done.stderr
        self.out, self.err = done.stdout, done.stderr
        return sorted(log.read_text().split())

    def cache(self, *arguments: str) -> list[tuple[str, int]]:
        command = [find_binary("raygo"), "cache", "--format=json", *arguments]
        env = self.env | {"XDG_RUNTIME_DIR": str(self.folder)}
        rows = json.loads(subprocess.run(command, env=env, capture_output=True, check=True).stdout)["rows"]
        return [(row["function"], row["results"]) for row in rows]


@pytest.fixture
def project(tmp_path: Path) -> Project:
    return Project(tmp_path)


PIPELINE = """
    SIZE = 400_000

    @cached
    def load(n):
        ran("load")
        return np.full(SIZE, n)

    @cached
    def total(parts):
        ran("total")
        return sum(raygo.get(parts))

    @cached
    def report(array):
        ran("report")
        return int(array.sum()) + 1

    print(raygo.get(report.remote(total.remote([load.remote(n) for n in (1, 2)]))))
"""


def test_only_what_has_changed_runs_again(project):
    everything = ["load", "load", "report", "total"]
    assert project.run(PIPELINE + "    1 / 0", code=1) == everything
    assert "reused" not in project.err
    assert project.run(PIPELINE) == []
    assert project.out == "1200001\n"
    assert project.err.count("reused") == 1
    assert "reused 4 calls of load, report, total" in project.err
    assert project.run(PIPELINE.replace("+ 1", "+ 2")) == ["report"]
    assert project.err.count("runs again") == 1
    assert "report runs again, because of a change in report\n" in project.err
    assert project.out == "1200002\n"
    assert project.run(PIPELINE.replace("400_000", "10")) == everything
    assert project.err.count("load runs again, because of a change in SIZE\n") == 1
    assert project.run(PIPELINE, VERSION="v2") == everything
    assert project.run(PIPELINE, file="./main.py") == []
    assert project.run(PIPELINE, file="other/main.py") == everything


@pytest.mark.long
def test_the_command_lists_and_clears_and_damage_is_computed_again(project):
    project.run(PIPELINE)
    assert project.cache() == [("load", 2), ("report", 1), ("total", 1)]
    assert project.cache("total", "--clear") == [("total", 1)]
    assert project.run(PIPELINE) == ["total"]
    for file in (project.folder / "data/raygo/cache").glob("*/" + "?" * 64):
        content = bytearray(file.read_bytes())
        content[-1] ^= 1
        file.write_bytes(content)
    assert len(project.run(PIPELINE)) == 4
    assert project.out == "1200001\n"


def test_a_result_that_was_seen_outlasts_a_kill(project):
    kill = """
    os.kill(raygo._objects._session.current().private.process.pid, signal.SIGKILL)
    os.kill(os.getpid(), signal.SIGKILL)
    """
    assert len(project.run(PIPELINE + kill, code=-9)) == 4
    assert project.run(PIPELINE) == []


VALUES = """
    class Color(enum.Enum):
        RED = 1
        BLUE = 2

    @dataclasses.dataclass(frozen=True)
    class Point:
        x: int
        tags: frozenset = frozenset("abcdef")

    @cached
    def same(*args, **kwargs):
        ran("same")
        return args[0] if args else kwargs

    def scaled(factor):
        return cached(lambda x: ran("scaled") or x * factor)

    words = {"alpha", "beta", "gamma", "delta"}
    values = [1, 1.0, True, "1", b"1", (1,), [1], {1}, words, dict.fromkeys(sorted(words)), Point(1), Point(2)]
    values += [Color.RED, Color.BLUE, {Point(1), Point(2), Color.RED}, "x" * 300_000]
    for value in values:
        result = raygo.get(same.remote(value))
        assert result == value and type(result) is type(value), (result, value)
    square = np.arange(4).reshape(2, 2)
    for array in (square, square.T, square.ravel(), square.astype("f8"), np.array([words], object)):
        assert np.array_equal(raygo.get(same.remote(array)), array)
    assert raygo.get(same.remote(raygo.put(Point(3)))) == Point(3)
    assert raygo.get(same.remote(same.remote(Point(1)))) == Point(1)
    assert raygo.get(raygo.remote(lambda x: x).remote(same.remote(Point(2)))) == Point(2)
    assert raygo.get(same.remote(**dict.fromkeys(sorted(words), 1))) == dict.fromkeys(words, 1)
    assert raygo.get([scaled(factor).remote(5) for factor in range(12)]) == list(range(0, 60, 5))
"""


def test_equal_values_have_one_key_and_others_another(project):
    assert project.run(VALUES) == ["same"] * 24 + ["scaled"] * 12
    assert "may not be found" not in project.err
    assert project.run(VALUES) == []


def test_an_argument_whose_bytes_differ_between_runs_is_said_once(project):
    project.run("""
    words = raygo.remote(lambda n: {"a", "b", str(n)})
    count = cached(len)
    assert raygo.get([count.remote(words.remote(n)) for n in range(3)]) == [3, 3, 3]
    """)
    assert project.err.count("results of len may not be found again") == 1


def test_what_cannot_be_cached_runs_and_is_said_once(project):
    script = """
    @raygo.remote(num_cpus=0)
    class Source:
        pass

    @cached
    def ask(actor, n):
        ran("ask")

    @cached
    def wrap(n):
        ran("wrap")
        return [raygo.put(n)]

    @cached
    def fail():
        ran("fail")
        raise ValueError

    @cached
    def huge(n):
        ran("huge")
        return bytes(2 << 20)

    actor = Source.remote()
    for n in range(2):
        raygo.get([ask.remote(actor, n), huge.remote(n)])
        assert raygo.get(raygo.get(wrap.remote(n))) == [n]
    raygo.wait([fail.remote()])
    """
    for _ in range(2):
        assert project.run(script, RAYGO_CACHE_SIZE="1MiB") == ["ask", "ask", "fail", "huge", "huge", "wrap", "wrap"]
        assert [project.err.count(f"of {name} is not cached") for name in ("ask", "wrap", "huge")] == [1, 1, 1]


def test_random_results_and_a_cache_that_is_too_small_are_said_once(project):
    script = """
    @cached
    def trial(_start):
        return os.urandom(8)

    start = raygo.remote(lambda: 1).remote()
    raygo.get([trial.remote(start) for _ in range(50)])
    fill = cached(lambda n: bytes(300_000))
    raygo.get([fill.remote(n) for n in range(8)])
    """
    project.run(script, RAYGO_CACHE_SIZE="1MiB")
    assert project.err.count("equal calls of trial have returned different bytes") == 1
    assert project.err.count("the cache is too small for this job") == 1


def test_a_disk_that_hangs_holds_no_result_back(project):
    script = "    print(raygo.get(cached(abs).remote(-3)))"
    project.run(script)
    (result,) = (project.folder / "data/raygo/cache").glob("*/" + "?" * 64)
    result.unlink()
    os.mkfifo(result)  # opening it never returns
    project.run(script)
    assert project.out == "3\n"
    assert "the disk of the cache does not answer" in project.err


@pytest.mark.long
def test_a_submitted_script_finds_the_results_of_its_last_job(tmp_path):
    script = """
        import os, pathlib, raygo
        DATA = pathlib.Path(__file__).parent / "data"
        draw = raygo.remote(memoize="v1", inputs=[DATA])(lambda n: (DATA.read_text(), os.urandom(8).hex()))
        print("drawn", raygo.get([draw.remote(DATA), raygo.remote(lambda: raygo.get(draw.remote(2))).remote()]))
    """
    drawn = []
    with Cluster() as cluster:
        peer = cluster.add()
        for folder, edit in (("a", ""), ("a", "    pass"), ("b", "")):
            write(tmp_path, {f"{folder}/main.py": script + edit, f"{folder}/data": "1"})
            job = peer.raygo("submit", tmp_path / folder / "main.py").strip()
            peer.raygo("wait", job)
            output = peer.raygo("logs", job)
            drawn.append(re.findall(r"'([0-9a-f]{16})'", output))
            assert output.count("reused 2 calls") == bool(edit)
    assert len(drawn[0]) == 2
    assert drawn[0] == drawn[1]
    assert set(drawn[0]).isdisjoint(drawn[2])


@pytest.mark.parametrize("options", [{"memoize": ""}, {"memoize": 1}, {"memoize": "v1", "num_returns": 2}])
def test_bad_options_are_refused(options):
    with pytest.raises((TypeError, ValueError), match="memoize"):
        raygo.remote(**options)(abs)
