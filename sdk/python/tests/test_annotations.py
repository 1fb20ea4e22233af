"""Annotations that Python evaluates late."""

import sys

import pytest
from peers import run, write

ALIASES = """
import raygo
type Tree = list[Tree] | int
type Pair[T] = tuple[T, T]
def look(tree: Tree, pair: Pair[int]):
    return str(Tree.__value__)
assert raygo.get(raygo.remote(look).remote(1, 2)) == str(Tree.__value__)
"""

UNDEFINED = """
import dataclasses, raygo
class Plain:
    size: int
@dataclasses.dataclass
class Row:
    path: Path | None
@raygo.remote
def look(row: Row, paths: list[Path] = []) -> Path:
    return row, Plain.__annotations__
@raygo.remote
class Reader:
    root: Path
    def __init__(self, root: Path): ...
    def size(self, path: Path) -> int:
        return 1
assert raygo.get([look.remote(Row("a")), Reader.remote("").size.remote("a")]) == [(Row("a"), {"size": int}), 1]
"""


@pytest.mark.parametrize("minor, program", [(12, ALIASES), (14, UNDEFINED)], ids=["aliases", "undefined"])
def test_they_travel(minor, program):
    if sys.version_info < (3, minor):
        pytest.skip(f"needs Python 3.{minor}")
    run(sys.executable, "-c", program)


@pytest.mark.skipif(sys.version_info < (3, 12), reason="needs the type statement")
def test_an_alias_in_a_module_s_class_travels(tmp_path):
    script = "import lib, raygo\nprint(raygo.get(raygo.remote(lambda alias: alias.__value__).remote(lib.Row.Key)))"
    write(tmp_path, {"main.py": script, "lib.py": "class Row:\n    type Key = int"})
    assert run(sys.executable, tmp_path / "main.py").stdout == "<class 'int'>\n"
