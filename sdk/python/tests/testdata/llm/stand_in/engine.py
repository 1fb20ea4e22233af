"""What vLLM's engine does with its executor."""

from typing import Any

from vllm.config import ParallelConfig, VllmConfig
from vllm.v1.executor import Executor


def run(group: Any = None, runtime_env: Any = None) -> None:
    parallel = ParallelConfig(
        tensor_parallel_size=2,
        distributed_executor_backend="ray",
        worker_cls="stand_in.worker.Worker",
        placement_group=group,
        ray_runtime_env=runtime_env,
    )
    config = VllmConfig(parallel_config=parallel)
    executor = Executor.get_class(config)(config)
    assert executor.uses_ray
    answers = executor.collective_rpc("add_up", args=(20,))
    executor.shutdown()
    assert sorted(answers) == [("host1", "192.168.77.1", 41), ("host2", "192.168.77.2", 41)], answers
