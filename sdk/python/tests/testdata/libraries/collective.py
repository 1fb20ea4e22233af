"""ray.util.collective: two actors add their arrays over gloo."""

import numpy as np
import ray
from ray.util import collective


@ray.remote
class Member:
    def add(self, value):
        array = np.full(3, value, dtype=np.float32)
        collective.allreduce(array)
        return array.tolist()


ray.init(num_cpus=2)
members = [Member.remote(), Member.remote()]
collective.create_collective_group(members, 2, [0, 1], backend="gloo")
assert ray.get([members[0].add.remote(1), members[1].add.remote(2)]) == [[3, 3, 3]] * 2
print("PASS")
