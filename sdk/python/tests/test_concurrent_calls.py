"""A function's limit of concurrent calls."""

import functools
import importlib
import itertools
import pathlib
import time

import pytest

import raygo
from raygo.cluster_utils import Cluster


def test_the_limit_holds_across_peers_names_and_callers(no_session):
    @raygo.remote(max_concurrent_calls=2)
    def query():
        began = time.time()
        time.sleep(0.1)
        return [(began, 1), (time.time(), -1)]

    @raygo.remote(scheduling_strategy="SPREAD")
    def parent(i):
        return raygo.get(query.options(name=f"query {i}").remote())

    with Cluster() as cluster:
        for _ in range(2):
            cluster.add_node(num_cpus=3)
        cluster.connect()
        spans = raygo.get([*map(parent.remote, range(4)), *(query.remote() for _ in range(12))], timeout=120)
    assert most_at_once(spans) <= 2


def most_at_once(spans):
    return max(itertools.accumulate(change for _, change in sorted(itertools.chain(*spans))))


def client_of(service):
    @raygo.remote(max_concurrent_calls=1, num_cpus=0)
    def request(started, wait_for):
        started.touch()
        while not wait_for.exists():
            time.sleep(0.01)
        return service

    return request


def decorated(function):
    def wrapper(*args):
        return function(*args)

    return wrapper


def meet(started, wait_for):
    started.touch()
    while not wait_for.exists():
        time.sleep(0.01)


def limited(function):
    return raygo.remote(max_concurrent_calls=1, num_cpus=0)(function)


@pytest.mark.parametrize(
    "make",
    [
        lambda: (client_of("archive"), client_of("database")),
        lambda: (client_of(pathlib.PurePath("archive")), client_of(pathlib.PurePath("database"))),
        lambda: (limited(decorated(meet)), limited(decorated(lambda *args: meet(*args)))),
        lambda: (limited(functools.partial(meet)), limited(functools.partial(decorated(meet)))),
    ],
    ids=["closures", "captured objects", "wrappers", "partials"],
)
def test_functions_of_one_name_have_their_own_limits(session, tmp_path, make):
    one, other = make()
    a, b = tmp_path / "a", tmp_path / "b"
    raygo.get([one.remote(a, b), other.remote(b, a)], timeout=120)


def test_each_executor_has_its_own_limit(session, tmp_path):
    a, b = tmp_path / "a", tmp_path / "b"
    one, other = (raygo.Executor(max_concurrent_calls=1, num_cpus=0) for _ in range(2))
    for future in [one.submit(meet, a, b), other.submit(meet, b, a)]:
        future.result(timeout=120)
    one.shutdown()
    other.shutdown()


CLIENTS = """
import os, time, raygo

def stay(service):
    began = time.time()
    time.sleep(0.1)
    return [(began, 1), (time.time(), -1)]

def client_of(service):
    return raygo.remote(max_concurrent_calls=1, num_cpus=0)(lambda: stay(service))

def with_state(function):
    pid = os.getpid()
    return __import__("functools").wraps(function)(lambda: pid and function())

archive = client_of({"hosts": {"a", "b", "c"}})

@raygo.remote(max_concurrent_calls=1, num_cpus=0)
@with_state
def database():
    return stay("database")

@raygo.remote(num_cpus=0)
def call(name):
    return raygo.get(__import__("limited_clients").__dict__[name].remote())
"""


def test_processes_that_import_a_function_share_its_limit(no_session, tmp_path, monkeypatch):
    (tmp_path / "limited_clients.py").write_text(CLIENTS)
    monkeypatch.syspath_prepend(tmp_path)
    clients = importlib.import_module("limited_clients")
    raygo.init(address="local", num_cpus=2, runtime_env={"py_modules": [clients]})
    for name in ("archive", "database"):
        refs = [clients.call.remote(name) for _ in range(4)]
        raygo.wait(refs, timeout=120)
        refs += [getattr(clients, name).remote() for _ in range(4)]
        assert most_at_once(raygo.get(refs, timeout=120)) == 1


def test_a_negative_limit_is_refused():
    with pytest.raises(ValueError, match="max_concurrent_calls"):
        raygo.remote(max_concurrent_calls=-1)(lambda: None)
