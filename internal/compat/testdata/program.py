"""A user's program, with calls of each kind. Its arguments are the peers to run them at."""

import sys

import raygo as ray
from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy


@ray.remote
def square(x):
    return x * x


@ray.remote
def nested(x):
    return ray.get(square.remote(x + 1))


@ray.remote
def double(data):
    return data * 2


@ray.remote
def fail():
    raise KeyError("absent")


@ray.remote
def count(n):
    yield from range(n)


for peer in sys.argv[1:]:
    there = {"scheduling_strategy": NodeAffinitySchedulingStrategy(peer, soft=False)}
    assert ray.get(nested.options(**there).remote(3)) == 16
    assert len(ray.get(double.options(**there).remote(ray.put(bytes(1 << 20))))) == 2 << 20
    assert [ray.get(ref) for ref in count.options(**there).remote(3)] == [0, 1, 2]
    try:
        ray.get(fail.options(**there).remote())
    except KeyError:
        print("right")
