"""Clusters of `raygo up` whose hosts are folders of this machine, behind a stand-in for ssh."""

import json
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

import pytest
from peers import run, wheel, write

pytestmark = pytest.mark.linux("hosts of raygo up")

SSH = """\
    #!/bin/sh
    while [ "$1" != -- ]; do shift; done
    home=$HOSTS/$2; shift 2; mkdir -p -m 700 $home $home/run
    HOME=$home XDG_RUNTIME_DIR=$home/run XDG_DATA_HOME=$home/data exec sh -c "$*"
"""
FLAGS = ("--listen=127.0.0.1:0", "--peer-flag=--listen=127.0.0.1:0", "--peer-flag=--num-cpus=1")


@pytest.fixture
def home(monkeypatch):
    folder = Path(tempfile.mkdtemp(prefix="up"))  # short, for the sockets
    write(folder, {"bin/ssh": SSH})
    (folder / "bin/ssh").chmod(0o755)
    monkeypatch.setenv("PATH", f"{folder}/bin:{os.path.dirname(sys.executable)}", prepend=os.pathsep)
    for name in ("HOSTS", "TMPDIR", "XDG_RUNTIME_DIR", "XDG_DATA_HOME"):
        monkeypatch.setenv(name, str(folder))
    yield folder
    run("raygo", "down")
    shutil.rmtree(folder)


def up(hosts):
    return run("raygo", "up", f"--ssh={hosts}", *FLAGS)


def machines():
    rows = json.loads(run("raygo", "up", "--format=json").stdout)["machines"]
    assert all(row["state"] == "JOINED" for row in rows), rows
    return {row["host"]: row["peer_id"] for row in rows}


def test_repeating_the_command_adds_and_drains_hosts(home):
    up("a")
    first = machines()
    assert "with 2 of at most 2" in up("a,b").stdout
    both = machines()
    assert both.keys() == {"a", "b"} and both["a"] == first["a"]
    up("b")
    assert machines() == {"b": both["b"]}
    up("a,b")
    assert machines().keys() == {"a", "b"}
    assert "change only the hosts" in run("raygo", "up", "--ssh=a", *FLAGS, "--local-cpus=1", ok=False).stderr
    assert machines()["b"] == both["b"]


def test_a_program_on_a_host_uses_the_cluster_and_its_task_is_replayed_here(home):
    source = """
        import raygo
        from helper import share

        raygo.init()
        print(len(raygo.nodes()))
        raygo.get(raygo.remote(share).remote(6, 0))
    """
    write(home, {"app/main.py": source, "app/helper.py": "def share(total, people):\n    return total / people"})
    up("a,b")
    assert run("ssh", "--", "a", f"cd {home}/app && {sys.executable} main.py", ok=False).stdout == "3\n"
    shutil.rmtree(home / "app")
    explained = run("raygo", "explain").stdout
    assert "return total / people" in explained
    task = re.search("[0-9a-f]{40}", explained)[0]
    assert "ZeroDivisionError" in run("raygo", "replay", task, ok=False).stdout


def test_installed_packages_outlast_the_cluster(home):
    source = f"""
        import raygo

        raygo.init(runtime_env={{"pip": {wheel(home / "wheels", 7)}}})
        print(raygo.get(raygo.remote(lambda: __import__("sample").version).remote()))
    """
    write(home, {"app/main.py": source})
    up("a")
    assert run(sys.executable, "main.py", cwd=home / "app").stdout == "7\n"
    run("raygo", "down")
    shutil.rmtree(home / "wheels")
    up("a")
    assert run(sys.executable, "main.py", cwd=home / "app").stdout == "7\n"
