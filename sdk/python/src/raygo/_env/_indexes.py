"""Says which index each package of a uv project or script comes from.

A requirements file cannot say that, so it goes into comments, which node/python/install.py reads:

    --extra-index-url https://example.com/simple # raygo:index=2&name=vendor&explicit=1
    tensors==1.0 # raygo:from=2&own-build=1

Index 0 is PyPI, for which a peer may have a mirror. `name` finds the login in UV_INDEX_NAME_PASSWORD. An `explicit`
index serves only the packages that name it. With `own-build`, a peer's package of the same version is no substitute.
"""

from __future__ import annotations

import dataclasses
import importlib
import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from raygo._env import _versions

_PYPI = "https://pypi.org/simple"
_LOCKED = re.compile(r'(?m)^name = "(.+)"\nversion = "(.+)"\nsource = { registry = "(.+)" }')
_HEADER = re.compile(r"(?m)^# /// script\n((?:#.*\n)*?)# ///$")


@dataclasses.dataclass
class _Index:
    url: str  # with its login, if the settings have one there
    name: str = ""
    is_default: bool = False
    is_explicit: bool = False
    is_flat: bool = False


class Sources:
    """The indexes in the order of their priority, and the packages that are tied to one."""

    def __init__(self, settings: dict[str, Any] | None = None, lock: Path | None = None) -> None:
        self._indexes = {_PYPI: _Index(_PYPI)}  # by their URLs as a lock file has them
        # The URLs by a package's name and version. An empty version stands for any.
        self._ties: dict[tuple[str, str], str] = {}
        # The packages whose index is a folder.
        self.from_folders: set[str] = set()
        for index in _declared(settings or {}):
            if _is_remote(index.url):
                self._indexes.setdefault(_bare(index.url), index)
        if lock:
            self._read_lock(lock)
        else:
            self._read_sources((settings or {}).get("sources", {}))

    def _read_lock(self, lock: Path) -> None:
        of_user = {_bare(index.url): index for index in _of_user()}
        found: dict[tuple[str, str], list[str]] = {}
        locked = _LOCKED.findall(lock.read_text("utf-8"))
        for name, version, registry in locked:
            if _is_remote(registry):
                url = _bare(registry)
                self._indexes.setdefault(url, of_user.get(url) or _Index(registry))
                found.setdefault((_versions.normal(name), version), []).append(url)
            else:
                self._indexes.setdefault(registry, _in_folder(lock.parent / registry.removeprefix("file://")))
                self.from_folders.add(_versions.normal(name))
        for package, urls in found.items():
            self._tie(package, urls, is_certain=len(urls) == 1)
        general = [index for index in self._others() if not index.is_explicit and not index.is_flat]
        uses_pypi = any(_PYPI in urls for urls in found.values())
        if general and not uses_pypi and not any(index.is_default for index in general):
            general[-1].is_default = True  # PyPI may be out of reach

    def _read_sources(self, sources: dict[str, Any]) -> None:
        for name, given in sources.items():
            choices = given if isinstance(given, list) else [given]
            names = [choice.get("index") for choice in choices]
            urls = [url for url, index in self._indexes.items() if index.name in names]
            is_certain = len(urls) == len(choices) == 1 and "marker" not in choices[0]
            self._tie((_versions.normal(name), ""), urls, is_certain)

    def _tie(self, package: tuple[str, str], urls: list[str], is_certain: bool) -> None:
        if is_certain:
            self._ties[package] = urls[0]
            return
        for url in urls:  # markers choose among them, so the peer looks in each
            self._indexes[url].is_explicit = False

    def _others(self) -> list[_Index]:
        return list(self._indexes.values())[1:]

    def lines(self) -> list[str]:
        """Return the lines of a requirements file that name the indexes."""
        lines = []
        for number, index in enumerate(self._others(), 1):
            option = "--find-links" if index.is_flat else "--index-url" if index.is_default else "--extra-index-url"
            note = _note({"index": str(number), "name": index.name, "explicit": int(index.is_explicit)})
            if not index.is_explicit or _bare(index.url) in self._ties.values():
                lines.append(f"{option} {index.url}{note}")
        return sorted(lines, key=lambda line: not line.startswith("--index-url"))  # pip forgets those before it

    def tied(self, requirement: str) -> str:
        """Add its index to a requirement of the form NAME==VERSION, if that is known."""
        pinned = re.match(r"([\w.-]+)==([^\s;]+)", requirement)
        if not pinned or not self._others():
            return requirement
        name, version = _versions.normal(pinned[1]), pinned[2]
        url = self._ties.get((name, version)) or self._ties.get((name, ""))
        if url is None:
            return requirement
        is_own_build = self._indexes[url].is_explicit and "+" not in version  # as in 2.8.0+cpu, which names its build
        return requirement + _note({"from": str(list(self._indexes).index(url)), "own-build": int(is_own_build)})


def of_project(lock: str) -> Sources:
    """Read a uv.lock, and the settings beside it."""
    folder = Path(lock).absolute().parent
    settings = _toml_file(folder / "pyproject.toml").get("tool", {}).get("uv", {})
    own_file = _toml_file(folder / "uv.toml")
    indexes = [*own_file.get("index", ()), *settings.get("index", ())]
    return Sources(settings | own_file | {"index": indexes}, Path(lock).absolute())


def of_script(script: str) -> Sources:
    """Read the header of a script, and its lock file if it has one."""
    header = _HEADER.search(Path(script).read_text("utf-8-sig", "replace")) if os.path.isfile(script) else None
    if not header:
        return Sources()
    settings = _toml(re.sub(r"(?m)^# ?", "", header[1])).get("tool", {}).get("uv", {})
    lock = Path(f"{script}.lock").absolute()
    return Sources(settings, lock if lock.is_file() else None)


def _declared(settings: dict[str, Any]) -> Iterator[_Index]:
    for index in settings.get("index", ()):
        is_default, is_explicit = bool(index.get("default")), bool(index.get("explicit"))
        yield _Index(index["url"], index.get("name", ""), is_default, is_explicit, index.get("format") == "flat")
    yield from (_Index(url) for url in settings.get("extra-index-url", ()))
    yield from (_Index(url, is_flat=True) for url in settings.get("find-links", ()))
    if "index-url" in settings:
        yield _Index(settings["index-url"], is_default=True)


def _of_user() -> Iterator[_Index]:
    """Yield the indexes of the user's own settings. A lock file has neither their names nor their logins."""
    folder = os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")
    yield from _declared(_toml_file(Path(os.environ.get("UV_CONFIG_FILE") or f"{folder}/uv/uv.toml")))
    for variable in ("UV_INDEX_URL", "UV_EXTRA_INDEX_URL", "UV_DEFAULT_INDEX", "UV_INDEX"):
        for name, url in re.findall(r"(?:([\w.-]+)=)?(\S+)", os.environ.get(variable, "")):
            yield _Index(url, name)
    yield from (_Index(url, is_flat=True) for url in os.environ.get("UV_FIND_LINKS", "").split(","))


def _in_folder(folder: Path) -> _Index:
    is_flat = folder.is_dir() and any(name.endswith((".whl", ".gz", ".zip")) for name in os.listdir(folder))
    return _Index(Path(os.path.abspath(folder)).as_uri(), is_flat=is_flat)


def _is_remote(url: str) -> bool:
    return url.startswith(("http://", "https://"))


def _bare(url: str) -> str:
    return re.sub(r"//[^/]*@", "//", url, count=1).rstrip("/")


def _note(fields: dict[str, object]) -> str:
    return " # raygo:" + urlencode({name: value for name, value in fields.items() if value})


def _toml_file(path: Path) -> dict[str, Any]:
    return _toml(path.read_text("utf-8-sig")) if os.access(path, os.R_OK) else {}


def _toml(text: str) -> dict[str, Any]:
    try:
        return dict(importlib.import_module("tomllib" if sys.version_info >= (3, 11) else "tomli").loads(text))
    except (ImportError, ValueError) as error:  # uv reads a newer TOML, and the lock file alone is often enough
        if re.search("index|find-links", text):
            print(f"raygo: peers will lack the names and logins of uv's indexes: {error}", file=sys.stderr)
        return {}
