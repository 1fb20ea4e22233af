"""Asks uv what a project or a script is locked to, so that raygo needs none of uv's rules."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import unquote

from raygo import _platform
from raygo._env import _versions

EVERYTHING = ("--all-packages", "--all-extras", "--all-groups")

# The options by which `uv run` and `uv export` both choose what is installed.
_SWITCHES = {*EVERYTHING, "--no-dev", "--only-dev", "--no-default-groups"}
_WITH_VALUE = {"--extra", "--no-extra", "--group", "--no-group", "--only-group", "--package"}
# The beginnings of uv's variables that say where things are and how to reach them. Others may change what it exports.
_HARMLESS = tuple(
    "INDEX DEFAULT_INDEX EXTRA_INDEX_URL FIND_LINKS KEYRING_PROVIDER CREDENTIALS_DIR INSECURE_HOST NATIVE_TLS "
    "SYSTEM_CERTS HTTP_ OFFLINE CACHE_DIR NO_CACHE CONFIG_FILE NO_CONFIG PYTHON_".split()
)


class Build(NamedTuple):
    """A version of a package at one index."""

    name: str
    version: str
    source: str  # the URL of its index; empty if uv does not say
    marker: str  # for which machines it is; empty for all
    hashes: tuple[str, ...]  # of its files, as ALGORITHM:DIGEST


def export(folder: Path, *arguments: str) -> str:
    """Run `uv export` in a folder. Raises ValueError with what uv has said."""
    uv = shutil.which(os.environ.get("UV", "uv")) or shutil.which("uv", path=os.path.dirname(sys.executable))
    if uv is None:
        raise ValueError("uv is not on PATH")
    variables = {name: value for name, value in os.environ.items() if _is_passed_on(name)}
    for name in variables.keys() & {"UV_CONFIG_FILE", "UV_CACHE_DIR"}:
        variables[name] = variables[name] and os.path.abspath(variables[name])
    done = subprocess.run(
        [uv, "export", "--color=never", *arguments],
        cwd=folder,
        env=variables,
        stdin=subprocess.DEVNULL,
        capture_output=True,
    )
    if done.returncode:
        raise ValueError(done.stderr.decode(errors="replace").strip())
    return done.stdout.decode()


def _is_passed_on(variable: str) -> bool:
    return not variable.startswith("UV_") or variable.removeprefix("UV_").startswith(_HARMLESS)


def builds_in_lock(lock: Path) -> list[Build]:
    """List the builds of a lock file without uv, and so without their markers. Raises ValueError or OSError."""
    packages = toml(lock.read_text("utf-8")).get("package", ())
    return [
        Build(_versions.normal(package["name"]), package["version"], package["source"]["registry"], "", ())
        for package in packages
        if "registry" in package.get("source", ())
    ]


def builds(folder: Path, *arguments: str) -> list[Build]:
    """List the packages that come from indexes, for these arguments of `uv export`. Raises ValueError.

    The standard format has one set of extras, and must have hashes: uv would download every platform's files if an
    index has none. So in those cases the list is read from uv's bill of materials, which has no hashes.
    """
    try:
        locked = toml(export(folder, *arguments, "--format=pylock.toml", "--offline")).get("packages", ())
    except ValueError:
        listed = json.loads(export(folder, *arguments, "--format=cyclonedx1.5")).get("components", ())
        return [build for build in map(_of_component, listed) if build]
    return [_of_locked(package) for package in locked if "wheels" in package or "sdist" in package]


def _of_locked(package: dict[str, Any]) -> Build:
    files = [*package.get("wheels", ()), package.get("sdist", {})]
    hashes = tuple(f"{algorithm}:{digest}" for file in files for algorithm, digest in file.get("hashes", {}).items())
    name, version = _versions.normal(package["name"]), package.get("version", "")
    return Build(name, version, package.get("index", ""), package.get("marker", ""), hashes)


def _of_component(component: dict[str, Any]) -> Build | None:
    package, _, qualifier = component.get("purl", "").partition("?")
    kind, _, index = qualifier.partition("=")
    if not package or kind not in ("", "repository_url"):  # a member of the workspace, or a package from a URL
        return None
    marker = next((each["value"] for each in component.get("properties", ()) if each["name"].endswith(":marker")), "")
    return Build(_versions.normal(component["name"]), component["version"], unquote(index), marker, ())


def selection() -> list[str]:
    """Return the extras and groups that the nearest `uv run` above this process has named."""
    parents = {process.pid: process.parent for process in _platform.processes()}
    pid = os.getpid()
    while pid := parents.pop(pid, 0):
        command = os.fsdecode(_platform.command_line(pid)).rstrip("\0").split("\0")
        if os.path.basename(command[0]) == "uv" and "run" in command:
            return _selection_in(command)
    return []


def _selection_in(command: list[str]) -> list[str]:
    own = sys.argv[1:]
    if own and command[-len(own) :] == own:  # the program may have options of the same names
        command = command[: -len(own)]
    options = []
    for word, following in zip(command, [*command[1:], ""], strict=True):
        if word in _WITH_VALUE:
            options.append(f"{word}={following}")
        elif word in _SWITCHES or word.partition("=")[0] in _WITH_VALUE:
            options.append(word)
    return options


def toml(text: str) -> dict[str, Any]:
    """Parse TOML. Raises ValueError."""
    import tomllib  # most programs start without it

    return tomllib.loads(text)
