"""vLLM's engine as a child of an actor, in that actor's placement group. Serve and OpenRLHF start it so."""

import ray
from ray.util.scheduling_strategies import PlacementGroupSchedulingStrategy


@ray.remote(num_cpus=1)
class Server:
    def start(self) -> int:
        from stand_in import engine
        from vllm.utils.system_utils import get_mp_context

        inherited = ray.util.get_current_placement_group(), ray.get_runtime_context().runtime_env
        process = get_mp_context().Process(target=engine.run, args=inherited)
        process.start()
        process.join()
        return process.exitcode


ray.init(runtime_env={"working_dir": "."})
group = ray.util.placement_group([{"GPU": 1, "CPU": 1, "host2": 1}, {"GPU": 1}])
server = Server.options(scheduling_strategy=PlacementGroupSchedulingStrategy(group, 0)).remote()
assert ray.get(server.start.remote()) == 0
print("the ranks agree")
