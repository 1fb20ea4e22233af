import contextlib
import gc
import itertools
import pickle
import random
import sys
import zlib
from datetime import UTC, datetime
from pathlib import Path

import numpy as np
import pytest
from waiting import eventually

import raygo
from raygo import _platform
from raygo._protocol import _cbor

MIB = 1 << 20
same = raygo.remote(lambda value: value)


@pytest.fixture
def small_store(no_session):
    raygo.init(num_cpus=1, object_store_memory=32 * MIB)


def in_shared_memory(address):
    if not _platform.IS_LINUX:
        mapped = raygo._objects._session.current().arena._sizes
        return any(start <= address < start + size for start, size in mapped.items())
    for line in Path("/proc/self/maps").read_text().splitlines():
        span, mode = line.split()[:2]
        start, end = (int(edge, 16) for edge in span.split("-"))
        if start <= address < end:
            return mode == "r--s"


def store_is_empty():
    free = raygo.available_resources().get("object_store_memory")
    return (
        free == raygo.cluster_resources()["object_store_memory"]
        and not raygo._objects._session.current().query("objects")[1]
    )


def test_values_keep_their_type(session):
    values = [None, True, -1, 2**64, -(2**70), 1.5, "é", "\ud800", b"", (1,), {1}, np.float64(1), bytearray(3)]
    values += ["x" * 50_000, "x" * MIB, bytes(MIB)]
    for refs in (map(raygo.put, values), map(same.remote, values)):
        assert [(type(v), v) for v in raygo.get(list(refs))] == [(type(v), v) for v in values]


@pytest.mark.parametrize("rows", [3, 100_000])
def test_arrays_are_aligned_and_read_only(session, rows):
    arrays = [np.ones(3, "u1"), np.arange(rows * 2.0).reshape(rows, 2).T]
    for got, sent in zip(raygo.get(same.remote(arrays)), arrays, strict=True):
        assert np.array_equal(got, sent)
        assert got.ctypes.data % 64 == 0
        assert not got.flags.writeable


@pytest.mark.parametrize(
    ("library", "make", "address"),
    [
        ("numpy", lambda _, a: a, lambda a: a.ctypes.data),
        ("pandas", lambda pd, a: pd.DataFrame({"a": a}), lambda frame: frame["a"].to_numpy().ctypes.data),
        ("pyarrow", lambda pa, a: pa.table({"a": a}), lambda table: table["a"].chunk(0).buffers()[1].address),
    ],
)
def test_large_columns_are_read_in_place(session, library, make, address):
    ref = raygo.put(make(pytest.importorskip(library), np.ones(MIB)))
    value = raygo.get(ref)
    assert in_shared_memory(address(value))
    assert raygo.get(raygo.remote(lambda value: in_shared_memory(address(value))).remote(ref))


def test_a_ref_lives_on_inside_a_value_or_a_pickle(session):
    (inner,) = raygo.get(raygo.remote(lambda: [raygo.put(bytes(MIB))]).remote())
    saved = pickle.dumps(raygo.put("kept"))
    raygo.put(bytes(MIB))  # sends the releases
    assert raygo.get([inner, pickle.loads(saved)]) == [bytes(MIB), "kept"]


def test_refs_in_garbage_are_released_in_drivers_and_workers(small_store):
    @raygo.remote
    def litter(array, refs):
        cycle = [array, refs, raygo.put(array)]
        cycle.append(cycle)
        return array

    cycle = [litter.remote(np.ones(MIB, "u1"), [raygo.put(1)]), *same.options(num_returns=2).remote((1, 2))]
    cycle += [raygo.wait(cycle), cycle[0].future().result(), cycle]
    assert not store_is_empty()
    del cycle
    eventually(lambda: gc.collect() >= 0 and store_is_empty())


def test_a_put_leaks_nothing_wherever_it_is_interrupted(small_store):
    def interrupt(frame, event, _):
        nonlocal calls
        if event == "call" and (calls := calls - 1) == 0:
            raise KeyboardInterrupt

    for nth in itertools.count(1):
        calls, refs = nth, []
        with contextlib.suppress(KeyboardInterrupt):
            sys.setprofile(interrupt)  # it is unset when it raises
            refs.append(raygo.put(bytes(MIB)))
            sys.setprofile(None)
        if calls > 0:
            break
    assert raygo.get(refs.pop()) == bytes(MIB)
    eventually(store_is_empty)


def test_memory_that_is_used_again_shows_the_new_value(no_session):
    raygo.init(num_cpus=1, object_store_memory=100 * MIB)
    checksum = raygo.remote(zlib.crc32)
    for start in range(3):
        array = np.arange(start, start + 9 * MIB, dtype="i8")
        assert raygo.get(checksum.remote(array)) == zlib.crc32(array)


@pytest.mark.linux("a list of mappings")
def test_mappings_do_not_pile_up(small_store):
    def mappings():
        return Path("/proc/self/maps").read_text().count("memfd:raygo-")

    for size in range(200_000, 200_030):
        raygo.get(raygo.put(bytes(size)))
    assert 0 < mappings() <= 8
    raygo.shutdown()
    assert mappings() == 0


def test_an_array_outlives_its_task_and_its_ref(small_store):
    raygo.get(raygo.remote(lambda array: setattr(sys, "kept", array[5:])).remote(np.full(4 * MIB, 7, "u1")))
    mine = raygo.get(raygo.put(np.full(4 * MIB, 8, "u1")))
    others = [raygo.put(bytes(4 * MIB)) for _ in range(12)]  # these overwrite all that is not pinned
    assert raygo.get(raygo.remote(lambda: (vars(sys).pop("kept") == 7).all()).remote())
    assert (mine == 8).all()
    del mine, others
    eventually(store_is_empty)


def test_get_returns_more_than_the_store_holds_and_it_outlives_the_job(small_store):
    arrays = raygo.get([raygo.put(np.full(4 * MIB, i, "u1")) for i in range(1, 16)])
    raygo.shutdown()
    assert not any(in_shared_memory(array.ctypes.data) for array in arrays)
    assert [array.mean() for array in arrays] == list(range(1, 16))


@pytest.mark.long
def test_10000_items_pass_through_a_small_store(no_session):
    raygo.init(num_cpus=1, object_store_memory=32 * MIB, object_spilling_directory="off")

    @raygo.remote
    def blocks():
        for i in range(10_000):
            yield np.full(13_000, i, "i8")

    seen = [raygo.get(ref)[-1] for ref in blocks.remote()]
    assert seen == list(range(10_000))
    eventually(store_is_empty)


@pytest.mark.parametrize(
    ("value", "encoded"),  # from RFC 8949, appendix A
    [
        (24, "1818"),
        (1000000, "1a000f4240"),
        (-1000, "3903e7"),
        (2**64, "c249010000000000000000"),
        (1.1, "fb3ff199999999999a"),
        ({"a": 1, "b": [2, 3]}, "a26161016162820203"),
    ],
)
def test_cbor_is_that_of_the_standard(value, encoded):
    assert _cbor.dumps(value).hex() == encoded
    assert _cbor.loads(bytes.fromhex(encoded)) == value


def test_cbor_reads_the_times_of_go():
    for fraction, micros in (("", 0), (".5", 500_000), (".123456789", 123_456)):
        data = b"\xc0" + _cbor.dumps(f"2026-01-02T03:04:05{fraction}Z")
        assert _cbor.loads(data) == datetime(2026, 1, 2, 3, 4, 5, micros, UTC)


def test_random_bytes_are_cbor_or_a_value_error():
    rng, refused = random.Random(1), 0
    for _ in range(20_000):
        try:
            _cbor.loads(rng.randbytes(rng.randrange(12)))
        except ValueError:
            refused += 1
    assert 0 < refused < 20_000
