"""A random program gives the same values as running it sequentially. $SEED sets the first seed of the long test."""

import os
import shutil
import sys
from pathlib import Path

import pytest
from peers import Cluster, run

PROGRAM = Path(__file__).parent / "testdata/random_program.py"
JOBS = ["ordinary", "namespaced", "detached", "submitted"]


@pytest.fixture(scope="module", params=[1, 3], ids=["one peer", "three peers"])
def cluster(request):
    with Cluster() as cluster:
        for number in range(request.param):
            cluster.add(f"--resources=place{number}=1", cpus=2)
        yield cluster


def compare(cluster, folder, job, seeds):
    peer, command = cluster.peers[0], [shutil.copy(PROGRAM, folder), job, *map(str, seeds)]
    if job == "submitted":
        output = peer.raygo("logs", peer.raygo("submit", *command).strip(), "-f", "--raw")
    else:
        output = run(sys.executable, *command, env=peer.env).stdout
    assert "all equal" in output, output


@pytest.mark.long_after_first
@pytest.mark.parametrize("job", JOBS)
def test_fixed_seeds(cluster, tmp_path, job):
    compare(cluster, tmp_path, job, [10 * len(cluster.peers) + JOBS.index(job)])


@pytest.mark.long
@pytest.mark.parametrize("offset", range(8))
@pytest.mark.parametrize("job", JOBS)
def test_fresh_seeds(cluster, tmp_path, job, offset):
    compare(cluster, tmp_path, job, [int(os.environ.get("SEED", 100)) + len(JOBS) * offset + JOBS.index(job)])


WIDE = """
    @raygo.remote(num_returns={returns!r}, resources={{"place0": 0.1}})
    def parts():
        for i in range({count}):
            yield i.to_bytes(4, "big") + bytes({size})

    def check(*parts):
        return [int.from_bytes(part[:4], "big") for part in parts] == list(range({count}))

    @raygo.remote(resources={{"{last}": 0.1}})
    class Actor:
        def __init__(self, *parts):
            self.right = check(*parts)

        def check(self, *parts):
            return self.right and check(*parts)

    refs = list(parts.remote())
    calls = [raygo.remote(resources={{"{last}": 0.1}})(check).remote(*refs) for _ in range(2)]
    assert all(raygo.get([*calls, Actor.remote(*refs).check.remote(*refs)]))
"""


# The items of a stream travel in messages. Most results of a call with very many lie in the store.
@pytest.mark.long
@pytest.mark.parametrize(
    ("returns", "count", "size"),
    [("streaming", 3000, 8000), pytest.param(99_990, 99_990, 100, marks=pytest.mark.long)],
)
def test_arguments_beyond_a_frame_and_a_message(cluster, tmp_path, returns, count, size):
    last = f"place{len(cluster.peers) - 1}"
    cluster.peers[0].drive(tmp_path, WIDE.format(returns=returns, count=count, size=size, last=last))
