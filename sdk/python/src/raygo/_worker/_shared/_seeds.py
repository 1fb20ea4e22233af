"""Gives a forked worker the random state that its own import would have left.

A generator that the system has seeded is seeded anew. One that a module has seeded keeps its state.
"""

from __future__ import annotations

import contextlib
import gc
import os
import random
import sys
import weakref
from collections.abc import Iterator
from typing import Any

_NUMPY_ENTROPY = 16  # bytes that numpy draws for a generator without a seed
_MT_WORDS, _MT_ROUNDS = 624, 256  # the state of a Mersenne Twister, and how often it is followed to its next
_CHOSEN_SEEDS = 1 << 32  # torch's own seeds have more bits than those that people choose


class Seeds:
    """The generators that an import has made or seeded."""

    def __init__(self) -> None:
        self._of_python: weakref.WeakSet[random.Random] = weakref.WeakSet()
        self._of_numpy: list[Any] = []
        self._global_state: Any = None  # that of the module `random`, if it was seeded

    @contextlib.contextmanager
    def watching(self) -> Iterator[None]:
        """Note which generators get their seeds from the system."""
        module: Any = random
        seed_instance, seed_global = module.Random.seed, module.seed
        drawn: set[int] = set()

        def seed(generator: random.Random, a: Any = None, version: int = 2) -> None:
            seed_instance(generator, a, version)
            if a is None:
                self._of_python.add(generator)
            else:
                self._of_python.discard(generator)

        def urandom(size: int) -> bytes:
            data = os.urandom(size)
            if size == _NUMPY_ENTROPY:
                drawn.add(int.from_bytes(data, "big"))
            return data

        self._of_python.add(module._inst)
        module.Random.seed = seed
        module.seed, module._urandom = module._inst.seed, urandom
        yield
        module.Random.seed, module.seed, module._urandom = seed_instance, seed_global, os.urandom
        if module._inst not in self._of_python:
            self._global_state = random.getstate()
        if numpy := sys.modules.get("numpy.random"):
            generators = [each for each in gc.get_objects() if issubclass(type(each), numpy.BitGenerator)]
            self._of_numpy = [each for each in generators if _entropy(each) in drawn or _is_reseeded(each, drawn)]

    def renew(self) -> None:
        """In a new worker: seed them."""
        for generator in list(self._of_python):
            generator.seed()
        if self._global_state:  # the fork has replaced it
            random.setstate(self._global_state)
        for bits in self._of_numpy:
            bits.__init__()
        torch = sys.modules.get("torch")
        if torch and torch.initial_seed() >= _CHOSEN_SEEDS:
            torch.default_generator.seed()


def _entropy(bits: Any) -> int | None:
    entropy = getattr(bits._seed_seq, "entropy", None)
    return entropy if isinstance(entropy, int) else None


def _is_reseeded(bits: Any, drawn: set[int]) -> bool:
    """`numpy.random.seed(None)` keeps no record of its entropy, so that is told by the state that it leads to."""
    if bits._seed_seq is not None or type(bits).__name__ != "MT19937":
        return False
    key = bits.state["state"]["key"]
    for twin in map(type(bits), drawn):
        for _ in range(_MT_ROUNDS):
            if (twin.state["state"]["key"] == key).all():
                return True
            twin.random_raw(_MT_WORDS)
    return False
