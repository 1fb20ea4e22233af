"""Finds the globals that a query of pandas may name, as `LIMIT` in `df.query("age > @LIMIT")`."""

from __future__ import annotations

import functools
import itertools
import re
from collections.abc import Iterable
from typing import Any

from raygo._calls import _own_code
from raygo._calls._fingerprint import MAX_TEXT

_AT_NAME = re.compile(r"@(\w+)")
# The search of one argument covers so many items of each container, and so many values in all.
_MAX_ITEMS, _MAX_VALUES = 128, 1000

_is_own_module = functools.lru_cache(1024)(_own_code.is_own)


def in_texts(texts: Iterable[str]) -> frozenset[str]:
    """Return the names that follow `@` in some texts."""
    return frozenset(_AT_NAME.findall(" ".join(texts)))


def in_arguments(arguments: Iterable[Any]) -> frozenset[str]:
    """The same for the short texts near the top of a call's arguments.

    The caller and the worker both ask this, so the worker knows that the call's key has these names.
    """
    return in_texts(text for argument in arguments for text in _texts_of(argument))


def _texts_of(argument: Any) -> list[str]:
    texts = []
    queue = [argument]
    for value in itertools.islice(queue, _MAX_VALUES):
        kind = type(value)
        if kind is str and len(value) <= MAX_TEXT:
            texts.append(value)
        elif kind in (list, tuple, dict):
            queue += itertools.islice(value.values() if kind is dict else value, _MAX_ITEMS)
        elif kind.__name__.endswith("Namespace") or _is_own_module(str(kind.__module__)):
            queue += itertools.islice(_own_code.fields_of(value).values(), _MAX_VALUES)
    return texts
