"""A worker without a model. The ranks meet where the executor says, as those of a model do."""

import os
import socket
from typing import Any

import torch
from vllm.v1.worker import worker_base

worker_base.worker_receiver_cache_from_config = lambda *_: None  # it needs a model


class Worker:
    def __init__(self, vllm_config: Any, rank: int, distributed_init_method: str, **_: Any) -> None:
        self.rank = rank
        self.size = vllm_config.parallel_config.world_size
        self.meeting = distributed_init_method

    def init_device(self) -> None:
        torch.distributed.init_process_group("gloo", self.meeting, rank=self.rank, world_size=self.size)

    def add_up(self, number: int) -> tuple[str, str, int]:
        total = torch.tensor(number + self.rank)
        torch.distributed.all_reduce(total)
        return socket.gethostname(), os.environ["VLLM_HOST_IP"], int(total)

    def load_model(self) -> None:
        pass

    def next_kv_transfer_poll_time(self) -> None:
        pass

    def shutdown(self) -> None:
        pass
