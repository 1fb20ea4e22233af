"""The script that a peer runs to set up a conda environment: ``python -I _conda.py START.json DIR``.

It finds or makes the environment. Then it writes DIR/python, which activates the environment and
starts its Python. See internal/process/python/conda.go. What it says when it fails becomes the task's error.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import Any

_VERSION = "{}.{}".format(*sys.version_info)  # the peer runs this with a Python like the driver's


def _tool() -> str:
    for name in (os.getenv("CONDA_EXE"), os.getenv("MAMBA_EXE"), "conda", "mamba", "micromamba"):
        if name and (path := shutil.which(name)):
            return path
    sys.exit("this peer has no conda, mamba or micromamba: put one on its PATH, or name it with $CONDA_EXE")


def _output(*command: str | Path) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    if done.returncode:
        sys.exit(f"{done.stdout}{done.stderr.rstrip()}\n{command[0]} failed")
    return done.stdout


def _find(name: str) -> Path:
    if os.sep in name:
        return Path(name).absolute()
    tool = _tool()
    question = ["info", "--json"]
    info = json.loads(_output(tool, *question))
    if "envs" not in info:  # mamba lists them apart
        question = ["env", "list", "--json"]
        info |= json.loads(_output(tool, *question))
    base = info.get("root_prefix") or info.get("base environment")
    known = {"base" if path == base else Path(path).name: Path(path) for path in reversed(info["envs"])}
    if name not in known:
        asked = shlex.join([Path(tool).name, *question])
        sys.exit(f"`{asked}` shows no environment {name!r}; this peer has {sorted(known)}")
    return known[name]


def _make(spec: dict[str, Any], folder: Path) -> Path:
    wanted = [f"python={_VERSION}", *spec["dependencies"]]
    if any(isinstance(entry, dict) for entry in wanted):
        wanted.insert(1, "pip")
    file, prefix = folder / "environment.yml", folder / "env"
    file.write_text(json.dumps({**spec, "dependencies": wanted}))  # JSON is YAML
    os.environ.update(CONDA_ALWAYS_YES="true", MAMBA_ALWAYS_YES="true")
    _output(_tool(), "env", "create", "--quiet", "--file", file, "--prefix", prefix)
    return prefix


def _launcher(prefix: Path, folder: Path) -> str:
    """Do what `conda activate` does. That command itself would cost each worker a second."""
    variables = {"CONDA_PREFIX": str(prefix), "CONDA_DEFAULT_ENV": prefix.name}
    if (state := prefix / "conda-meta/state").exists():
        variables |= json.loads(state.read_text()).get("env_vars", {})
    lines = [f"#!{shutil.which('bash') or '/bin/sh'}", "unset VIRTUAL_ENV"]
    lines += [f"export {shlex.quote(f'{name}={value}')}" for name, value in variables.items()]
    lines += ['export PATH="$CONDA_PREFIX/bin:$PATH"']
    lines += [f". {shlex.quote(str(script))}" for script in sorted(prefix.glob("etc/conda/activate.d/*.sh"))]
    # Workers look for cloudpickle beside raygo first. After `pip install -e` it is not there.
    if (found := find_spec("cloudpickle")) and found.origin:
        (folder / "lib").mkdir()
        (folder / "lib/cloudpickle").symlink_to(Path(found.origin).parent)
        lines += ['export PYTHONPATH="${PYTHONPATH:+$PYTHONPATH:}"' + shlex.quote(str(folder / "lib"))]
    return "\n".join([*lines, 'exec "$CONDA_PREFIX/bin/python" "$@"\n'])


def main() -> None:
    conda, folder = json.loads(Path(sys.argv[1]).read_bytes())["env"]["conda"], Path(sys.argv[2])
    shutil.rmtree(folder, ignore_errors=True)  # what a failed try has left
    folder.mkdir()
    prefix = _find(conda["name"]) if "name" in conda else _make(json.loads(conda["spec"]), folder)
    python = prefix / "bin/python"
    if not os.access(python, os.X_OK):
        sys.exit(f"{python} is not there, or tasks on this peer may not run it")
    version = _output(python, "--version").strip()
    if not re.match(rf"Python {re.escape(_VERSION)}\b", version):
        sys.exit(f"{prefix} has {version}, and the driver has {_VERSION}: both need the same Python version")
    draft = folder / "draft"
    draft.write_text(_launcher(prefix, folder))
    draft.chmod(0o700)
    draft.rename(folder / "python")


if __name__ == "__main__":
    main()
