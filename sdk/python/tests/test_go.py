"""Go and Python in one job."""

import dataclasses
import json
import os
import subprocess
import urllib.request
from pathlib import Path

import numpy as np
import pytest
from peers import PATIENCE, Cluster, run, wheel

import raygo
from raygo.exceptions import RayTaskError, RuntimeEnvSetupError

BOTH = Path(__file__).parent / "testdata/both"
SERVICE = Path(__file__).parents[1] / "examples/service"


@pytest.fixture(scope="module")
def home():
    """A peer whose tasks all run at another."""
    with Cluster() as cluster:
        home = cluster.add(cpus=0)
        cluster.add()
        yield home


def built(package, folder):
    run("go", "build", "-o", folder, cwd=package, env=os.environ | {"CGO_ENABLED": "0"})
    return folder / package.name


@dataclasses.dataclass
class Box:
    Name: str
    Size: int


def test_python_calls_go(no_session, home):
    raygo.init(home.env["RAYGO_ADDRESS"], runtime_env={"go": BOTH})
    grow, split = raygo.go("main.Grow"), raygo.go("main.Split")
    two = raygo.remote(lambda: 2).remote()
    assert raygo.get(grow.remote(grow.remote(Box("a", 1), 1), two)) == {"Name": "a", "Size": 4}
    large = os.urandom(1 << 20)
    assert raygo.get(split.options(num_returns=2).remote(large, np.array([0.5, 2]))) == [large, [0.5, 2]]
    assert raygo.get(list(raygo.go("main.Count", num_returns="streaming").remote(3))) == [0, 1, 2]
    with pytest.raises(RayTaskError, match="boxes do not shrink"):
        raygo.get(grow.remote({}, -1))
    with pytest.raises(RuntimeEnvSetupError, match="num_returns=2"):
        raygo.get(split.remote(b"", []))
    with pytest.raises(RuntimeEnvSetupError, match='no function "main.Absent"'):
        raygo.get(raygo.go("main.Absent").remote())
    with pytest.raises(TypeError, match="Go cannot read"):
        grow.remote(object(), 1)


def test_go_calls_python(home, tmp_path):
    out = run(built(BOTH, tmp_path), *wheel(home.home.parent / "shared", 7), cwd=BOTH, env=home.env).stdout
    assert out.splitlines()[:6] == ["1048576 0.5", "[1.5 2.5] <nil>", "{a 3} <nil>", "x <nil>", "y <nil>", "7 <nil>"]
    assert out.splitlines()[-2:] == ["{{b 5} secret} <nil>", "{b 7} <nil>"]
    assert "int32" in out
    assert "no attribute 'absent'" in out


@pytest.mark.long
def test_the_service_reads_a_digit(home, tmp_path):
    command = [built(SERVICE, tmp_path), "-listen=127.0.0.1:0"]
    with subprocess.Popen(command, cwd=SERVICE, env=home.env, stdout=subprocess.PIPE, text=True) as service:
        try:
            url = service.stdout.readline().split()[1]
            with urllib.request.urlopen(url, (SERVICE / "seven.json").read_bytes(), PATIENCE) as answer:
                assert json.load(answer)["digit"] == 7
        finally:
            service.terminate()
