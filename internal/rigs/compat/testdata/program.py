"""A user's program, with a function for each command. It is the Python twin of the Go program beside it.

The script freeze runs it with a release's package, and the tests with the checkout's. The archives contain its actors,
so their names and methods must not change. Each command defines its own classes, since earlier releases lack options.
"""

import sys

import raygo as ray

DETACHED = {"num_cpus": 0, "lifetime": "detached", "get_if_exists": True}


def make():
    """Make a detached actor without checkpoints. Since 0.2.0."""

    @ray.remote(max_restarts=-1, max_task_retries=-1)
    class Shelf:
        def unwrap(self, parcel):
            return ray.get(parcel[0])

    ray.get(Shelf.options(name="python shelf", **DETACHED).remote().unwrap.remote([ray.put("")]))


def use():
    """Pass a small and a large value to that actor and back, and print their lengths."""
    shelf = ray.get_actor("python shelf")
    print([len(ray.get(shelf.unwrap.remote([ray.put(bytes(size))]))) for size in (1, 1 << 20)])


def wait():
    """Need a resource that only the tests' peers offer. This is for raygo submit. Since 0.2.0."""
    print("begun", flush=True)
    square = ray.remote(num_cpus=0, resources={"thawed": 1})(lambda x: x * x)
    print("ended with", ray.get(square.remote(7)))


def count():
    """Count the runs twice: in an actor with checkpoints, and in the registry's keys. Since 0.3.0.

    Each run deletes the key of the run before it, and prints the count and the keys that it found.
    """
    from raygo.experimental import internal_kv as kv

    @ray.remote(checkpoint=True)
    class Visits:
        def __init__(self):
            self.count = 0
            self.ballast = bytes(1 << 20)

        def add(self):
            self.count += 1
            return self.count

    runs = ray.get(Visits.options(name="visits", **DETACHED).remote().add.remote())
    print(runs, [kv._internal_kv_get(key).decode() for key in kv._internal_kv_list("run")])
    kv._internal_kv_put(f"run{runs}", f"run {runs}")
    kv._internal_kv_del(f"run{runs - 1}")


def upgrade():
    """Make an actor that sells at 1, and upgrade it to sell at 2. Since 0.6.0."""

    @ray.remote(checkpoint=True)
    class Till:
        def __init__(self):
            self.sales = ""

        def sell(self):
            self.sales += "1"
            return self.sales

    @ray.remote
    class DearerTill:
        def sell(self):
            self.sales += "2"
            return self.sales

    till = Till.options(name="python till", **DETACHED).remote()
    ray.get(till.sell.remote())
    print(ray.get(ray.upgrade(till, DearerTill).sell.remote()))


def sell():
    """Have that actor sell once, and print the prices of all its sales."""
    print(ray.get(ray.get_actor("python till").sell.remote()))


if __name__ == "__main__":
    ray.init(namespace="frozen")
    globals()[sys.argv[1]]()
