"""Law 21: after a power cut a peer starts, and gives out no file that the cut has spoilt."""

import os
import random
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

HERE = Path(__file__).parent
# All processes and mounts end with the drill.
APART = ("unshare", "--pid", "--kill-child", "--mount-proc")
NO_DISKS = 77

pytestmark = pytest.mark.linux("loop devices")


@pytest.mark.long
@pytest.mark.parametrize("rounds", [2, 12])
def test_power_cuts_spoil_nothing(tmp_path, rounds):
    env = os.environ | {"PYTHONPATH": str(HERE), "PATH": f"{os.environ['PATH']}:/usr/sbin"}
    if subprocess.call([*APART, "true"]) or not shutil.which("mkfs.ext4", path=env["PATH"]):
        pytest.skip("it needs root and mkfs.ext4")
    seed = 0 if rounds == 2 else random.randrange(1 << 32)
    drill = [sys.executable, HERE / "testdata/power_cuts.py", tmp_path, str(seed), str(rounds)]
    code = subprocess.call([*APART, *drill], env=env, timeout=300 * rounds)
    if code == NO_DISKS:
        pytest.skip("it needs loop devices")
    assert code == 0, f"seed {seed}"
