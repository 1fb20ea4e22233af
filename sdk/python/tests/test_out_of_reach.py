"""A driver whose detached job changes its owner, or cannot be found."""

import signal
import subprocess
import sys

import pytest
from peers import PATIENCE, Cluster, run, until, write


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as cluster:
        cluster.add("--grace-period=6s", cpus=0)
        cluster.add("--grace-period=6s", cpus=2)
        cluster.add("--grace-period=6s", cpus=2)
        yield cluster


def test_refs_futures_generators_and_actors_go_on_when_the_drivers_peer_loses_the_job(cluster, tmp_path):
    script = f"""
        import asyncio, os, time, raygo
        from concurrent.futures import ThreadPoolExecutor
        raygo.init(detached=True)

        def gate(name="go"):
            while not os.path.exists("{cluster.shared}/" + name):
                time.sleep(0.02)

        @raygo.remote(num_cpus=0.5)
        def slow():
            gate()
            return bytes(1 << 20)

        @raygo.remote(num_cpus=0.5)
        def count():
            yield from range(3)
            gate()
            yield from range(3, 200)

        @raygo.remote
        class Log:
            items = ()

            def add(self, item):
                self.items += (item,)
                return self.items

        async def awaiting():
            return len(await ref), [await item async for item in second]

        ref, put, first, second = slow.remote(), raygo.put(bytes(1 << 20)), count.remote(), count.remote()
        future, head = ref.future(), raygo.get(next(first))
        log = Log.remote()
        log.add.remote(raygo.remote(lambda _: gate("again") or "earlier").remote(ref))
        with ThreadPoolExecutor() as pool:
            got, waited = pool.submit(raygo.get, ref), pool.submit(raygo.wait, [ref])
            awaited = pool.submit(asyncio.run, awaiting())
            print(raygo.get_runtime_context().get_job_id(), flush=True)
            assert [head, *map(raygo.get, first)] == list(range(200))
        assert len(future.result()) == len(got.result()) == len(raygo.get(put)) == 1 << 20
        assert waited.result() == ([ref], [])
        assert awaited.result() == (1 << 20, list(range(200)))
        both = log.add.remote("later")
        assert raygo.get(raygo.remote(len).remote(put)) == 1 << 20
        open("{cluster.shared}/again", "w").close()
        assert raygo.get(both) == ("earlier", "later")
    """
    write(tmp_path, {"main.py": script})
    home, other, _ = cluster.peers
    command = [sys.executable, tmp_path / "main.py"]
    driver = subprocess.Popen(command, env=home.env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    cluster.callback(driver.kill)
    job = driver.stdout.readline().strip()
    until(lambda: len(home.rows("jobs", "--detail")[0].get("followers", [])) == 2)
    until(lambda: sum(1 for peer in cluster.peers[1:] for _ in peer.home.glob("detached/*.objects/*")) == 2)
    until(lambda: len(home.rows("tasks", "--filter=state=RUNNING")) == 3)
    home.freeze()
    try:
        until(lambda: any(row["state"] != "UNKNOWN" for row in other.rows("jobs", f"--filter=job_id={job}")))
    finally:
        home.process.send_signal(signal.SIGCONT)
    write(cluster.shared, {"go": ""})
    _, errors = driver.communicate(timeout=PATIENCE)
    assert driver.returncode == 0, errors


def test_a_job_that_no_peer_has_is_refused_or_not_known_yet(cluster, tmp_path):
    """This is the last test, since it kills a peer."""
    script = """
        from raygo._objects import _reach
        _reach._PATIENCE = 0
        try:
            raygo.init(attach="0123456789abcdef")
        except ConnectionError as error:
            print(type(error).__name__, error)
    """
    _, here, gone = cluster.peers
    assert "there is no job" in here.drive(tmp_path, script).stdout
    gone.kill()
    answer = here.drive(tmp_path, script).stdout
    assert answer.startswith("NotKnownYetError") and gone.ready["id"] in answer
    until(lambda: not all(row["alive"] for row in here.rows("nodes")))
    for command in ("logs 0123456789abcdef", "cancel 0123456789abcdef", "logs 0123", "wait 0123456789abcdef"):
        said = run("raygo", *command.split(), env=here.env, ok=False).stderr
        doubt = "not known yet" if command.startswith("cancel") else "known to the reachable peers"
        assert doubt in said and gone.ready["id"] in said
