"""How files reach peers beside a program, from Python and from Go."""

import io
import os
import random
import shutil
import sys
from pathlib import Path

import pytest
from peers import Cluster, run, until, write

from raygo._env._bundle import Bundle

WORKDIR = Path(__file__).parent / "testdata/workdir"


@pytest.fixture(scope="module")
def home():
    """A peer whose tasks all run at another."""
    with Cluster() as cluster:
        home = cluster.add(cpus=0)
        cluster.add()
        yield home


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    folder = tmp_path_factory.mktemp("built")
    run("go", "build", "-o", folder, cwd=WORKDIR, env=os.environ | {"CGO_ENABLED": "0"})
    return folder / "workdir"


@pytest.mark.long
def test_go_and_python_send_the_same_files(home, program, tmp_path):
    names = ["a.log", "keep.log", "top", "build/x", "docs/a/b.tmp", "docs/c.tmp", "out/x", "out/y", "#x", "n1", "nx"]
    names += [".env", ".git/HEAD", "venv/x", "secret", "a.excluded", "a.go", "cache", "with space", "deep/x/y"]
    write(tmp_path, {prefix + name: "" for name in names for prefix in ("", "sub/", "other/")})
    rules = "# top\n*.log\n!keep.log\n/top\nbuild/\ncache/\ndocs/**/*.tmp\nout/*\n!out/y\n\\#x\nn[!0-9]  \r\n**/x/y\n"
    write(tmp_path, {".gitignore": rules, ".rayignore": "secret\n!/a.log", "sub/.gitignore": "!*.log\n/n?\ndocs/**"})
    write(tmp_path, {"only/.gitignore": "*\n!*/\n!*.py", "only/sub/a.py": "", "only/sub/a.txt": ""})
    write(tmp_path, {"but/.gitignore": "data/**\n!data/keep\n*[-_]key", "but/data/keep": "", "but/a-key": ""})
    write(tmp_path, {"back/.rayignore": "!data/\t", "back/data/deep/a.log": "", "back/a.log": ""})
    (tmp_path / "link").symlink_to("other/docs")
    (tmp_path / "sub/loop").symlink_to("..")
    (tmp_path / "dangling").symlink_to("nothing")
    with Bundle(io.BytesIO()) as bundle:
        bundle.add_tree(".", tmp_path, ["*.go", "*.excluded\n"])
    by_python = {name for name in bundle.namelist() if not name.endswith("/")}
    assert {"./a.log", "./link/c.tmp", "./out/y"} <= by_python and "./secret" not in by_python
    assert {"./only/sub/a.py", "./but/data/keep", "./back/data/deep/a.log"} <= by_python
    assert set(run(program, "find . -type f", cwd=tmp_path, env=home.env).stdout.splitlines()) == by_python


@pytest.mark.parametrize("lists", [[".gitignore"], [".gitignore", ".rayignore"]])
def test_drawn_patterns_mean_the_same_to_go_python_and_git(home, program, tmp_path, lists):
    draw = random.Random(1)

    def pattern():
        elements = draw.choices(["a", "b", "*", "**", "*.log", "x", "[ab]", "?"], k=draw.choice([1, 1, 2, 3]))
        return draw.choice(["", "!"]) + draw.choice(["", "", "/"]) + "/".join(elements) + draw.choice(["", "/"])

    for case in range(150):
        folders = [f"{case}/{below}" for below in ("", "a/", "b/", "a/b/", "a/b/a/")]
        write(tmp_path, {folder + name: "" for folder in folders for name in ("x", "x.log")})
        files = [folder + name for folder in folders[:2] for name in lists]
        write(tmp_path, {file: "\n".join(pattern() for _ in range(3)) for file in files})
    with Bundle(io.BytesIO()) as bundle:
        bundle.add_tree(".", tmp_path)
    by_python = {name for name in bundle.namelist() if not name.endswith("/")}
    assert set(run(program, "find . -type f", cwd=tmp_path, env=home.env).stdout.splitlines()) == by_python
    if lists == [".gitignore"]:
        run("git", "init", cwd=tmp_path)
        by_git = run("git", "ls-files", "--others", "--exclude-per-directory=.gitignore", cwd=tmp_path).stdout
        assert {f"./{name}" for name in by_git.splitlines()} == by_python


@pytest.mark.parametrize("encoding, end", [("utf-8", "\r"), ("utf-8-sig", "\r\n"), ("utf-16", "\r\n")])
def test_an_ignore_file_means_the_same_in_an_ascii_locale_however_it_is_saved(tmp_path, encoding, end):
    write(tmp_path, dict.fromkeys([".env", "clé", "né", "ü/x", "kept"], ""))
    (tmp_path / ".rayignore").write_bytes(end.join([".env", "clé", "n?", ".rayignore"]).encode(encoding))
    script = """if True:
        import io, pathlib, raygo._env._bundle
        with raygo._env._bundle.Bundle(io.BytesIO()) as bundle:
            bundle.add_tree(".", pathlib.Path.cwd(), ["\\xfc"])
        print(*map(ascii, bundle.namelist()))
    """
    plain = {"LC_ALL": "C", "PYTHONCOERCECLOCALE": "0", "PYTHONUTF8": "0"}
    assert run(sys.executable, "-c", script, cwd=tmp_path, env=os.environ | plain).stdout == "'./kept'\n"


def test_go_tasks_run_in_a_copy_of_the_working_directory(home, program, tmp_path):
    write(tmp_path, {"in": "sent", "secret": "", ".rayignore": "secret"})
    said = run(program, "cp in out", cwd=tmp_path, env=home.env).stderr
    job = said.split("raygo fetch ")[1].split()[0]
    assert not (tmp_path / "out").exists()
    home.raygo("fetch", job, "-o", tmp_path / "got")
    assert {path.name: path.read_text() for path in (tmp_path / "got").iterdir()} == {"out": "sent"}
    missed = run(program, "cat secret", cwd=tmp_path, env=home.env, ok=False).stderr
    assert "secret was not sent with the job" in missed


@pytest.mark.long
def test_the_tasks_of_a_submitted_go_program_have_its_working_directory(home):
    job = run("raygo", "submit", "./workdir", "ls", cwd=WORKDIR.parent, env=home.env).stdout.strip()
    assert "likemac.py" in home.raygo("logs", job, "-f", "--raw")


@pytest.mark.long
def test_a_large_folder_is_uploaded_without_python(home, tmp_path):
    write(tmp_path, {"project/data/large": "x" * (65 << 20), "bin/other": ""})
    shutil.copy(shutil.which("raygo"), tmp_path / "bin")
    submit = ["raygo", "submit", "--", "/bin/sh", "-c", f"{shutil.which('wc')} -c <data/large >size"]
    job = run(*submit, cwd=tmp_path / "project", env=home.env | {"PATH": str(tmp_path / "bin")}).stdout.strip()
    home.raygo("wait", job)
    home.raygo("fetch", job, "-o", tmp_path / "got")
    assert {path.name: int(path.read_text()) for path in (tmp_path / "got").iterdir()} == {"size": 65 << 20}


@pytest.mark.long
def test_large_modules_that_come_after_init_are_uploaded_once(home, tmp_path):
    write(tmp_path, {f"late/lab/d\udce9{n}": "x" * (1 << 20) for n in range(34)})
    count = "import glob; n = len(glob.glob(__path__[0] + '/d\\udce9*'))"
    write(tmp_path, {"late/lab/__init__.py": count, "later/small.py": "n = 1"})
    script = f"""
        import shutil
        def look(name):
            return __import__(name).n
        class Looker:
            async def look(self, name):
                return look(name)
        actor = raygo.remote(Looker).remote()
        raygo.get(actor.__ray_ready__.remote())
        sys.path.append("{tmp_path}/late")
        import lab
        first = actor.look.remote("lab")
        shutil.rmtree("{tmp_path}/late")
        sys.path.append("{tmp_path}/later")
        nested = raygo.remote(lambda name: raygo.get(raygo.remote(look).remote(name)))
        print(raygo.get([first, nested.remote("lab"), nested.remote("small")]))
    """
    assert home.drive(tmp_path / "program", script).stdout == "[34, 34, 1]\n"
    assert [file.stat().st_size >> 20 for file in home.home.glob("programs/[!.]*")].count(34) == 1


def test_a_module_that_comes_after_init_ignores_an_edit(home, tmp_path):
    write(tmp_path, {"late/lab.py": "n = 1", "later/small.py": ""})
    script = f"""
        import pathlib
        raygo.init()
        look = raygo.remote(max_calls=1)(lambda: __import__("lab").n)
        sys.path.append("{tmp_path}/late")
        import lab
        raygo.get(look.remote())
        pathlib.Path(lab.__file__).write_text("n = 22")
        sys.path.append("{tmp_path}/later")
        print(raygo.get(look.remote()))
    """
    assert home.drive(tmp_path / "program", script).stdout == "1\n"


def test_an_interrupted_upload_of_modules_is_repeated(home, tmp_path):
    write(tmp_path, {"late/lab.py": "n = 1 #" + "x" * 700_000})
    script = f"""
        from unittest import mock
        raygo.init()
        look = raygo.remote(lambda: __import__("lab").n)
        sys.path.append("{tmp_path}/late")
        import lab
        try:
            with mock.patch("raygo._env._task_files._send_parts", side_effect=KeyboardInterrupt):
                look.remote()
        except KeyboardInterrupt:
            print(raygo.get(look.remote()))
    """
    assert home.drive(tmp_path / "program", script).stdout == "1\n"


@pytest.mark.long
def test_a_submitted_script_names_large_modules(home, tmp_path):
    script = """
        import ray
        ray.init(runtime_env={"py_modules": ["libs/lab"]})
        inner = ray.remote(lambda: len(__import__("lab").__doc__))
        print(ray.get(ray.remote(lambda: ray.get(inner.remote())).remote()))
    """
    write(tmp_path, {"main.py": script, "libs/lab/__init__.py": repr("x" * 700_000)})
    job = home.raygo("submit", tmp_path / "main.py").strip()
    assert home.raygo("logs", job, "-f", "--raw") == "700000\n"


@pytest.mark.long
def test_large_files_of_a_detached_actor_outlast_the_peers_that_used_them(tmp_path):
    with Cluster() as cluster:
        first = cluster.add('--resources={"shop": 1}')
        others = [cluster.add(), cluster.add()]
        write(tmp_path, {"files/stock": "x" * (20 << 20)})
        script = f"""
            raygo.init(namespace="lab")
            class Shop:
                def stock(self):
                    return os.path.getsize("stock")
            shop = raygo.remote(Shop).options(
                name="shop", lifetime="detached", max_restarts=-1, max_task_retries=-1, resources={{"shop": 1}},
                runtime_env={{"working_dir": "{tmp_path}/files"}},
            ).remote()
            raygo.get(shop.stock.remote())
        """
        first.drive(tmp_path / "one", script)
        shutil.rmtree(tmp_path / "files")
        for peer in others:
            until(lambda peer=peer: any(file.stat().st_size > 20 << 20 for file in peer.home.glob("programs/[!.]*")))
        first.kill()
        cluster.add('--resources={"shop": 1}')
        ask = "print(raygo.get(raygo.get_actor('shop', 'lab').stock.remote()))"
        assert int(others[0].drive(tmp_path / "two", ask).stdout) == 20 << 20


@pytest.mark.long
@pytest.mark.parametrize(
    ("address", "option"), [(None, "checkpoint=True"), (None, "max_restarts=1"), ("local", "max_restarts=1")]
)
def test_a_restarted_actor_ignores_an_edit_and_finds_the_files_beside_its_module(home, tmp_path, address, option):
    shop = """
        import pathlib
        class Shop:
            def look(self):
                return "old", pathlib.Path(__file__).with_name("sign").read_text()
    """
    write(tmp_path, {"shop.py": shop, "sign": "open"})
    script = f"""
        import pathlib, shop
        raygo.init({address!r})
        from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy as At
        here = At(raygo.get_runtime_context().get_node_id(), soft=False)
        actor = raygo.remote({option}, max_task_retries=1, num_cpus=0, scheduling_strategy=here)(shop.Shop).remote()
        raygo.get(actor.look.remote())
        file = pathlib.Path(shop.__file__)
        file.write_text(file.read_text().replace("old", "edited"))
        raygo.kill(actor, no_restart=False)
        print(*raygo.get(actor.look.remote()))
    """
    assert home.drive(tmp_path, script).stdout == "old open\n"
