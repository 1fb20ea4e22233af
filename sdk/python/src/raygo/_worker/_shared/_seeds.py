"""Gives a forked worker the random state that its own import would have left.

A generator that the system has seeded is seeded anew. One that a module has seeded keeps its state.
"""

from __future__ import annotations

import contextlib
import gc
import itertools
import linecache
import os
import random
import re
import sys
import weakref
from collections.abc import Iterator
from typing import Any

from raygo._calls import _own_code
from raygo._worker._shared._recording import recording_in_module

_NUMPY_ENTROPY = 16  # bytes that numpy draws for a generator without a seed
_CHOSEN_SEEDS = 1 << 32  # the seeds that torch draws have more bits
# Entropy for these may end up anywhere, and not only in a new generator.
_OPEN_SEEDING = re.compile(r"(\.seed|SeedSequence|randbits)\(")


class Seeds:
    """The generators that an import has made or seeded."""

    def __init__(self) -> None:
        self._of_python: weakref.WeakSet[random.Random] = weakref.WeakSet()
        self._of_numpy: list[Any] = []
        self._global_state: Any = None  # that of the module `random`, if it was seeded
        self._random_states: list[Any] = []  # those that draw from `_of_numpy`
        self._is_numpy_seeded = False  # whether the last `numpy.random.seed` had a seed
        self._torch_seed: int | None = None  # the one that torch has drawn at its import
        # Whether some generator has a state of unknown origin, so that workers must import the modules themselves.
        self.is_in_doubt = False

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
            self.is_in_doubt |= _is_in_seed_call()
            return data

        self._of_python.add(module._inst)
        module.Random.seed = seed
        module.seed, module._urandom = module._inst.seed, urandom
        with (
            recording_in_module("numpy.random", {"seed": self._note_seed, "set_state": self._note_doubt}),
            recording_in_module("torch", {"set_rng_state": self._note_users_call}, self._note_torch),
            self._watching_setstate(),
        ):
            yield
        module.Random.seed, module.seed, module._urandom = seed_instance, seed_global, os.urandom
        if module._inst not in self._of_python:
            self._global_state = random.getstate()
        gc.unfreeze()  # `gc.get_objects` omits what a module has frozen
        if numpy := sys.modules.get("numpy.random"):
            self._choose_of_numpy(numpy, drawn)
        if torch := sys.modules.get("torch"):
            self._check_torch(torch)

    def _note_torch(self, torch: Any) -> None:
        self._torch_seed = torch.initial_seed()

    def _check_torch(self, torch: Any) -> None:
        """A large seed may have been chosen or drawn. The collector does not list torch's generators themselves."""
        seed = torch.initial_seed()
        self.is_in_doubt |= seed != self._torch_seed and seed >= _CHOSEN_SEEDS
        kind = torch.Generator
        seeds = {
            each.initial_seed() for each in _untracked() if type(each) is kind and each is not torch.default_generator
        }
        self.is_in_doubt |= any(seed >= _CHOSEN_SEEDS for seed in seeds - {kind().initial_seed()})

    def _note_seed(self, _result: None, args: list[Any]) -> None:
        self._is_numpy_seeded = any(arg is not None for arg in args)

    def _note_doubt(self, *_call: object) -> None:
        self.is_in_doubt = True

    def _note_users_call(self, *_call: object) -> None:
        """Torch itself only puts back the state that it has found."""
        self.is_in_doubt |= _own_code.is_own(sys._getframe(2).f_globals.get("__name__"))

    @contextlib.contextmanager
    def _watching_setstate(self) -> Iterator[None]:
        """Copies and pickles of a generator get their state by this method too."""
        module: Any = random
        of_instance, of_global = random.Random.setstate, random.setstate

        def setstate(generator: random.Random, state: Any) -> None:
            self.is_in_doubt |= state != generator.getstate()
            of_instance(generator, state)

        module.Random.setstate = setstate
        module.setstate = module._inst.setstate
        yield
        module.Random.setstate, module.setstate = of_instance, of_global

    def _choose_of_numpy(self, numpy: Any, drawn: set[int]) -> None:
        def is_unseeded(bits: Any) -> bool:
            if bits._seed_seq is not None:
                return _entropy(bits._seed_seq) in drawn
            return bits is numpy.mtrand._rand._bit_generator and not self._is_numpy_seeded

        kinds = numpy.BitGenerator, numpy.RandomState, numpy.SeedSequence
        found = [each for each in gc.get_objects() if issubclass(type(each), kinds)]
        in_use = {id(each._seed_seq) for each in found if isinstance(each, numpy.BitGenerator)}
        for each in found:
            if isinstance(each, numpy.SeedSequence):
                self.is_in_doubt |= id(each) not in in_use and _entropy(each) in drawn
            elif isinstance(each, numpy.RandomState):
                if is_unseeded(each._bit_generator):
                    self._random_states.append(each)
            elif is_unseeded(each):
                self._of_numpy.append(each)
                self.is_in_doubt |= each is not numpy.mtrand._rand._bit_generator and _has_moved(each)

    def renew(self) -> None:
        """In a new worker: seed them."""
        for generator in list(self._of_python):
            generator.seed()
        if self._global_state:  # the fork has replaced it
            random.setstate(self._global_state)
        renewed: dict[int, int] = {}  # Equal sequences stay equal.
        for each in {bits._seed_seq for bits in self._of_numpy} - {None}:  # the user may hold them too
            entropy = renewed.setdefault(each.entropy, int.from_bytes(os.urandom(_NUMPY_ENTROPY), "big"))
            each.__init__(**each.state | {"entropy": entropy})
        for bits in self._of_numpy:
            bits.__init__(bits._seed_seq)
        for state in self._random_states:  # normal values come in pairs, and it may have kept the second
            state.set_state({**state.get_state(legacy=False), "has_gauss": 0})
        torch = sys.modules.get("torch")
        if torch and torch.initial_seed() == self._torch_seed:
            torch.default_generator.seed()


def _untracked() -> Iterator[Any]:
    """List the objects that the collector knows only as parts of others. They have no cycles."""
    level = gc.get_objects()
    while level:
        level = list(itertools.filterfalse(gc.is_tracked, gc.get_referents(*level)))
        yield from level
        level = list({id(each): each for each in level if type(each) in (dict, tuple)}.values())


def _entropy(sequence: Any) -> int | None:
    entropy = getattr(sequence, "entropy", None)
    return entropy if isinstance(entropy, int) else None


def _has_moved(bits: Any) -> bool:
    """Say whether a generator has left its first state. Nothing tells a draw from a state that was assigned."""
    copy = type(bits)(0)
    copy.state = bits.state
    return bool((copy.random_raw(4) != type(bits)(bits._seed_seq).random_raw(4)).any())


def _is_in_seed_call() -> bool:
    """Say whether entropy is drawn for a seed alone. numpy's code is compiled, so only the caller's line tells."""
    frame = sys._getframe()
    while frame.f_back and frame.f_globals.get("__name__") in (__name__, "random"):
        frame = frame.f_back
    return bool(_OPEN_SEEDING.search(linecache.getline(frame.f_code.co_filename, frame.f_lineno)))
