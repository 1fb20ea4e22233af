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


def follows_the_file(project, script):
    for text, calls in (("1", ["call"]), ("1", []), ("22", ["call"])):
        write(project.folder, {"a.txt": text})
        assert project.run(script) == calls
        assert project.out == f"{text}\n"


def test_a_file_that_one_names_counts_if_native_code_reads_it(project):
    script = """
    import ctypes
    @cached
    def read(files):
        ran("call")
        return os.read(ctypes.CDLL(None).open(files["input"].encode(), 0), 10).decode()
    print(raygo.get(read.remote(frozendict(input="a.txt"))))
    """
    follows_the_file(project, script)


def test_a_file_that_an_earlier_call_has_loaded_into_a_part_of_one_counts(project):
    module = """
        STATE = frozendict(texts=[])
        def warm(): STATE["texts"].append(open("a.txt").read())
        def get(): return STATE["texts"][-1]
    """
    script = """
    import models
    get = cached(lambda: ran("call") or models.get())
    raygo.get(raygo.remote(lambda: models.warm()).remote())
    print(raygo.get(get.remote()))
    """
    write(project.folder, {"models.py": module})
    follows_the_file(project, script)


def test_go_gets_it_as_a_map():
    assert _cbor.dumps(builtins.frozendict(a=1)) == _cbor.dumps({"a": 1})


def test_a_graph_s_node_inside_one_is_run(session):
    echo = raygo.remote(lambda value: value)
    with InputNode() as given:
        graph = echo.bind(builtins.frozendict(n=given))
    assert raygo.get(graph.execute(3)) == {"n": 3}
