"""What the machines and the jobs of two people in one cluster get of each other."""

import contextlib
import json
import os
import sys

import pytest
from peers import Cluster, run, until, write

import raygo

pytestmark = pytest.mark.linux("isolation")

LOOK = """
    import json, os, sys, raygo
    raygo.init(detached=True, runtime_env={"env_vars": {"NAMED_TOKEN": "named"}})
    names = "SHOP_TOKEN", "SHOP_URL", "RATE", "NAMED_TOKEN"
    look = raygo.remote(lambda: [name for name in names if name in os.environ])
    seen = {at: raygo.get(look.options(resources={at: 1}).remote()) for at in sys.argv[1:]}
    print(json.dumps([raygo.get_runtime_context().get_job_id(), seen]))
"""
SHELL = {"SHOP_TOKEN": "made-up-1", "SHOP_URL": "postgres://ann:made-up-2@db/shop", "RATE": "3"}


@pytest.fixture
def cluster(no_session):
    with Cluster() as cluster:
        run("raygo", "cluster", "create", cluster.dir / "key")
        yield cluster


def join(cluster, name, *token_flags):
    token = cluster.dir / f"{name}.token"
    token.write_text(cluster.peers[0].raygo("cluster", "token", *token_flags))
    return cluster.add(f"--join-file={token}", f"--resources={name}=1")


def files_with(text, folder):
    def has(file):
        with contextlib.suppress(OSError):
            return text in file.read_bytes()

    return [file.name for file in folder.rglob("*") if has(file)]


def test_secrets_reach_only_the_machines_of_their_user(cluster):
    first = cluster.add(f"--cluster-key={cluster.dir}/key")
    mine, bobs = join(cluster, "mine", "--mine"), join(cluster, "bobs", "--user=bob")
    write(cluster.shared, {"main.py": LOOK})
    job, seen = json.loads(
        run(sys.executable, cluster.shared / "main.py", "mine", "bobs", env=first.env | SHELL).stdout
    )
    assert seen == {"mine": [*SHELL, "NAMED_TOKEN"], "bobs": ["RATE", "NAMED_TOKEN"]}
    until(lambda: (bobs.home / f"detached/{job}.log").exists() and files_with(b"made-up", mine.home))
    assert not files_with(b"made-up", bobs.home)
    first.raygo("cancel", job)
    until(lambda: not files_with(b"made-up", mine.home) + files_with(b"made-up", first.home))


@pytest.mark.long
def test_a_token_without_a_user_neither_gets_nor_gives_secrets(cluster):
    first = cluster.add(f"--cluster-key={cluster.dir}/key", "--resources=first=1")
    plain = join(cluster, "plain")
    join(cluster, "fleet", "--user=cluster")
    write(cluster.shared, {"main.py": LOOK})

    def have_secrets(driver):
        done = run(sys.executable, cluster.shared / "main.py", "first", "plain", "fleet", env=driver.env | SHELL)
        return [at for at, names in json.loads(done.stdout)[1].items() if "SHOP_TOKEN" in names]

    assert have_secrets(first) == ["first", "fleet"]
    assert have_secrets(plain) == ["plain"]


def test_a_job_has_its_secrets_after_a_restart_of_its_peer(cluster):
    peer = cluster.add(f"--cluster-key={cluster.dir}/key")
    write(cluster.shared, {"main.py": LOOK})
    job, _ = json.loads(run(sys.executable, cluster.shared / "main.py", env=peer.env | SHELL).stdout)
    peer.kill()
    cluster.peers.clear()
    with raygo.init(cluster.add(f"--cluster-key={cluster.dir}/key").env["RAYGO_ADDRESS"], attach=job):
        assert raygo.get(raygo.remote(lambda: os.getenv("SHOP_TOKEN")).remote()) == "made-up-1"


def test_only_an_own_job_sees_the_home_of_a_peer(cluster, monkeypatch):
    home = write(cluster.dir / "home", {".ssh/id": "not a key"})
    with monkeypatch.context() as patch:
        patch.setenv("HOME", str(home))
        first = cluster.add(f"--cluster-key={cluster.dir}/key", "--resources=first=1")
    bobs = join(cluster, "bobs", "--user=bob")
    script = f"""
        look = raygo.remote(resources={{"first": 1}})(lambda: os.path.exists("{home}/.ssh/id"))
        print(raygo.get(look.remote()))
    """
    assert [peer.drive(cluster.shared, script).stdout for peer in (first, bobs)] == ["True\n", "False\n"]


@pytest.mark.long
def test_the_cluster_key_opens_only_the_homes_of_its_holders_machines(cluster, monkeypatch):
    first = cluster.add(f"--cluster-key={cluster.dir}/key")
    home = write(cluster.dir / "home", {".ssh/id": "not a key"})
    tokens = {"mine": ["--mine"], "fleet": ["--user=cluster"], "bobs": ["--user=bob"], "plain": []}
    with monkeypatch.context() as patch:
        patch.setenv("HOME", str(home))
        for name, flags in tokens.items():
            join(cluster, name, *flags)
    script = f"""
        look = raygo.remote(lambda: os.path.exists("{home}/.ssh/id"))
        print(*(at for at in {list(tokens)} if raygo.get(look.options(resources={{at: 1}}).remote())))
    """
    assert first.drive(cluster.shared, script).stdout == "mine fleet\n"


def test_another_members_job_has_a_home_of_its_own_and_the_uv_of_the_peer(cluster, monkeypatch):
    home = write(cluster.dir / "home", {".local/bin/uv": "#!/bin/sh\necho the-peers-uv", ".local/bin/other": ""})
    (home / ".local/bin/uv").chmod(0o755)
    with monkeypatch.context() as patch:
        patch.setenv("HOME", str(home))
        patch.setenv("PATH", f"{home}/.local/bin:{os.environ['PATH']}")
        cluster.add(f"--cluster-key={cluster.dir}/key", "--resources=first=1")
    script = f"""
        import subprocess
        shell = raygo.remote(resources={{"first": 1}})(lambda command: subprocess.getoutput(command))
        print(raygo.get(shell.remote("mkdir ~/.cache && ls {home}/.local/bin && {home}/.local/bin/uv")))
    """
    assert join(cluster, "bobs", "--user=bob").drive(cluster.shared, script).stdout == "uv\nthe-peers-uv\n"
    assert not (home / ".cache").exists()
