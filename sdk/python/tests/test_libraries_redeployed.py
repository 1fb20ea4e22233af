"""Programs deploy to a Serve that an earlier program has started, and whose job has other files."""

import os
import random
import shutil
import sys
from pathlib import Path

import pytest
from peers import Cluster, run, until, write
from servers import TOKEN, Server, send

pytestmark = [
    pytest.mark.long,
    pytest.mark.skipif("LOOPBACK_ONLY" not in os.environ, reason="they run under .ci/loopback-only"),
]

RAYGO = (sys.executable, "-m", "raygo")
SHOP = """\
import importlib, os, pathlib
import ray
from ray import serve

def word_of(module):
    try:
        return importlib.import_module(module).word
    except ImportError:
        return "-"

def words():
    sign = pathlib.Path("sign")
    return " ".join([word_of("beside"), word_of("lib"), sign.read_text() if sign.exists() else "-"])

@serve.deployment(ray_actor_options={"num_cpus": 0, "resources": {"far": 1}}, graceful_shutdown_wait_loop_s=0.1)
async def door(request):
    assert await ray.remote(num_cpus=0, max_calls=1)(words).remote() == words()  # an idle worker would keep its files
    return words()

app = door.bind()
"""
DEPLOY = """\
import json, os, sys
import ray, shop
from ray import serve

ray.init(runtime_env=json.loads(sys.argv[1]) if sys.argv[1:] else None)
os.chdir("/")
serve.run(shop.app)
"""
WITH_FILES = '{"working_dir": ".", "py_modules": ["../lib"]}'
RESTART = "raygo.kill(raygo.get_actor('SERVE_CONTROLLER_ACTOR', 'serve'), no_restart=False)"


def answer():
    try:
        return send("127.0.0.1:8000", "GET", "/")[1]
    except OSError:
        return None


class Project:
    """A folder that is edited and deployed. Its replicas run at a peer that cannot see it."""

    def __init__(self, cluster, folder):
        self.cluster = cluster
        self.folder = folder
        self.near = cluster.add(isolated=False, cpus=2)
        self.far = self.add_far_peer()
        self.server = Server(cluster, self.near)

    def add_far_peer(self):
        return self.cluster.add('--resources={"far": 4}', f"--hide={self.folder}")

    def run(self, word, *command, ballast=None, size=2 << 20, ok=True):
        """Runs a command in a version of the folder, and removes that."""
        top = self.folder / "project"
        write(top, {"app/shop.py": SHOP, "app/deploy.py": DEPLOY, "app/sign": word})
        write(top, dict.fromkeys(["app/beside.py", "lib/__init__.py"], f"word = {word!r}"))
        if ballast:
            write(top / "app", {ballast: "# " + os.urandom(size).hex()})
        done = run(*RAYGO, *command, cwd=top / "app", env=self.near.env | {"RAY_AUTH_TOKEN": TOKEN}, ok=ok)
        shutil.rmtree(top)
        return done.stdout + done.stderr

    def status(self):
        return self.server.json("GET", "/api/serve/applications/")["applications"]["default"]["status"]


@pytest.fixture
def project(tmp_path):
    with Cluster() as cluster:
        yield Project(cluster, tmp_path)


def test_each_submitted_job_serves_its_own_files(project):
    submit = ("ray", "job", "submit", f"--runtime-env-json={WITH_FILES}")
    project.run("one", *submit, "--", "python", "deploy.py")
    assert answer() == "one one one"
    project.run("two", *submit, "--", "python", "deploy.py")
    assert answer() == "two two two"
    project.run("sent", *submit, f"--address={project.server.url}", "--", "python", "deploy.py")
    assert answer() == "sent sent sent"
    assert project.status() == "RUNNING"

    in_place = ("python", project.folder / "project/app/deploy.py")
    here = f'--entrypoint-label-selector={{"ray.io/node-id": "{project.near.ready["id"]}"}}'
    project.run("bare", "ray", "job", "submit", here, "--", *in_place)
    assert answer() == "bare - -"


@pytest.mark.each_release
def test_each_program_serves_its_own_files(project):
    project.run("one", "deploy.py", WITH_FILES, ballast="model")
    assert answer() == "one one one"
    assert project.status() == "RUNNING"
    project.run("large", "deploy.py", WITH_FILES, ballast="model")
    assert answer() == "large large large"
    project.run("many", "deploy.py", ballast="unused.py")
    assert answer() == "many - -"
    serve = Path(sys.executable).with_name("serve")
    project.run("run", serve, "run", "--non-blocking", "--working-dir=.", "shop:app")
    assert answer() == "run - run"
    project.run("two", "deploy.py", WITH_FILES, ballast="model")
    assert answer() == "two two two"

    project.near.drive(project.folder, RESTART)
    project.add_far_peer()
    project.far.stop()
    until(lambda: answer() == "two two two")


def test_modules_of_the_first_program_are_out_of_sight(project):
    project.run("one", "deploy.py")
    assert answer() == "one - -"
    project.run("two", "deploy.py")
    assert answer() == "two - -"
    project.run("none", "deploy.py", '{"excludes": ["beside.py"]}')
    assert answer() == "- - -"


@pytest.mark.each_release
def test_the_files_of_former_deployments_are_removed(project):
    def deploy(number):
        write(project.folder, {"project/app/model": random.Random(number).randbytes(2 << 20).hex()})
        project.run(str(number), "deploy.py", WITH_FILES)
        assert answer() == f"{number} {number} {number}"

    def versions():
        found = run("find", project.far.home, "-ignore_readdir_race", "-type", "f", "-size", "+2048k").stdout
        return found.count("/programs/"), found.count("/work/model")

    for number in range(3):
        deploy(number)
    project.near.drive(project.folder, RESTART)
    deploy(1)  # a roll-back
    until(lambda: versions() == (2, 2))  # with the one that began the job
    write(project.folder, {"project/app/delete.py": "from ray import serve; serve.delete('default')"})
    project.run("", "delete.py")
    until(lambda: versions() == (1, 1))
    deploy(1)
