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
import re
import shutil
import subprocess
import sys
import sysconfig
from importlib.util import find_spec
from pathlib import Path
from urllib.parse import parse_qsl, quote

NOTE = " # raygo:"  # begins a comment that ties packages to indexes: see raygo/_env/_indexes.py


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
    pip = find_spec("pip")
    if pip and pip.origin:
        return Path(pip.origin).parents[1]
    bundled = Path(sysconfig.get_path("stdlib"), "ensurepip/_bundled")
    folder = sysconfig.get_config_var("WHEEL_PKG_DIR") or bundled  # Debian and Fedora keep it elsewhere
    return next(Path(folder).glob("pip-*.whl"), None)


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


def may_use_uv(tool: str) -> bool:
    return tool != "pip" and subprocess.call("uv --version >/dev/null 2>&1", shell=True) == 0


def install(tool: str, installed: list[Path], stage: Path, arguments: list[str]) -> None:
    pip = find_pip() if tool != "uv" else None
    has_uv = may_use_uv(tool)
    if pip and (tool or not has_uv):
        with_pip(pip, installed, stage, arguments)
    elif has_uv:
        options = like_pip((stage / "requirements.txt").read_text("utf-8")) if tool == "as-pip" else []
        with_uv(installed, stage, [*options, *arguments])
    else:
        needed = tool if tool in ("pip", "uv") else "uv or pip"
        sys.exit(f"{needed} is needed on this peer: install it beside {sys.executable}")


def with_login(line: str, index_name: str) -> str:
    """Put the login from uv's variables into the URL of an index, where pip finds it too."""
    prefix = "UV_INDEX_" + re.sub(r"\W", "_", index_name).upper()
    login = [quote(os.environ.get(f"{prefix}_{part}", ""), safe="") for part in ("USERNAME", "PASSWORD")]
    if not any(login):
        return line
    return re.sub(r"//(?:([^/:@]*)[^/]*@)?", lambda old: f"//{login[0] or old[1] or ''}:{login[1]}@", line, count=1)


def install_by_index(tool: str, installed: list[Path], stage: Path, arguments: list[str]) -> None:
    """Run the tool once for the packages of each index, and then for those that are tied to none."""
    file = stage / "requirements.txt"
    indexes: dict[str, str] = {}  # their lines, by their numbers
    general: list[str] = []  # the lines of those that may serve any package
    # Requirements by their index, whether it has its own builds, and whether they have hashes: pip wants all or none.
    groups: dict[tuple[str, bool, bool], list[str]] = {}
    untied: list[str] = []
    for whole in file.read_text("utf-8").splitlines():
        line, _, comment = whole.partition(NOTE)
        note = dict(parse_qsl(comment))
        if "index" in note:
            indexes[note["index"]] = with_login(line, note.get("name", ""))
            if "explicit" not in note:
                general.append(indexes[note["index"]])
        elif "from" in note:
            groups.setdefault((note["from"], "own-build" in note, "--hash=" in line), []).append(line)
        else:
            untied.append(line)
    configured = os.environ.get("UV_INDEX", "").split()
    strategy = os.environ.get("UV_INDEX_STRATEGY", "unsafe-first-match")
    by_priority = sorted(general, key=lambda line: line.startswith("--index-url"))
    general_urls = [line.split()[1] for line in by_priority if not line.startswith("--find-links")]

    def run_with(lines: list[str], urls: list[str], seen: list[Path], options: list[str]) -> None:
        # pip goes by the file. In uv the peer's settings outrank that, and this variable outranks them.
        os.environ["UV_INDEX"] = " ".join([*urls, *configured])
        file.write_text("\n".join(lines) + "\n", "utf-8")
        install(tool, seen, stage, [*arguments, *(option for option in options if option not in arguments)])

    for (number, is_own_build, _), requirements in groups.items():
        option, _, url = indexes.get(number, "").partition(" ")
        seen = [] if is_own_build else installed
        os.environ["UV_INDEX_STRATEGY"] = "first-index" if url else strategy
        if not url:  # PyPI, or the peer's mirror of it
            run_with(requirements, [], seen, ["--no-deps"])
        elif option == "--find-links":
            run_with(["--no-index", indexes[number], *requirements], [], seen, ["--no-deps"])
        elif may_use_uv(tool):  # the later indexes have the tools that build a source package
            run_with(requirements, [url, *general_urls], seen, ["--no-deps"])
        else:
            run_with([f"--index-url {url}", *requirements], [], seen, ["--no-deps"])
    os.environ["UV_INDEX_STRATEGY"] = strategy
    if "--no-deps" not in arguments:  # what they require is looked for too, with all versions kept
        untied += [line for requirements in groups.values() for line in requirements]
    if untied:
        run_with([*general, *untied], general_urls, installed, [])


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
    arguments = ["-r", str(stage / "requirements.txt"), *arguments]
    if NOTE.encode() in (stage / "requirements.txt").read_bytes():
        install_by_index(tool, installed, stage, arguments)
    else:
        install(tool, installed, stage, arguments)


if __name__ == "__main__":
    main()
