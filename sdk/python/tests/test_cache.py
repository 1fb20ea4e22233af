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

cached = raygo.remote(memoize=os.environ.get("VERSION", "v1"))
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


def test_the_key_has_the_globals_that_workers_got(project):
    script = """
    FACTOR = 2

    @raygo.remote
    def scale(x):
        return x * FACTOR

    if os.environ.get("LATE"):
        raygo.get(scale.remote(1))  # it is pickled here
    FACTOR = 3
    print(raygo.get(scale.options(memoize="v1").remote(5)))
    """
    project.run(script, LATE="1")
    project.run(script)
    assert project.out == "15\n"


FILES = """
    import pathlib, subprocess, tempfile

    @cached
    def convert(source, target):
        ran(source)
        with tempfile.NamedTemporaryFile(delete=False) as scratch:
            scratch.write(os.urandom(8))
        target.write_bytes(subprocess.check_output(["head", "-c1", source]))
        return bytes(200_000)

    @cached
    def join(folder):
        ran("join")
        return subprocess.getoutput(f"cat {folder}/*")

    for name in ("a", "b", "large"):
        raygo.get(convert.remote(name, pathlib.Path("out", name)))
    print(raygo.get(join.remote("out")))
"""


def test_a_result_is_reused_only_while_its_files_are_as_it_left_them(project):
    write(project.folder, {"a": "1", "b": "2", "large": "3"})
    (project.folder / "out").mkdir()
    os.truncate(project.folder / "large", 1 << 40)  # reading it would not end
    assert project.run(FILES) == ["a", "b", "join", "large"]
    (project.folder / "a").touch()
    (project.folder / "out/b").unlink()
    assert project.run(FILES) == ["b"]
    assert re.search("convert runs again, because .*/out/b has changed", project.err)
    write(project.folder, {"a": "4"})
    (project.folder / "large").touch()
    assert project.run(FILES) == ["a", "join", "large"]
    assert project.out == "423\n"


def test_what_reaches_a_call_by_way_of_other_tasks_counts(project):
    library = """
        import functools

        class Scale:
            def of(self, x):
                return x * 2

        @functools.cache
        def model():
            return open("weights").read()
    """
    script = """
    import lib
    apply = cached(lambda scale: scale.of(5))
    predict = cached(lambda: lib.model())
    print(raygo.get(apply.remote(raygo.remote(lambda: lib.Scale()).remote())))
    raygo.get(raygo.remote(lambda: lib.model()).remote())
    print(raygo.get(predict.remote()))
    """
    for factor, weights in ((2, "a"), (30, "b")):
        write(project.folder, {"lib.py": library.replace("2", str(factor)), "weights": weights})
        project.run(script)
        assert project.out.split() == [str(5 * factor), weights]


def test_all_files_of_a_folder_count_but_for_logs_and_later_outputs(project):
    script = """
    import subprocess

    @cached
    def shell(folder, command):
        ran("shell")
        open(f"{folder}/run.log", "a").write("x")
        return subprocess.getoutput(f"cd {folder}; {command}")

    @cached
    def save(folder, n):
        ran("save")
        open(f"{folder}/{n}", "w").write("x")

    for n in range(3):
        raygo.get([save.remote("saved", n), shell.remote("made", f"echo > {n}")])
    print(*[raygo.get(shell.remote(folder, "cat in* > all.txt; cat all.txt")) for folder in ("a", "b")])
    """
    write(project.folder, {"a/in.txt": "1", "b/in.txt": "1", "saved/old": ""})
    (project.folder / "made").mkdir()
    project.run(script)
    write(project.folder, {"a/in.txt": "2", "b/in2.txt": "1"})
    assert project.run(script) == ["shell", "shell"]
    assert project.out == "2 11\n"


def test_a_log_counts_for_the_call_that_reads_it(project):
    script = """
    import subprocess
    raygo.get(raygo.remote(lambda: open("access.log", "a").write("x")).remote())
    print(raygo.get(cached(lambda log: subprocess.getoutput(f"cat {log}")).remote("access.log")))
    """
    for content in ("x", "xx"):
        project.run(script)
        assert project.out == f"{content}\n"


def test_the_variables_of_the_job_count(project):
    script = """
    import subprocess
    raygo.shutdown()
    raygo.init("local", num_cpus=1, runtime_env={"env_vars": {"MODE": "%s"}})
    print(raygo.get(cached(lambda: subprocess.getoutput("echo $MODE")).remote()))
    """
    for mode in ("fast", "exact"):
        project.run(script % mode)
        assert project.out == f"{mode}\n"
    assert "env_vars['MODE']" in project.err


def test_a_model_that_the_program_has_loaded_too_does_not_count_and_a_connection_is_said(project):
    library = """
        import sqlite3
        database = sqlite3.connect(":memory:")
        _model = None

        def model():
            global _model
            _model = _model or (n for n in range(3))
            return _model
    """
    script = """
    import lib
    lib.model()
    raygo.get(cached(lambda: ran("model") or bool(lib.model())).remote())
    query = cached(lambda n: ran("query") or bool(lib.database))
    raygo.get([query.remote(1), query.remote(2)])
    """
    write(project.folder, {"lib.py": library})
    project.run(script)
    assert project.run(script) == ["query", "query"]
    assert project.err.count("lib.database cannot be compared") == 1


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


def test_a_submitted_script_finds_the_results_of_its_last_job(tmp_path):
    script = """
        import os, pathlib, raygo
        DATA = pathlib.Path(__file__).parent / "data"
        draw = raygo.remote(memoize="v1")(lambda n: (DATA.read_text(), os.urandom(8).hex()))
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


def test_a_full_stop_names_no_folder_and_a_lazy_setting_counts_for_each_function(project):
    settings = """
    import functools

    class Settings:
        @functools.cached_property
        def rate(self):
            return int(open("RATE".lower()).read())

    @functools.cache
    def get():
        return Settings()
    """
    script = """
    import settings
    raygo.get(cached(lambda words: ran("count")).remote(["it", "sat", "."]))
    print(raygo.get(cached(lambda: settings.get().rate).remote()))
    print(raygo.get(cached(lambda: 10 * settings.get().rate).remote()))
    """
    write(project.folder, {"settings.py": settings, "rate": "2"})
    project.run(script)
    write(project.folder, {"rate": "3"})
    assert project.run(script) == []
    assert project.out.split() == ["3", "30"]


@pytest.mark.parametrize("file", ["{n}", "img/{n}", "{n}/img"])
def test_a_later_worker_knows_that_a_folder_is_for_output(project, file):
    script = """
    @raygo.remote(memoize="v1", max_calls=1)
    def render(folder, n):
        ran(n)
        os.system(f"mkdir -p $(dirname {folder}/FILE); echo {n} > {folder}/FILE")

    for n in range(3):
        raygo.get(render.remote("frames", n))
    """.replace("FILE", file)
    (project.folder / "frames").mkdir()
    assert project.run(script) == ["0", "1", "2"]
    assert project.run(script) == []
    (project.folder / "frames" / file.format(n=2)).unlink()
    assert project.run(script) == ["2"]


def test_the_output_of_one_function_is_input_for_another(project):
    script = """
    @raygo.remote(memoize="v1")
    def make(folder):
        os.system(f"mkdir -p {folder}; for n in $(seq 70); do echo RATE > {folder}/$n.txt; done")

    @raygo.remote(memoize="v1")
    def merge(folder):
        return sum(map(int, os.popen(f"cat {folder}/*.txt | tee {folder}/all.csv")))

    raygo.get(make.remote("parts"))
    print(raygo.get(merge.remote("parts")))
    """
    for rate in 2, 3:
        project.run(script.replace("RATE", str(rate)))
        assert int(project.out) == 70 * rate


def test_outputs_in_many_subfolders_are_seen(project):
    script = """
    @raygo.remote(memoize="v1")
    def render(folder, n):
        ran(n)
        os.system(f"mkdir -p {folder}/{n % 70}; echo {n} > {folder}/{n % 70}/{n}")

    for n in range(75):
        raygo.get(render.remote("frames", n))
    """
    project.run(script)
    (project.folder / "frames/2/72").unlink()
    assert project.run(script) == ["72"]


@pytest.mark.parametrize(("others", "pause"), [(70, "0.05"), (2000, "0")])
def test_a_folder_counts_as_the_call_has_left_it(project, others, pause):
    script = """
    @raygo.remote(memoize="v1")
    def render(folder, rate):
        os.system(f"sleep PAUSE; echo {rate} > {folder}/out")

    for rate in 2, 3, 2, 3, 2, 3:
        raygo.get(render.remote("frames", rate))
        assert int(open("frames/out").read()) == rate
    """
    write(project.folder, {f"frames/{name}": "0" for name in ("out", *range(others))})
    project.run(script.replace("PAUSE", pause))


EDITED = """
    import importlib, pathlib, sys, time, config

    def edit(rate):
        time.sleep(0.02)  # The clock of files is coarse.
        pathlib.Path("config.py").write_text(f"RATE = {rate}")

    def late():
        def read():
            import config
            return config.RATE

        print(raygo.get(cached(read).remote()))

    def cell():
        print(raygo.get(cached(lambda: config.RATE).remote()))
"""


@pytest.mark.parametrize(
    ("first", "later"),
    [
        ("edit(30); cell()", 2),
        ("raygo.shutdown(); edit(30); raygo.init('local', num_cpus=1); cell()", 2),
        ("cell(); edit(30); importlib.reload(config); cell()", 30),
        ("del sys.modules['config']; late(); edit(30); late()", 30),
    ],
)
def test_a_module_that_is_edited_during_a_run_spoils_no_later_one(project, first, later):
    project.env["PYTHONDONTWRITEBYTECODE"] = "1"
    write(project.folder, {"config.py": "RATE = 2"})
    project.run(f"{EDITED}    {first}")
    write(project.folder, {"config.py": f"RATE = {later}"})
    project.run(EDITED + "    cell(); del sys.modules['config']; late()")
    assert project.out == f"{later}\n" * 2


def test_an_edit_between_the_imports_of_a_module_and_of_raygo_spoils_no_later_run(project):
    script = """
    import os, time, config
    if os.path.exists("edits"):
        time.sleep(0.05)  # The clock of files is coarse.
        os.system("sed -i s/2/30/ config.py")
    import raygo
    raygo.init("local", num_cpus=1)
    print(raygo.get(raygo.remote(memoize="v1")(lambda: config.RATE).remote()))
    """
    project.env["PYTHONDONTWRITEBYTECODE"] = "1"
    write(project.folder, {"config.py": "RATE = 2", "edits": "", "early.py": textwrap.dedent(script)})
    command = [sys.executable, "early.py"]
    subprocess.run(command, env=project.env, cwd=project.folder, check=True)
    (project.folder / "edits").unlink()
    write(project.folder, {"config.py": "RATE = 2"})
    assert subprocess.check_output(command, env=project.env, cwd=project.folder) == b"2\n"


SETTINGS = """
    import pathlib, settings

    def edit(rate):
        os.system(f"sleep 0.05; echo {rate} | dd of=rate.json status=none")  # The clock of files is coarse.

    def show():
        print(raygo.get(cached(lambda: ran("show") or settings.RATE).remote()))
"""


@pytest.mark.parametrize(
    ("first", "shown"),
    [("edit(30); show()", "30"), ("show(); raygo.shutdown(); edit(30); raygo.init('local'); show()", "2 30")],
)
def test_a_file_that_a_module_reads_at_its_import_counts_if_it_is_newer_than_the_program(project, first, shown):
    write(project.folder, {"settings.py": "RATE = int(open('rate.json').readline())", "rate.json": "2"})
    project.run(f"{SETTINGS}    {first}")
    assert project.out.split() == shown.split()
    write(project.folder, {"rate.json": "2"})
    project.run(f"{SETTINGS}    show()")
    assert project.out == "2\n"
    write(project.folder, {"rate.json": "2\nanother setting"})
    assert project.run(f"{SETTINGS}    show()") == []


@pytest.mark.parametrize(("file", "text"), [("settings.py", "RATE = {}"), ("rate.json", "{}")])
def test_a_setting_counts_as_workers_have_it_although_the_driver_overrides_it(project, file, text):
    write(project.folder, {"settings.py": "RATE = int(open('rate.json').read())"})
    for rate in (2, 70):
        write(project.folder, {file: text.format(rate)})
        project.run("import settings; settings.RATE = 70; print(raygo.get(cached(lambda: settings.RATE).remote()))")
        assert project.out == f"{rate}\n"


def test_a_setting_counts_that_only_the_variables_of_workers_select(project):
    script = """
    import settings
    call = cached(lambda function: function()).options(runtime_env={"env_vars": {"MODE": "quick"}})
    print(raygo.get(call.remote(settings.read)))
    """
    for limit in (1, 20):
        module = f"import os\nLIMIT = {limit} if os.getenv('MODE') else None\ndef read(): return LIMIT"
        write(project.folder, {"settings.py": module})
        project.run(script)
        assert project.out == f"{limit}\n"


def test_such_a_setting_counts_in_a_module_that_is_imported_after_the_first_call(project):
    script = """
    call = cached(lambda function: function()).options(runtime_env={"env_vars": {"MODE": "quick"}})
    raygo.get(call.remote(int))
    import settings
    print(raygo.get(call.remote(settings.read)))
    """
    for limit in (1, 20):
        module = "import os\nLIMIT = None\nif os.getenv('MODE'): from quick import LIMIT\ndef read(): return LIMIT"
        write(project.folder, {"settings.py": module, "quick.py": f"LIMIT = {limit}"})
        project.run(script)
        assert project.out == f"{limit}\n"


def test_the_class_of_a_model_that_a_worker_keeps_counts_for_later_calls(project):
    loader = "import functools, pickle\nload = functools.cache(lambda: pickle.load(open('model.pkl', 'rb')))"
    script = """
    import loader
    predict = cached(lambda n: loader.load().predict())
    print([raygo.get(predict.remote(n)) for n in range(3)])
    """
    write(project.folder, {"loader.py": loader, "model.pkl": "cmodel\nModel\n(tR."})
    for answer in (1, 20):
        write(project.folder, {"model.py": f"class Model:\n    def predict(self): return {answer}"})
        project.run(script)
        assert project.out == f"{[answer] * 3}\n"


def test_the_setup_hook_counts_with_what_it_reads(project):
    script = """
    import state

    def hook():
        state.N = FACTOR * int(open(os.path.join("in", os.environ["INPUT"])).read())

    raygo.shutdown()
    raygo.init("local", num_cpus=1, runtime_env={"worker_process_setup_hook": hook})
    print(raygo.get(cached(lambda: ran("read") or state.N).remote()))
    """
    write(project.folder, {"state.py": "N = None"})
    for factor, file, n, count in ((1, "a", 2, 1), (1, "a", 2, 0), (1, "a", 3, 1), (5, "a", 3, 1), (5, "b", 4, 1)):
        write(project.folder, {f"in/{file}": str(n)})
        assert project.run(script.replace("FACTOR", str(factor)), INPUT=file) == ["read"] * count
        assert project.out == f"{factor * n}\n"


def test_a_file_counts_that_a_setting_of_the_hook_names(project):
    script = """
    import ctypes, state
    TABLE = "table.txt"

    def hook():
        state.N = int(os.read(ctypes.CDLL(None).open(TABLE.encode(), os.O_RDONLY), 9))

    raygo.shutdown()
    raygo.init("local", num_cpus=1, runtime_env={"worker_process_setup_hook": hook})
    print(raygo.get(cached(lambda: state.N).remote()))
    """
    for n in (2, 30):
        write(project.folder, {"state.py": "N = None", "table.txt": str(n)})
        project.run(script)
        assert project.out == f"{n}\n"


def test_a_file_counts_that_a_default_in_the_module_of_a_hook_names(project):
    module = """
    import ctypes, os, pathlib

    def load(path=pathlib.Path("in") / "table.txt"):
        os.environ["N"] = os.read(ctypes.CDLL(None).open(bytes(path), os.O_RDONLY), 9).decode()
    """
    script = """
    raygo.shutdown()
    raygo.init("local", num_cpus=1, runtime_env={"worker_process_setup_hook": "boot.load"})
    print(raygo.get(cached(lambda: os.environ["N"]).remote()))
    """
    for n in (2, 30):
        write(project.folder, {"boot.py": textwrap.dedent(module), "in/table.txt": str(n)})
        project.run(script)
        assert project.out == f"{n}\n"


def test_tables_of_functions_and_a_filled_global_are_no_overrides(project):
    helper = "UP = {1: lambda: 1}\nDOWN = {1: lambda: -1}\nSEEN = {}\nUNUSED = "
    script = """
    import helper
    total = cached(lambda: ran("sum") or (helper.UP[1]() + helper.DOWN[1](), helper.SEEN is None))
    raygo.get(raygo.remote(lambda: helper.SEEN.update(a=1)).remote())
    raygo.get(total.remote())
    """
    for unused, calls in (("1", ["sum"]), ("20", [])):
        write(project.folder, {"helper.py": helper + unused})
        assert project.run(script) == calls


def test_a_file_counts_if_an_import_gives_it_to_a_library(project):
    module = "import os, random\nrandom.seed(open(os.path.join('in', 'seed')).read())\ndraw = lambda: random.random()"
    results = set()
    for seed in "12":
        write(project.folder, {"settings.py": module, "in/seed": seed})
        project.run("import settings; print(raygo.get(cached(lambda: settings.draw()).remote()))")
        results.add(project.out)
    assert len(results) == 2


def test_a_module_counts_that_only_the_edit_of_another_imports(project):
    script = """
    import pathlib, time, config
    for rate in (3, 40):
        raygo.shutdown()
        time.sleep(0.05)  # The clock of files is coarse.
        pathlib.Path("config.py").write_text("from rates import RATE")
        pathlib.Path("rates.py").write_text(f"RATE = {rate}")
        raygo.init("local", num_cpus=1)
        print(raygo.get(cached(lambda: config.RATE).remote()))
    """
    write(project.folder, {"config.py": "RATE = 2"})
    project.run(script, PYTHONDONTWRITEBYTECODE="1")
    assert project.out == "3\n40\n"


def test_the_files_of_a_command_count_however_it_names_or_leaves_them(project):
    script = """
    import subprocess
    commands = ["cat late.txt", "cat used.txt; rm used.txt", "cat $DATA/a.txt", "cat ~/b.txt", "cat c\\\\ d.txt"]
    raygo.get(raygo.remote(lambda: open("scores.csv", "a").close()).remote())
    run = cached(lambda n: subprocess.run([*commands, "cat scores.csv"][n], shell=True, stdout=-1, text=True).stdout)
    print(raygo.get([run.remote(n) for n in range(6)]))
    """
    files = ["used.txt", "in/a.txt", "in/b.txt", "c d.txt", "scores.csv"]
    for content, names in (("1", files), ("2", [*files, "late.txt"])):
        write(project.folder, dict.fromkeys(names, content))
        project.run(script, DATA="in", HOME=str(project.folder / "in"))
    assert project.out == f"{['2'] * 6}\n"


def test_a_global_counts_if_an_argument_names_it_for_a_query(project):
    helper = """
    import sys

    class Table:
        def query(self, text):
            return sys._getframe(1).f_globals[text.partition("@")[2]]

    def select(text):
        return Table().query(text)
    """
    for limit in (2, 30):
        write(project.folder, {"helper.py": f"LIMIT = {limit}\n{textwrap.dedent(helper)}"})
        project.run("import helper; print(raygo.get(cached(lambda q: helper.select(q)).remote('age > @LIMIT')))")
        assert project.out == f"{limit}\n"


def test_rows_that_share_an_object_count_by_its_content(project):
    script = """
    @cached
    def first(rows):
        ran("first")
        return rows[0][1]["rate"]

    settings = dict.fromkeys("abcdefgh", 0) | {"rate": RATE}
    print(raygo.get(first.remote([(n, settings) for n in range(1000)])))
    """
    for rate, calls in (("2", ["first"]), ("2", []), ("3", ["first"])):
        assert project.run(script.replace("RATE", rate)) == calls
        assert project.out == f"{rate}\n"


def test_a_worker_that_imports_an_edit_stores_nothing_for_the_former_code(project):
    script = """
    import pathlib, config
    read = cached(lambda n: config.RATE)
    edit = raygo.remote(lambda: pathlib.Path("config.py").write_text(EDIT) and 1)
    print(raygo.get(read.remote(edit.remote())))
    """
    project.env["PYTHONDONTWRITEBYTECODE"] = "1"
    for rate in (30, 2):
        write(project.folder, {"config.py": "RATE = 2"})
        project.run(script.replace("EDIT", f"'RATE = {rate}'"))
        assert project.out == f"{rate}\n"


NESTED = """
    import config
    edit = lambda: os.path.exists("edits") and os.system("sed -i s/2/30/ conf*.py")
    read = cached(lambda n: config.RATE)

    @raygo.remote(num_cpus=0)
    class Caller:
        def call(self, n):
            return raygo.get(read.remote(n))

    @raygo.remote
    def inner():
        import config
        return config.RATE

    @cached
    def outer():
        edit()
        return raygo.get(inner.remote())
"""


@pytest.mark.parametrize(
    ("calls", "later"),
    [
        ("raygo.get(Caller.remote().call.remote(0)); edit(); print(raygo.get(Caller.remote().call.remote(1)))", 30),
        ("print(raygo.get(outer.remote()))", 2),
    ],
)
def test_an_edit_spoils_no_later_run_by_way_of_an_actor_or_a_subtask(project, calls, later):
    project.env["PYTHONDONTWRITEBYTECODE"] = "1"
    write(project.folder, {"config.py": "RATE = 2", "edits": ""})
    project.run(f"{NESTED}    {calls}")
    (project.folder / "edits").unlink()
    write(project.folder, {"config.py": f"RATE = {later}"})
    project.run(f"{NESTED}    {calls}")
    assert project.out == f"{later}\n"


def test_files_that_native_code_uses_count_if_an_array_or_the_result_names_them(project):
    script = """
    import pandas as pd, pyarrow
    from pyarrow.csv import read_csv, write_csv
    count = lambda files: sum(read_csv(str(file)).num_rows for file in files)

    @cached
    def prepare(n):
        write_csv(pyarrow.table({"n": range(n)}), "work/table/part.csv")
        return "work/table"

    files = ["rows.csv"]
    counts = [cached(count).remote(each) for each in (np.array(files), pd.Series(files * 200))]
    counts.append(cached(lambda table: count(table.file)).remote(pd.DataFrame({"file": files})))
    print(*raygo.get(counts), count([raygo.get(prepare.remote(ROWS)) + "/part.csv"]))
    """
    (project.folder / "work/table").mkdir(parents=True)
    for rows in (1, 2, 1):
        write(project.folder, {"rows.csv": "n\n" + "0\n" * rows})
        project.run(script.replace("ROWS", str(rows)))
        assert project.out == f"{rows} {200 * rows} {rows} {rows}\n"


def test_the_program_of_a_subprocess_counts_as_it_has_started(project):
    script = """
    import pathlib, subprocess
    program = pathlib.Path(__file__).resolve().parent.parent / "build" / "simulate"
    run = cached(lambda: ran("run") or subprocess.check_output([program.with_name("simulate")], text=True))
    print(raygo.get(run.remote()), end="")
    """
    program = project.folder / "build/simulate"
    project.folder /= "scripts"
    project.env["RAN"] = str(project.folder / "ran")
    edits_itself = "echo 3; printf '#!/bin/sh\\necho 4' >$0.new; chmod +x $0.new; mv $0.new $0"
    for text, result, calls in [("echo 1", 1, 1), ("", 1, 0), ("echo 2", 2, 1), (edits_itself, 3, 1), ("", 4, 1)]:
        if text:
            write(program.parent, {program.name: f"#!/bin/sh\n{text}"})
            program.chmod(0o755)
        assert len(project.run(script)) == calls
        assert project.out == f"{result}\n"


def test_the_fields_of_a_pydantic_validator_count(project):
    script = """
    from pydantic import BaseModel, field_validator

    class Row(BaseModel):
        name: str = ""
        city: str = ""

        @field_validator("FIELD")
        @classmethod
        def lower(cls, text):
            return text.lower()

    print(raygo.get(cached(lambda: ran("parse") or Row(city="ROME").city).remote()))
    """
    for field, city, calls in (("name", "ROME", ["parse"]), ("city", "rome", ["parse"]), ("city", "rome", [])):
        assert project.run(script.replace("FIELD", field)) == calls
        assert project.out == f"{city}\n"
