"""Tasks have the packages that their driver runs with, or the driver is told. No index is asked."""

import os
import shutil
import sys

import pytest
from peers import Cluster, run, wheel, write

BASE = os.path.realpath(sys.executable)
LOOK = """
    import importlib, sys, ray
    look = ray.remote(lambda names: [importlib.import_module(name).version for name in names])
    for where in "head", "far":
        print(where, "has", ray.get(look.options(resources={where: 1}).remote(sys.argv[1:])))
    """


@pytest.fixture(scope="module")
def cluster():
    """The Python of the peer "far" has version 1 of three packages, and nothing else."""
    with Cluster() as cluster, pytest.MonkeyPatch.context() as patch:
        wheels = cluster.dir / "wheels"
        for name in ("sample", "later", "unused"):
            wheel(wheels, 1, name)
            wheel(wheels, 2, name)
        for tool in ("UV", "PIP"):
            patch.setenv(f"{tool}_NO_INDEX", "1")
            patch.setenv(f"{tool}_FIND_LINKS", str(wheels))
        patch.setenv("UV_OFFLINE", "1")
        patch.setenv("UV_PYTHON", BASE)
        patch.setenv("UV_CACHE_DIR", str(cluster.dir / "cache"))
        cluster.add("--resources=head=9")
        far = environment(cluster.dir / "far", "sample==1", "later==1", "unused==1")
        (cluster.dir / "laptop").mkdir()
        cluster.add("--resources=far=9", f"--python={far}", f"--hide={cluster.dir}/laptop")
        yield cluster


def environment(folder, *packages):
    run("uv", "venv", folder)
    run("uv", "pip", "install", "--python", folder, *packages)
    return folder / "bin/python"


def project(folder, *dependencies):
    settings = f"[project]\nname = 'lab'\nversion = '1'\ndependencies = {list(dependencies)}"
    return write(folder, {"pyproject.toml": settings, "main.py": LOOK})


def start(peer, folder, *command, **variables):
    """The prefix stands for a dependency on raygo, which no index here has."""
    return run(sys.executable, "-m", "raygo", *command, cwd=folder, env=peer.env | variables)


def submit(peer, folder, *words):
    job = run("raygo", "submit", *words, cwd=folder, env=peer.env).stdout.strip()
    done = run("raygo", "logs", "--follow", job, env=peer.env)
    return done.stdout + done.stderr


def test_uv_run_brings_its_project_and_what_it_adds(cluster, tmp_path):
    wheel(tmp_path / "private", 7, "inhouse")
    private = f"inhouse @ file://{tmp_path}/private/inhouse-7-py3-none-any.whl"
    lab = project(cluster.dir / "laptop", "sample==2", private)
    run("uv", "sync", cwd=lab)
    shutil.rmtree(tmp_path / "private")  # only this machine had it
    command = "uv run --no-sync --with later==2 main.py sample later inhouse".split()
    first, second = (start(cluster.peers[0], lab, *command) for _ in range(2))
    assert first.stdout == second.stdout == "head has [2, 2, 7]\nfar has [2, 2, 7]\n"
    assert first.stderr.count("installing later==2") == 1 and "installing" not in second.stderr


def test_a_peer_that_reaches_no_index_refuses_the_task(cluster, tmp_path):
    wheel(tmp_path / "private", 3)
    write(tmp_path, {"main.py": "    import sample" + LOOK})
    command = "uv run --find-links private --with sample==3 main.py sample".split()
    done = run(sys.executable, "-m", "raygo", *command, cwd=tmp_path, env=cluster.peers[0].env, ok=False)
    assert done.stdout == "head has [3]\n"
    assert "RuntimeEnvSetupError" in done.stderr and "install the program's packages" in done.stderr


@pytest.mark.long
def test_a_host_needs_nothing_but_uv(cluster, tmp_path, monkeypatch):
    with Cluster() as bare:
        head = bare.add("--resources=head=9")
        # This uv finds a Python where the peer does not look, as if it had downloaded one.
        script = f'#!/bin/sh\nPATH={os.path.dirname(BASE)}:/bin exec {shutil.which("uv")} "$@"'
        home = write(bare.dir / "home", {".local/bin/uv": script})
        (home / ".local/bin/uv").chmod(0o755)
        for command in ("raygo", "raygo-peer"):
            shutil.copy(shutil.which(command), home)
        with monkeypatch.context() as patch:
            for name in ("PATH", "HOME", "PYENV_ROOT", "UV_PYTHON_INSTALL_DIR"):
                patch.setenv(name, str(home))
            bare.add("--resources=far=9", f"--hide={tmp_path}")
        assert ["uv"] in [row["pythons"] for row in head.rows("nodes", "--detail")]
        write(tmp_path, {"main.py": "# /// script\n# dependencies = ['later==2']\n# ///\nif True:" + LOOK})
        done = start(head, tmp_path, "uv", "run", "--cache-dir=cache", "main.py", "later")
    assert "far has [2]" in done.stdout and "from uv" in done.stderr


@pytest.mark.long
@pytest.mark.parametrize(
    "line", ["uv run main.py", "uv venv env && uv pip install -p env sample==2 && env/bin/python main.py"]
)
def test_the_tasks_of_a_command_have_the_environment_that_it_makes(cluster, tmp_path, line):
    lab = project(tmp_path, "sample==2")
    said = submit(cluster.peers[0], lab, "--resources=head=1", "--", "sh", "-c", f"{line} sample")
    assert "head has [2]" in said and "far has [2]" in said, said


@pytest.mark.long
def test_a_command_that_replaces_pythonpath_keeps_the_jobs_packages(cluster, tmp_path):
    line = "export PYTHONPATH=.; echo command $(sample); python main.py sample"
    flags = "--resources=far=1", '--runtime-env={"pip": ["sample==2"]}'
    said = submit(cluster.peers[0], project(tmp_path), *flags, "--", "sh", "-c", line)
    assert "command 2" in said and "head has [2]" in said and "far has [2]" in said, said


@pytest.mark.long
@pytest.mark.parametrize(
    "env", [{"working_dir": ".", "py_executable": "uv run"}, {"py_modules": ["plugin-1-py3-none-any.whl"]}]
)
def test_a_runtime_env_brings_what_it_depends_on(cluster, tmp_path, env):
    wheel(tmp_path, 1, "plugin", needs="sample>=2")
    write(project(tmp_path, "sample==2"), {"main.py": f"    import ray; ray.init(runtime_env={env})" + LOOK})
    assert start(cluster.peers[0], tmp_path, "main.py", "sample").stdout == "head has [2]\nfar has [2]\n"


@pytest.mark.long
def test_the_driver_is_told_once_of_each_imported_package_that_differs(cluster, tmp_path):
    python = environment(tmp_path / "env", "sample==2", "later==2", "unused==2")
    script = """
        import json, sys, ray, sample
        ray.init(runtime_env=json.loads(sys.argv[1]))
        task = ray.remote(resources={"far": 1}, max_calls=1)(lambda: sample.version)
        print(ray.get([task.remote() for _ in range(3)]))
        import later
        ray.get(task.remote())
        """
    write(tmp_path, {"main.py": script})
    said = start(cluster.peers[0], tmp_path, python, "main.py", "{}").stderr
    assert [said.count(f"{name} is 2 here and 1 on") for name in ("sample", "later", "unused")] == [1, 1, 0], said
    advice = said.partition("init(runtime_env=")[2].partition(")")[0]
    done = start(cluster.peers[0], tmp_path, python, "main.py", advice)
    assert done.stdout == "[2, 2, 2]\n" and "sample is" not in done.stderr


def test_a_peer_without_python_uses_an_environment_of_pixi_on_a_shared_disk(monkeypatch):
    with Cluster() as bare:
        pixi = write(bare.dir / ".pixi/envs/default", {"conda-meta/history": "", "bin/python": ""})
        shutil.copy(BASE, pixi / "bin/python")
        (pixi / "lib").symlink_to(f"{sys.base_prefix}/lib")
        head = bare.add("--resources=head=9")
        for command in ("raygo", "raygo-peer"):
            shutil.copy(shutil.which(command), bare.dir)
        with monkeypatch.context() as patch:
            for name in ("PATH", "HOME", "PYENV_ROOT", "UV_PYTHON_INSTALL_DIR"):
                patch.setenv(name, str(bare.dir))
            bare.add("--resources=far=9")
            bare.add("--resources=far=9", f"--hide={pixi}")  # it hands its tasks back
        task = "ray.remote(resources={'far': 1}, scheduling_strategy='SPREAD')(lambda: sys.executable)"
        program = f"import ray, sys; print(*set(ray.get([{task}.remote() for _ in range(4)])))"
        assert start(head, bare.shared, pixi / "bin/python", "-c", program).stdout == f"{pixi}/bin/python\n"
