"""What the driver can import, tasks can: at its own peer, at one that has its files too, and at one that has not."""

import os
import shutil
import subprocess
import sys
import tempfile
import textwrap
import zipapp
import zipfile
from pathlib import Path

import pytest
from peers import Cluster, run, write

from raygo._env import _own, _search

HELPER = """
import raygo
from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy

def everywhere(function, *args):
    task = raygo.remote(function)
    strategies = [NodeAffinitySchedulingStrategy(node["NodeID"], soft=False) for node in raygo.nodes()]
    return raygo.get([task.options(scheduling_strategy=s).remote(*args) for s in strategies])

def check(want, function, *args):
    got = everywhere(function, *args)
    assert got == [want] * len(got), got
"""


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as cluster:
        hidden = cluster.dir / "programs"
        hidden.mkdir()
        write(cluster.shared, {"helper.py": HELPER, "site-packages/of_the_peer.py": "n = 7"})
        run(sys.executable, "-m", "venv", "--without-pip", cluster.dir / "bare")
        cluster.add()
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("PYTHONPATH", str(cluster.shared / "site-packages"))
            cluster.add()
            cluster.add(f"--hide={hidden}", f"--python={cluster.dir}/bare/bin/python")
        yield cluster


@pytest.fixture
def folder(cluster):
    return Path(tempfile.mkdtemp(dir=cluster.dir / "programs", prefix="a (b)* \udce9"))


@pytest.fixture
def python(cluster, folder):
    """Runs Python in the folder: on the cluster, and with a private peer."""

    def start(*args, addresses=(cluster.peers[0].env["RAYGO_ADDRESS"], "local"), path=()):
        for address in addresses:
            paths = os.pathsep.join(map(str, [*path, cluster.shared]))
            env = os.environ | {"RAYGO_ADDRESS": address, "PYTHONPATH": paths}
            run(sys.executable, *args, cwd=folder, env=env, errors="replace")

    return start


def program(text):
    return "import os, sys, raygo\nfrom helper import *\n" + textwrap.dedent(text)


def test_layouts_that_are_there_at_init(folder, python):
    with zipfile.ZipFile(folder / "lib.zip", "w") as file:
        file.writestr("zipped/__init__.py", "n = 1")
        file.writestr("src/deep.py", "n = 2")
    write(folder, {"space/lazy.py": "n = 3", "elsewhere/linked/__init__.py": "n = 4", "relative/near.py": "n = 5"})
    write(folder, {"first/twice.py": "n = 6", "second/twice/__init__.py": "n = 0", "last/colorsys.py": "1 / 0"})
    write(folder, {"pkg/__init__.py": "", "pkg/made.py": "n = 7", "pkg/d\udce9j\udce0/r\udce9.txt": "8"})
    write(folder, {".gitignore": "made.py", "project/code/__init__.py": "", "project/code/part.py": "n = 9"})
    write(folder, {"hooks/__editable___x_finder.py": f"MAPPING = {{'editable': {str(folder / 'project/code')!r}}}"})
    (folder / "linked").symlink_to("elsewhere/linked")
    main = """
        sys.path[:0] = ["lib.zip", "lib.zip/src", "relative", "first", "second", "hooks"]
        sys.path.append("last")
        import __editable___x_finder
        raygo.init()

        def look():
            import colorsys, deep, linked, near, twice, zipped
            import space.lazy
            from pkg import made
            data = open(os.path.dirname(made.__file__) + "/d\\udce9j\\udce0/r\\udce9.txt").read()
            return [module.n for module in (zipped, deep, space.lazy, linked, near, twice, made)], data

        check(([1, 2, 3, 4, 5, 6, 7], "8"), look)
        if os.environ["RAYGO_ADDRESS"] != "local":  # a private peer has the driver's Python, with the real finder
            check(9, lambda: __import__("editable.part").part.n)
    """
    write(folder, {"main.py": program(main)})
    python("main.py")


def test_modules_that_come_after_init(folder, python):
    write(folder, {"late/one.py": "n = 1\nclass Thing: n = 1", "by path/any-name.py": "def f(): return 2"})
    write(folder, {"pkg/__init__.py": "", "sub/moved.py": "n = 5"})
    main = """
        import importlib.util, pathlib, pkg
        raygo.init()
        field = raygo.remote(getattr)
        assert raygo.get(field.remote(1, "real")) == 1

        sys.path.append("late")
        check(1, lambda: __import__("one").n)
        import one
        assert raygo.get(field.remote(raygo.put(one.Thing()), "n")) == 1
        check([1] * len(raygo.nodes()), lambda: everywhere(lambda: __import__("one").n))

        spec = importlib.util.spec_from_file_location("two", "by path/any-name.py")
        two = sys.modules["two"] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(two)
        check(2, two.f)

        pathlib.Path("three.py").write_text("n = 3")
        pathlib.Path("pkg/four.py").write_text("n = 4")
        importlib.invalidate_caches()
        check((3, 4), lambda: (__import__("three").n, __import__("pkg.four").four.n))
        os.remove("three.py")
        os.remove("pkg/four.py")

        sys.path.insert(0, "")
        os.chdir("sub")
        import moved
        check(5, lambda: moved.n)
    """
    write(folder, {"main.py": program(main)})
    python("main.py")


@pytest.mark.long
@pytest.mark.parametrize("mode", ["prepend", "importlib"])
def test_the_modules_of_pytest(folder, python, mode):
    conftest = "import raygo\ndef pytest_sessionstart(): raygo.init()"
    test = "def double(x): return 2 * x\ndef test_it(): check(4, lambda: double(2))"
    write(folder, {"conftest.py": conftest, "my-checks/unit/test_it.py": program(test), "pytest.ini": ""})
    start = "import sys; del sys.path[0]; import pytest; sys.exit(pytest.main(sys.argv[1:]))"
    python("-c", start, f"--import-mode={mode}", "-p", "no:cacheprovider")


@pytest.mark.long
def test_a_module_and_a_zipapp_as_the_program(folder, python):
    main = program("from tool import part\ncheck(1, part.f)")
    write(folder, {"app/tool/__init__.py": "", "app/tool/part.py": "def f(): return 1", "app/__main__.py": main})
    zipapp.create_archive(folder / "app", folder / "app.pyz")
    python("app.pyz")
    shutil.move(folder / "app/tool", folder)
    write(folder, {"tool/cli.py": program("def g():\n    from . import part\n    return part.f()\ncheck(1, g)")})
    python("-m", "tool.cli")


@pytest.mark.long
def test_a_peer_with_the_same_files_uses_them(cluster, folder, python):
    main = """
        import beside
        assert sorted(everywhere(beside.has_data)) == [False, True, True]
        try:
            everywhere(lambda: open(os.path.dirname(beside.__file__) + "/data.bin").close())
        except FileNotFoundError as error:
            assert "working_dir" in str(error), error
        else:
            raise AssertionError("the file has travelled")
        raygo.shutdown()
        raygo.init()
        open("beside.py", "w").write("def has_data(): return None")
        assert everywhere(beside.has_data).count(False) == 2, "the original has changed, so the copy counts"
    """
    beside = "import os\ndef has_data(): return os.path.exists(os.path.dirname(__file__) + '/data.bin')"
    write(folder, {"main.py": program(main), "beside.py": beside, "data.bin": ""})
    python("main.py", addresses=[cluster.peers[0].env["RAYGO_ADDRESS"]])


@pytest.mark.long
def test_the_pythonpath_of_a_peer_counts(cluster, folder, python):
    write(folder, {"site-packages/of_the_peer.py": "n = 7"})
    python("-c", program("check(7, lambda: __import__('of_the_peer').n)"), path=[folder / "site-packages"])


@pytest.mark.long
def test_child_processes_import_ray(folder, python):
    main = """
        import multiprocessing, subprocess
        import ray
        import part

        def children():
            with multiprocessing.get_context("spawn").Pool(1) as pool:
                spawned = pool.apply(part.name)
            script = "import ray.util; print(ray.__name__)"
            return spawned, subprocess.check_output([sys.executable, "-c", script], text=True)

        if __name__ == "__main__":
            assert children() == ("raygo", "raygo\\n")
            check(("raygo", "raygo\\n"), children)
    """
    write(folder, {"main.py": program(main), "part.py": "import ray\ndef name(): return ray.__name__"})
    python("-m", "raygo", "main.py")


@pytest.mark.long
def test_any_bytes_and_long_paths(folder, python, monkeypatch):
    deep = folder.parents[1] / ("r\udce9sum\udce9 " + "x" * 120)
    deep.mkdir()
    for name, value in {"TMPDIR": deep, "HOME": deep, "OWNER": "Andr\udce9"}.items():
        monkeypatch.setenv(name, str(value))
    main = """
        import multiprocessing, tempfile
        raygo.init(runtime_env={"env_vars": {"OTHER": "\\udcff ${OWNER}"}})

        def look(text):
            with multiprocessing.Manager() as manager:  # it makes a socket below $TMPDIR
                return manager.list([text])[0], os.environb[b"OTHER"], sys.argv[1:]

        check(("\\udcc3\\udca9", b"\\xff Andr\\xe9", ["\\udce9 '"]), look, "\\udcc3\\udca9")
        assert os.path.exists(raygo.get(raygo.remote(max_calls=1)(lambda: tempfile.mkstemp()[1]).remote()))
    """
    write(folder, {"m\udce9in.py": program(main)})
    python("m\udce9in.py", "\udce9 '")
    assert not list(deep.glob("raygo*"))


def test_own_files_are_those_that_git_would_keep(tmp_path):
    patterns = ["*.log", "!keep.log", "/pkg/top", "build/", "**/data/*", "!**/data/keep", "a/**/x", "[ab].o", "\\#*"]
    patterns += ["space\\ ", "*.[!c]z", "cache/**", "!cache/kept", "[", "secret.py"]
    names = ["a.log", "keep.log", "sub/b.log", "top", "sub/top", "build/x", "sub/build", "data/x", "data/keep", "a.o"]
    names += ["c.o", "#x", "space ", "space", "a.gz", "a.cz", "secret.py", "sub/again.log", "__init__.py"]
    source = tmp_path / "src"
    write(source / "pkg", dict.fromkeys(names, ""))
    write(source, {".gitignore": "/pkg/top\n", "pkg/sub/.gitignore": "!again.log", "secret.py": ""})
    (tmp_path / ".gitignore").write_text("\r\n".join(patterns))
    run("git", "init", tmp_path)
    listed = subprocess.check_output(["git", "ls-files", "-z", "--others", "--exclude-standard"], cwd=source, text=True)
    kept = {name for name in listed.split("\0") if name and not name.endswith(".gitignore")}
    assert set(_own.choose([str(source), _search.STDLIB], {}, {}, [], None)) == kept
