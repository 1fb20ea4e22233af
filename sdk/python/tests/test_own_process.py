"""A task of the user's own job has its machine's memory and variables, and its children join its job."""

import sys
import textwrap

import pytest
from peers import Cluster, run, write


@pytest.fixture(scope="module")
def cluster():
    """A head, a peer "far", and a peer "strict" that isolates all jobs. Each has variables of its own."""
    with Cluster() as cluster:
        for name in ("head", "far", "strict"):
            with pytest.MonkeyPatch.context() as patch:
                for variable in ("DISK", "RATE", "DSN", "NCCL_SOCKET_IFNAME", f"OF_{name}", f"{name}_TOKEN"):
                    patch.setenv(variable, name)
                cluster.add(f"--resources={name}=9", cpus=3, isolated=name == "strict")
        yield cluster


def launch(how, peer, folder, script, **variables):
    write(folder, {"main.py": "import os, subprocess, sys, time, raygo\n" + textwrap.dedent(script)})
    if how == "driver":
        return run(sys.executable, "main.py", env=peer.env | variables, cwd=folder)
    job = run("raygo", "submit", "--resources=head=1", "main.py", env=peer.env | variables, cwd=folder).stdout.strip()
    run("raygo", "wait", job, env=peer.env)
    return run("raygo", "logs", job, env=peer.env)


@pytest.mark.long_after_first
@pytest.mark.parametrize("how", ["driver", "submitted"])
@pytest.mark.linux("isolation")
def test_tasks_have_their_machine_but_not_its_keys(cluster, tmp_path, how):
    script = f"""
        import tempfile
        @raygo.remote
        def look(block):
            names = "DISK", "RATE", "DSN", "NCCL_SOCKET_IFNAME", "OF_far", "OF_strict", "far_TOKEN"
            keys = {[f"{peer.home}/keys/peer.key" for peer in cluster.peers]}
            if os.getenv("RAYGO_TASK_ISOLATION") == "namespaces":
                assert not any(map(os.path.exists, keys))
                assert os.path.exists(block) == ("OF_far" in os.environ)
            return list(map(os.getenv, names))
        with tempfile.NamedTemporaryFile(dir="/dev/shm") as block:
            far, strict = raygo.get([look.options(resources={{at: 1}}).remote(block.name) for at in ("far", "strict")])
        assert far == ["far", "mine", None, "far", "far", None, None], far
        assert strict == ["head", "mine", None, "strict", None, None, None], strict
        """
    assert all((peer.home / "keys/peer.key").exists() for peer in cluster.peers)
    launch(how, cluster.peers[0], tmp_path, script, RATE="mine", RAYGO_PRIVATE_ENV="DSN")


def test_a_scripts_variable_names_the_jobs_folders_at_each_peer(cluster, tmp_path):
    script = """
        def folders():
            return f"{os.environ['TMPDIR']}/cache:{os.getcwd()}/data"
        os.environ["FOLDERS"] = folders()
        told, there = raygo.get(raygo.remote(resources={"far": 1})(lambda: (os.environ["FOLDERS"], folders())).remote())
        assert told == there != folders(), (told, there)
        """
    launch("submitted", cluster.peers[0], tmp_path, script)


CHILD = """
    import os, sys, time, raygo, beside
    raygo.init(*sys.argv[1:])
    context = raygo.get_runtime_context()

    @raygo.remote(resources={"head": 1})
    class Rank:
        def look(self, large):
            print("a rank looks")
            return beside.word, os.environ["GIVEN"], os.getenv("RANK"), len(large)

    rank = Rank.options(name="rank").remote()
    assert raygo.get(rank.look.remote(raygo.put(bytes(1 << 20)))) == ("beside", "yes", None, 1 << 20)
    print(context.get_job_id(), context.namespace, flush=True)
    time.sleep(600)
    """


@pytest.mark.long
@pytest.mark.parametrize(("how", "where"), [("driver", "far"), ("submitted", "strict")])
def test_the_child_of_an_actor_joins_its_job_and_its_actors_end_with_it(cluster, tmp_path, how, where):
    script = f"""
        import pathlib, tempfile
        raygo.init(namespace="ours", runtime_env={{"env_vars": {{"GIVEN": "yes"}}}})
        @raygo.remote(resources={{{where!r}: 1}})
        class Engine:
            def start(self):
                folder = pathlib.Path(tempfile.mkdtemp())
                (folder / "child.py").write_text({textwrap.dedent(CHILD)!r})
                (folder / "beside.py").write_text("word = 'beside'")
                os.environ.update(RANK="3", RAY_ADDRESS=raygo.get_runtime_context().gcs_address)
                self.child = subprocess.Popen([sys.executable, folder / "child.py"], stdout=subprocess.PIPE, text=True)
                return self.child.stdout.readline().split()
        engine = Engine.remote()
        said = raygo.get(engine.start.remote())
        assert said == [raygo.get_runtime_context().get_job_id(), "ours"], said
        rank = raygo.get_actor("rank")
        raygo.kill(engine)
        try:
            while True:
                raygo.get(rank.__ray_ready__.remote())
        except raygo.exceptions.RayActorError:
            pass
        """
    done = launch(how, cluster.peers[0], tmp_path, script)
    assert (done.stdout + done.stderr).count("a rank looks") == 1


@pytest.mark.long
@pytest.mark.parametrize("address", ["local", None])
def test_a_tasks_child_joins_unless_it_asks_for_a_peer_of_its_own(cluster, tmp_path, address):
    script = f"""
        import multiprocessing
        raygo.init({address!r}, num_cpus={address and 2})
        job = raygo.get_runtime_context().get_job_id()
        asks = "raygo.get(raygo.remote(lambda: raygo.get_runtime_context().get_job_id()).remote())"
        @raygo.remote
        def start(arguments, *before):
            code = f"import raygo; raygo.init({{arguments}}); print({{asks}})"
            return subprocess.check_output([*before, sys.executable, "-c", code], text=True).strip()
        for arguments, joins in ("", True), ("'head:6379'", True), ("num_cpus=1", False), ("'local'", False):
            assert (raygo.get(start.remote(arguments)) == job) == joins, arguments
        if raygo._platform.IS_LINUX:  # elsewhere nothing leads from a daemon to its job
            assert raygo.get(start.remote("'auto'", "setsid", "--fork")) == job
        @raygo.remote
        def fork():
            def child():
                raygo.init()
                assert eval(asks) == job
            process = multiprocessing.get_context("fork").Process(target=child)
            process.start()
            process.join()
            return process.exitcode
        assert raygo.get(fork.remote()) == 0
        """
    launch("driver", cluster.peers[0], tmp_path, script)


def test_a_jobs_socket_serves_only_its_processes_and_gives_them_a_tasks_rights(cluster, tmp_path):
    script = """
        job = raygo.get_runtime_context().get_job_id()
        socket = "unix://" + raygo.get(raygo.remote(lambda: os.environ["RAYGO_JOB_SOCKET"]).remote())
        def command(*words, address=None):
            address = address or "unix://" + os.environ["RAYGO_JOB_SOCKET"]
            return subprocess.run(["raygo", "--address", address, *words], capture_output=True, text=True)
        assert "only for the processes" in command("status", address=socket).stderr
        inside = raygo.remote(command).remote
        assert raygo.get(inside("status")).returncode == 0
        for words in ("cancel", job), ("cluster", "token"):
            assert raygo.get(inside(*words)).returncode, words
        """
    launch("driver", cluster.peers[0], tmp_path, script)
