"""A user's program for 0.6.0 or later, with the commands cached, sell and upgrade of shop/main.go."""

import os
import sys
import zlib

import raygo as ray


@ray.remote(memoize="v1")
def draw(size):
    return os.urandom(size)


@ray.remote(checkpoint=True, num_cpus=0, name="till", lifetime="detached", get_if_exists=True)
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


ray.init(namespace="python-shop")
if sys.argv[1] == "cached":
    for size in (100, 50 << 10, 1 << 20):
        print(size, zlib.crc32(ray.get(draw.remote(size))))
else:
    till = Till.remote()
    if sys.argv[1] == "upgrade":
        till = ray.upgrade(till, DearerTill)
    print(ray.get(till.sell.remote()))
