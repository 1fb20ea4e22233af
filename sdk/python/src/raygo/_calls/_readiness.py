"""Finds the ready items of a list for `wait`."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable
from itertools import islice
from typing import Any

from raygo._objects._generators import ObjectRefGenerator
from raygo._objects._refs import ObjectRef
from raygo._objects._session import Session, Stream
from raygo._protocol import _wire


def find_ready(refs: Iterable[ObjectRef[Any]], count: int, fetch: bool) -> list[int]:
    """Return the positions of up to `count` ready refs. With `fetch`, a value on another machine is sent for."""
    found = []
    for i, ref in enumerate(refs):
        if value := ref._entry.value:
            if fetch and _wire.is_away(value):
                ref._entry.session.bring(ref._entry)
                continue
            found.append(i)
            if len(found) == count:
                break
    return found


class Index:
    """Knows which generators of a list are ready, and follows the list from one `wait` to the next.

    A loop puts a generator back at the end of its list, and that is the one most likely to be ready again. So a scan
    would pass all others in each round. The index looks only at those that the session's log names.

    Each item has a rank, a number that rises along the list and stays the same when other items leave.
    """

    def __init__(self, session: Session) -> None:
        self.session = session
        self._seen = session.stream_log.length
        self._next_rank = 0
        self._ranks: list[int] = []  # one for each item of the list
        self._rank_of: dict[bytes, int] = {}  # by a ref's object ID or a generator's task ID
        # The items by rank.
        self._refs: dict[int, ObjectRef[Any]] = {}
        self._generators: dict[int, ObjectRefGenerator[Any]] = {}
        # The ranks of the generators that were ready when they were last looked at, in order.
        self._ready: list[int] = []
        # The generators whose task may be held back for want of a consumer, by rank and in order.
        self._queued: dict[int, ObjectRefGenerator[Any]] = {}
        # The tasks of all unfinished streams that are not in the list, and of some finished ones.
        self._outside = set(session.streams.copy())

    def __len__(self) -> int:
        return len(self._ranks)

    def has_any(self, items: list[Any]) -> bool:
        """Say whether one of these refs and generators is in the list."""
        return any(_id_of(item) in self._rank_of for item in items)

    def extend(self, items: list[Any]) -> None:
        """Add refs and generators to the end of the list."""
        with self.session.lock:
            for rank, item in enumerate(items, self._next_rank):
                self._ranks.append(rank)
                self._rank_of[_id_of(item)] = rank
                if isinstance(item, ObjectRef):
                    self._refs[rank] = item
                    continue
                self._generators[rank] = self._queued[rank] = item
                self._outside.discard(item._task)
                self._look_at(rank)
            self._next_rank += len(items)

    def remove(self, positions: list[int]) -> None:
        """Remove the items that `find` has returned."""
        with self.session.lock:
            for position in reversed(positions):
                rank = self._ranks.pop(position)
                if rank in self._refs:
                    del self._rank_of[_id_of(self._refs.pop(rank))]
                    continue
                task = self._generators.pop(rank)._task
                del self._rank_of[task], self._ready[bisect_left(self._ready, rank)]
                self._outside.add(task)

    def find(self, count: int, fetch: bool) -> list[int]:
        """Do what `find_ready` does, for the whole list."""
        with self.session.lock:
            self._read_log()
            ready, checked = self._ready, 0
            while checked < min(count, len(ready)):
                if self._generators[ready[checked]]._ready():
                    checked += 1
                else:
                    del ready[checked]
            ranks = ready[:checked]
        if found := find_ready(self._refs.values(), count, fetch):
            ranks_of_refs = list(islice(self._refs, found[-1] + 1))
            ranks = sorted(ranks + [ranks_of_refs[i] for i in found])[:count]
        return [bisect_left(self._ranks, rank) for rank in ranks]

    def ask_for_first_items(self, lacking: int) -> None:
        """See to it that as many generators are under way as the last `find` lacked ready items."""
        if not self._queued:
            return
        with self.session.lock:
            under_way = len(self._generators) - len(self._ready) - len(self._queued)
            # Other streams may have the CPUs, and any of these may be unable to start.
            count = len(self._queued) if self._has_rivals() else max(lacking - under_way, 0)
            for rank in list(islice(self._queued, count)):
                self._queued.pop(rank)._ask_for_first()

    def _has_rivals(self) -> bool:
        """Say whether a stream that is not waited for may hold a CPU."""
        while self._outside:
            task = self._outside.pop()
            if _may_hold_cpu(self.session.streams.get(task)):
                self._outside.add(task)
                return True
        return any(_may_hold_cpu(self._generators[rank]._stream) for rank in self._ready)

    def _read_log(self) -> None:
        log, streams = self.session.stream_log, self.session.streams
        changed = log.since(self._seen)
        for task in streams.copy() if changed is None else changed:
            if task in self._rank_of:
                self._look_at(self._rank_of[task])
            else:
                self._outside.add(task)
        self._seen = log.length
        if len(self._outside) > 2 * len(streams):  # most were closed
            self._outside.intersection_update(streams.copy())

    def _look_at(self, rank: int) -> None:
        generator = self._generators[rank]
        is_ready = generator._ready()
        if is_ready or not generator._may_be_queued():
            self._queued.pop(rank, None)
        if is_ready:
            at = bisect_left(self._ready, rank)
            if self._ready[at : at + 1] != [rank]:
                self._ready.insert(at, rank)


def _id_of(item: ObjectRef[Any] | ObjectRefGenerator[Any]) -> bytes:
    return item._entry.id if isinstance(item, ObjectRef) else item._task


def _may_hold_cpu(stream: Stream | None) -> bool:
    return stream is not None and not stream.ended and not stream.of_method
