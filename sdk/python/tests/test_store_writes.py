"""Large values are written through mappings, which must not expose other objects or cost more memory."""

import contextlib
import ctypes
import fcntl
import itertools
import os
import random
import resource
import sys
import threading
from pathlib import Path

import numpy as np
import pytest
from waiting import eventually

import raygo
from raygo import _platform
from raygo._objects import _session
from raygo._protocol import _fill, _wire

MIB = 1 << 20
needs_mappings = pytest.mark.linux("a list of mappings")


def store_file():
    return os.fstat(_session.current().descriptors[0])


def mapped_ranges(inode, mode):
    """Return the ranges of the store's file that this process maps with some permissions."""
    ranges = []
    for line in Path("/proc/self/maps").read_text().splitlines():
        addresses, permissions, offset, _, number = line.split()[:5]
        if int(number) == inode and permissions == mode and "memfd:" in line:
            start, end = (int(edge, 16) for edge in addresses.split("-"))
            ranges.append(range(int(offset, 16), int(offset, 16) + end - start))
    return ranges


@contextlib.contextmanager
def at_each_copy(action):
    """Call a function whenever this thread is about to copy into a mapping."""

    def watch(frame, event, _):
        if event == "call" and frame.f_code.co_name == "address_of":
            action()

    sys.setprofile(watch)
    try:
        yield
    finally:
        sys.setprofile(None)


@pytest.mark.parametrize("size", [2 * MIB - 200, 2 * MIB, 17 * MIB + 1, 70 * MIB + 3])
def test_values_of_many_parts_arrive_whole(session, size):
    data = np.random.default_rng(size).integers(256, size=size, dtype="u1")
    parts = np.split(data, [1, 1, 5000, size // 3, size - 1])
    got = raygo.get(raygo.remote(lambda parts: parts).remote(parts))
    assert np.array_equal(np.concatenate(got), data)


@needs_mappings
def test_only_the_value_being_written_is_writable(no_session):
    raygo.init(num_cpus=1)
    neighbour = raygo.get(raygo.put(np.full(3 * MIB, 7, "u1")))  # it ends in the huge page where the next one begins
    inode, seen = store_file().st_ino, []
    (taken,) = mapped_ranges(inode, "r--s")
    with at_each_copy(lambda: seen.extend(mapped_ranges(inode, "rw-s"))):
        raygo.put(np.ones(20 * MIB, "u1"))
    assert seen
    assert all(taken.stop <= writable.start and writable.stop <= taken.stop + 21 * MIB for writable in seen)
    assert mapped_ranges(inode, "rw-s") == []
    assert (neighbour == 7).all()


@needs_mappings
def test_a_task_finds_nothing_of_the_store_writable(no_session):
    raygo.init(num_cpus=1)
    inode = store_file().st_ino
    make = raygo.remote(lambda size: np.ones(size, "u1"))
    look = raygo.remote(lambda array: (mapped_ranges(inode, "rw-s"), _platform.private_memory()))
    _, before = raygo.get(look.remote(make.remote(1)))
    for size in (3 * MIB, 200 * MIB, 200 * MIB):
        writable, private = raygo.get(look.remote(make.remote(size)))
        assert writable == []
        assert private < before + 100 * MIB  # the memory guard does not count the store against a worker


def test_a_write_to_a_view_kills_the_task_and_changes_nothing(no_session):
    raygo.init(num_cpus=1)

    @raygo.remote(max_retries=0)
    def scribble():
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        view = raygo.get(raygo.put(np.ones(8 * MIB, "u1")))
        ctypes.memset(view.ctypes.data + 4 * MIB, 0, 1)

    ref = raygo.put(np.ones(8 * MIB, "u1"))
    with pytest.raises(raygo.exceptions.WorkerCrashedError):
        raygo.get(scribble.remote())
    assert raygo.get(ref).all()


@needs_mappings
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_child_forked_during_a_write_cannot_write(no_session):
    raygo.init(num_cpus=1)
    inode, counts = store_file().st_ino, []

    def fork():
        child = os.fork()
        if child == 0:
            os._exit(len(mapped_ranges(inode, "rw-s")))
        counts.append((len(mapped_ranges(inode, "rw-s")), os.waitpid(child, 0)[1]))

    def fork_in_another_thread():
        thread = threading.Thread(target=fork)
        thread.start()
        thread.join()

    with at_each_copy(fork_in_another_thread):
        ref = raygo.put(np.ones(4 * MIB, "u1"))
    assert (1, 0) in counts
    assert not any(in_child for _, in_child in counts)
    assert raygo.get(ref).all()


@needs_mappings
def test_no_thread_writes_on_after_an_interrupt():
    def interrupt(frame, event, _):
        nonlocal events
        if (events := events - 1) == 0:
            raise KeyboardInterrupt

    data = bytes(32 * MIB)
    with _platform.nameless_file("store") as file:
        file.truncate(len(data))
        inode = os.fstat(file.fileno()).st_ino
        for nth in itertools.count(1):
            events, interrupts = nth, []
            try:
                sys.setprofile(interrupt)  # it is unset when it raises
                _fill.write_memory(file.fileno(), 0, len(data), [data])
                sys.setprofile(None)
            except KeyboardInterrupt as error:
                interrupts.append(error)  # its traceback must not keep a mapping
            assert mapped_ranges(inode, "rw-s") == []
            if not interrupts:
                break
    assert nth > 20


@pytest.mark.linux("sealed files")
@pytest.mark.parametrize("size", [4 * MIB, 64 * MIB])
def test_pages_that_cannot_be_had_give_an_error_and_no_signal(size):
    allow_sealing, add_seals, seal_grow = 2, 1033, 4  # a Python built for an old C library lacks these names
    with open(ctypes.CDLL(None).memfd_create(b"store", allow_sealing), "wb") as file:
        file.truncate(size - MIB)
        fcntl.fcntl(file, add_seals, seal_grow)  # to touch the rest would be SIGBUS
        with pytest.raises(PermissionError):
            _fill.write_memory(file.fileno(), 0, size, [bytes(size)])


@pytest.mark.linux("transparent huge pages")
@pytest.mark.parametrize("has_huge_pages", [True, False])
def test_the_store_stays_within_its_limit(no_session, has_huge_pages):
    set_thp_disable, limit = 41, 31 * MIB
    prctl = ctypes.CDLL(None).prctl
    prctl(set_thp_disable, *map(ctypes.c_ulong, (not has_huge_pages, 0, 0, 0)))  # the peer inherits this
    try:
        raygo.init(num_cpus=1, object_store_memory=limit)
    finally:
        prctl(set_thp_disable, *map(ctypes.c_ulong, (0, 0, 0, 0)))
    rng, kept = random.Random(1), {}
    for number in range(100):
        size = rng.choice([150_000, MIB, 2 * MIB, 5 * MIB])
        kept[rng.randrange(20)] = number, raygo.put(np.full(size, number, "u1"))
        eventually(lambda: store_file().st_blocks * 512 <= limit)
    for number, ref in kept.values():
        assert (raygo.get(ref) == number).all()


@pytest.mark.linux("huge pages")
def test_a_wait_for_new_pages_is_told_from_one_for_room(no_session, monkeypatch):
    raygo.init("local", num_cpus=1, object_store_memory=128 * MIB)
    handlers, granted = _session.current().handlers, []
    monkeypatch.setitem(handlers, _wire.GRANTED, granted.append)
    ref = raygo.put(np.ones(8 * MIB, np.uint8))
    assert [payload[-_wire.OBJECT_ID :] for payload in granted] == [ref.binary()]
