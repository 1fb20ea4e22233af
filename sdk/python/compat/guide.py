"""Runs the programs of Ray's guides to tasks and actors from $RAY_SOURCE, unchanged, with `python -m raygo`.

Run it with `pytest compat/guide.py`. No shim takes part. The programs hold their own assertions.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest

# The task guide's two programs, then others on tasks, objects and actors from the same manual. With each, the
# text that it must print.
PROGRAMS = {
    "tasks": "Object reference was cancelled.",
    "nested-tasks": "",
    "generator": "blocks of size 1000 each",
    "pattern_generators": "Success!",
    "task_exceptions": "a *final* user exception",
    "tasks_fault_tolerance": "FAILED AS EXPECTED",
    "tqdm": "100/100",
    "deser": "",
    "obj_capture": "",
    "obj_ref": "",
    "obj_val": "",
    "owners": "",
    "anti_pattern_nested_ray_get": "",
    "anti_pattern_ray_get_loop": "",
    "anti_pattern_unnecessary_ray_get": "",
    "actors": "Actor detected cancellation: True",
    "actor-pool": "",
    "actor-repr": "",
    "actor-sync": "",
    "actor_checkpointing": "",
    "actor_creator_failure": "",
    "actor_restart": "",
    "fault_tolerance_tips": "",
    "get_or_create": "",
    "pattern_async_actor": "",
    "pattern_pipelining": "",
    "ray-dag": "",
}


@pytest.mark.parametrize("name", PROGRAMS)
def test_program(name: str, tmp_path: Path) -> None:
    """It ends well and prints what the guide shows."""
    # A copy, since the files beside it would hide packages of the same names.
    script = tmp_path / "program.py"
    script.write_bytes(Path(os.environ["RAY_SOURCE"], f"doc/source/ray-core/doc_code/{name}.py").read_bytes())
    done = subprocess.run(
        [sys.executable, "-m", "raygo", script], cwd=tmp_path, capture_output=True, text=True, timeout=300, check=False
    )
    assert done.returncode == 0, done.stderr
    assert PROGRAMS[name] in done.stdout + done.stderr
