"""What a job writes stays, is named, and can be fetched from all its peers."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from peers import Cluster, Peer, run, until, write
from test_submit_process import output_of, raygo, submit

AT_EACH_PEER = """
import os, time, ray

@ray.remote(num_cpus=0)
def save(index):
    os.makedirs("out", exist_ok=True)
    for name, text in {f"out/part{index}": index, "equal": "same", "contested": index}.items():
        with open(name, "w") as file:
            print(text, file=file)

ray.init()
ray.get([save.options(label_selector={"ray.io/node-id": n["NodeID"]}).remote(i) for i, n in enumerate(ray.nodes())])
print("saved")
"""


def tree(folder):
    return {str(path.relative_to(folder)): path.read_text() for path in folder.rglob("*") if path.is_file()}


def folders(peer, *args):
    return json.loads(peer.raygo("files", "--format=json", *args))["rows"]


def test_a_private_peer_leaves_what_tasks_wrote_until_it_is_removed(tmp_path):
    script = """
        import os, tempfile, raygo

        @raygo.remote
        def train():
            with tempfile.NamedTemporaryFile("w", delete=False) as draft:
                draft.write("weights")
            os.rename(draft.name, "model")
            return os.path.abspath("model"), tempfile.mkstemp()[1]

        raygo.init(address="local", num_cpus=1, runtime_env={"working_dir": "."})
        print(*raygo.get(train.remote()))
    """
    write(tmp_path, {"project/main.py": script, "tmp/other": ""})
    env = {name: value for name, value in os.environ.items() if name != "RAYGO_ADDRESS"}
    env |= dict.fromkeys(("TMPDIR", "XDG_DATA_HOME"), str(tmp_path / "tmp"))
    done = run(sys.executable, "main.py", cwd=tmp_path / "project", env=env)
    model, scratch = map(Path, done.stdout.split())
    assert model.read_text() == "weights" and not scratch.exists()
    assert str(model) in done.stderr
    job = re.search(r"raygo fetch (\w+)", done.stderr)[1]
    run("raygo", "fetch", job[:6], "-o", tmp_path / "got", env=env)
    assert tree(tmp_path / "got") == {"model": "weights"}
    assert job in run("raygo", "files", env=env).stdout
    run("raygo", "files", "--remove", ok=False, env=env)
    run("raygo", "files", "--remove", "--older-than=1h", env=env)
    assert model.exists()
    run("raygo", "files", "--remove", job, env=env)
    assert not model.exists()


def test_fetch_joins_the_peers_of_a_running_job(tmp_path):
    write(tmp_path, {"project/main.py": AT_EACH_PEER + "time.sleep(600)", "scratch/old": "", "got/mine": ""})
    (tmp_path / "got/out").symlink_to(tmp_path / "scratch")
    with Cluster() as cluster:
        peer, _ = cluster.add(), cluster.add()
        job = submit(peer, tmp_path / "project", "main.py")
        until(lambda: "saved" in peer.raygo("logs", job))
        done = raygo(peer, "fetch", job, "-o", tmp_path / "got")
        assert done.returncode == 0 and re.findall(r'conflict: "(\w+)"', done.stderr) == ["contested"], done.stderr
        assert sorted(path.read_text() for path in (tmp_path / "got").glob("contested*")) == ["0\n", "1\n"]
        assert tree(tmp_path / "scratch") == {"old": "", "part0": "0\n", "part1": "1\n"}
        assert "still runs" in raygo(peer, "files", job, "--remove").stderr
        peer.raygo("cancel", job)
        until(lambda: [row["open"] or row["lacks"] > 0 for row in folders(peer, job)] == [False] * 4)
        peer.raygo("files", job, "--remove")
        assert not list(cluster.dir.rglob("part?"))


@pytest.mark.long
def test_files_can_be_removed_as_soon_as_their_job_has_ended(tmp_path):
    script = """
        import os, pathlib, tempfile, ray

        @ray.remote
        def train():
            pathlib.Path("model").write_text("weights")
            for index in range(2_000):  # the peer deletes these after the job has ended
                os.mkdir(f"{tempfile.gettempdir()}/{index}")

        ray.get(train.remote())
    """
    with Cluster() as cluster:
        peer = cluster.add()
        job = submit(peer, write(tmp_path, {"main.py": script}), "main.py")
        peer.raygo("wait", job)
        assert "1 folder removed" in peer.raygo("files", job, "--remove")
        assert not list(cluster.dir.rglob("model"))


@pytest.mark.long
def test_a_file_beyond_the_limit_of_copies_stays_and_is_named_when_its_peer_dies(tmp_path):
    write(tmp_path, {"same.txt": "same", "log.txt": "old"})
    script = "echo new >log.txt; mkdir out; seq 300000 >out/many; truncate -s 2G huge; "
    script += "ln -s /etc/passwd out/far; ln -s $PWD/out/many out/near; echo done"
    with Cluster() as cluster:
        peer, other = cluster.add(), cluster.add()
        job = submit(peer, tmp_path, "--", "sh", "-c", script)
        said = raygo(peer, "wait", job).stderr
        assert "huge, log.txt, out/far" in said and str(other.home) in said, said
        other.kill()
        assert "--overwrite" in raygo(peer, "fetch", job, cwd=tmp_path).stderr
        done = raygo(peer, "fetch", job, "-o", tmp_path / "got")
        assert done.returncode == 1 and str(other.home) in done.stderr and 'left out: "out/far"' in done.stderr
        many = "".join(f"{n + 1}\n" for n in range(300000))
        assert tree(tmp_path / "got") == {"log.txt": "new\n", "out/many": many, "out/near": many}
        assert output_of(peer, job) == "done\n"
        assert "2.0 GiB  huge" in peer.raygo("fetch", job, "--list", "--dir", other.home)


@pytest.mark.long
@pytest.mark.parametrize("isolation", ["namespaces", "user"] if os.getuid() == 0 else ["namespaces"])
def test_a_restart_finds_what_was_written_until_the_end_of_a_drain(tmp_path, isolation):
    with Cluster() as cluster:
        cluster.shared.chmod(0o777)
        told = cluster.shared / "told"
        again = "rm state/old; echo last >>state/steps; exit"
        first = f"mkdir state; echo >state/old; while echo step >>state/steps; do echo step >>{told}; sleep .01; done"
        node = ("--labels=kind=node", f"--isolation={isolation}")
        peer, leaving = cluster.add(), cluster.add(*node, "--drain-timeout=1s")
        script = f"if [ -e {told} ]; then {again}; fi; {first}"
        job = submit(peer, tmp_path, "--restarts=1", "--label-selector=kind=node", "--", "sh", "-c", script)
        until(told.exists)
        cluster.add(*node)
        leaving.stop()
        output_of(peer, job)
        done = raygo(peer, "fetch", job, "-o", tmp_path)
        assert done.returncode == 0 and list(tree(tmp_path)) == ["state/steps"], done.stderr
        assert tree(tmp_path)["state/steps"].endswith(told.read_text() + "last\n")
        until(lambda: raygo(peer, "files", job, "--remove", "--dir", leaving.home).returncode == 0)


def test_files_expire(tmp_path):
    with Cluster() as cluster:
        peer = cluster.add("--keep-files=1s")
        job = submit(peer, tmp_path, "--", "sh", "-c", "echo >model; sleep 3; ls $PWD/model")
        model = Path(output_of(peer, job).strip())
        until(lambda: not model.exists())
        until(lambda: not folders(peer, job))


def test_a_submitted_job_runs_the_code_that_it_was_given(tmp_path):
    script = f"""
        import os, subprocess, sys, time, ray
        while not os.path.exists("{tmp_path}/edited"):
            time.sleep(0.05)
        from lab import model
        subprocess.run([sys.executable, "-c", "import lab.model; print(lab.model.VERSION)"])
        print(model.VERSION, ray.get(ray.remote(lambda: model.VERSION).remote()), os.listdir("empty"))
    """
    write(tmp_path, {"scripts/main.py": script, "src/lab/__init__.py": "", "src/lab/model.py": "VERSION = 1"})
    (tmp_path / "scripts/empty/too").mkdir(parents=True)
    with Cluster() as cluster:
        peer = cluster.add()
        peer.env["PYTHONPATH"] = os.pathsep.join(filter(None, [str(tmp_path / "src"), peer.env.get("PYTHONPATH")]))
        job = submit(peer, tmp_path, "scripts/main.py")
        write(tmp_path, {"src/lab/model.py": "VERSION = 22", "edited": ""})
        assert output_of(peer, job) == "1\n1 1 ['too']\n"


def test_an_error_names_the_rule_that_left_its_file_behind(tmp_path):
    script = """
        import sys, ray
        try:
            ray.get(ray.remote(lambda: __import__("lab.logger")).remote())
        except ImportError as error:
            print(error)
        open(sys.argv[1])
    """
    write(tmp_path, {"job/main.py": script, "job/.gitignore": "# logs\n\n*.o\nlog*", "conf/small.yaml": ""})
    write(tmp_path / "job", {"lab/__init__.py": "", "lab/logger.py": ""})
    with Cluster() as cluster:
        peer = cluster.add()
        output = output_of(peer, submit(peer, tmp_path, "job/main.py", "conf/small.yaml"), 1)
    assert re.search(r"lab/logger.py was not sent.*\.gitignore has the pattern 'log\*'", output), output
    assert re.search("conf/small.yaml was not sent.*--working-dir", output), output


SAVES = """
import raygo
raygo.init(address="local", num_cpus=1, runtime_env={"working_dir": "."})
raygo.get(raygo.remote(lambda: [open(name, "w").write(name) for name in "ab"]).remote())
"""


def save_on_private_peer(tmp_path):
    """Returns the program's environment, and what it said."""
    write(tmp_path, {"project/main.py": SAVES, "tmp/other": ""})
    env = os.environ | {"TMPDIR": str(tmp_path / "tmp"), "XDG_DATA_HOME": str(tmp_path / "home")}
    return env, run(sys.executable, "main.py", cwd=tmp_path / "project", env=env).stderr


@pytest.mark.parametrize("shared_home", [False, True])
def test_kept_files_outlast_tmpdir_and_fetch_misses_a_deleted_one(tmp_path, shared_home):
    if shared_home:
        write(tmp_path / "home/raygo", {"host": "another", "hosts/third/host": "third"})
    env, said = save_on_private_peer(tmp_path)
    assert "files are kept; " in said
    assert any((tmp_path / "tmp").rglob("a")) == shared_home
    job = re.search(r"raygo fetch (\w+)", said)[1]
    shutil.rmtree(tmp_path / "tmp")
    run("raygo", "fetch", job, "-o", tmp_path / "got", env=env)
    assert tree(tmp_path / "got") == {"a": "a", "b": "b"}
    next((tmp_path / "home").rglob("a")).unlink()
    assert "1 of the 2 files" in run("raygo", "fetch", job, "-o", tmp_path / "again", env=env, ok=False).stderr


def test_no_date_is_promised_without_a_lasting_place(tmp_path):
    write(tmp_path, {"home": "a file"})
    _, said = save_on_private_peer(tmp_path)
    assert "only in a temporary directory" in said and "kept until" not in said


@pytest.mark.long
def test_the_copies_of_a_drain_go_when_its_peer_is_back_with_the_originals(tmp_path):
    with Cluster() as cluster:
        stays, restarts = cluster.add(cpus=0), cluster.add()
        for name in ("damaged", "whole"):
            script = f"""
                raygo.init(runtime_env={{"working_dir": "{tmp_path}"}})
                raygo.get(raygo.remote(lambda: open("{name}", "w").write("x")).remote())
            """
            stays.drive(tmp_path, script)
        until(lambda: not any(row["open"] for row in folders(stays)))
        restarts.stop()
        damaged, whole = (next(stays.home.rglob(name)) for name in ("damaged", "whole"))
        next(restarts.home.rglob("damaged")).unlink()
        cluster.callback(Peer(restarts.home, [f"--bootstrap={stays.ready['addrs'][0]}"]).kill)
        until(lambda: not whole.exists())
        assert damaged.exists()  # the older copy was considered first


def write_at(peer, host, folder):
    """Runs a job that writes a large file at a host, and names it after the host."""
    command = f"head -c 12000000 /dev/zero >{host}"
    job = submit(peer, folder, f"--label-selector=host={host}", "--", "sh", "-c", command)
    output_of(peer, job)
    until(lambda: sum(not row["open"] and not row["lacks"] for row in folders(peer, job)) == 2)
    return job


@pytest.mark.long
@pytest.mark.linux("tmpfs")
def test_a_full_disk_gives_up_only_the_copies_whose_originals_last(tmp_path):
    with Cluster() as cluster:
        disk = cluster.shared
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=100m", "none", disk]).returncode:
            pytest.skip("a small disk needs root")
        cluster.callback(run, "umount", "--lazy", disk)
        run("raygo", "cluster", "create", cluster.dir / "key")
        key = f"--cluster-key={cluster.dir}/key"
        as_ray_start = [key, f"--files-dir={cluster.dir}/TMPDIR", "--files-dir-temporary"]
        small = cluster.add(key, f"--files-dir={disk}", cpus=0)
        cluster.add(key, "--labels=host=rented", "--ephemeral-disk")
        first = cluster.add(*as_ray_start, "--labels=host=lasting")
        write_at(small, "rented", tmp_path)
        job = write_at(small, "lasting", tmp_path)
        first.stop()
        cluster.add(*as_ray_start)  # the same machine, as another peer
        rented, lasting = (next(disk.rglob(name)) for name in ("rented", "lasting"))

        (disk / "new work").write_bytes(bytes(70 << 20))
        until(lambda: not lasting.exists())
        assert rented.exists()  # the older copy was considered first
        small.raygo("fetch", job, "-o", tmp_path / "got")
        assert (tmp_path / "got/lasting").stat().st_size == 12_000_000
