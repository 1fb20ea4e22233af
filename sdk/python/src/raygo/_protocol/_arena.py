"""The job's arena: the shared memory in which large values lie.

Mapping the pages of a value takes longer than reading them, so the last mappings are kept for the
next task. They pin nothing: a mapping shows whatever the peer has at its place in the file.
"""

from __future__ import annotations

import ctypes
import functools
import mmap
import os
import weakref
from collections.abc import Callable, Iterable
from typing import NamedTuple

from raygo import _platform
from raygo._platform._libc import libc, map_aligned
from raygo._protocol import _fill
from raygo._protocol._locks import RLock
from raygo._protocol._wire import Extent

ALIGNMENT = 64
_MAX_VIEWS = 20_000  # Linux allows a process 65,530 mappings
_MAX_SPARE = 8  # mappings without a view; their page tables take 2 MiB for each GiB
_WRITABLE = mmap.PROT_READ | mmap.PROT_WRITE


class _Memory(ctypes.Array[ctypes.c_ubyte]):
    """The memory from an address on. It lives as long as any view of it does."""

    _type_ = ctypes.c_ubyte
    _length_ = 1 << 48


@functools.cache
def shares_tensors() -> bool:
    """Say whether torch's tensors point into views. They can be written to, so views are then copy-on-write."""
    return os.environ.get("RAY_ENABLE_ZERO_COPY_TORCH_TENSORS", "").lower() in ("1", "true")


def aligned(size: int) -> memoryview:
    """Allocate private memory that starts at a multiple of ALIGNMENT."""
    room = bytearray(size + ALIGNMENT)
    start = -ctypes.addressof(ctypes.c_char.from_buffer(room)) % ALIGNMENT
    return memoryview(room)[start : start + size]


class Overflow(NamedTuple):
    """The file on disk that has the values for which the store found no memory."""

    fd: int
    base: int  # the offset of its first byte, after those of the arena


class Arena:
    """Reads and writes the arena's file, and its overflow."""

    def __init__(self, fd: int, budget: int, overflow: Overflow | None = None) -> None:
        if fd >= 0:
            os.set_inheritable(fd, False)
        if overflow:
            os.set_inheritable(overflow.fd, False)
        self._fd = fd
        self._overflow = overflow
        # The bytes that lasting views may cover in all: see `may_keep`.
        self.budget = budget
        self._mapping = RLock()  # two threads must not map the same value
        # The bytes of the store's memory that the live views cover.
        self._viewed = 0
        # The memory of each live view, by its offset in the arena.
        self._views: dict[int, weakref.ref[_Memory]] = {}
        # The size of each live view's mapping, by its address.
        self._sizes: dict[int, int] = {}
        # The addresses of the views that are private copies by now.
        self._copies: set[int] = set()
        # Ends this process's share of the locks for a child. Only a thread that holds `_mapping` uses it.
        self._unlock: Callable[[], object] | None = None
        # The addresses of unused mappings that are kept for reuse, by offset and size, oldest first.
        # Finalizers change it without a lock, so each change must be one atomic operation.
        self._spare: dict[tuple[int, int], int] = {}

    def write(self, extent: Extent, parts: Iterable[bytes | memoryview]) -> None:
        """Fill an extent with parts, one after another."""
        if self._on_disk(extent):  # not through a mapping, where a failing disk would be a signal
            _fill.write_file(*self._place(extent), parts)
        else:
            _fill.write_memory(self._fd, extent.offset, extent.size, parts)

    def _on_disk(self, extent: Extent) -> bool:
        return self._overflow is not None and extent.offset >= self._overflow.base

    def _place(self, extent: Extent) -> tuple[int, int]:
        """Return the descriptor of the file that has an extent, and its offset there."""
        if self._overflow and extent.offset >= self._overflow.base:
            return self._overflow.fd, extent.offset - self._overflow.base
        return self._fd, extent.offset

    def read(self, extent: Extent) -> memoryview:
        """Return an aligned, read-only copy of a value."""
        copy = aligned(extent.size)
        fd, offset = self._place(extent)
        for start in range(0, extent.size, _fill.MAX_IO):
            piece = copy[start : start + _fill.MAX_IO]
            if os.preadv(fd, [piece], offset + start) != len(piece):
                raise OSError(f"read a value of {extent.size} bytes: the store's file ends before it")
        return copy.toreadonly()

    def view(self, extent: Extent, holder: object = None) -> memoryview:
        """Map a value read-only. `extent` and `holder` live until the last view of it is gone."""
        with self._mapping:
            memory = self._mapped(extent)
            if memory is None:
                if shares_tensors():
                    address = map_aligned(extent.size, _WRITABLE, mmap.MAP_PRIVATE, *self._place(extent))
                else:
                    address = self._take(extent)
                memory = _Memory.from_address(address)
                self._views[extent.offset] = weakref.ref(memory)
                self._sizes[address] = extent.size
                self._viewed += 0 if self._on_disk(extent) else extent.size
                weakref.finalize(memory, self._end_view, address, extent, holder).atexit = False
        return memoryview(memory).cast("B")[: extent.size].toreadonly()

    def may_keep(self, extent: Extent) -> bool:
        """Say whether one more lasting view leaves the store room. A viewed value cannot be spilled."""
        if not self._sizes or self.is_free(extent):
            return True
        return self._viewed + extent.size <= self.budget and len(self._sizes) < _MAX_VIEWS

    def is_free(self, extent: Extent) -> bool:
        """Say whether a view of a value costs no room: it has one already, or is on disk."""
        return self._mapped(extent) is not None or (self._on_disk(extent) and len(self._sizes) < _MAX_VIEWS)

    def budget_used(self) -> float:
        """Return how much of their budget the views take; 1 is all of it."""
        return max(self._viewed / max(self.budget, 1), len(self._sizes) / _MAX_VIEWS)

    def detach(self) -> None:
        """Put a private copy in the place of each view, so that arrays outlive the job's memory."""
        self.close()
        self._copy_views()

    def before_fork(self) -> None:
        """Keep the values of the views in place for the child, or else copy them. No new view begins meanwhile."""
        self._mapping.acquire()
        if self._fd < 0:
            return
        if ranges := self._viewed_ranges():
            self._unlock = _platform.lock_ranges(self._fd, ranges)
            if not self._unlock:
                self._copy_views()

    def after_fork(self) -> None:
        """In the parent of a fork: leave the locks to the child."""
        unlock, self._unlock = self._unlock, None
        if unlock:
            unlock()
        self._mapping.release()

    def disown(self) -> None:
        """In the child of a fork: keep only the views."""
        self._mapping = RLock()
        self.close()

    def _shared_views(self) -> list[tuple[int, _Memory]]:
        """Return the offset and the memory of each view that maps the store, by offset."""
        views = [(offset, weak()) for offset, weak in sorted(self._views.copy().items())]
        return [(at, view) for at, view in views if view is not None and ctypes.addressof(view) not in self._copies]

    def _viewed_ranges(self) -> list[tuple[int, int]]:
        """Return the offset and size of each view in whole pages, so that the locks of neighbours merge."""
        sizes = [(offset, self._sizes[ctypes.addressof(memory)]) for offset, memory in self._shared_views()]
        return [(offset, size + -size % mmap.PAGESIZE) for offset, size in sizes]

    def _copy_views(self) -> None:
        for _, memory in self._shared_views():
            address = ctypes.addressof(memory)
            _platform.make_private(address, self._sizes[address])
            self._copies.add(address)

    def close(self) -> None:
        """Close the files. Views stay mapped."""
        fd, self._fd = self._fd, -1
        if fd >= 0:
            os.close(fd)
            if self._overflow:
                os.close(self._overflow.fd)
                self._overflow = self._overflow._replace(fd=-1)
        self._trim()

    def _mapped(self, extent: Extent) -> _Memory | None:
        weak = self._views.get(extent.offset)
        return weak() if weak else None

    def _end_view(self, address: int, extent: Extent, _holder: object) -> None:
        if self._mapped(extent) is None:
            self._views.pop(extent.offset, None)
        del self._sizes[address]
        self._viewed -= 0 if self._on_disk(extent) else extent.size
        if address in self._copies or shares_tensors():
            self._copies.discard(address)
            libc.munmap(address, extent.size)
        else:
            self._put_back(extent, address)

    def _take(self, extent: Extent) -> int:
        """Return the address of a read-only mapping of the extent: a spare one if there is one, or else a new one."""
        spare = self._spare.pop((extent.offset, extent.size), None)
        return spare or map_aligned(extent.size, mmap.PROT_READ, mmap.MAP_SHARED, *self._place(extent))

    def _put_back(self, extent: Extent, address: int) -> None:
        """Keep a mapping that is no longer used as a spare, or unmap it if there is an equal one."""
        if self._spare.setdefault((extent.offset, extent.size), address) != address:
            libc.munmap(address, extent.size)
        self._trim()

    def _trim(self) -> None:
        """Unmap the oldest spare mappings above the limit, or all of them once the file is closed."""
        keys = list(self._spare)
        for key in keys[:-_MAX_SPARE] if self._fd >= 0 else keys:
            address = self._spare.pop(key, None)
            if address:
                libc.munmap(address, key[1])
