"""Finds the part of a value that keeps it from being sent to a task."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, TextIO

from raygo._objects._values import pickled


@dataclass(frozen=True, eq=False)
class FailureTuple:
    """obj cannot be serialized. It is called name in parent."""

    obj: Any
    name: str
    parent: Any


def inspect_serializability(
    base_obj: Any, name: str | None = None, depth: int = 3, print_file: TextIO | None = None
) -> tuple[bool, set[FailureTuple]]:
    """Returns whether base_obj can be serialized, and the innermost parts that cannot.

    It follows closures, globals, attributes and items for depth steps, and prints the path to each
    such part to print_file (by default stdout).

    >>> import threading
    >>> ok, parts = inspect_serializability({"guard": threading.Lock()}, "settings")
    settings -> ['guard']: cannot pickle '_thread.lock' object
    """
    failures: set[FailureTuple] = set()
    verdicts: dict[int, bool] = {}

    def fails(value: Any, path: list[str], parent: Any) -> bool:
        if id(value) in verdicts:
            return verdicts[id(value)]
        verdicts[id(value)] = False  # a cycle back to this value explains nothing
        try:
            pickled(value, lambda buffer: None)
        except Exception as error:
            parts = _parts(value) if len(path) <= depth else ()
            if not sum(fails(part, [*path, label], value) for label, part in parts):
                failures.add(FailureTuple(value, path[-1], parent))
                print(f"{' -> '.join(path)}: {error}", file=print_file)
            verdicts[id(value)] = True
        return verdicts[id(value)]

    return not fails(base_obj, [name or str(getattr(base_obj, "__name__", type(base_obj).__name__))], None), failures


def _parts(value: Any) -> Iterator[tuple[str, Any]]:
    if inspect.isfunction(value):
        used = inspect.getclosurevars(value)
        yield from {**used.globals, **used.nonlocals, **(value.__kwdefaults__ or {})}.items()
        yield "defaults", value.__defaults__
    elif inspect.ismethod(value):
        yield from (("self", value.__self__), (value.__name__, value.__func__))
    elif isinstance(value, functools.partial):
        yield from (("func", value.func), ("args", value.args), *value.keywords.items())
    elif isinstance(value, Mapping):
        yield from ((f"[{key!r}]", item) for key, item in value.items())
    elif isinstance(value, (list, tuple, set, frozenset)):
        yield from ((f"[{i}]", item) for i, item in enumerate(value))
    else:
        attributes = getattr(value, "__dict__", {})
        yield from ((k, v) for k, v in list(attributes.items()) if k not in ("__dict__", "__weakref__", "_abc_impl"))
        yield "class", type(value)
