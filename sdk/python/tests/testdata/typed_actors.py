"""Calls of actors for type checkers. Lines that end in "fault" are wrong, and no others."""

from collections.abc import AsyncIterator
from typing import Any, assert_type

import raygo as ray
from raygo.actor import ActorClass, ActorHandle, ActorProxy

number = ray.put(1)
word = ray.put("a")


class Model:
    def __init__(self, size: int) -> None:
        self.size = size

    @ray.method
    def score(self, text: str, scale: float = 1.0) -> int:
        return self.size

    @ray.method(concurrency_group="io")
    async def load(self, path: str) -> bytes:
        assert_type(self.score(path), int)
        return b""

    @ray.method
    async def words(self) -> AsyncIterator[str]:
        yield ""


models: ActorClass[Model] = ray.remote(Model)
declared: ActorProxy[Model] = models.remote(1)
model = ray.remote(max_restarts=1)(Model).options(name="m").remote(number)
assert_type(declared.score.remote("a"), ray.ObjectRef[int])
assert_type(model.score.options(timeout=1).remote(word, scale=2.0), ray.ObjectRef[int])
assert_type(model.load.remote("a"), ray.ObjectRef[bytes])
assert_type(model.words.remote(), ray.ObjectRefGenerator[str])
found: ActorHandle[Any] = ray.get_actor("m")
found.anything.remote()
ray.kill(model)

ray.remote(Model).remote("large")  # fault
ray.remote(num_gpus=1)(Model).remote()  # fault
models.options(max_restarts="often")  # fault
model.score.remote(1)  # fault
model.score.remote(number)  # fault
model.score.options(name="s").remote()  # fault
model.scores.remote("a")  # fault
c: str = ray.get(model.score.remote("a"))  # fault
