"""Writes a value into the store's file, in the same way as Go's internal/shmem.

Linux locks a file for the whole of each pwrite, so a large value is copied into a mapping, which takes no lock. Only
the value's own range is ever mapped for writing, and only during the call, so a stray pointer cannot reach another one.
"""

from __future__ import annotations

import collections
import contextlib
import ctypes
import errno
import mmap
import os
from collections.abc import Iterable
from typing import NamedTuple

from raygo import _platform
from raygo._platform import _native
from raygo._platform._libc import HUGE_PAGE, address_of

_SPAN = 8 * HUGE_PAGE  # bytes that one thread maps at a time
_MAX_THREADS = 8  # of one write; they share the memory's bandwidth
MAX_IO = 1 << 30  # bytes of one system call; macOS refuses 2 GiB, and Linux stops there


class _Span(NamedTuple):
    """Pieces of a value, which lie one after another from an offset of the file on."""

    offset: int
    pieces: list[memoryview]


def write_file(fd: int, offset: int, parts: Iterable[bytes | memoryview]) -> None:
    """Write parts one after another, by system calls."""
    for part in parts:
        rest = memoryview(part)
        while rest:
            written = os.pwrite(fd, rest[:MAX_IO], offset)
            rest, offset = rest[written:], offset + written


def write_memory(fd: int, offset: int, size: int, parts: Iterable[bytes | memoryview]) -> None:
    """Write parts of `size` bytes in all into a memory file, at an offset that is a multiple of the page size."""
    if size < HUGE_PAGE:  # a mapping would cost more than the wait for the file's lock
        write_file(fd, offset, parts)
    elif size < 2 * _SPAN:
        for span in _cut(offset, parts):
            _write_span(fd, span)
    else:
        _Team(fd, _cut(offset, parts)).write(min(size // _SPAN, os.cpu_count() or 1, _MAX_THREADS))


def _cut(offset: int, parts: Iterable[bytes | memoryview]) -> list[_Span]:
    """Cut parts at the offsets that are multiples of _SPAN, which leaves huge pages whole."""
    spans: list[_Span] = []
    for part in parts:
        rest = memoryview(part)
        while rest:
            if not spans or offset % _SPAN == 0:
                spans.append(_Span(offset, []))
            piece = rest[: _SPAN - offset % _SPAN]
            spans[-1].pieces.append(piece)
            rest, offset = rest[len(piece) :], offset + len(piece)
    return spans


def _write_span(fd: int, span: _Span) -> None:
    if not _copy_span(fd, span):
        write_file(fd, *span)  # this either works or gives the reason


def _copy_span(fd: int, span: _Span) -> bool:
    """Copy a span through a mapping. Return False if the system cannot provide its pages in advance."""
    size = sum(map(len, span.pieces))
    try:
        # This object owns the addresses, so no interrupt can leave the mapping behind.
        reserved = mmap.mmap(-1, size + HUGE_PAGE, mmap.MAP_PRIVATE, mmap.PROT_READ)
    except OSError as error:
        if error.errno != errno.ENOMEM:
            raise
        return False
    with reserved:
        address = address_of(reserved)
        address += (span.offset - address) % HUGE_PAGE
        if not _platform.map_for_writing(address, size, fd, span.offset):
            return False
        for piece in span.pieces:
            ctypes.memmove(address, address_of(piece), len(piece))  # other threads run meanwhile
            address += len(piece)
    return True


class _Team:
    """Threads that write the spans of one value."""

    def __init__(self, fd: int, spans: list[_Span]) -> None:
        self._fd = fd
        self._spans = collections.deque(spans)
        self._errors: list[Exception] = []
        # The helpers that may have a span. They are not locks, which an interrupt could leave held.
        self._busy: set[int] = set()
        self._ended: _native.SimpleQueue[None] = _native.SimpleQueue()

    def write(self, threads: int) -> None:
        """Write all spans. No thread writes after this has ended, since the range may then go to another value."""
        try:
            with contextlib.suppress(RuntimeError):  # there are no more threads to be had
                for number in range(1, threads):
                    _native.start_new_thread(self._help, (number,))
            self._work()
            self._finish()
        except BaseException:
            while True:
                try:
                    self._finish()
                    break
                except BaseException:  # another interrupt must not cut this wait short
                    continue
            raise
        if self._errors:
            raise self._errors[0]

    def _work(self) -> None:
        while not self._errors:
            try:
                span = self._spans.popleft()
            except IndexError:
                return
            _write_span(self._fd, span)

    def _help(self, number: int) -> None:
        self._busy.add(number)
        try:
            self._work()
        except Exception as error:
            self._errors.append(error)
        finally:
            self._busy.remove(number)
            self._ended.put(None)

    def _finish(self) -> None:
        """Let no span begin, and wait for those that have."""
        self._spans.clear()
        while self._busy:
            self._ended.get()
