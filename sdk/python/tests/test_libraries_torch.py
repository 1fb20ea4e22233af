"""Tensors and models as users have them."""

import os
import re
from pathlib import Path

import pytest
import test_libraries
from peers import Cluster, write

pytestmark = [test_libraries.pytestmark, pytest.mark.long]

GUIDE = Path(__file__).parents[3] / "docs/learn/models.md"


@pytest.fixture
def peer():
    with Cluster() as cluster:
        yield cluster.add("--num-gpus=1", cpus=6)


def test_tensors_arrive_as_they_are_and_can_be_written_to(peer, tmp_path):
    script = """
    import torch

    def describe(tensor):
        gradient = tensor.requires_grad, tensor.is_conj(), getattr(tensor, "note", None)
        return type(tensor), tensor.dtype, tensor.stride(), tensor.storage_offset(), gradient, tensor.tolist()

    matrix, noted = torch.rand(300, 400), torch.ones(3)
    noted.note = "kept"
    views = matrix.T, matrix[7:, ::2], matrix[0, 0], matrix[:0], matrix[0].expand(2, 400), matrix.cfloat().conj()
    kinds = [matrix.to(dtype) for dtype in (torch.bfloat16, torch.bool, torch.uint16, torch.float8_e4m3fn)]
    echo = raygo.remote(lambda value: value)
    for sent in *views, *kinds, noted, torch.nn.Parameter(matrix), torch.ones(2, requires_grad=True), torch.empty(0):
        assert describe(raygo.get(echo.remote(sent))) == describe(sent), sent
    assert raygo.get(echo.remote(matrix.to_sparse())).to_dense().equal(matrix)
    assert raygo.get(echo.remote(matrix.to("meta"))).is_meta

    ref = raygo.put(torch.ones(1 << 20))
    change = raygo.remote(lambda tensor: float(tensor.add_(1).resize_(1 << 21)[0]))
    assert [raygo.get(change.remote(ref)) for _ in range(2)] == [2, 2] and raygo.get(ref)[0] == 1

    waiting = echo.remote([raygo.remote(time.sleep).remote(0.2), noted])
    noted.zero_()
    assert raygo.get(waiting)[1].tolist() == [1, 1, 1]

    tied = torch.nn.Sequential(torch.nn.Linear(4, 4), torch.nn.Linear(4, 4))
    tied[1].weight = tied[0].weight
    first, second = raygo.get(echo.remote(tied))
    assert first.weight is second.weight and first.weight.equal(tied[0].weight)
    """
    peer.drive(tmp_path, script)


@pytest.mark.linux("templates")
def test_each_task_with_a_gpu_is_a_new_fork_that_has_torch(peer, tmp_path):
    script = """
    import torch

    @raygo.remote(num_gpus=1)
    def look():
        return os.getpid(), id(torch), float(torch.rand(1, dtype=torch.float64))

    pids, addresses, draws = map(set, zip(*[raygo.get(look.remote()) for _ in range(3)]))
    assert (len(pids), len(addresses), len(draws)) == (3, 1, 3)
    """
    peer.drive(tmp_path, script)


@pytest.mark.linux("templates")
@pytest.mark.skipif("HAS_MINILM" not in os.environ, reason=".ci/run model downloads it")
def test_the_guide_s_model_is_loaded_once_for_six_actors(peer, tmp_path):
    module, program = re.findall(r"```python\n(.*?)```", GUIDE.read_text(), re.DOTALL)[:2]
    count = f"with open({str(tmp_path / 'loads')!r}, 'a') as loads:\n    print('loaded', file=loads)\n"
    write(tmp_path, {"encoder.py": module + count})
    actors = """
@raygo.remote(num_cpus=1)
class Embedder:
    def embed(self, texts):
        import encoder
        return encoder.MODEL.encode(texts)

expected = raygo.get(embed.remote(["a cat"]))
actors = [Embedder.remote() for _ in range(6)]
assert all((got == expected).all() for got in raygo.get([actor.embed.remote(["a cat"]) for actor in actors]))
"""
    peer.drive(tmp_path, program + actors)
    assert (tmp_path / "loads").read_text() == "loaded\n"
