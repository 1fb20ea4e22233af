"""Two roles of verl in one worker group on CPUs, with a rank on each host. An actor drives it, as in its trainer."""

import socket

import ray
import torch
from verl import DataProto
from verl.single_controller.base import Worker
from verl.single_controller.base.decorator import Dispatch, register
from verl.single_controller.ray import RayClassWithInitArgs, RayResourcePool, RayWorkerGroup
from verl.single_controller.ray.base import create_colocated_worker_cls


@ray.remote
class Policy(Worker):
    @register(Dispatch.ONE_TO_ALL)
    def add_up(self, number: int) -> tuple[str, int]:
        torch.distributed.init_process_group("gloo")  # at the address that verl has asked Ray for
        total = torch.tensor(number + self.rank)
        torch.distributed.all_reduce(total)
        return socket.gethostname(), int(total)


@ray.remote
class Critic(Worker):
    @register(Dispatch.DP_COMPUTE_PROTO)
    def score(self, data: DataProto) -> DataProto:
        return DataProto.from_dict({"score": data.batch["token"] + 100 * self.rank})


@ray.remote
class Trainer:
    def run(self) -> None:
        pool = RayResourcePool([1, 1], use_gpu=False, max_colocate_count=3)  # a host has room for one
        roles = {"policy": RayClassWithInitArgs(Policy), "critic": RayClassWithInitArgs(Critic)}
        groups = RayWorkerGroup(pool, create_colocated_worker_cls(roles), device_name="cpu").spawn(roles.keys())
        sums = groups["policy"].add_up(20)
        assert sums == [("host1", 41), ("host2", 41)], sums
        scored = groups["critic"].score(DataProto.from_dict({"token": torch.arange(4)}))
        assert scored.batch["score"].tolist() == [0, 1, 102, 103]


ray.init(runtime_env={"env_vars": {"TOKENIZERS_PARALLELISM": "true"}})
ray.get(Trainer.remote().run.remote())
print("the ranks agree")
