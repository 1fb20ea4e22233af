"""Hosts whose Python differs from the driver's, a group's topology, and small parts of Ray's API."""

import sys
import time

import pytest
from peers import Cluster, run

import raygo
from raygo._protocol import _cbor, _failures
from raygo.runtime_env import RuntimeEnvConfig
from raygo.util.queue import Queue


@pytest.mark.long
def test_a_host_that_lacks_a_package_names_the_line_that_ships_it(tmp_path):
    with Cluster() as cluster:
        run(sys.executable, "-m", "venv", "--without-pip", cluster.shared)
        laptop = cluster.add(cpus=0)
        cluster.add(f"--python={cluster.shared}/bin/python")
        script = """
            import _pytest
            class Actor:
                def use(self):
                    return _pytest.__name__
            for ref in (
                raygo.remote(lambda: __import__("_pytest")).remote(),
                raygo.remote(lambda: _pytest.__name__).remote(),
                raygo.remote(num_cpus=1)(Actor).remote().use.remote(),
            ):
                try:
                    raygo.get(ref)
                except Exception as error:
                    print(error)
        """
        said = laptop.drive(tmp_path, script).stdout
    # The list may go on, since pytest needs more packages on an older Python.
    assert said.count(f'init(runtime_env={{"pip": ["pytest=={pytest.__version__}"') == 3, said


def test_one_error_names_all_packages_that_a_host_lacks_also_after_a_late_import(tmp_path):
    with Cluster() as cluster:
        run(sys.executable, "-m", "venv", "--without-pip", cluster.shared)
        laptop = cluster.add(cpus=0)
        cluster.add(f"--python={cluster.shared}/bin/python")
        script = """
            import attrs, pluggy
            def read():
                raise ImportError("Unable to find a usable engine; tried using: 'iniconfig'")
            def unrelated():
                from os import absent
            for function in (lambda: pluggy.__name__), read, unrelated:
                try:
                    raygo.get(raygo.remote(function).remote())
                except Exception as error:
                    print(*[name for name in ("attrs", "iniconfig", "pluggy") if f'"{name}==' in str(error)])
        """
        assert laptop.drive(tmp_path, script).stdout == "attrs pluggy\nattrs iniconfig pluggy\n\n"


@pytest.mark.long
def test_a_missing_file_that_the_driver_has_names_the_host_and_working_dir(tmp_path):
    script = """
        import pandas
        os.chdir(os.path.dirname(__file__))
        os.makedirs("data"), os.makedirs("sent")
        raygo.init(runtime_env={"working_dir": "sent"})
        table = pandas.DataFrame({"a": [1]})
        table.to_parquet("data/m0.parquet")
        host = os.uname().nodename
        calls = (pandas.read_parquet, "data/m0.parquet"), (table.to_csv, "data/out.csv"), (open, "absent")
        for function, path in calls:
            try:
                raygo.get(raygo.remote(lambda call, path: call(path)).remote(function, path))
            except OSError as error:
                print(f"has data, and the task on host {host}" in str(error), "working_dir" in str(error))
    """
    with Cluster() as cluster:
        assert cluster.add().drive(tmp_path, script).stdout == "True True\nTrue True\nFalse False\n"


def test_a_topology_may_name_peers_but_no_racks(session):
    for topology, strategy in [(None, "PACK"), ({"ray.io/node-id": "SPREAD"}, "SPREAD")]:
        group = raygo.util.placement_group([{"CPU": 1}], strategy=None, topology_strategy=topology)
        assert raygo.util.placement_group_table(group)["strategy"] == strategy
        raygo.util.remove_placement_group(group)
    with pytest.raises(ValueError, match="bundle_label_selector"):
        raygo.util.placement_group([{"CPU": 1}], topology_strategy={"rack": "STRICT_PACK"})


def test_errors_and_settings_have_the_fields_of_rays(session):
    ref = raygo.remote(time.sleep).remote(600)
    raygo.cancel(ref)
    with pytest.raises(raygo.exceptions.TaskCancelledError) as cancelled:
        raygo.get(ref)
    assert cancelled.value.task_id == ref.task_id()
    with pytest.raises(ZeroDivisionError) as failed:
        raygo.get(raygo.remote(divmod).remote(1, 0))
    assert failed.value.ip is None
    lost = _failures.of_object(ref.binary(), _cbor.dumps({1: 9, 2: "it was freed"}))
    assert lost.object_ref_hex == ref.hex()
    assert raygo.exceptions.RuntimeEnvSetupError("no pip").error_message == "no pip"
    assert issubclass(raygo.exceptions.RpcError, raygo.exceptions.RayError)
    assert Queue().size() == 0
    logged = raygo.remote(abs).options(runtime_env={"config": RuntimeEnvConfig(log_files=["setup.log"])})
    assert raygo.get(logged.remote(-1)) == 1


def test_an_actor_may_limit_all_its_generators(session):
    @raygo.remote(_actor_generator_backpressure_num_objects=2, max_concurrency=2)
    class Feed:
        made = 0

        def items(self):
            for self.made in range(1, 100):  # noqa: B020
                yield self.made

        def count(self):
            return self.made

    feed = Feed.remote()
    items = feed.items.remote()
    for taken in range(1, 6):
        next(items)
        assert raygo.get(feed.count.remote()) <= taken + 2
