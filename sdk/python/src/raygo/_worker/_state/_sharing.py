"""Finds the containers that an actor's code keeps in several places, as after `DEFAULT = PLANS["basic"]`.

A state that holds one does not say from which place it came. So an upgrade may edit it only if those places stay.
"""

from __future__ import annotations

import hashlib
import itertools
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Any

from raygo._calls._own_code import fields_of
from raygo._objects._values import SCALARS
from raygo._worker._state._code import Code

_MAX_PARTS = 20_000  # of one value that are looked at


def is_mutable(value: Any) -> bool:
    """Say whether a value is a container or an array. One with a hash is like a number: a copy is as good."""
    return type(value).__hash__ is None


def parts_of(whole: Any, code: Code) -> Iterator[tuple[str, Any]]:
    """List a value and its parts with their paths. The search does not enter other objects that have labels."""
    queue, seen = [("", whole)], set()
    for path, value in queue:
        yield path, value
        if id(value) not in seen:
            seen.add(id(value))
            for key, item in itertools.islice(_items(value, code), _MAX_PARTS - len(queue)):
                if type(item) not in SCALARS and id(item) not in code.labels:
                    queue.append((f"{path}[{key if type(key) in SCALARS else ''!r}]", item))


def _items(value: Any, code: Code) -> Iterable[tuple[Any, Any]]:
    kind = type(value)
    if issubclass(kind, dict):
        return list(itertools.islice(dict.items(value), _MAX_PARTS))  # a thread may be changing it
    if kind is list or issubclass(kind, tuple):
        return enumerate(value)
    if kind.__name__.endswith("Namespace") or code.is_own(kind.__module__):
        return fields_of(value).items()
    return ()


def describe(code: Code) -> dict[str, bytes]:
    """Hash, by the label of each variable or instance that has shared containers, all places of those."""
    values = {label: variable.read() for label, variable in code.variables.items()}
    roots = {label: value for label, value in values.items() if id(value) not in code.labels}
    roots |= {label: value for label, value in code.objects.items() if type(value) is not dict}
    own_class = f"{code.labels.get(id(code.cls))}."  # an upgrade may rename it
    places = defaultdict(list)
    for label, root in roots.items():
        for path, part in parts_of(root, code):
            if is_mutable(part):
                places[id(part)].append((label, label.removeprefix(own_class) + path))
    shared = defaultdict(list)
    for group in places.values():
        if len(group) > 1:
            digest = hashlib.sha256(ascii(sorted(path for _, path in group)).encode()).digest()
            for label, _ in group:
                shared[label].append(digest)
    return {label: hashlib.sha256(b"".join(sorted(digests))).digest()[:8] for label, digests in shared.items()}
