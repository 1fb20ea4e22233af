"""Runs random programs on raygo and sequentially, and compares their values.

    random_program.py ordinary|namespaced|detached|submitted SEED...

raygo chooses among paths by the size and the count of values. So sizes lie around its thresholds, and the totals of
wide steps around the limits of its frames and messages.
"""

import asyncio
import hashlib
import os
import random
import sys
from typing import Any, NamedTuple

import numpy as np

import raygo

STEPS = 24
THRESHOLDS = [200, 4 << 10, 8 << 10, 100 << 10, 120 << 10, 1 << 20]
TOTALS = [128 << 10, 4 << 20, 8 << 20, 16 << 20, 20 << 20]
WIDTHS = [4000, 8000, 9000, 100_000, 103_000]  # the sizes of the values of a wide step
MAX_CALLS = 300  # of a wide step; one with more values gets them from one call


class Shape(NamedTuple):
    kind: str
    size: int


class Box(NamedTuple):
    """What stands for a ref in the sequential run."""

    value: Any


def make(shape: Shape, salt: bytes) -> Any:
    data = hashlib.shake_128(salt).digest(shape.size)
    if shape.kind == "text":
        return data.hex()[: shape.size]
    if shape.kind == "array":
        return np.frombuffer(data, np.uint8)
    return {"head": data[:9], "rest": [data[9:]]} if shape.kind == "dict" else data


def digest(value: Any) -> bytes:
    """Hash a value with its type, and the values of the refs inside it."""
    if isinstance(value, (Box, raygo.ObjectRef)):
        content = b"ref" + digest(value.value if isinstance(value, Box) else raygo.get(value))
    elif isinstance(value, dict):
        content = b"dict" + digest(list(value.items()))
    elif isinstance(value, (list, tuple)):
        content = b"list" + b"".join(map(digest, value))
    else:
        content = type(value).__name__.encode() + (value.encode() if isinstance(value, str) else bytes(value))
    return hashlib.sha256(content).digest()


def in_worker() -> bool:
    return raygo._objects._session.current().is_worker


def fail_once(how: str) -> None:
    if how and in_worker() and raygo._objects._session.current().task.attempt == 0:
        if how == "crash":
            os._exit(1)
        raise OSError("the first attempt")


def mix(shape: Shape, fault: str, /, *args: Any, **kwargs: Any) -> Any:
    fail_once(fault)
    return make(shape, digest((args, kwargs)))


def split(shape: Shape, fault: str, count: int, /, *args: Any, **kwargs: Any) -> Any:
    salt = digest((args, kwargs))
    for i in range(count):
        if i == count // 2:
            fail_once(fault)
        yield make(shape, salt + b"%d" % i)


def delegate(shape: Shape, fault: str, /, *args: Any, **kwargs: Any) -> list[Any]:
    """Return the refs of a put and of a call with all the arguments."""
    side = Remote() if in_worker() else Sequential()
    return [side.put(make(shape, b"put")), side.call(mix, {}, (shape, fault, *args), kwargs)]


class Chain:
    def __init__(self, /, *args: Any, **kwargs: Any) -> None:
        self.kept = [args, kwargs]  # arrays that point into the store must outlast their call

    def add(self, shape: Shape, /, *args: Any, **kwargs: Any) -> Any:
        self.kept = [digest(self.kept), args, kwargs]
        return make(shape, digest(self.kept))


class AsyncChain(Chain):
    """An async actor runs its calls in no fixed order, so they leave its state alone."""

    async def add(self, shape: Shape, /, *args: Any, **kwargs: Any) -> Any:
        """A ref among the arguments may be that of a call which this one has overtaken, so the loop must stay free."""
        return make(shape, await asyncio.to_thread(digest, (self.kept, args, kwargs)))


class Sequential:
    def put(self, value: Any) -> Any:
        return Box(value)

    def _apply(self, function: Any, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        def opened(arg: Any) -> Any:
            return arg.value if isinstance(arg, Box) else arg

        return function(*map(opened, args), **{name: opened(arg) for name, arg in kwargs.items()})

    def call(self, function: Any, options: dict[str, Any], args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        result = self._apply(function, args, kwargs)
        return [Box(item) for item in result] if "num_returns" in options else Box(result)

    def start(self, cls: type, options: dict[str, Any], args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        return self._apply(cls, args, kwargs)

    def add(self, actor: Any, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        result = self._apply(actor.add, args, kwargs)
        return Box(asyncio.run(result) if isinstance(actor, AsyncChain) else result)

    def read(self, how: str, refs: list[Any]) -> list[Any]:
        return [ref.value for ref in refs]


class Remote:
    def put(self, value: Any) -> Any:
        return raygo.put(value)

    def call(self, function: Any, options: dict[str, Any], args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        result = raygo.remote(retry_exceptions=[OSError], **options)(function).remote(*args, **kwargs)
        if options.get("num_returns") == "dynamic":
            result = raygo.get(result)
        return list(result) if "num_returns" in options else result

    def start(self, cls: type, options: dict[str, Any], args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        return raygo.remote(num_cpus=0, **options)(cls).remote(*args, **kwargs)

    def add(self, actor: Any, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        return actor.add.remote(*args, **kwargs)

    def read(self, how: str, refs: list[Any]) -> list[Any]:
        async def gather() -> list[Any]:
            return await asyncio.gather(*refs)

        if how == "await":
            return asyncio.run(gather())
        if how == "future":
            return [future.result() for future in [ref.future() for ref in refs]]
        if how == "wait":
            raygo.wait(list(set(refs)), num_returns=len(set(refs)))
        return [raygo.get(ref) for ref in refs] if how == "each" else raygo.get(refs)


class Program:
    """Draws the same steps from a seed, whichever side runs them."""

    def __init__(self, seed: int, side: Any, places: list[str]) -> None:
        self.random, self.side, self.places = random.Random(seed), side, places
        self.refs = [side.put(b"first")]
        self.actors: list[Any] = []
        self.seen: list[tuple[str, bytes]] = []  # what was read, each with the step that read it

    def run(self) -> list[tuple[str, bytes]]:
        steps = [self.put, self.call, self.delegate, self.split, self.start, self.add, self.add, self.read]
        wide_at = self.random.sample(range(STEPS), 2)
        for at in range(STEPS):
            self.wide() if at in wide_at else self.random.choice(steps)()
        self.read(self.refs)
        return self.seen

    def shape(self) -> Shape:
        size = self.random.choice(THRESHOLDS) + self.random.choice([-1, 0, 1, self.random.randint(-190, 50)])
        return Shape(self.random.choice(["bytes", "text", "array", "dict"]), size)

    def fault(self) -> str:
        return self.random.choice(["", "", "", "raise", "crash"])

    def place(self) -> dict[str, Any]:
        name = self.random.choice([None, *self.places])
        return {"resources": {name: 0.001}} if name else {}

    def argument(self) -> Any:
        ref, value = self.random.choice(self.refs), make(self.shape(), self.random.randbytes(1))
        return self.random.choice([ref, ref, value, value, [ref], {"value": value, "ref": ref}])

    def arguments(self, *first: Any, many: list[Any] | None = None) -> tuple[tuple[Any, ...], dict[str, Any]]:
        values = many or [self.argument() for _ in range(self.random.randrange(4))]
        cut = self.random.choice([0, len(values) // 2, len(values)])
        return (*first, *values[:cut]), {f"k{i}": value for i, value in enumerate(values[cut:])}

    def put(self) -> None:
        self.refs.append(self.side.put(self.random.choice([make(self.shape(), b""), [self.argument()]])))

    def call(self, many: list[Any] | None = None, function: Any = mix) -> None:
        arguments = self.arguments(self.shape(), self.fault(), many=many)
        self.refs.append(self.side.call(function, self.place(), *arguments))

    def delegate(self, many: list[Any] | None = None) -> None:
        self.call(many, delegate)

    def split(self) -> None:
        self.refs += self.parts(self.shape(), self.random.randint(2, 5))

    def parts(self, shape: Shape, count: int) -> list[Any]:
        options = {"num_returns": self.random.choice([count, "streaming", "dynamic"]), **self.place()}
        return self.side.call(split, options, *self.arguments(shape, self.fault(), count))

    def start(self, many: list[Any] | None = None) -> None:
        cls = self.random.choice([Chain, AsyncChain])
        self.actors = [*self.actors[-1:], self.side.start(cls, self.place(), *self.arguments(many=many))]
        self.refs.append(self.side.add(self.actors[-1], (self.shape(),), {}))

    def add(self, many: list[Any] | None = None) -> None:
        if not self.actors:
            self.start()
        self.refs.append(self.side.add(self.random.choice(self.actors), *self.arguments(self.shape(), many=many)))

    def read(self, refs: list[Any] | None = None) -> None:
        refs = refs or self.random.choices(self.refs, k=3)
        how = self.random.choice(["get", "each", "wait", "await", "future"])
        self.seen += [(f"{how} of {len(refs)}", digest(value)) for value in self.side.read(how, refs)]

    def wide(self) -> None:
        """Make many values, and give them all to two readers."""
        shape = self.shape()._replace(size=self.random.choice(WIDTHS))
        count = int(self.random.choice(TOTALS) * self.random.uniform(0.97, 1.2)) // shape.size + 2
        source = self.random.choice(["calls", "parts", "parts", "puts", "values", "repeats"])
        if source == "calls" and count <= MAX_CALLS:
            many = [self.side.call(mix, self.place(), (shape, "", b"%d" % i), {}) for i in range(count)]
        elif source in ("calls", "parts"):
            many = self.parts(shape, count)
        elif source == "repeats":
            many = count * [self.side.put(make(shape, b""))]
        else:
            many = [make(shape, b"%d" % i) for i in range(count)]
            many = [self.side.put(value) for value in many] if source == "puts" else many
        readers = [self.call, self.delegate, self.start, self.add] + ([] if source == "values" else [self.read])
        for reader in self.random.sample(readers, 2):
            reader(many)


def main(job: str, *seeds: str) -> None:
    raygo.init(**{"namespaced": {"namespace": "random"}, "detached": {"detached": True}}.get(job, {}))
    places = sorted(name for name in raygo.cluster_resources() if name.startswith("place"))
    for seed in map(int, seeds):
        print("seed", seed, flush=True)
        got, want = (Program(seed, side, places).run() for side in (Remote(), Sequential()))
        for number, (one, other) in enumerate(zip(got, want, strict=True)):
            assert one == other, f"seed {seed}: value {number}, read by {one[0]}, differs"
    print("all equal")


if __name__ == "__main__":
    main(*sys.argv[1:])
