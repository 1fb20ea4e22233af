"""Keeps arrays and tensors that share memory together. Pickle would give each a copy of its own.

Who shares with whom is known only once the whole state is pickled. So that pickle has only a number for each array and
each storage of tensors, and they follow in a table.
"""

from __future__ import annotations

import itertools
import pickle
import sys
from collections import Counter
from collections.abc import Iterator
from typing import Any, NamedTuple

from raygo._objects._steps import Call
from raygo._objects._tensors import bytes_at, bytes_of
from raygo._worker._state import _rebuild

_MAX_COMPARED = 16  # views with gaps that are compared in pairs


class _Extent(NamedTuple):
    start: int
    end: int
    number: int  # in the table


class Table:
    """The arrays and storages of one pickle."""

    def __init__(self) -> None:
        self._members: list[Any] = []
        self._storages: dict[int, int] = {}  # the number of each, by the address of torch's record of it
        self.owners: dict[int, Any] = {}  # of each array's memory, by its number

    def add_array(self, array: Any, owner: Any) -> tuple[Any, ...]:
        """Return the reduction of an array."""
        number = len(self._members)
        self.owners[number] = owner
        self._members.append(array)
        return _rebuild.array, (number,)

    def add_storage(self, storage: Any) -> tuple[Any, ...]:
        """Return the reduction of an untyped storage."""
        number = self._storages.setdefault(storage._cdata, len(self._members))
        if number == len(self._members):
            self._members.append(storage)
        return _rebuild.array, (number,)

    def rows(self) -> list[Any]:
        """Return what plain pickle turns into the members."""
        rows = list(self._members)
        if not self._storages and len(set(map(id, self.owners.values()))) == len(rows):
            return rows
        for number in self._storages.values():
            rows[number] = _alone(rows[number])
        for group in _overlapping(sorted(self._extents())):
            start = group[0].start
            size = max(extent.end for extent in group) - start
            members = [self._members[extent.number] for extent in group]
            if all(extent.number in self.owners for extent in group) and not _must_share(members, size):
                continue
            block = Call(_rebuild.last, pickle.PickleBuffer(bytes_at(start, size, members)))
            for extent, each in zip(group, members, strict=True):
                if extent.number in self.owners:
                    layout = address_of(each) - start, each.shape, each.strides, each.dtype, each.flags.writeable
                    rows[extent.number] = Call(_rebuild.array_in, block, *layout)
                else:
                    rows[extent.number] = Call(_rebuild.storage_in, block, extent.start - start, each.nbytes(), True)
        return rows

    def _extents(self) -> Iterator[_Extent]:
        """Yield the addresses of the members that may share memory with another."""
        counts = Counter(map(id, self.owners.values()))
        for number, owner in self.owners.items():
            array = self._members[number]
            if array.nbytes and (self._storages or counts[id(owner)] > 1):
                start = end = address_of(array)
                for length, stride in zip(array.shape, array.strides, strict=True):
                    if stride < 0:
                        start += (length - 1) * stride
                    else:
                        end += (length - 1) * stride
                yield _Extent(start, end + array.itemsize, number)
        for number in self._storages.values():
            storage = self._members[number]
            if _is_in_memory(storage):
                yield _Extent(storage.data_ptr(), storage.data_ptr() + storage.nbytes(), number)


def _overlapping(extents: list[_Extent]) -> list[list[_Extent]]:
    groups: list[list[_Extent]] = []
    end = 0
    for extent in extents:
        if extent.start >= end:
            groups.append([])
        groups[-1].append(extent)
        end = max(end, extent.end)
    return [group for group in groups if len(group) > 1]


def _must_share(arrays: list[Any], span: int) -> bool:
    """Say whether a write to one array may show in another. Two columns must not bring their whole matrix along."""
    if not any(array.flags.writeable for array in arrays):
        return False
    if span <= sum(array.nbytes for array in arrays) or len(arrays) > _MAX_COMPARED:
        return True
    may_share = sys.modules["numpy"].may_share_memory
    return any(may_share(one, other, 1000) for one, other in itertools.combinations(arrays, 2))


def _is_in_memory(storage: Any) -> bool:
    return bool(storage.device.type == "cpu" and storage.nbytes())


def _alone(storage: Any) -> Call:
    if _is_in_memory(storage):
        return Call(_rebuild.storage_in, pickle.PickleBuffer(bytes_of(storage)), 0, storage.nbytes(), False)
    torch = sys.modules["torch"]
    return Call(_rebuild.storage_of, torch.empty(0, dtype=torch.uint8, device=storage.device).set_(storage))


def address_of(array: Any) -> int:
    """Return the address of an array's first element."""
    address: int = array.__array_interface__["data"][0]
    return address


def owner_of(array: Any) -> Any:
    """Return the object that has allocated an array's memory."""
    while True:
        base = array.obj if type(array) is memoryview else getattr(array, "base", None)
        if base is None:
            return array
        array = base
