"""Mappings by the C library. Python's own would use up a descriptor for each."""

import ctypes
import mmap
import os

HUGE_PAGE = 2 << 20
MAP_FIXED = 0x10

_MAP_FAILED = ctypes.c_void_p(-1).value

libc = ctypes.CDLL(None, use_errno=True)
libc.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_int64]
libc.mmap.restype = ctypes.c_void_p
libc.munmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t]
libc.madvise.argtypes = libc.mprotect.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int]

_Buffer = ctypes.c_void_p * 11  # Py_buffer, which begins with the address
_get_buffer = ctypes.PYFUNCTYPE(ctypes.c_int, ctypes.py_object, _Buffer, ctypes.c_int)(
    ("PyObject_GetBuffer", ctypes.pythonapi)
)
_release_buffer = ctypes.PYFUNCTYPE(None, _Buffer)(("PyBuffer_Release", ctypes.pythonapi))


def map_memory(size: int, protection: int, flags: int, fd: int, offset: int, at: int | None = None) -> int:
    """Call mmap, and return the address."""
    address: int = libc.mmap(at, size, protection, flags, fd, offset)
    if address == _MAP_FAILED:
        raise MemoryError(f"map a value of {size} bytes: {os.strerror(ctypes.get_errno())}")
    return address


def map_aligned(size: int, protection: int, flags: int, fd: int, offset: int) -> int:
    """Call mmap for an address at which the kernel can map a file's huge pages whole, and return that."""
    if size < HUGE_PAGE:
        return map_memory(size, protection, flags, fd, offset)
    size += -size % mmap.PAGESIZE
    start = map_memory(size + HUGE_PAGE, 0, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS, -1, 0)
    before = (offset - start) % HUGE_PAGE
    try:
        address = map_memory(size, protection, flags | MAP_FIXED, fd, offset, start + before)
    except MemoryError:
        libc.munmap(start, size + HUGE_PAGE)
        raise
    if before:
        libc.munmap(start, before)
    libc.munmap(address + size, HUGE_PAGE - before)
    return address


def address_of(memory: memoryview | mmap.mmap) -> int:
    """Return where contiguous memory begins. ctypes itself tells that only of writable memory."""
    buffer = _Buffer()
    try:
        _get_buffer(memory, buffer, 0)
        return buffer[0] or 0
    finally:
        _release_buffer(buffer)
