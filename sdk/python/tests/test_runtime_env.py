"""runtime_env, for jobs and for tasks."""

import functools
import http.server
import io
import json
import os
import shutil
import subprocess
import sys
import threading

import pytest
from peers import run, wheel, write

import raygo
from raygo._env._bundle import Bundle
from raygo.exceptions import RuntimeEnvSetupError

pytestmark = pytest.mark.usefixtures("no_session")


def value(expression, **env):
    """Evaluates an expression in a task with that runtime_env."""
    task = raygo.remote(lambda: eval(expression, {"os": os, "sys": sys, "raygo": raygo, "subprocess": subprocess}))
    return raygo.get(task.options(runtime_env=env).remote())


def test_variables_are_merged_and_inherited(monkeypatch):
    monkeypatch.setenv("C", "shell")
    raygo.init(num_cpus=1, runtime_env={"env_vars": {"A": "job", "B": "job", "C": "${C}+"}})
    nested = "raygo.get(raygo.remote(lambda: [os.environ[name] for name in 'ABC']).remote())"
    assert value(nested, env_vars={"B": "task"}) == ["job", "task", "shell+"]
    assert value("raygo.get_runtime_context().runtime_env")["env_vars"]["B"] == "job"


def test_files_of_a_job_and_of_a_task(tmp_path):
    write(tmp_path, {"job/name": "job", "task/name": "task", "a/lib/__init__.py": "n = 1", "b/lib.py": "n = 2"})
    write(tmp_path, {"task/start.sh": f'WRAPPED=yes exec {sys.executable} "$@"'})
    raygo.init(num_cpus=1, runtime_env={"working_dir": tmp_path / "job", "py_modules": [tmp_path / "a/lib"]})
    look = "open('name').read(), __import__('lib').n, os.getenv('WRAPPED')"
    assert value(look) == ("job", 1, None)
    assert value(look, py_modules=[tmp_path / "b/lib.py"]) == ("job", 2, None)
    zipped = shutil.make_archive(tmp_path / "task", "zip", tmp_path, "task")
    assert value(look, working_dir=zipped, py_executable="sh start.sh") == ("task", 1, "yes")
    with pytest.raises(RuntimeEnvSetupError, match="no-such-python"):
        value("1", py_executable="no-such-python")
    large = write(tmp_path / "large", {"data": "x" * (5 << 20)})
    assert value("os.path.getsize('data')", working_dir=large) == 5 << 20


def test_tasks_have_packages_of_their_own(tmp_path):
    raygo.init(num_cpus=1, runtime_env={"pip": ["--no-index", "missing-package"]})
    write(tmp_path, {"requirements.txt": "\n".join(wheel(tmp_path, 1))})
    assert value("__import__('sample').version", uv=tmp_path / "requirements.txt") == 1
    child = "subprocess.check_output([sys.executable, '-c', 'import sample; print(sample.version)'])"
    assert value(child, pip={"packages": wheel(tmp_path, 2), "pip_install_options": ["--no-deps"]}) == b"2\n"
    with pytest.raises(RuntimeEnvSetupError, match="install missing-package"):
        value("1")


def test_a_lock_file_decides_the_version(tmp_path):
    write(tmp_path, {"pyproject.toml": "[project]\nname = 'mine'\nversion = '1'\ndependencies = ['sample']"})
    wheel(tmp_path / "wheels", 1)
    offline = ["--no-index", f"--find-links={tmp_path}/wheels"]
    run("uv", "lock", f"--python={sys.executable}", *offline, cwd=tmp_path)
    wheel(tmp_path / "wheels", 2)
    raygo.init(num_cpus=1, runtime_env={"uv": {"packages": tmp_path / "uv.lock", "uv_pip_install_options": offline}})
    assert value("__import__('sample').version") == 1


@pytest.fixture
def conda(tmp_path, monkeypatch):
    """A conda that needs no network. It has the environments "ours" and "old", and makes copies of the first."""
    files = {
        "ours/bin/python": f'exec {sys.executable} "$@"',
        "ours/etc/conda/activate.d/a.sh": "export ACTIVE=yes",
        "old/bin/python": "echo Python 3.1.0",
        "conda": f"""cd {tmp_path}
            test $1 = info && exec echo '{{"envs": ["{tmp_path}/ours", "{tmp_path}/old"]}}'
            ! grep -o unsolvable $5 && cat $5 >> made && cp -r ours $7""",
    }
    for name, text in files.items():
        (write(tmp_path, {name: f"#!/bin/sh\n{text}"}) / name).chmod(0o755)
    monkeypatch.setenv("CONDA_EXE", str(tmp_path / "conda"))
    monkeypatch.delenv("MAMBA_EXE", raising=False)


def test_a_conda_environment_is_found_and_activated(conda, tmp_path):
    raygo.init(num_cpus=1, runtime_env={"conda": "ours"})
    assert value("os.getenv('ACTIVE'), os.getenv('CONDA_PREFIX')") == ("yes", str(tmp_path / "ours"))
    assert value("os.getenv('ACTIVE')", py_executable=sys.executable) is None
    for env, why in [
        ({"conda": "other"}, "no environment 'other'.*'old', 'ours'"),
        ({"conda": tmp_path / "old"}, "has Python 3.1.0, and the driver"),
        ({"conda": {"dependencies": ["unsolvable"]}}, "unsolvable"),
        ({"conda": "any", "env_vars": {"CONDA_EXE": "", "PATH": "/nowhere"}}, "has no conda"),
    ]:
        with pytest.raises(RuntimeEnvSetupError, match=why):
            value("1", **env)


def test_a_conda_environment_is_made_once_with_the_drivers_python(conda, tmp_path):
    raygo.init(num_cpus=1, runtime_env={"conda": {"name": "mine", "dependencies": ["zlib"]}})
    assert value("os.getenv('ACTIVE')") == value("os.getenv('ACTIVE')", env_vars={"OTHER": "worker"}) == "yes"
    python = "python={}.{}".format(*sys.version_info)
    assert json.loads((tmp_path / "made").read_text()) == {"dependencies": [python, "zlib"]}


def test_an_installer_that_hangs_is_ended(tmp_path):
    os.mkfifo(tmp_path / "never")
    raygo.init(num_cpus=1)
    with pytest.raises(RuntimeEnvSetupError, match="not done after 1 s"):
        value("1", pip=[f"-r {tmp_path}/never"], config={"setup_timeout_seconds": 1})


@pytest.mark.parametrize(
    "env", [{"conda": {}}, {"env_vars": {"A": 1}}, {"pip": [], "uv": []}, {"pip": "numpy"}, {"working_dir": "s3://x"}]
)
def test_what_cannot_work_is_refused_at_once(env):
    with pytest.raises((ValueError, TypeError), match="runtime_env"):
        raygo.init(runtime_env=env)
    assert not raygo.is_initialized()


def test_a_bundle_leaves_out_what_git_would_and_ignores_times(tmp_path):
    kept = ["keep.log", "sub/top", "sub/build", "data/keep", "c.o"]
    left = ["a.log", "sub/b.log", "top", "build/x", "data/x", "deep/a/b/x", "a.o", ".git/config"]
    write(tmp_path, dict.fromkeys(kept + left, ""))
    write(tmp_path, {".gitignore": "*.log\n!keep.log\n/top\nbuild/\ndata/*\n!data/keep\ndeep/**/x\n[ab].o"})
    (tmp_path / "sub/loop").symlink_to(tmp_path)

    def pack():
        with Bundle(file := io.BytesIO()) as bundle:
            bundle.add_tree("w", tmp_path, [".gitignore"])
        assert set(bundle.namelist()) == {f"w/{name}" for name in [*kept, "deep/a/b/"]}
        return file.getvalue()

    before = pack()
    os.utime(tmp_path / "c.o", (1e9, 1e9))
    assert pack() == before


@pytest.mark.long
@pytest.mark.parametrize("tool", ["pip", "uv"])
def test_installed_packages_stay_unless_another_version_is_named(tmp_path, monkeypatch, tool):
    offline = wheel(tmp_path / "wheels", 1)[:2]
    wheel(tmp_path / "wheels", 2)
    wheel(tmp_path / "wheels", 1, name="extra", needs="sample")
    shutil.unpack_archive(tmp_path / "wheels/sample-1-py3-none-any.whl", tmp_path / "site-packages", "zip")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site-packages"))
    raygo.init(num_cpus=1)
    options = {"pip": "pip_install_options", "uv": "uv_pip_install_options"}[tool]
    look = "__import__('sample').version, subprocess.check_output('extra')"
    for named, version in [([], 1), (["sample==2"], 2)]:
        env = {tool: {"packages": [*offline, "extra", *named], options: ["--quiet"]}}
        assert value(look, **env) == (version, b"1\n")
    assert (tmp_path / "site-packages/sample.py").read_text().startswith("version = 1")


def test_a_lock_file_keeps_its_indexes(tmp_path):
    wheel(tmp_path / "index/sample", 1)
    write(tmp_path, {"index/sample/index.html": '<a href="sample-1-py3-none-any.whl">sample-1-py3-none-any.whl</a>'})
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path / "index")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        project = f"""
            [project]
            name = "mine"
            version = "1"
            dependencies = ["sample"]
            [tool.uv]
            sources.sample.index = "ours"
            index = [{{ name = "ours", url = "http://127.0.0.1:{server.server_port}", explicit = true }}]
        """
        write(tmp_path, {"mine/pyproject.toml": project})
        run("uv", "lock", f"--python={sys.executable}", cwd=tmp_path / "mine")
        raygo.init(num_cpus=1, runtime_env={"uv": tmp_path / "mine/uv.lock"})
        assert value("__import__('sample').version") == 1
        server.shutdown()


def test_a_setup_hook_runs_first_in_each_worker(tmp_path):
    write(tmp_path, {"hooks.py": "import os\ndef mark(): os.environ['HOOK'] = 'named'"})
    hook = "worker_process_setup_hook"
    raygo.init(num_cpus=1, runtime_env={hook: lambda: os.environ.update(HOOK="given"), "working_dir": tmp_path})
    assert value("os.environ['HOOK']") == "given"
    assert value("os.environ['HOOK']", **{hook: "hooks.mark"}) == "named"
    with pytest.raises(RuntimeEnvSetupError, match="setup_hook raised ZeroDivisionError"):
        value("1", **{hook: lambda: 1 / 0})


def test_tasks_keep_the_streams_that_a_setup_hook_has_set():
    def redirect():
        sys.stdout = sys.stderr = __import__("io").StringIO()

    raygo.init(num_cpus=1, runtime_env={"worker_process_setup_hook": redirect})
    task = raygo.remote(lambda: print("said") or sys.stderr.getvalue())
    task._function_name = "as a framework calls it"
    assert all(raygo.get(task.remote()).endswith("said\n") for _ in range(2))


def test_the_variables_of_a_macs_loader_reach_workers():
    raygo.init(num_cpus=1)
    assert value("os.environ['DYLD_LIBRARY_PATH']", env_vars={"DYLD_LIBRARY_PATH": "/a b"}) == "/a b"


def test_a_setup_hook_is_part_of_the_job():
    def note():
        os.environ["SEEN"] = raygo.get(raygo.put(raygo.get_runtime_context().get_job_id()))

    raygo.init(num_cpus=1, runtime_env={"worker_process_setup_hook": note})
    actor = raygo.remote(type("Actor", (), {"seen": lambda _: os.environ["SEEN"]})).remote()
    assert raygo.get(actor.seen.remote()) == value("os.environ['SEEN']") == raygo.get_runtime_context().get_job_id()


def test_variables_need_no_braces(monkeypatch):
    monkeypatch.setenv("OURS", "a")
    raygo.init(num_cpus=1)
    assert value("os.environ['B']", env_vars={"B": "$OURS:${UNSET}:$UNSET"}) == "a::$UNSET"


@pytest.mark.long
def test_pip_obeys_its_settings_and_the_files_that_requirements_name(tmp_path):
    for version in (1, 2):
        wheel(tmp_path / "wheels", version)
    write(tmp_path, {"more/base.txt": "sample\n-c pins.txt  # beside this file", "more/pins.txt": "sample<2"})
    (tmp_path / "requirements.txt").write_text("-r more/base.txt\r\n", encoding="utf-16")
    settings = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(tmp_path / "wheels"), "UV_OFFLINE": "1"}
    raygo.init(num_cpus=1, runtime_env={"env_vars": settings, "pip": tmp_path / "requirements.txt"})
    assert value("sys.modules['sample'].version", preload_modules=["sample"]) == 1
