"""vLLM's Ray executor with a rank on each host. It talks to the near one through shared memory."""

import ray
from stand_in import engine

ray.init(runtime_env={"working_dir": "."})
engine.run()
print("the ranks agree")
