"""What a Mac does differently. `.ci/run portable` runs these, and most other tests, on the POSIX side."""

import ctypes
import mmap
import os
import select
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from peers import PATIENCE, Cluster, run, write

from raygo import _platform
from raygo._env import _caller
from raygo._platform import _posix
from raygo._platform._libc import libc, map_memory


def test_a_child_is_seen_from_its_start_to_its_end():
    before = _platform.now()
    with subprocess.Popen(["sh", "-c", "echo; read x", "a b"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        child.stdout.readline()
        (process,) = [each for each in _platform.processes() if each.pid == child.pid]
        assert (process.parent, process.group) == (os.getpid(), os.getpgrp())
        assert before.precedes(process) and not _platform.now().precedes(process)
        assert b"read x\0a b" in _platform.command_line(child.pid)
        assert _platform.birth_of(child.pid)
    assert not _platform.birth_of(child.pid)


def test_a_change_reaches_the_thread_that_polls():
    def first_events():
        while not (events := poller.poll(None, 2)):
            pass
        return events

    poller = _posix.Poller()
    ours, theirs = socket.socketpair()
    with ours, theirs, ThreadPoolExecutor() as pool:
        poller.register(ours, 0)
        theirs.send(b"x")
        assert not poller.poll(0, 2)
        waiting = pool.submit(first_events)
        poller.modify(ours, select.POLLIN)
        assert waiting.result(PATIENCE) == [(ours.fileno(), select.POLLIN)]
    poller.close()


@pytest.mark.parametrize("side", [_platform, _posix])
def test_a_private_copy_outlives_what_was_mapped(side):
    with side.nameless_file("test") as file:
        os.pwrite(file.fileno(), b"old", 0)
        address = map_memory(3, mmap.PROT_READ, mmap.MAP_SHARED, file.fileno(), 0)
        side.make_private(address, 3)
        os.pwrite(file.fileno(), b"new", 0)
    assert ctypes.string_at(address, 3) == b"old"
    libc.munmap(address, 3)


def test_a_macs_environment_says_which_packages_linux_does_not_need(tmp_path, monkeypatch):
    requires = {"app": ["base", "Cocoa-Kit>=1; sys_platform == 'darwin'"], "cocoa_kit": ["base", "objc"]}
    for name in ("app", "base", "cocoa_kit", "objc"):
        lines = [f"Requires-Dist: {line}\n" for line in requires.get(name, ())]
        write(tmp_path, {f"{name}-1.dist-info/METADATA": "".join(lines)})
    monkeypatch.setattr(_caller, "_folders", lambda: [str(tmp_path)])
    monkeypatch.setattr(sys, "platform", "darwin")
    described = _caller.of_driver().described
    assert described["system"] == "darwin"
    only = ' ; sys_platform == "darwin"'
    assert sorted(described["installed"].values()) == ["app==1", "base==1", f"cocoa_kit==1{only}", f"objc==1{only}"]


@pytest.mark.skipif(_platform.IS_LINUX, reason="Linux isolates such jobs")
def test_a_peer_runs_no_other_members_job_and_says_so(tmp_path):
    script = "import raygo; print(raygo.get(raygo.remote(lambda: 7).remote()))"
    with Cluster() as cluster:
        run("raygo", "cluster", "create", cluster.dir / "key")
        peer = cluster.add(f"--cluster-key={cluster.dir}/key", isolated=False)
        assert peer.drive(tmp_path, script).stdout == "7\n"
        invite = peer.raygo("cluster", "invite", "--role=client", "--user=bob").strip()
        bob = os.environ | {"XDG_DATA_HOME": str(cluster.dir / "bob"), "RAYGO_JOIN": invite}
        refused = run("raygo", "run", tmp_path / "main.py", env=bob, ok=False)
        assert "runs no other member's job, since it cannot isolate tasks" in refused.stderr
