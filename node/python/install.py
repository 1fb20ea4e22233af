"""Installs the packages of a runtime_env beside those that the interpreter has. See install.go.

    python install.py list OUT
    python install.py install TOOL VERSION STAGE ARGUMENT...

It runs with the rights of a task, and needs only the standard library. `list` writes the metadata folders of the
installed packages. `install` reads that from STAGE/installed, and leaves in STAGE/packages what
STAGE/requirements.txt needs beside them.
"""

import os
import shutil
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path


def list_installed(out: str) -> None:
    found = []
    for folder in filter(os.path.isdir, sys.path):
        names = sorted(os.listdir(folder)) if os.access(folder, os.R_OK) else []
        found += [os.path.join(folder, name) for name in names if name.endswith((".dist-info", ".egg-info"))]
    Path(out).write_bytes(b"\0".join(map(os.fsencode, found)))


def run(*command: str | Path) -> None:
    if code := subprocess.call(command):
        sys.exit(code)


def with_uv(installed: list[Path], stage: Path, arguments: list[str]) -> None:
    """uv looks only at what its target has. So that gets the metadata of the installed packages, for the while."""
    from importlib.metadata import PathDistribution

    target, stand_ins, names = stage / "packages", [], set()
    for path in [*target.glob("*.dist-info"), *installed]:
        distribution = PathDistribution(path)
        text = distribution.read_text("METADATA") or distribution.read_text("PKG-INFO")
        name, version = (distribution.metadata["Name"], distribution.version) if text else (None, None)
        name = (name or "").lower().replace("-", "_").replace(".", "_")
        if not text or not name or not version or name in names:
            continue
        names.add(name)
        if path.parent != target:
            folder = target / f"{name}-{version}.dist-info"
            folder.mkdir()
            (folder / "METADATA").write_text(text, encoding="utf-8")
            (folder / "STAND-IN").touch()
            (folder / "RECORD").write_text(
                "".join(f"{folder.name}/{n},,\n" for n in ("METADATA", "STAND-IN", "RECORD"))
            )
            stand_ins.append(folder)
    run("uv", "pip", "install", "--python", sys.executable, "--compile-bytecode", "--target", target, *arguments)
    for folder in stand_ins:
        if (folder / "STAND-IN").exists():  # uv has not replaced it
            shutil.rmtree(folder)


def with_pip(installed: list[Path], stage: Path, arguments: list[str]) -> None:
    """pip ignores installed packages if it has a target. So it gets a virtual environment that sees them."""
    import venv

    home, target = stage / "venv", stage / "packages"
    python = home / "bin/python"
    venv.create(home, symlinks=True, clear=True)
    (library,) = home.glob("lib/*/site-packages")
    pip = find_spec("pip")
    assert pip and pip.origin
    seen = dict.fromkeys([target, *(path.parent for path in installed), Path(pip.origin).parents[1]])
    (library / "installed.pth").write_bytes(b"\n".join(map(os.fsencode, seen)))
    made = set((home / "bin").iterdir())
    run(python, "-m", "pip", "install", "--no-input", "--no-warn-script-location", *arguments)
    (library / "installed.pth").unlink()
    shutil.copytree(library, target, symlinks=True, dirs_exist_ok=True)
    for script in set((home / "bin").iterdir()) - made:
        (target / "bin").mkdir(exist_ok=True)
        if script.is_file():
            moved = target / "bin" / script.name
            moved.write_bytes(script.read_bytes().replace(os.fsencode(python), os.fsencode(sys.executable), 1))
            shutil.copymode(script, moved)


def install(tool: str, installed: list[Path], stage: Path, arguments: list[str]) -> None:
    if tool != "pip" and subprocess.call("uv --version >/dev/null 2>&1", shell=True) == 0:
        with_uv(installed, stage, arguments)
    elif tool != "uv" and find_spec("pip"):
        with_pip(installed, stage, arguments)
    else:
        sys.exit(f"{tool or 'uv or pip'} is needed on this peer: install it beside {sys.executable}")


def main() -> None:
    if sys.path[0] == os.path.dirname(os.path.abspath(__file__)):
        del sys.path[0]
    if sys.argv[1] == "list":
        return list_installed(sys.argv[2])
    tool, version, folder, *arguments = sys.argv[2:]
    stage = Path(folder)
    installed = [Path(os.fsdecode(path)) for path in (stage / "installed").read_bytes().split(b"\0") if path]
    if version:
        install("", [], stage, [tool + version])
        os.environ["PATH"] = f"{stage}/packages/bin:{os.environ.get('PATH', '')}"
    if b"--hash=" in (stage / "requirements.txt").read_bytes():
        # A lock file has several indexes, and the hashes settle which file is right.
        os.environ.setdefault("UV_INDEX_STRATEGY", "unsafe-first-match")
    install(tool, installed, stage, ["-r", str(stage / "requirements.txt"), *arguments])


if __name__ == "__main__":
    main()
