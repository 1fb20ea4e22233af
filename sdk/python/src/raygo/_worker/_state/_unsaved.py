"""Refuses a checkpoint that would not be whole, with where the loss is and what to do."""

from __future__ import annotations

import array
import enum
import gc
import itertools
from collections import deque
from collections.abc import Iterable
from types import FunctionType, ModuleType
from typing import Any, NamedTuple

from raygo._calls._own_code import fields_of
from raygo._objects._values import SCALARS
from raygo._worker._state._code import Code

REMAKE = "Leave it out with __getstate__, and make it again in __setstate__"
_MAX_FIELDS = 2000  # values that `fields` lists
_MAX_ITEMS = 100  # of one container that it looks at
_MAX_NODES = 200  # of an autograd graph that are looked at


class UnsavedError(Exception):
    """A restore would lose something."""


def refuse(code: Code, why: str) -> None:
    """Raise UnsavedError, unless the actor's class has promised to rebuild what is not saved."""
    if not code.is_rebuilt:
        raise UnsavedError(why)


class Loss(enum.Enum):
    """What a restore would do to a value in the instance."""

    VIEW = f"is a view of another field, and a restore would make it a copy. {REMAKE}"
    BUFFER = "shares its memory with an array, and a restore would separate the two. Use numpy arrays for both"
    FILE = f"is an open file, and after a restore its writes would go to memory. {REMAKE}"
    MAPPING = f"lies in shared or mapped memory, and a restore would make it a private copy. {REMAKE}"
    GRAPH = (
        "is a tensor whose autograd graph a restore would lose, so that backward() would not reach the parameters. "
        "Call backward() in the call that computes it, or keep tensor.detach()"
    )
    HOOK = "is a tensor with hooks, which a restore would lose. Register them again in __setstate__"
    CLASS = (
        "has a class that a module has made by a call, and only a method or an argument imports that module. Import it "
        "at the top of the actor's file and use it in the actor's class, or define the class with a class statement"
    )
    ADDRESS = "has the id() of objects as keys, and a restore changes those. Use the objects themselves, or names"


Suspects = dict[Loss, list[Any]]


class Field(NamedTuple):
    """A value that an instance leads to."""

    path: str  # the expression that selects it
    value: Any
    is_rebuilt: bool  # It is, or is in, an object whose class has promised to rebuild it.


Fields = dict[int, Field]  # by id()


class Values:
    """Judges the values that the pickler has noted."""

    def __init__(self, code: Code) -> None:
        self._code = code
        self._harmless: dict[int, Any] = {}  # those of the last judgment, by id()

    def check(self, instance: Any, suspects: Suspects) -> None:
        """Refuse a suspect that is new since the last checkpoint, if it would be lost."""
        pairs = self._pairs(suspects)
        if any(id(value) not in self._harmless for _, value in pairs):
            self._judge(pairs, fields(instance, self._code))

    def audit(self, found: Fields, suspects: Suspects, owners: Iterable[Any]) -> None:
        """Refuse any value that would be lost. `owners` have the memory of the arrays that the pickler has met."""
        suspects = {**suspects, Loss.BUFFER: [each for each in owners if type(each) in (bytearray, array.array)]}
        if "id" in self._code.words:
            suspects[Loss.ADDRESS] = [each.value for each in found.values() if isinstance(each.value, (dict, set))]
        self._judge(self._pairs(suspects), found)

    def _pairs(self, suspects: Suspects) -> list[tuple[Loss, Any]]:
        if self._code.is_rebuilt:
            return []
        pairs = [(loss, value) for loss, values in suspects.items() for value in values if loss is not Loss.GRAPH]
        tensors = suspects.get(Loss.GRAPH, []) if "backward" in self._code.words else []
        # The newest tensors come last, and a list of losses may be long.
        return pairs + [(Loss.GRAPH, each) for each in {*tensors[:1], *tensors[-4:]} if _awaits_backward(each)]

    def _judge(self, pairs: list[tuple[Loss, Any]], found: Fields) -> None:
        for loss, value in pairs:
            instances = (each for each in found.values() if type(each.value) is value)
            field = next(instances, None) if loss is Loss.CLASS else found.get(id(value))
            if not (field and field.is_rebuilt) and _is_lost(loss, value, found):
                raise UnsavedError(f"{field.path if field else 'a value in the state'} {loss.value}")
        self._harmless = {id(value): value for _, value in pairs}


def _is_lost(loss: Loss, value: Any, found: Fields) -> bool:
    match loss:
        case Loss.VIEW:
            return id(value) in found and any(id(each) in found for each in _viewed_by(value))
        case Loss.BUFFER:
            return id(value) in found
        case Loss.ADDRESS:
            return any(type(key) is int and key in found for key in list(itertools.islice(value, _MAX_ITEMS)))
    return True


def _viewed_by(view: Any) -> list[Any]:
    if isinstance(view, memoryview):
        return [] if isinstance(view.obj, bytes) else [view.obj]
    return [view.base] if hasattr(view, "base") else gc.get_referents(view)


def _awaits_backward(tensor: Any) -> bool:
    """Say whether backward() could still run through a tensor. It frees what the graph's nodes have saved."""
    if "WeightNorm" in tensor.grad_fn.name():  # each forward pass makes it anew
        return False
    nodes = deque([tensor.grad_fn])
    for _ in range(_MAX_NODES):
        if not nodes:
            break
        node = nodes.popleft()
        try:
            for name in vars(type(node)):
                if name.startswith("_saved_"):
                    getattr(node, name)
        except RuntimeError:
            return False
        nodes += (each for each, _ in node.next_functions if each is not None)
    return True


def fields(instance: Any, code: Code) -> Fields:
    """List the values that are nearest to an instance."""
    found: Fields = {id(instance): Field("self", instance, False)}
    rebuilds: dict[type, bool] = {}
    queue = deque(found.values())
    while queue and len(found) < _MAX_FIELDS:
        path, value, is_rebuilt = queue.popleft()
        if type(value) not in rebuilds:
            rebuilds[type(value)] = code.rebuilds(type(value))
        for form, key, part in _parts(value):
            if type(part) not in SCALARS and id(part) not in found:
                step = form.format(key if type(key) in SCALARS else ...)
                found[id(part)] = Field(path + step, part, is_rebuilt or rebuilds[type(value)])
                queue.append(found[id(part)])
    return found


def _parts(value: Any) -> list[tuple[str, Any, Any]]:
    kind = type(value)
    if issubclass(kind, (type, ModuleType, FunctionType)) or str(kind.__module__).startswith(("raygo.", "logging")):
        return []
    parts: list[tuple[str, Any, Any]] = [(".{}", name, part) for name, part in fields_of(value).items()]
    items: Iterable[tuple[Any, Any]] = ()
    if issubclass(kind, dict):
        items = dict.items(value)
    elif kind in (list, tuple, deque, set):
        items = enumerate(value)
    items = list(itertools.islice(items, _MAX_ITEMS))
    keys = [(".keys()", None, key) for key, _ in items if type(key) not in SCALARS]
    return parts + [("[{!r}]", key, part) for key, part in items] + keys
