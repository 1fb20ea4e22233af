"""Where raygo looks into a dict, it looks into a `frozendict` too."""

import builtins
import sys

import pytest
from peers import write
from test_cache import Project

import raygo
from raygo._protocol import _cbor
from raygo.dag import InputNode

pytestmark = pytest.mark.skipif(sys.version_info < (3, 15), reason="frozendict came with Python 3.15")


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def test_one_counts_as_a_setting_of_a_module(project):
    write(project.folder, {"config.py": "import os\nRATES = frozendict(a=os.environ['RATE'])"})
    script = "import config; print(raygo.get(cached(lambda: ran('call') or config.RATES['a']).remote()))"
    for rate, calls in (("1", ["call"]), ("1", []), ("22", ["call"])):
        assert project.run(script, RATE=rate) == calls
        assert project.out == f"{rate}\n"


def test_go_gets_it_as_a_map():
    assert _cbor.dumps(builtins.frozendict(a=1)) == _cbor.dumps({"a": 1})


def test_a_graph_s_node_inside_one_is_run(session):
    echo = raygo.remote(lambda value: value)
    with InputNode() as given:
        graph = echo.bind(builtins.frozendict(n=given))
    assert raygo.get(graph.execute(3)) == {"n": 3}
