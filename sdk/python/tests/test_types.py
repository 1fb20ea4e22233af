"""Type checkers see the arguments and results of remote functions."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

PROGRAM = Path(__file__).parent / "testdata" / "typed.py"


@pytest.mark.parametrize("checker", [["mypy", "--strict"], ["pyright", "--pythonpath", sys.executable]])
def test_the_faults_are_found_and_nothing_else(checker, tmp_path):
    pytest.importorskip(checker[0])
    said = subprocess.run([sys.executable, "-m", *checker, PROGRAM], cwd=tmp_path, capture_output=True, text=True)
    found = {int(line) for line in re.findall(r"typed\.py:(\d+):(?:\d+ -)? error", said.stdout)}
    marked = {number for number, line in enumerate(PROGRAM.read_text().splitlines(), 1) if line.endswith("# fault")}
    assert found == marked, said.stdout + said.stderr
