"""Hosts whose Python differs from the driver's, and a group's topology."""

import sys

import pytest
from peers import Cluster, run

import raygo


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
    assert said.count(f'init(runtime_env={{"pip": ["pytest=={pytest.__version__}"]}})') == 3, said


def test_a_topology_may_name_peers_but_no_racks(session):
    for topology, strategy in [(None, "PACK"), ({"ray.io/node-id": "SPREAD"}, "SPREAD")]:
        group = raygo.util.placement_group([{"CPU": 1}], strategy=None, topology_strategy=topology)
        assert raygo.util.placement_group_table(group)["strategy"] == strategy
        raygo.util.remove_placement_group(group)
    with pytest.raises(ValueError, match="bundle_label_selector"):
        raygo.util.placement_group([{"CPU": 1}], topology_strategy={"rack": "STRICT_PACK"})
