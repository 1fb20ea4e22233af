"""The job's arena: the shared memory in which large values lie.

Values are mapped with the C library's mmap. Python's own would use up a descriptor for each.
"""

from __future__ import annotations

import ctypes
import mmap
import os
import weakref
from collections.abc import Iterable

from ._locks import RLock
from ._wire import Extent

ALIGNMENT = 64
_MAP_FAILED = ctypes.c_void_p(-1).value
_MREMAP_TO = 3  # MREMAP_MAYMOVE | MREMAP_FIXED
_MAX_VIEWS = 20_000  # Linux allows a process 65,530 mappings

_libc = ctypes.CDLL(None, use_errno=True)
_libc.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_int64]
_libc.mmap.restype = ctypes.c_void_p
_libc.munmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t]


class _Memory(ctypes.Array[ctypes.c_ubyte]):
    """The memory from an address on. It lives as long as any view of it does."""

    _type_ = ctypes.c_ubyte
    _length_ = 1 << 48


def aligned(size: int) -> memoryview:
    """Allocate private memory that starts at a multiple of ALIGNMENT."""
    room = bytearray(size + ALIGNMENT)
    start = -ctypes.addressof(ctypes.c_char.from_buffer(room)) % ALIGNMENT
    return memoryview(room)[start : start + size]


def _map(size: int, protection: int, flags: int, fd: int, offset: int) -> int:
    address: int = _libc.mmap(None, size, protection, flags, fd, offset)
    if address == _MAP_FAILED:
        raise MemoryError(f"map a value of {size} bytes: {os.strerror(ctypes.get_errno())}")
    return address


class Arena:
    """Reads and writes the arena's file."""

    def __init__(self, fd: int, budget: int) -> None:
        if fd >= 0:
            os.set_inheritable(fd, False)
        self._fd = fd
        self._budget = budget
        self._mapping = RLock()  # two threads must not map the same value
        self._viewed = 0  # bytes of _views
        self._views: dict[int, weakref.ref[_Memory]] = {}  # by offset
        self._sizes: dict[int, int] = {}  # by address

    def write(self, offset: int, parts: Iterable[bytes | memoryview]) -> None:
        """Write parts one after another. Through the file, new pages need no fault and no clearing."""
        for part in parts:
            rest = memoryview(part)
            while rest:
                written = os.pwrite(self._fd, rest, offset)
                rest, offset = rest[written:], offset + written

    def view(self, extent: Extent, holder: object = None) -> memoryview:
        """Map a value read-only. `extent` and `holder` live until the last view of it is gone."""
        with self._mapping:
            memory = self._mapped(extent)
            if memory is None:
                address = _map(extent.size, mmap.PROT_READ, mmap.MAP_SHARED, self._fd, extent.offset)
                memory = _Memory.from_address(address)
                self._views[extent.offset] = weakref.ref(memory)
                self._sizes[address] = extent.size
                self._viewed += extent.size
                weakref.finalize(memory, self._unmap, address, extent, holder).atexit = False
        return memoryview(memory).cast("B")[: extent.size].toreadonly()

    def may_keep(self, extent: Extent) -> bool:
        """Say whether one more lasting view leaves the store room. A viewed value cannot be spilled."""
        if not self._sizes or self._mapped(extent) is not None:
            return True
        return self._viewed + extent.size <= self._budget and len(self._sizes) < _MAX_VIEWS

    def detach(self) -> None:
        """Put a private copy in the place of each view, so that arrays outlive the job's memory."""
        for weak in self._views.copy().values():
            if (memory := weak()) is not None:
                size = self._sizes[ctypes.addressof(memory)]
                copy = _map(size, mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS, -1, 0)
                ctypes.memmove(copy, memory, size)
                _libc.mremap(ctypes.c_void_p(copy), ctypes.c_size_t(size), ctypes.c_size_t(size), _MREMAP_TO, memory)

    def close(self) -> None:
        """Close the file. Views stay mapped."""
        fd, self._fd = self._fd, -1
        if fd >= 0:
            os.close(fd)

    def _mapped(self, extent: Extent) -> _Memory | None:
        weak = self._views.get(extent.offset)
        return weak() if weak else None

    def _unmap(self, address: int, extent: Extent, _holder: object) -> None:
        if self._mapped(extent) is None:
            self._views.pop(extent.offset, None)
        del self._sizes[address]
        self._viewed -= extent.size
        _libc.munmap(address, extent.size)
