import doctest
from pathlib import Path

import pytest
import settings

import raygo

ROOT = Path(raygo.__file__).parent
MODULES = [
    ".".join(path.relative_to(ROOT.parent).with_suffix("").parts).removesuffix(".__init__")
    for path in sorted(ROOT.rglob("*.py"))
    if ">>> " in path.read_text()
]


@pytest.mark.parametrize("name", MODULES)
def test_the_examples_run(session, name):
    if name == "raygo.util.scheduling_strategies" and settings.CURRENT not in ("", "actor"):
        pytest.skip("its example needs a CPU at the caller's peer")
    result = doctest.testmod(pytest.importorskip(name), extraglobs={"raygo": raygo}, verbose=False)
    assert result.attempted and not result.failed
