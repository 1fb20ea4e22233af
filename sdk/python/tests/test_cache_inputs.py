"""The option `inputs`: a result is reused only while the declared files and the paths of its call are unchanged."""

import os
import re
from pathlib import Path

import pytest
from peers import Cluster, write
from test_cache import Project

import raygo


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def test_without_inputs_only_the_same_job_reuses_a_result(project):
    script = """
    read = raygo.remote(memoize="v1")(lambda: ran("read") or open("rate").read())
    for rate in "223":
        open("rate", "w").write(rate)
        assert raygo.get(read.remote()) == rate
    """
    for _ in range(2):
        assert project.run(script) == ["read"] * 2
        assert project.err.count("inputs=[...]") == 1


def test_files_folders_and_globs_count(project):
    script = """
    for name in ("config", "data/", "logs/**/*.csv", "large", "odd[1]", "optional"):
        raygo.get(cached(lambda name: ran(name)).options(inputs=[name]).remote(name))
    """
    files = dict.fromkeys(["config", "data/a", "logs/a.csv", "large", "odd[1]"], "1")
    project.env["XDG_DATA_HOME"] = str(project.folder / "home")
    write(project.folder, files)
    os.truncate(project.folder / "large", 1 << 40)  # reading it would not end
    (project.folder / "data/cycle").symlink_to(".")
    assert len(project.run(script)) == 6
    write(project.folder, {"config": "1", "data/a": "1", "logs/a.txt": "", "odd1": ""})
    assert project.run(script) == []
    write(project.folder, {"config": "2", "data/.hidden/b": "", "logs/may/b.csv": "", "odd[1]": "2", "optional": ""})
    (project.folder / "large").touch()
    assert len(project.run(script)) == 6
    assert "runs again, because config has changed" in project.err
    (project.folder / "optional").unlink()
    assert project.run(script) == ["optional"]


def test_a_function_gives_the_inputs_of_each_call(project):
    script = """
    import glob

    @raygo.remote(memoize="v1", inputs=lambda month: glob.glob(f"{month}/*"))
    def total(month):
        ran(month)
        return sum(int(open(file).read()) for file in glob.glob(f"{month}/*"))

    print(raygo.get([total.remote("may"), total.remote(raygo.put("june")), total.remote(month="july")]))
    """
    write(project.folder, {"may/a": "1", "june/a": "2"})
    assert len(project.run(script)) == 3
    assert project.run(script) == []
    write(project.folder, {"june/a": "20", "july/a": "30"})
    assert project.run(script) == ["july", "june"]
    assert project.out == "[1, 20, 30]\n"


@pytest.mark.long
def test_a_path_is_an_input_wherever_it_is_and_a_string_is_none(project):
    script = """
    from pathlib import Path

    @dataclasses.dataclass
    class Config:
        data: Path

    use = cached(lambda name, value: ran(name))
    path = Path("rate")
    values = {
        "plain": path, "field": Config(path), "deep": [[0] * 1000, {1: (path,)}], "array": np.array([path], object),
        "put": raygo.put([path]), "result": raygo.remote(lambda: path).remote(), "string": "rate",
    }
    raygo.get([use.remote(*each) for each in values.items()])
    """
    write(project.folder, {"rate": "1"})
    assert len(project.run(script)) == 7
    assert project.run(script) == []
    write(project.folder, {"rate": "2"})
    assert project.run(script) == ["array", "deep", "field", "plain", "put", "result"]


@pytest.mark.long
def test_outputs_must_be_as_the_call_has_left_them(project):
    script = """
    from pathlib import Path

    @cached
    def convert(source, target):
        ran("convert")
        target.write_text(source.read_text())

    @cached
    def render():
        ran("render")
        os.system("mkdir -p frames; echo 1 > frames/1")
        return {"frames": [Path("frames")]}

    raygo.get([convert.remote(Path("source"), Path("target")), render.remote()])
    """
    write(project.folder, {"source": "1"})
    assert [project.run(script) for _ in range(2)] == [["convert", "render"], []]
    (project.folder / "target").unlink()
    write(project.folder, {"frames/1": "edited"})
    assert project.run(script) == ["convert", "render"]
    write(project.folder, {"source": "2"})
    assert [project.run(script) for _ in range(2)] == [["convert"], []]
    assert (project.folder / "target").read_text() == "2"


def test_a_result_is_not_stored_if_its_worker_has_read_an_undeclared_file(project):
    script = """
    import loader
    predict = lambda n: ran("predict") or loader.model()
    declared = raygo.remote(memoize="v1", inputs=["link"])(lambda n: ran("declared") or loader.model())
    raygo.get(raygo.remote(lambda: loader.model()).remote())
    for function in declared, cached(predict):
        for n in range(2):
            raygo.get(function.remote(n))
    """
    loader = "import functools\nmodel = functools.cache(lambda: open('weights').read())"
    write(project.folder, {"loader.py": loader, "weights": "1"})
    (project.folder / "link").symlink_to("weights")
    project.run(script)
    assert project.run(script) == ["predict"] * 2
    assert project.err.count("its worker has read weights, which inputs does not list") == 1


@pytest.mark.parametrize("read", ["__import__('settings')", "__import__('runpy').run_path('rate.py')"])
def test_what_code_reads_while_it_is_loaded_must_be_declared_too(project, read):
    write(project.folder, {"settings.py": "RATE = open('rate.py').read()", "rate.py": "RATE = 1"})
    project.run(f"raygo.get(cached(lambda: bool({read})).remote())")
    assert "has read rate.py" in project.err


def test_writes_temporary_files_and_the_reads_of_other_tasks_do_not_count(project):
    script = """
    import tempfile, traceback

    @cached
    def work(text):
        ran("work")
        traceback.format_stack()
        with open("scratch", "w") as file:
            file.write(text)
        with tempfile.TemporaryDirectory() as folder:
            os.system(f"echo 1 > {folder}/out")
            return open("scratch").read() + open(f"{folder}/out").read()

    raygo.get(work.remote(raygo.remote(lambda: open("table").read()).remote()))
    """
    write(project.folder, {"table": "1"})
    assert [project.run(script) for _ in range(2)] == [["work"], []]


def test_what_libraries_read_in_their_own_folders_need_not_be_declared(project):
    script = """
    import library, mimetypes, pathlib

    @cached
    def work():
        ran("work")
        mimetypes.init()
        library.read("~/.cache/library/table")

    raygo.get(work.remote())
    """
    library = "import os\nread = lambda name: open(os.path.expanduser(name)).read()"
    files = {"home/.cache/library/table": "", "home/.app/table": ""}
    write(project.folder, files | {"site-packages/library.py": library})
    project.env |= {"HOME": str(project.folder / "home"), "PYTHONPATH": str(project.folder / "site-packages")}
    assert [project.run(script) for _ in range(2)] == [["work"], []]
    for read in 'library.read("~/.app/table")', '(pathlib.Path.home() / ".cache/library/table").read_text()':
        project.run(script.replace("mimetypes.init()", read))
        assert "which inputs does not list" in project.err


def test_a_result_is_not_stored_under_files_that_it_was_not_made_from(project):
    script = """
    import functools
    from pathlib import Path
    edit = lambda name: os.path.exists("edits") and os.system(f"echo 2 > {name}")

    @cached
    def during(path):
        text = path.read_text()
        edit(path)
        return int(text)

    load = functools.cache(lambda: int(open("kept").read()))
    kept = raygo.remote(memoize="v1", inputs=["kept"])(lambda n: load())
    if os.path.exists("edits"):
        raygo.get(kept.remote(0))
        edit("kept")
    print(raygo.get([during.remote(Path("rate")), kept.remote(1)]))
    """
    write(project.folder, {"rate": "1", "kept": "1", "edits": ""})
    project.run(script)
    assert "rate has changed during the call" in project.err
    assert "kept has changed since its worker read it" in project.err
    (project.folder / "edits").unlink()
    project.run(script)
    assert project.out == "[2, 2]\n"


def test_a_result_is_not_stored_if_its_worker_may_have_kept_an_input_that_it_read_unseen(project):
    script = """
    import functools, subprocess
    load = functools.cache(lambda: subprocess.getoutput("cat kept"))
    kept = raygo.remote(memoize="v1", inputs=["kept"])(lambda n: load())
    if open("kept").read() == "1":
        raygo.get(kept.remote(0))
        open("kept", "w").write("2")
    print(raygo.get(kept.remote(1)))
    """
    write(project.folder, {"kept": "1"})
    project.run(script)
    project.run(script)
    assert project.out == "2\n"


@pytest.mark.long
def test_calls_that_share_a_look_at_a_folder_miss_no_edit(project):
    script = """
    import subprocess
    read = raygo.remote(memoize="v1", inputs=["many/"])(lambda n: subprocess.getoutput("cat many/0"))
    for text in "121":
        open("many/0", "w").write(text)
        assert raygo.get([read.remote(n) for n in range(20)]) == [text] * 20
    """
    write(project.folder, {f"many/{n}": "0" for n in range(1000)})
    project.run(script)
    script = 'raygo.get([cached(lambda n: ran(n)).options(inputs=["many/"]).remote(n) for n in range(20)])'
    assert [len(project.run(script)) for _ in range(2)] == [20, 0]


@pytest.mark.long
def test_a_long_list_of_inputs_counts(project):
    script = 'raygo.get(cached(lambda: ran("use")).options(inputs=[f"{n:040}" for n in range(5000)]).remote())'
    assert [project.run(script) for _ in range(2)] == [["use"], []]
    write(project.folder, {f"{4000:040}": ""})
    assert project.run(script) == ["use"]


@pytest.mark.long
def test_a_submitted_job_compares_its_own_copies_of_the_files(tmp_path):
    script = """
        import os, pathlib, raygo
        cached = raygo.remote(memoize="v1", inputs=[])
        read = cached(lambda path: path.read_text() + os.urandom(4).hex())
        make = cached(lambda: pathlib.Path("out").write_text("") or pathlib.Path("out").resolve())
        text, made = raygo.get([read.remote(pathlib.Path("data").resolve()), make.remote()])
        print("got", text, made.parent.samefile("."))
    """
    results = []
    with Cluster() as cluster:
        peer = cluster.add()
        for data in "aab":
            write(tmp_path, {"main.py": script, "data": data})
            job = peer.raygo("submit", tmp_path / "main.py").strip()
            peer.raygo("wait", job)
            results += re.findall(r"got (\w+) True", peer.raygo("logs", job))
    assert results[0] == results[1] and results[2].startswith("b")


@pytest.mark.parametrize(
    "inputs", ["data/", Path("data"), [1], [""], ["s3://b/key"], iter([]), {"a": 1}, ["x" * (1 << 20)]]
)
def test_bad_inputs_are_refused(inputs):
    with pytest.raises((TypeError, ValueError), match="inputs"):
        raygo.remote(memoize="v1", inputs=inputs)(abs)


@pytest.mark.parametrize("options", [{}, {"memoize": True}])
def test_inputs_need_a_version(options):
    with pytest.raises(ValueError, match="version"):
        raygo.remote(inputs=[], **options)(abs)


def test_a_bad_function_in_inputs_fails_the_call(project):
    script = """
    import threading
    lock = threading.Lock()
    for inputs in (lambda: [], lambda n: None, lambda n: [n], lambda n: [lock]):
        try:
            raygo.get(cached(abs).options(inputs=inputs).remote(1))
        except TypeError as error:
            print("inputs" in str(error).splitlines()[-1])
    """
    project.run(script)
    assert project.out.split() == ["True"] * 4
