"""Annotations that Python evaluates late."""

import sys

import pytest
from peers import run

ALIASES = """
import raygo
type Tree = list[Tree] | int
type Pair[T] = tuple[T, T]
def look(tree: Tree, pair: Pair[int]):
    return str(Tree.__value__)
assert raygo.get(raygo.remote(look).remote(1, 2)) == "list[Tree] | int"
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
