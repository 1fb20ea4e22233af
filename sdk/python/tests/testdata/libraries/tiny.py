"""Runs the smallest program of one library, which is the first thing of Ray that this process imports.

usage: tiny.py data|tune|train|serve|rllib
"""

import importlib
import sys

import ray


def data():
    assert ray.data.range(4, override_num_blocks=1).map(lambda row: {"x": row["id"] * 2}).take_all()[-1] == {"x": 6}


def tune():
    assert ray.tune.Tuner(lambda config: {"y": config["x"] + 1}, param_space={"x": 1}).fit()[0].metrics["y"] == 2


def train():
    from ray.train.torch import TorchTrainer
    from ray.util.queue import Queue

    sizes = Queue()
    scaling = ray.train.ScalingConfig(num_workers=1)
    TorchTrainer(lambda: sizes.put(ray.train.get_context().get_world_size()), scaling_config=scaling).fit()
    assert sizes.get_nowait() == 1


def serve():
    @ray.serve.deployment(max_replicas_per_node=1)
    def double(number):
        return 2 * number

    ray.serve.start(proxy_location="Disabled")
    assert ray.serve.run(double.bind(), route_prefix=None).remote(21).result() == 42


def rllib():
    from ray.rllib.algorithms.ppo import PPOConfig

    config = PPOConfig().environment("CartPole-v1").env_runners(num_env_runners=1)
    config.training(train_batch_size_per_learner=32, minibatch_size=32, num_epochs=1)
    assert config.build_algo().train()["env_runners"]["num_env_steps_sampled"] >= 32


importlib.import_module(f"ray.{sys.argv[1]}")
ray.init(num_cpus=3)
globals()[sys.argv[1]]()
print("PASS")
