"""Installs the packages of a runtime_env beside those that the interpreter has. See install.go.

    python install.py list OUT
    python install.py install TOOL VERSION STAGE ARGUMENT...

It runs with the rights of a task, and needs only the standard library. `list` writes the metadata folders of the
installed packages. `install` reads that from STAGE/installed, and leaves in STAGE/packages what
STAGE/requirements.txt needs beside them. TOOL is pip, uv, as-pip (pip if it can be had) or empty (uv if it is there).
"""

import configparser
import hashlib
import os
import shutil
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path


def pip_settings() -> dict[str, str]:
    """Where pip would look for packages, by its files and variables."""
    user = os.environ.get("XDG_CONFIG_HOME") or "~/.config"
    files = [f"{folder}/pip.conf" for folder in ("/etc/xdg/pip", "/etc", "~/.pip", f"{user}/pip", sys.prefix)]
    named, config = os.environ.get("PIP_CONFIG_FILE", ""), configparser.RawConfigParser()
    try:
        config.read([] if named == os.devnull else map(os.path.expanduser, [*files, named]))
    except (configparser.Error, UnicodeError) as error:
        sys.exit(f"pip's settings cannot be read: {error}")
    pairs = [pair for section in ("global", "install") if section in config for pair in config.items(section)]
    pairs += [(name[4:], value) for name, value in os.environ.items() if name.startswith("PIP_") and value]
    settings = {name.lower().replace("_", "-"): value for name, value in pairs}
    wanted = ("index-url", "extra-index-url", "find-links", "trusted-host", "constraint", "no-index")
    return {name: settings[name] for name in wanted if name in settings}


def like_pip(requirements: str) -> list[str]:
    """The options with which uv looks where pip would, and takes the best version of all indexes."""
    settings, options = pip_settings(), ["--index-strategy=unsafe-best-match"]
    if settings.pop("no-index", "").lower() in ("1", "true", "yes", "on"):
        options.append("--no-index")
    if any(line.lstrip().startswith(("-i", "--index-url")) for line in requirements.splitlines()):
        settings.pop("index-url", None)
    return options + [f"--{name}={value}" for name, values in settings.items() for value in values.split()]


def find_pip() -> Path | None:
    """The entry of sys.path that has pip. An environment without it can use the wheel that came with Python."""
    pip, bundled = find_spec("pip"), find_spec("ensurepip")
    if pip and pip.origin:
        return Path(pip.origin).parents[1]
    return next(Path(bundled.origin).parent.glob("_bundled/pip-*.whl"), None) if bundled and bundled.origin else None


def list_installed(out: str) -> None:
    # The list is part of the cache's key. Its first entry keeps apart what came from different indexes.
    of_uv = sorted(pair for pair in os.environ.items() if pair[0].startswith("UV_") and "INDEX" in pair[0])
    found = [hashlib.sha256(ascii((pip_settings(), of_uv)).encode()).hexdigest()]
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


def with_pip(pip: Path, installed: list[Path], stage: Path, arguments: list[str]) -> None:
    """pip ignores installed packages if it has a target. So it gets a virtual environment that sees them."""
    import venv

    home, target = stage / "venv", stage / "packages"
    python = home / "bin/python"
    venv.create(home, symlinks=True, clear=True)
    (library,) = home.glob("lib/*/site-packages")
    seen = dict.fromkeys([target, *(path.parent for path in installed), pip])
    (library / "installed.pth").write_bytes(b"\n".join(map(os.fsencode, seen)))
    made = set((home / "bin").iterdir())
    run(python, "-m", "pip", "install", "--no-input", "--no-user", "--no-warn-script-location", *arguments)
    (library / "installed.pth").unlink()
    shutil.copytree(library, target, symlinks=True, dirs_exist_ok=True)
    for script in set((home / "bin").iterdir()) - made:
        (target / "bin").mkdir(exist_ok=True)
        if script.is_file():
            moved = target / "bin" / script.name
            moved.write_bytes(script.read_bytes().replace(os.fsencode(python), os.fsencode(sys.executable), 1))
            shutil.copymode(script, moved)


def install(tool: str, installed: list[Path], stage: Path, arguments: list[str]) -> None:
    pip = find_pip() if tool != "uv" else None
    has_uv = tool != "pip" and subprocess.call("uv --version >/dev/null 2>&1", shell=True) == 0
    if pip and (tool or not has_uv):
        with_pip(pip, installed, stage, arguments)
    elif has_uv:
        options = like_pip((stage / "requirements.txt").read_text("utf-8")) if tool == "as-pip" else []
        with_uv(installed, stage, [*options, *arguments])
    else:
        needed = tool if tool in ("pip", "uv") else "uv or pip"
        sys.exit(f"{needed} is needed on this peer: install it beside {sys.executable}")


def main() -> None:
    if sys.path[0] == os.path.dirname(os.path.abspath(__file__)):
        del sys.path[0]
    if sys.argv[1] == "list":
        return list_installed(sys.argv[2])
    tool, version, folder, *arguments = sys.argv[2:]
    stage = Path(folder)
    installed = [Path(os.fsdecode(path)) for path in (stage / "installed").read_bytes().split(b"\0")[1:]]
    if version:
        install("as-pip" if tool == "pip" else "", [], stage, [tool + version])
        os.environ["PATH"] = f"{stage}/packages/bin:{os.environ.get('PATH', '')}"
    if b"--hash=" in (stage / "requirements.txt").read_bytes() or "--no-deps" in arguments:
        # A lock file has several indexes, and its hashes or exact versions settle which file is right.
        os.environ.setdefault("UV_INDEX_STRATEGY", "unsafe-first-match")
    install(tool, installed, stage, ["-r", str(stage / "requirements.txt"), *arguments])


if __name__ == "__main__":
    main()
