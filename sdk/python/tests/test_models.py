"""The defaults suit workers that load models."""

import os
import sys

import pytest
from peers import Cluster, run, write


@pytest.fixture(scope="module")
def peer():
    with Cluster() as cluster:
        yield cluster.add("--num-gpus=1", cpus=1)


def test_an_unread_stream_leaves_its_gpu_and_its_worker_to_the_next(peer, tmp_path):
    script = """
    @raygo.remote
    def lines():
        for _ in range(100):
            yield os.getpid()

    for gpus in 1, 0:
        streams = [lines.options(num_gpus=gpus).remote() for _ in range(6)]
        if not gpus:  # A generator that is awaited before its turn gets a worker of its own.
            raygo.get([stream.completed() for stream in streams])
        pids = [raygo.get(ref) for stream in reversed(streams) for ref in stream]
        assert len(pids) == 600
    assert len(set(pids)) == 1
    """
    peer.drive(tmp_path, script)


def test_a_wait_beside_an_actors_stream_starts_no_worker_for_each_generator(peer, tmp_path):
    script = """
    @raygo.remote
    class Monitor:
        def progress(self):
            yield 0
            time.sleep(600)

    @raygo.remote
    def lines():
        yield from [os.getpid()] * 100

    monitor = Monitor.remote()
    progress = monitor.progress.remote()
    next(progress)
    streams = [lines.remote() for _ in range(8)]
    raygo.wait(streams)
    raygo.get([stream.completed() for stream in streams])
    assert len({raygo.get(next(stream)) for stream in streams}) == 1
    """
    peer.drive(tmp_path, script)


def test_endless_streams_take_turns_and_stay_bounded(peer, tmp_path):
    script = """
    @raygo.remote
    def endless():
        for count in range(1, 20):
            print("made", count, flush=True)
            yield bytes(128 << 20)

    @raygo.remote
    def short():
        yield 1

    unread = endless.remote()
    raygo.wait([unread])
    assert len(list(short.remote())) == 1
    """
    assert "made 3" not in peer.drive(tmp_path, script).stdout


@pytest.mark.long
@pytest.mark.linux("the present size of a process")
def test_dead_models_do_not_pile_up(peer, tmp_path):
    script = """
    import gc

    class Model:
        def __init__(self):
            self.weights, self.cycle = b"w" * (40 << 20), self

    def copies(model):
        gc.set_threshold(10**9)  # as in a process with millions of objects
        return sum(type(each).__name__ == "Model" for each in gc.get_objects())

    model = Model()
    ref, count = raygo.put(model), raygo.remote(copies)
    assert max(raygo.get([count.remote(ref) for _ in range(8)])) <= 3
    for edit in range(7):
        assert raygo.get(raygo.remote(eval(f"lambda: copies(model) + {edit}")).remote()) - edit <= 4
    """
    peer.drive(tmp_path, script)


def test_a_write_to_a_shared_tensor_stays_in_its_task(peer, tmp_path):
    pytest.importorskip("torch")
    script = """
    os.environ["RAY_ENABLE_ZERO_COPY_TORCH_TENSORS"] = "1"
    import torch

    ref, change = raygo.put(torch.ones(1 << 20)), raygo.remote(lambda tensor: float(tensor.add_(1)[0]))
    assert [raygo.get(change.remote(ref)) for _ in range(2)] == [2, 2] and raygo.get(ref)[0] == 1
    assert raygo.get([ref, ref])[0].untyped_storage().resizable() is False  # it does not own its memory
    matrix = torch.rand(300, 400)
    for sent in matrix.T, matrix.bfloat16(), matrix[0, 0], matrix[:0], matrix > 0.5, torch.nn.Parameter(matrix):
        got = raygo.get(raygo.put(sent))
        assert got.equal(sent) and (type(got), got.requires_grad) == (type(sent), sent.requires_grad)
    """
    peer.drive(tmp_path, script)


def test_exec_shows_reserved_gpus_and_says_when_it_hides_them(peer, tmp_path):
    def seen(*flags):
        command = ["raygo", "exec", *flags, "--", 'echo {}"$CUDA_VISIBLE_DEVICES"', ":::", "gpu"]
        done = run(*command, env=peer.env, cwd=tmp_path)
        return done.stdout.strip(), "--num-gpus" in done.stderr

    assert seen() == ("gpu", True)
    assert seen("--num-gpus=1", "--memory=64MiB") == ("gpu0", False)


def test_a_command_finds_the_private_peer_of_its_parent(tmp_path):
    script = "import raygo, subprocess; raygo.init(num_cpus=1); subprocess.run(['raygo', 'status'], check=True)"
    env = {name: value for name, value in os.environ.items() if name != "RAYGO_ADDRESS"}
    run(sys.executable, "-c", script, env=env | {"XDG_RUNTIME_DIR": str(tmp_path)})


@pytest.mark.parametrize("imports", ["raygo, ray.data", "ray.data, raygo"])
def test_a_library_on_rays_own_core_is_reported(tmp_path, imports):
    stand_in = {"__init__": "import ray._raylet", "_raylet": "__file__ = '_raylet.so'", "data": ""}
    write(tmp_path, {f"ray/{name}.py": text for name, text in stand_in.items()})
    assert "python -m raygo" in run(sys.executable, "-c", f"import {imports}", cwd=tmp_path).stderr


ASK = """
    import json, re, subprocess

    def ask(*words):
        return subprocess.check_output(["raygo", *words], text=True)
"""


@pytest.mark.linux("shared pages")
def test_memory_counts_children_and_shared_pages_once(peer, tmp_path):
    script = """
    @raygo.remote
    class Encoder:
        def load(self):
            self.weights = b"w" * (100 << 20)
            reader, writer = os.pipe()
            if not os.fork():
                batches = b"b" * (100 << 20)
                os.write(writer, b".")
                time.sleep(600)
            os.read(reader, 1)

    encoder = Encoder.remote()
    raygo.get(encoder.load.remote())
    (row,) = [row for row in json.loads(ask("memory", "--format=json"))["workers"] if row.get("actor_class")]
    assert 200 <= row["use"]["memory"] >> 20 < 290 and row["hostname"], row
    assert "Encoder" in ask("top", raygo.get_runtime_context().get_job_id()).partition("MEMORY USED")[2]
    """
    peer.drive(tmp_path, ASK + script)


@pytest.mark.long
@pytest.mark.parametrize(
    ("work", "advice"),
    [
        ("import slow", "shared_modules"),
        ("time.sleep(600)", "almost no CPU"),
        ("while True: pass", "computing (100|[6-9].)%"),
    ],
)
def test_explain_tells_loading_sleeping_and_computing_apart(peer, tmp_path, work, advice):
    script = f"""
    @raygo.remote
    class Actor:
        def work(self):
            {work}

    actor = Actor.remote()
    ref = actor.work.remote()
    while not re.search({advice!r}, ask("explain", raygo.get_runtime_context().get_job_id())):
        time.sleep(0.5)
    """
    peer.drive(write(tmp_path, {"slow.py": "import time; time.sleep(600)"}), ASK + script)


@pytest.mark.long
def test_a_buffer_that_fills_and_empties_causes_few_collections(peer, tmp_path):
    script = """
    import gc

    @raygo.remote
    class Buffer:
        batches = []

        def add(self, batch):
            self.batches = [*self.batches, batch] if len(self.batches) < 3 else []
            return gc.get_stats()[2]["collections"]

    buffer, batch = Buffer.remote(), raygo.put(b"w" * (40 << 20))
    counts = [raygo.get(buffer.add.remote(batch)) for _ in range(20)]
    assert counts[-1] == counts[7], counts
    """
    peer.drive(tmp_path, script)


@pytest.fixture(scope="module")
def without_cpus():
    """A peer whose tasks run at another. A third has the resource `reader`."""
    with Cluster() as cluster:
        cluster.add(cpus=1)
        cluster.add('--resources={"reader": 1}', cpus=0)
        yield cluster.add(cpus=0)


@pytest.mark.long
@pytest.mark.parametrize("where", ["peer", "without_cpus"])
def test_only_awaited_generators_get_the_cpu_of_unread_streams(where, request, tmp_path):
    script = """
    import asyncio

    @raygo.remote
    def batches(*inputs):
        while True:
            time.sleep(0.002)
            yield 1

    async def first(stream):
        return await stream.__anext__()

    def read():
        unread = [batches.remote() for _ in range(8)]
        next(unread[0])
        awaited = [batches.remote(), batches.remote(), batches.remote(raygo.put(bytes(1 << 20)))]
        next(awaited[2])
        raygo.wait([awaited[1]])
        asyncio.run(first(awaited[0]))
        assert not unread[-1].next_ready()

    if "reader" in raygo.cluster_resources():
        raygo.get(raygo.remote(num_cpus=0, resources={"reader": 1})(read).remote())
    else:
        read()
    """
    peer = request.getfixturevalue(where)
    peer.drive(tmp_path, script)


@pytest.mark.long
@pytest.mark.parametrize("where", ["peer", "without_cpus"])
def test_polls_waits_and_groups_get_the_cpu_of_endless_streams(where, request, tmp_path):
    script = """
    @raygo.remote
    def batches():
        while True:
            time.sleep(0.002)
            yield 1

    streams = [batches.remote() for _ in range(30)]
    raygo.wait(streams[:1])
    time.sleep(1.5)  # it now counts as a long task
    group = raygo.util.placement_group([{"CPU": 1}])
    raygo.get(group.ready())
    raygo.util.remove_placement_group(group)
    while not streams[-1].next_ready():
        time.sleep(0.01)
    raygo.wait(streams[-6:-1], num_returns=5)
    assert not streams[10].next_ready()
    """
    request.getfixturevalue(where).drive(tmp_path, script)
