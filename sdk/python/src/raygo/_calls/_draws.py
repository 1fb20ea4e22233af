"""Warns when the workers of a function or a class would all draw the same random numbers.

A pickle has a generator's state, so each worker gets a copy at the same point. And each runs the seeding of a module
that it imports.
"""

from __future__ import annotations

import linecache
import pickle
import re
from collections.abc import Iterable, Iterator
from types import BuiltinFunctionType, FunctionType, MethodType, ModuleType
from typing import Any

from raygo._calls import _captured, _notices
from raygo._env import _search
from raygo._objects import _random, _reducers

_MAX_FUNCTIONS = 100  # that are looked at
_SEEDS = frozenset({"seed", "manual_seed", "setstate", "set_state"})
_DRAWS = frozenset("choice choices rand randint randn random randperm randrange rvs shuffle".split())
# A statement at the top of a module that seeds a generator with a constant. The group is the name that it assigns.
_SEEDING = r"(?m)^(?:(\w+) *= *)?[\w.]*(?:seed|default_rng|RandomState|Random)\((?:seed=)?[A-Z_\d]+\)"
_REMEDY = "Pass each call a seed of its own, and make a generator from it there"


class Watch:
    """Looks at the first two calls of a function, or the first two actors of a class. One alone repeats nothing."""

    def __init__(self, name: str, target: Any) -> None:
        self._name = name
        self._target = target
        self._first: set[bytes] | None = None  # the states of the generators among the first call's arguments

    def note(self, arguments: Iterable[Any]) -> Watch | None:
        """Note a call. Return this watch if it wants to see the next one too."""
        states = {pickle.dumps(each) for each in arguments if _random.is_generator(each)}
        if self._first is None:
            self._first = states
            return self
        if states & self._first:
            cause: str | None = f"its calls get copies of one generator as an argument. {_REMEDY}"
        else:
            cause = next(_causes(self._target), None)
        if cause:
            _notices.warn(f"all workers of {self._name} draw the same random numbers, because {cause}.")
        return None


def _causes(target: Any) -> Iterator[str]:
    functions = _reached(target)
    all_words = {word for function in functions for word in _reducers.names_in(function.__code__)}
    for function in functions:
        words = _reducers.names_in(function.__code__)
        if not _reducers.has_name(function):
            for name, value in _captured.variables(function).items():
                yield from _copied(name, value, all_words, functions)
        elif not all_words & _SEEDS:
            for found in re.finditer(_SEEDING, "".join(linecache.getlines(function.__code__.co_filename))):
                is_drawn_from = found[1] in words if found[1] else words & _DRAWS
                if is_drawn_from and (found[1] or not words & {"default_rng", "RandomState", "Random"}):
                    yield f"each imports {function.__module__}, which runs {found[0]}. {_REMEDY}"


def _copied(name: str, value: Any, words: set[str], functions: list[FunctionType]) -> Iterator[str]:
    if type(value) in (MethodType, BuiltinFunctionType) and _random.is_generator(value.__self__):
        # The seed() of the module would not reach this copy, but one that was imported beside it does.
        if not any(_SEEDS & _captured.variables(function).keys() for function in functions):
            yield (
                f"{name} captures a copy of this program's random generator. Call it through its module, as in "
                f"random.{value.__name__}()"
            )
    elif _random.is_generator(value) and not words & _SEEDS:
        yield f"each gets a copy of the generator {name}. {_REMEDY}"


def _reached(target: Any) -> list[FunctionType]:
    """List the user's functions that a function or a class names, and those that they name."""
    found: list[FunctionType] = []
    pending = (
        [each for base in target.__mro__ for each in vars(base).values()] if isinstance(target, type) else [target]
    )
    while pending and len(found) < _MAX_FUNCTIONS:
        function = pending.pop()
        if type(function) is not FunctionType or function in found:
            continue
        if _search.is_installed(function.__code__.co_filename):
            continue
        found.append(function)
        for value in _captured.variables(function).values():
            pending += (
                map(vars(value).get, _reducers.names_in(function.__code__)) if type(value) is ModuleType else [value]
            )
    return found
