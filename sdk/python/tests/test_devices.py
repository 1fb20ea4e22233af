"""A worker sees the devices that were reserved for it, among those that its program has chosen. None is real."""

import os

import pytest

import raygo
from raygo.cluster_utils import Cluster
from raygo.util.placement_group import placement_group
from raygo.util.scheduling_strategies import PlacementGroupSchedulingStrategy

CUDA = "CUDA_VISIBLE_DEVICES"
PICKS = {"RAY_EXPERIMENTAL_NOSET_CUDA_VISIBLE_DEVICES": "1"}


@raygo.remote(num_cpus=0, num_gpus=1)
class Holder:
    def look(self, resource="GPU", variable=CUDA):
        return ",".join(raygo.get_runtime_context().get_accelerator_ids()[resource]), os.environ.get(variable)


@pytest.fixture
def address():
    """A peer with four GPUs and two Neuron cores. No test shares it, since a job frees its devices after its end."""
    with pytest.MonkeyPatch.context() as patch, Cluster() as cluster:
        patch.delenv(CUDA, raising=False)
        cluster.add_node(num_gpus=4, resources={"neuron_cores": 2})
        yield cluster.address


def looks(*holders):
    return sorted(raygo.get([holder.look.remote() for holder in holders]))


@pytest.mark.parametrize("way", ["env_vars", "driver"])
def test_actors_and_bundles_keep_to_the_gpus_that_the_job_chose(address, no_session, monkeypatch, way):
    if way == "driver":
        monkeypatch.setenv(CUDA, "2,3")
    with raygo.init(address, runtime_env={"env_vars": {CUDA: "2,3"} if way == "env_vars" else {}}):
        first = Holder.remote()
        assert looks(first) == [("2", "2")]
        group = PlacementGroupSchedulingStrategy(placement_group([{"GPU": 1}]))
        assert looks(Holder.options(scheduling_strategy=group).remote()) == [("3", "3")]
        waiting, other = Holder.remote(), Holder.options(runtime_env={"env_vars": {CUDA: "1"}}).remote()
        assert looks(other) == [("1", "1")]
        raygo.kill(first)
        assert looks(waiting) == [("2", "2")]


def test_a_worker_that_picks_its_gpu_sees_those_of_its_peer(address, no_session, monkeypatch):
    monkeypatch.setenv(CUDA, "")
    with raygo.init(address):
        for variables, gpus, seen in [({}, 1, None), ({CUDA: "2,3"}, 1, None), ({CUDA: "2,3"}, 0.01, "2,3")]:
            holder = Holder.options(num_gpus=gpus, runtime_env={"env_vars": PICKS | variables}).remote()
            ((held, visible),) = looks(holder)
            assert visible == seen and held in variables.get(CUDA, "0,1,2,3").split(",")
            raygo.kill(holder)


def test_declared_accelerators_are_dealt_out(address, no_session):
    with raygo.init(address):
        assert raygo.get_runtime_context().get_accelerator_ids()["NPU"] == []
        holders = [Holder.options(num_gpus=0, resources={"neuron_cores": 1}).remote() for _ in range(2)]
        seen = raygo.get([holder.look.remote("neuron_cores", "NEURON_RT_VISIBLE_CORES") for holder in holders])
        assert sorted(seen) == [("0", "0"), ("1", "1")]
