"""Another peer takes each package of a uv project from the index that the driver has it from."""

import os
import re
import sys
import textwrap
import zipfile

import pytest
from peers import Cluster, run, wheel, write
from servers import serving

BASE = os.path.realpath(sys.executable)
SETTINGS = """dependencies = ["kernels", "tensors"]
[tool.uv]
sources.tensors.index = "our-vendor"
index = [{{ url = "{url}/main", default = true }}, {{ name = "our-vendor", url = "{private}", explicit = true }}]
"""
PROGRAM = """import ray
ray.init(runtime_env={env})
look = ray.remote(resources=dict(far=1))(lambda: [__import__(name + "_from").INDEX for name in ("kernels", "tensors")])
print(*ray.get(look.remote()))
"""


@pytest.fixture(scope="module")
def site():
    """Three indexes have builds of the same two packages. The far peer has one of them from its own, the mirror."""
    with Cluster() as cluster, serving(cluster.shared) as (url, _), pytest.MonkeyPatch.context() as patch:
        for folder in (cluster.shared / a / b for a in ("main", "private", "mirror") for b in ("kernels", "tensors")):
            wheel(folder, 1, folder.name)
            with zipfile.ZipFile(next(folder.iterdir()), "a") as file:
                file.writestr(f"{folder.name}_from.py", f"INDEX = {folder.parent.name!r}")
        for name in [name for name in os.environ if name.startswith(("UV_", "PIP_"))]:
            patch.delenv(name)
        patch.setenv("UV_NO_CACHE", "1")
        patch.setenv("PIP_DISABLE_PIP_VERSION_CHECK", "1")
        patch.setenv("UV_PYTHON", BASE)
        head = cluster.add()
        with pytest.MonkeyPatch.context() as at_far:
            for name in ("UV_DEFAULT_INDEX", "UV_INDEX", "PIP_INDEX_URL", "PIP_EXTRA_INDEX_URL"):
                at_far.setenv(name, f"{url}/mirror")
            run("uv", "venv", cluster.dir / "far")
            run("uv", "pip", "install", "--python", cluster.dir / "far", "tensors")
            cluster.add("--resources=far=9", f"--python={cluster.dir}/far/bin/python")
        yield head, url


@pytest.mark.long_after_first
@pytest.mark.parametrize("way", ["project", "script", "lock", pytest.param("lock-by-pip", marks=pytest.mark.long)])
def test_each_package_comes_from_its_own_index(site, tmp_path, way):
    head, url = site
    login = {"UV_INDEX_OUR_VENDOR_USERNAME": "ann", "UV_INDEX_OUR_VENDOR_PASSWORD": "secret"}
    by_pip = {"pip": {"packages": "uv.lock", "pip_install_options": ["--no-cache-dir"]}}
    env = {"lock": {"uv": "uv.lock"}, "lock-by-pip": by_pip}.get(way)
    if way == "script":
        login = {}
        settings = SETTINGS.format(url=url, private=url.replace("//", "//ann:secret@") + "/private")
        write(tmp_path, {"main.py": textwrap.indent(f"/// script\n{settings}///\n", "# ") + PROGRAM.format(env=env)})
    else:
        settings = "[project]\nname = 'lab'\nversion = '1'\n" + SETTINGS.format(url=url, private=f"{url}/private")
        write(tmp_path, {"pyproject.toml": settings, "main.py": PROGRAM.format(env=env)})
        run("uv", "lock", cwd=tmp_path, env=head.env | login)
    command = ["main.py"] if env else ["uv", "run", "main.py"]
    done = run(sys.executable, "-m", "raygo", *command, cwd=tmp_path, env=head.env | login)
    assert done.stdout == "main private\n" and "secret" not in done.stderr, done.stderr


def test_no_variable_unties_a_package_from_its_index(site, tmp_path):
    head, url = site
    settings = "[project]\nname = 'lab'\nversion = '1'\n" + SETTINGS.format(url=url, private=f"{url}/private")
    write(tmp_path, {"lab/pyproject.toml": settings})
    env = head.env | {"UV_INDEX_OUR_VENDOR_USERNAME": "ann", "UV_INDEX_OUR_VENDOR_PASSWORD": "secret"}
    run("uv", "lock", cwd=tmp_path / "lab", env=env)
    version = re.search(r'name = "tensors"\nversion = "(.*)"', (tmp_path / "lab/uv.lock").read_text())[1]
    code = f"from raygo._env._indexes import *; print(of_project('lab/uv.lock').tied('tensors=={version}'))"

    def tied(**variables):
        return run(sys.executable, "-c", code, cwd=tmp_path, env=env | variables).stdout

    usual = tied()
    assert "raygo:from=2" in usual
    assert tied(UV_PROJECT="lab", UV_WORKING_DIR="lab", UV_NO_SOURCES="1", FORCE_COLOR="1") == usual
    assert "raygo:from=2" in tied(UV="false")


def uv_run(site, folder, *options):
    """Run the program in a project, and return the indexes from which the far peer has its packages."""
    head, _ = site
    login = {"UV_INDEX_OUR_VENDOR_USERNAME": "ann", "UV_INDEX_OUR_VENDOR_PASSWORD": "secret"}
    done = run(sys.executable, "-m", "raygo", "uv", "run", *options, "main.py", cwd=folder, env=head.env | login)
    assert "raygo:" not in done.stderr
    return done.stdout.split()


def project(url, settings, name="lab"):
    return f"""
        [project]
        name = "{name}"
        version = "1"
        {settings}
        [[tool.uv.index]]
        url = "{url}/main"
        default = true
        [[tool.uv.index]]
        name = "plain"
        url = "{url}/mirror"
        explicit = true
        [[tool.uv.index]]
        name = "our-vendor"
        url = "{url}/private"
        explicit = true
    """


BY_MARKERS = """dependencies = ["kernels", "tensors"]
        [tool.uv.sources]
        tensors = [
            { index = "plain", marker = "sys_platform == 'win32'" },
            { index = "our-vendor", marker = "sys_platform != 'win32'" },
        ]"""
BY_EXTRAS = """dependencies = ["kernels"]
        optional-dependencies = { cpu = ["tensors"], gpu = ["tensors"] }
        [tool.uv]
        conflicts = [[{ extra = "cpu" }, { extra = "gpu" }]]
        sources.tensors = [{ index = "plain", extra = "cpu" }, { index = "our-vendor", extra = "gpu" }]"""


@pytest.mark.long
def test_markers_choose_between_two_builds_of_one_version(site, tmp_path):
    write(tmp_path, {"pyproject.toml": project(site[1], BY_MARKERS), "main.py": PROGRAM.format(env=None)})
    assert uv_run(site, tmp_path) == ["main", "private"]


@pytest.mark.long
@pytest.mark.linux("the command line of uv, or a build that fits the peer")
def test_extras_choose_between_two_builds_of_one_version(site, tmp_path):
    write(tmp_path, {"pyproject.toml": project(site[1], BY_EXTRAS), "main.py": PROGRAM.format(env=None)})
    assert uv_run(site, tmp_path, "--extra", "gpu") == ["main", "private"]
    assert uv_run(site, tmp_path) == ["main", "private"]  # it is still installed, and nothing says from where


@pytest.mark.long
def test_the_index_of_a_workspace_member_keeps_its_login(site, tmp_path):
    root = f"""
        [project]
        name = "lab"
        version = "1"
        dependencies = ["kernels", "part"]
        [tool.uv]
        workspace.members = ["parts/*"]
        sources.part.workspace = true
        index = [{{ url = "{site[1]}/main", default = true }}]
    """
    needs = 'dependencies = ["tensors"]\n        [tool.uv]\n        package = false\n        '
    member = project(site[1], needs + 'sources.tensors.index = "our-vendor"', "part")
    write(tmp_path, {"pyproject.toml": root, "parts/part/pyproject.toml": member, "main.py": PROGRAM.format(env=None)})
    assert uv_run(site, tmp_path) == ["main", "private"]
