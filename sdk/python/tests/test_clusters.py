"""Python on several peers. The driver's peer mostly has no CPU, so that tasks must travel."""

import json
import sys

import pytest
from peers import PATIENCE, Cluster, run, until, wheel, write


@pytest.fixture
def cluster():
    with Cluster() as cluster:
        yield cluster


def test_own_modules_reach_a_bare_python(cluster, tmp_path):
    run(sys.executable, "-m", "venv", "--without-pip", cluster.shared)
    home = cluster.add(cpus=0)
    cluster.add(f"--python={cluster.shared}/bin/python")
    write(tmp_path, {"one.py": "n = 1", "pkg/__init__.py": "", "pkg/two.txt": "2", "space/three.py": "n = 3"})
    write(tmp_path, {"passwords.txt": "", "unrelated/x.py": ""})
    script = """
        import importlib.resources, shutil, space.three
        raygo.init()
        shutil.rmtree(sys.path[0])

        @raygo.remote
        def look():
            import one
            two = (importlib.resources.files("pkg") / "two.txt").read_text()
            sent = sorted(set(os.listdir(os.path.dirname(one.__file__))) - {"__pycache__"})
            return one.n, two, space.three.n, sys.prefix, *sent

        print(*raygo.get(look.remote()))
    """
    assert home.drive(tmp_path, script).stdout == f"1 2 3 {cluster.shared} main.py one.py pkg space\n"


@pytest.mark.long_after_first
@pytest.mark.parametrize("tier", ["user", "namespaces", "landlock", "process-group"])
def test_packages_are_installed_once_under_each_tier(cluster, tmp_path, tier):
    peer = cluster.add(f"--isolation={tier}")
    (row,) = peer.rows("nodes")
    if row["isolation_tier"] != tier or "{}.{}".format(*sys.version_info) not in row.get("pythons", ()):
        pytest.skip(f"this machine cannot run this Python in the tier {tier}")
    write(tmp_path, {"work/data.txt": "data"})
    env = {"pip": wheel(cluster.shared, 1), "working_dir": str(tmp_path / "work")}
    script = f"""
        raygo.init(runtime_env={env})

        def can(path, mode):
            try:
                return bool(open(path, mode))
            except OSError:
                return False

        @raygo.remote
        def look():
            import sample, ssl
            return sample.version, open("data.txt").read(), can("new", "x"), can(sample.__file__, "a"), can(secret, "r")

        secret = "{write(peer.home, {"secret": ""})}/secret"
        print(*raygo.get(look.remote()))
    """
    free = tier == "process-group"
    assert peer.drive(tmp_path, script).stdout == f"1 data True {free} {free}\n"
    next(cluster.shared.glob("*.whl")).unlink()
    assert peer.drive(tmp_path, script).stdout == f"1 data True {free} {free}\n"


def test_a_task_waits_for_its_python_and_says_so(cluster, tmp_path):
    write(cluster.shared, {"bin/python3.99": "", "lib/python3.99/os.py": ""})
    home = cluster.add(cpus=0)
    cluster.add(f"--python={cluster.shared}/bin/python3.99")
    script = "raygo.init(detached=True); print(raygo.remote(lambda: 1).remote().task_id().hex())"
    task = home.drive(tmp_path, script).stdout.strip()
    until(lambda: "needs Python {}.{}".format(*sys.version_info) in home.raygo("explain", task))
    cluster.add()
    until(lambda: home.rows("tasks", "--filter=state=FINISHED"))


def test_tasks_and_objects_of_a_killed_peer_are_made_again(cluster, tmp_path):
    home, doomed, _ = cluster.add(cpus=0), cluster.add(), cluster.add()
    script = f"""
        from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy
        doomed = "{doomed.ready["id"]}"
        there = raygo.remote(scheduling_strategy=NodeAffinitySchedulingStrategy(doomed, soft=True))
        is_doomed = lambda: raygo.get_runtime_context().get_node_id() == doomed

        @there
        def large():
            return is_doomed(), bytes(1 << 20)

        @there
        def steps(value):
            yield value[0]
            time.sleep(1000 * is_doomed())
            yield value[0]

        stream = steps.options(allow_changed_items=True).remote(large.remote())
        print(raygo.get(next(stream)))
        os.kill({doomed.process.pid}, 9)
        print(*raygo.get(list(stream)))
    """
    assert home.drive(tmp_path, script).stdout == "True\nFalse\n"


def test_a_detached_job_outlives_its_driver_and_its_peer(cluster, tmp_path):
    home, other, _ = cluster.add(cpus=0), cluster.add(), cluster.add()
    write(tmp_path / "first", {"helper.py": "def double(n): return 2 * n"})
    script = f"""
        import helper
        raygo.init(detached=True)

        @raygo.remote
        def slow():
            while not os.path.exists("{cluster.shared}/go"):
                time.sleep(0.02)
            return 21

        double = raygo.remote(helper.double)
        print(raygo.get_runtime_context().get_job_id(), raygo.keep(double.remote(slow.remote())))
    """
    job, kept = home.drive(tmp_path / "first", script).stdout.split()
    until(lambda: any(len(row.get("followers") or ()) == 2 for row in home.rows("jobs", "--detail")))
    home.kill()
    write(cluster.shared, {"go": ""})
    script = f"raygo.init(attach='{job}'); print(raygo.get(raygo.ObjectRef(bytes.fromhex('{kept}'))))"
    assert other.drive(tmp_path / "second", script).stdout == "42\n"


def test_a_peer_without_the_python_takes_a_job_over_and_runs_none_of_it(cluster, tmp_path):
    write(cluster.shared, {"bin/python3.99": "", "lib/python3.99/os.py": ""})
    home = cluster.add(cpus=0)
    other, _ = [cluster.add(f"--python={cluster.shared}/bin/python3.99") for _ in range(2)]
    script = """
        raygo.init(detached=True)
        print(raygo.get_runtime_context().get_job_id(), raygo.keep(raygo.remote(lambda: 42).remote()))
    """
    job, kept = home.drive(tmp_path, script).stdout.split()
    until(lambda: all(any((peer.home / "programs").glob("baf*")) for peer in cluster.peers))
    home.process.terminate()
    home.process.communicate(timeout=PATIENCE)
    cluster.add()
    script = f"raygo.init(attach='{job}'); print(raygo.get(raygo.ObjectRef(bytes.fromhex('{kept}'))))"
    assert other.drive(tmp_path, script).stdout == "42\n"


def test_a_kept_object_stays_until_it_is_released(cluster, tmp_path):
    peer = cluster.add()
    script = """
        raygo.init(detached=True)
        print(raygo.get_runtime_context().get_job_id(), raygo.keep(raygo.put(1)), raygo.keep(raygo.put(2)))
    """
    job, first, second = peer.drive(tmp_path, script).stdout.split()
    until(lambda: {row["object_id"] for row in peer.rows("objects")} == {first, second})
    peer.drive(tmp_path, f"raygo.init(attach='{job}'); raygo.release(raygo.ObjectRef(bytes.fromhex('{first}')))")
    until(lambda: {row["object_id"] for row in peer.rows("objects")} == {second})


def test_the_commands_know_python(cluster, tmp_path):
    peer = cluster.add()
    script = """
        import sys, ray, helper

        @ray.remote
        def share(n):
            print("sharing among", n)
            return [helper.total / n]

        refs = [share.remote(int(n)) for n in sys.argv[1:]]
        ray.wait(refs, num_returns=2)
        print("tasks:", *(ref.task_id().hex() for ref in refs))
    """
    write(tmp_path, {"main.py": script, "helper.py": "total = 10"})
    good, bad = peer.raygo("run", tmp_path / "main.py", "4", "0").split("tasks:")[1].split()[:2]
    write(tmp_path, {"helper.py": "total = 1000"})
    until(lambda: "sharing among 4" in peer.raygo("logs", good))
    assert "[2.5]" in peer.raygo("replay", good)
    assert "helper.total / n" in peer.raygo("replay", bad, ok=False)
    assert "division by zero" in peer.raygo("explain", bad)
    assert sum(event["name"] == "share" for event in json.loads(peer.raygo("timeline"))["traceEvents"]) == 2
