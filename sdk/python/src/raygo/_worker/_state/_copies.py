"""Carries the data of a class that a caller has passed by value over to its namesake in new code."""

from __future__ import annotations

import enum
from collections.abc import Callable, Container, Mapping
from typing import Any

from raygo._calls import _class_data
from raygo._objects import _reducers
from raygo._objects._values import SCALARS, pickled
from raygo._worker._state._manifest import MismatchError, how_to_keep


def carry(
    cls: type,
    members: Mapping[str, Any],
    initial: Mapping[str, bytes],
    is_kept: Callable[[str], bool],
    held: Callable[[], Container[int]],
) -> list[str]:
    """Give a new class what the actor has changed or holds of the data of a copy with these members.

    `initial` is `_class_data.of_script` of the old program, and `held` returns the id()s of the instance's parts.
    Return the labels of all the data.
    """
    _check_functions(cls, members, initial)
    saved = {label: scope[name] for label, scope, name in _class_data.places(cls, members)}
    places = list(_class_data.places(cls, vars(cls)))
    carried = {}
    for label, value in saved.items():
        targets = [(scope, name) for other, scope, name in places if other == label]
        if (
            not targets and "." in label and f"{_reducers.full_name(cls)}:{label}" not in initial
        ):  # The actor has added it.
            type.__setattr__(cls, label.rpartition(".")[2], value)
            continue
        news = [scope[name] for scope, name in targets]
        first, now = initial.get(f"{_reducers.full_name(cls)}:{label}"), _class_data.digest(value)
        digests = set(map(_class_data.digest, news))
        about = f"the state has a {cls.__name__} with its own {label}"
        if not is_kept(f"{cls.__module__}.{label}"):
            is_whole = _is_like_a_number(value)
            is_unchanged = bool(now) and (now == first or digests == {now})
            is_unmade = any(new is None for new in news)  # as a model is before its training
            if is_unchanged and (is_whole or not (is_unmade or id(value) in held())):
                continue
            if not digests <= {first, now} - {b""}:
                raise MismatchError(f"{about}, which is another in the new code: {how_to_keep(label)}")
        if not targets:
            raise MismatchError(f"{about}, which the new code lacks: keep its name")
        carried[label] = value
    replaced = [
        scope[name]
        for label, scope, name in places
        if type(scope) is dict and carried.get(label, scope[name]) is not scope[name]
    ]
    if any(id(value) in held() for value in replaced):
        # The actor holds its own object of that name. So the class gets globals of its own, as when it was passed.
        carried = {label: scope[name] for label, scope, name in places if type(scope) is not dict} | carried
        _reducers.load_sparing(pickled(cls)[0], [each for each in _reducers.copies() if each is not cls])
    _assign(cls, carried)
    return [f"{cls.__module__}.{label}" for label in saved]


def _assign(cls: type, values: Mapping[str, Any]) -> None:
    for label, scope, name in list(_class_data.places(cls, vars(cls))):
        if label not in values:
            continue
        if type(scope) is dict:
            scope[name] = values[label]
        else:
            type.__setattr__(cls, name, values[label])


def _check_functions(cls: type, members: Mapping[str, Any], initial: Mapping[str, bytes]) -> None:
    kept = _class_data.in_functions(cls, members)
    if not kept:
        return
    now, first = _class_data.digest(kept), initial.get(f"{_reducers.full_name(cls)}:{_class_data.IN_FUNCTIONS}")
    if not now or now not in (first, _class_data.digest(_class_data.in_functions(cls, vars(cls)))):
        raise MismatchError(
            f"the state has a {cls.__name__} whose functions have changed a closure, a default or an attribute of "
            "theirs. An upgrade can keep those only for a class that a module defines"
        )


def _is_like_a_number(value: Any) -> bool:
    """Say whether a value cannot change, and compares by its content. A time or a path may differ in each run."""
    kind = type(value)
    if kind in (tuple, frozenset):
        return all(map(_is_like_a_number, value))
    return kind in SCALARS or kind.__module__ in ("decimal", "fractions") or issubclass(kind, enum.Enum)
