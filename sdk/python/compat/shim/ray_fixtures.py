"""A pytest plugin in place of Ray's conftest.py."""

import os
from types import SimpleNamespace

import pytest

import raygo
from raygo._env import _runtime_env
from raygo.cluster_utils import Cluster

SMALL = {"num_cpus": 1, "object_store_memory": 150 << 20}
NAMESPACE = "default_test_namespace"


def _session(scope="function", **defaults):
    def fixture(request):
        raygo.shutdown()
        options = {**SMALL, "namespace": NAMESPACE, **defaults, **getattr(request, "param", {})}
        with raygo.init("local", **options) as context:
            yield context

    return pytest.fixture(scope=scope)(fixture)


def _cluster(**defaults):
    def fixture(request):
        raygo.shutdown()
        options = {**SMALL, **defaults, **getattr(request, "param", {})}
        namespace, connect = options.pop("namespace", NAMESPACE), options.pop("do_init", True)
        with Cluster() as cluster:
            for _ in range(options.pop("num_nodes", 0)):
                cluster.add_node(**options)
            if cluster.head_node and connect:
                cluster.connect(namespace)
            yield cluster
            raygo.shutdown()
        os.environ.pop("RAYGO_ADDRESS", None)  # of a further Cluster that the test left behind

    return pytest.fixture(fixture)


def _nothing():
    """For a fixture that sets a switch inside Ray."""
    return pytest.fixture(lambda: None)


def _spilling():
    return pytest.fixture(lambda tmp_path: ("{}", tmp_path))


ray_start_regular = _session()
ray_start_regular_shared = _session("module")
ray_start_regular_shared_2_cpus = _session("module", num_cpus=2)
ray_start_with_dashboard = _session()
shared_ray_instance = _session("module", num_cpus=16)
ray_start_no_cpu = _session(num_cpus=0)
ray_start_2_cpus = _session(num_cpus=2)
ray_start_4_cpus = _session(num_cpus=4)
ray_start_10_cpus = _session(num_cpus=10)
ray_start_cluster = _cluster()
ray_start_cluster_enabled = _cluster()
ray_start_cluster_head = _cluster(num_nodes=1)
ray_start_cluster_init = _cluster(num_nodes=1)
ray_start_cluster_2_nodes = _cluster(num_nodes=2)
enable_pickle_debug = _nothing()
enable_mac_large_object_store = _nothing()
error_pubsub = _nothing()
event_routing_config = _nothing()
propagate_logs = _nothing()
object_spilling_config = _spilling()
fs_only_object_spilling_config = _spilling()
multi_node_object_spilling_config = _spilling()


@pytest.fixture
def ray_start_object_store_memory(request):
    raygo.shutdown()
    with raygo.init("local", num_cpus=1, object_store_memory=request.param):
        yield request.param


@pytest.fixture
def set_enable_auto_connect(monkeypatch):
    """Ray's turns it off whatever its parameter."""
    raygo.shutdown()
    monkeypatch.setenv("RAY_ENABLE_AUTO_CONNECT", "0")
    return False


@pytest.fixture
def shutdown_only():
    raygo.shutdown()
    yield
    raygo.shutdown()


@pytest.fixture(autouse=True)
def _site_flags(request, monkeypatch):
    """One test mocks where Ray reads the driver's sys.flags. This mocks where raygo does."""
    case = getattr(getattr(request.node, "callspec", None), "params", {})
    if "root_process_no_site" in case:
        flags = SimpleNamespace(no_site=case["root_process_no_site"], no_user_site=case["root_process_no_user_site"])
        options = _runtime_env.site_flags(flags)
        monkeypatch.setattr(_runtime_env, "site_flags", lambda _: options)
