"""Values that pickle alone would refuse, cut short or send with ballast."""

import functools
import gc
import os
import subprocess
import sys
import textwrap

import pytest
from waiting import DEADLINE, eventually

import raygo
from raygo._objects import _session

pytestmark = pytest.mark.usefixtures("session")


def test_a_generator_gives_all_its_items_or_an_error():
    def count(n):
        yield from range(n)

    with pytest.raises(TypeError, match="return a list"):
        raygo.get(raygo.remote(lambda: count(1)).remote())
    with pytest.raises(ValueError, match="more values than num_returns=1"):
        raygo.get(raygo.remote(num_returns=1)(count).remote(2))
    with raygo.Pool(1) as pool:
        for call in (lambda: pool.apply(count, [2]), lambda: pool.map(count, [2]), lambda: list(pool.imap(count, [2]))):
            with pytest.raises(TypeError, match="generator"):
                call()


def test_dask_gets_all_items_of_a_lazy_partition():
    import dask.bag

    from raygo.util.dask import ray_dask_get

    bag = dask.bag.from_sequence(range(6), npartitions=2).map_partitions(lambda part: (-n for n in part))
    assert bag.compute(scheduler=ray_dask_get) == [0, -1, -2, -3, -4, -5]
    assert bag.repartition(1).count().compute(scheduler=ray_dask_get) == 6
    assert len(set(bag.product(bag).compute(scheduler=ray_dask_get))) == 36
    assert bag.product(bag).count().compute(scheduler=ray_dask_get) == 36


def test_an_arrow_slice_travels_alone():
    import pyarrow

    table = pyarrow.table({"n": range(50_000), "text": ["ab", None] * 25_000, "list": [[1, 2]] * 50_000})
    for whole in (table, table.to_batches()[0], table["text"], table["list"].chunk(0)):
        part = raygo.get(raygo.put(whole.slice(101, 10)))
        assert part.equals(whole.slice(101, 10)) and part.get_total_buffer_size() < 1000


def test_a_sparse_matrix_can_be_summed():
    import scipy.sparse

    matrix = scipy.sparse.random(50, 50, 0.2, format="csr", random_state=0)
    assert raygo.get(raygo.remote(lambda m: m.max()).remote(matrix @ matrix)) == (matrix @ matrix).max()


@pytest.mark.needs_one_peer("a memmap is writable only if the caller's peer has CPUs")
def test_a_write_to_a_memmap_is_never_lost(tmp_path):
    import joblib
    import numpy

    from raygo.util.joblib import register_ray

    def fill(array, value):
        array[...] = value
        array.flush()

    register_ray()
    table = numpy.memmap(tmp_path / "table", "i8", "w+", offset=24, shape=(4, 3))
    parts = [table[0], table[:0:-2, 1:], table[2:3, 0]]
    joblib.Parallel(2, backend="raygo")(joblib.delayed(fill)(part, n + 1) for n, part in enumerate(parts))
    assert table.tolist() == [[1, 1, 1], [0, 2, 2], [3, 0, 0], [0, 2, 2]]
    with pytest.raises(ValueError, match="array.copy"):
        raygo.get(raygo.remote(fill).remote(table, 9))


def test_joblibs_settings_count():
    import joblib
    import numpy

    from raygo.util.joblib import register_ray

    def first(call, **settings):
        return joblib.Parallel(2, **settings)([call])[0]

    register_ray()
    writable = joblib.delayed(lambda array: array.flags.writeable)
    with joblib.parallel_config("raygo"):
        for settings in ({"max_nbytes": None}, {"max_nbytes": "3M"}, {"mmap_mode": None}, {"mmap_mode": "c"}):
            assert first(writable(numpy.ones(1 << 18)), **settings)
        assert not first(writable(numpy.ones(100)), max_nbytes=10)
    with joblib.parallel_config("raygo", inner_max_num_threads=3):
        assert first(joblib.delayed(os.getenv)("OPENBLAS_NUM_THREADS")) == "3"


@pytest.mark.needs_driver("it takes its own OMP_NUM_THREADS for the user's")
def test_threads_follow_the_cpus_unless_the_user_says():
    threads = raygo.remote(lambda: os.environ["OMP_NUM_THREADS"])
    refs = [threads.options(num_cpus=cpus).remote() for cpus in (0.5, 3, 1)]
    assert raygo.get(refs) == [os.environ.get("OMP_NUM_THREADS", count) for count in "131"]
    assert raygo.get(threads.options(runtime_env={"env_vars": {"OMP_NUM_THREADS": "7"}}).remote()) == "7"


def new_counter():
    calls = []

    def count(*_):
        calls.append(None)
        return os.getpid(), len(calls)

    return raygo.remote(count)


def counts_from_one(results):
    """Say whether each worker has counted its own calls, and no others."""
    return all(count == [pid for pid, _ in results[: i + 1]].count(pid) for i, (pid, count) in enumerate(results))


def test_each_remote_has_its_own_captured_state():
    assert {raygo.get(new_counter().remote())[1] for _ in range(20)} == {1}
    in_task = raygo.remote(max_calls=1)(lambda: raygo.get(new_counter().remote())[1])
    assert {raygo.get(in_task.remote()) for _ in range(3)} == {1}


def test_a_remote_function_keeps_its_captured_state_with_other_options_and_callers():
    counter = new_counter()
    call = raygo.remote(lambda function: raygo.get(function.remote()))
    assert counts_from_one([raygo.get(counter.options(name=f"call {n}").remote()) for n in range(8)])
    counter = new_counter()
    assert counts_from_one([raygo.get(call.remote(counter)) for _ in range(8)])


def test_equal_closures_share_their_memoized_results():
    table = {"rate": 2}
    results = [raygo.get(raygo.remote(memoize=True)(lambda: (table, os.urandom(8))).remote()) for _ in range(3)]
    assert results == results[:1] * 3


def test_functions_that_are_made_in_a_loop_are_freed():
    session = _session.current()
    gc.collect()
    classes, objects = len(session.classes), len(session.entries)
    adders = [raygo.remote(functools.partial(lambda a, b: a + b, n)) for n in range(100)]
    assert raygo.get([adder.remote(1) for adder in adders * 2]) == [*range(1, 101)] * 2
    del adders
    assert len(session.classes) <= classes + 9
    eventually(lambda: len(session.entries) <= objects)


def test_what_a_script_defines(tmp_path):
    source = """
        import dataclasses, functools, multiprocessing, pickle, typing, raygo

        RATE = 1

        @functools.cache
        def fib(n):
            return n if n < 2 else fib(n - 1) + fib(n - 2)

        @functools.singledispatch
        def size(value):
            return 0

        @size.register
        def _(value: list):
            return 1 + sum(map(size, value))

        class Price:
            tax = 0

            @functools.cached_property
            def gross(self):
                return 100 * RATE + self.tax

            @functools.lru_cache(8)
            def twice(self):
                return 2 * self.gross

            @functools.singledispatchmethod
            def kind(self, value):
                return "any"

        @dataclasses.dataclass(slots=True)
        class Point:
            x: int

        class Pair(typing.NamedTuple):
            x: int

        def main(n):
            return n * n

        def squares(method):
            with multiprocessing.get_context(method).Pool(1, maxtasksperchild=1) as pool:
                return pool.map(main, range(3), 1)

        run = lambda function: raygo.get(raygo.remote(function).remote())
        assert run(lambda: (fib(80), size([[], 1]), Price().twice(), Price().kind(1))) == (fib(80), 2, 200, "any")
        assert type(run(lambda: Price())) is type(pickle.loads(run(lambda: pickle.dumps(Price())))) is Price
        assert run(lambda: (Point(1), Pair(2))) == (Point(1), (2,))
        RATE, Price.tax = 2, 1
        assert Price().gross == run(lambda: Price().gross) == 201
        assert run(lambda: squares("fork")) == [0, 1, 4]
        try:
            run(lambda: squares("spawn"))
        except pickle.PicklingError as error:
            print(error)
        never_read = raygo.remote(lambda: 1 / 0).remote()
        raygo.wait([never_read])
    """
    (tmp_path / "main.py").write_text(textwrap.dedent(source))
    done = subprocess.run([sys.executable, tmp_path / "main.py"], capture_output=True, text=True, timeout=DEADLINE)
    assert done.returncode == 0, done.stderr
    assert "get_context('fork')" in done.stdout
    assert done.stderr.count("Unhandled error") == 1 and "ZeroDivisionError" in done.stderr


def test_plain_containers_keep_their_sharing_cycles_and_contents():
    np = pytest.importorskip("numpy")
    echo = raygo.remote(lambda value: value)
    array = np.arange(6).reshape(2, 3)
    first, second = raygo.get(echo.remote((array, {"same": array})))
    assert first is second["same"] and first.tolist() == array.tolist()
    cycle = [1]
    cycle.append(cycle)
    back = raygo.get(echo.remote(cycle))
    assert back[1] is back
    (key,) = raygo.get(echo.remote({(raygo.put(7),): None}))
    assert raygo.get(key[0]) == 7
    assert raygo.get(echo.remote({"functions": np.array([lambda: 8])}))["functions"][0]() == 8
