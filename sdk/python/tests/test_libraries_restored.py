"""Checkpoints of actors that use torch, which only the environment of the libraries' tests has."""

import pytest
from test_restored_state import check


@pytest.mark.long
@pytest.mark.parametrize("name", ["Training", "Graph"])
def test_torch_goes_on_where_it_was(tmp_path, name):
    pytest.importorskip("torch")
    check(tmp_path, [name])
