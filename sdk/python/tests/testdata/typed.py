"""A type checker must find a fault in exactly the lines that say so. Nothing runs this."""

from collections.abc import Iterator
from typing import Any, assert_type

import raygo as ray
from raygo.remote_function import RemoteFunction


@ray.remote
def plain(x: int) -> int:
    return x


@ray.remote(num_cpus=1, timeout=5)
def mixed(text: str, count: int, scale: float = 1.0, *, loud: bool = False) -> str:
    return text


@ray.remote
def total(*numbers: int) -> int:
    return sum(numbers)


@ray.remote
def labelled(label: str, *numbers: int) -> str:
    return label


@ray.remote(num_cpus=0)
def count(n: int) -> Iterator[int]:
    yield n


@ray.remote
async def later(x: int) -> str:
    return ""


@ray.remote(num_returns=2)
def pair(x: int) -> tuple[int, int]:
    return x, x


@ray.remote
def nothing() -> None:
    pass


@ray.remote
def whatever(x: int) -> Any:
    return x


number, word = plain.remote(1), mixed.remote("a", 1)
assert_type(ray.get(number), int)
assert_type(ray.get([word, word]), list[str])
assert_type(ray.get(plain.options(num_cpus=1).options(priority=2).remote(x=1)), int)
assert_type(ray.get(mixed.remote(word, number, loud=True)), str)
assert_type(ray.get(mixed.remote("a", number, scale=2.0)), str)
assert_type(ray.get(mixed.remote(word, 1, number)), str)  # an int will do for a float
assert_type(ray.get(total.remote(*[number] * 9)), int)
assert_type(ray.get(total.remote(1, number, 3)), int)
assert_type(ray.get(labelled.remote(word, *[number] * 9)), str)
assert_type(ray.get(next(count.options(name="c").remote(number))), int)
assert_type(ray.get(later.remote(number)), str)
assert_type(ray.get(nothing.remote()), None)
assert_type(ray.get(ray.put("a", replicas=2)), str)
ray.get(whatever.remote(1)).anything()
first, second = pair.remote(number)
first, second = plain.options(num_returns=2).remote(1)
ready, rest = ray.wait([number, word])
function: RemoteFunction[ray.ObjectRef[int]] = plain

a: str = ray.get(plain.options(num_cpus=1).remote(1))  # fault
b: int = ray.get(mixed.remote("a", 1))  # fault
plain.remote("text")  # fault
plain.remote(word)  # fault
plain.remote()  # fault
plain.remote(1, 2)  # fault
plain.remote(y=1)  # fault
plain.options(num_cpus=1).remote("text")  # fault
plain.options(num_returns=2).remote("text")  # fault
plain.options(num_cpus="many")  # fault
plain.options(cpus=1)  # fault
mixed.remote(word)  # fault
mixed.remote(word, number, loud="very")  # fault
total.remote(number, word)  # fault
pair.remote("text")  # fault
count.remote("text")  # fault
nothing.remote(1)  # fault
