"""Stands for `ray.tests.conftest` in the tests of the libraries. It uses only what both Ray and raygo have."""

import contextlib
import logging

import pytest
import ray
from ray._common.test_utils import wait_for_condition  # noqa: F401
from ray.cluster_utils import Cluster

DEFAULTS = {"num_cpus": 1, "object_store_memory": 150 << 20, "namespace": "default_test_namespace"}


@contextlib.contextmanager
def _ray_start(**options):
    ray.shutdown()
    try:
        yield ray.init("local", **(DEFAULTS | options))
    finally:
        ray.shutdown()


def _session(scope="function", **defaults):
    def fixture(request):
        with _ray_start(**(defaults | getattr(request, "param", {}))) as context:
            yield context

    return pytest.fixture(scope=scope)(fixture)


ray_start_regular = _session()
ray_start_regular_shared = _session("module")
ray_start_regular_shared_2_cpus = _session("module", num_cpus=2)
ray_start_2_cpus = _session(num_cpus=2)
ray_start_10_cpus = _session(num_cpus=10)


@pytest.fixture
def shutdown_only():
    yield
    ray.shutdown()


@pytest.fixture
def ray_start_cluster():
    cluster = Cluster()
    yield cluster
    ray.shutdown()
    cluster.shutdown()


@pytest.fixture
def propagate_logs(monkeypatch):
    """Lets caplog see what the libraries log."""
    for name in ("ray", "ray.data"):
        monkeypatch.setattr(logging.getLogger(name), "propagate", True)


@pytest.fixture
def external_redis():
    pytest.skip("only Ray's head uses Redis")


def pytest_runtest_makereport():
    """The libraries import this hook, by which Ray's own archives the logs of a failure."""
