"""Says which index each package of a uv project or script comes from. uv knows that; its settings add the logins.

A requirements file cannot say it, so it goes into comments, which internal/process/python/install.py reads:

    --extra-index-url https://example.com/simple # raygo:index=2&name=vendor&explicit=1
    tensors==1.0 # raygo:from=2&own-build=1

Index 0 is PyPI, for which a peer may have a mirror. `name` finds the login in UV_INDEX_NAME_PASSWORD. An `explicit`
index serves only the packages that name it. With `own-build`, a peer's package of the same version is no substitute.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import glob
import os
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlencode

from raygo._env import _uv, _versions
from raygo._env._uv import Build

_PYPI = "https://pypi.org/simple"
_PINNED = re.compile(r"([\w.-]+)==([^\s;]+)(?: *; *(.*?))?(?: +--hash=.*)?")
_HEADER = re.compile(r"(?m)^# /// script\s*\n((?:#.*\n)*?)# ///\s*$")


@dataclasses.dataclass
class _Index:
    url: str  # with its login, if the settings have one there
    name: str = ""
    is_default: bool = False
    is_explicit: bool = False
    is_flat: bool = False


class Sources:
    """The indexes in the order of their priority, and the builds that packages are locked to.

    `in_use` is for a project whose extras or groups exclude each other. It lists the builds of those that are in use.
    """

    def __init__(
        self,
        declared: Iterable[_Index] = (),
        builds: Iterable[Build] = (),
        folder: Path = Path(),
        in_use: Callable[[], list[Build]] | None = None,
    ) -> None:
        self._indexes = {_PYPI: _Index(_PYPI)}  # by their URLs without logins
        self._folder, self._in_use = folder, in_use
        declared, of_user = list(declared), list(_of_user())
        self._folders = [self._path_of(index.url) for index in declared + of_user if not _is_remote(index.url)]
        for index in filter(lambda index: _is_remote(index.url), declared):
            self._indexes.setdefault(_bare(index.url), index)
        self._of_user = {_bare(index.url): index for index in of_user}
        self._builds = self._by_name(builds)
        used = {build.source for builds in self._builds.values() for build in builds}
        general = [index for index in self._others() if _is_remote(index.url) and not index.is_explicit]
        general = [index for index in general if not index.is_flat]
        if general and used and _PYPI not in used and not any(index.is_default for index in general):
            general[-1].is_default = True  # PyPI may be out of reach

    def _by_name(self, builds: Iterable[Build]) -> dict[str, list[Build]]:
        """Sort builds by their packages, and make their indexes known."""
        found: dict[str, list[Build]] = {}
        for build in builds:
            url = _bare(build.source) if _is_remote(build.source) else self._folder_of(build) or _PYPI
            if url not in self._indexes:
                is_flat = not _is_remote(url) and _has_archives(self._path_of(url))
                self._indexes[url] = self._of_user.get(url) or _Index(url, is_flat=is_flat)
            found.setdefault(build.name, []).append(build._replace(source=url))
        return found

    def _path_of(self, url: str) -> Path:
        path = unquote(url.removeprefix("file://")) if url.startswith("file://") else url
        return Path(os.path.abspath(self._folder / path))

    def _folder_of(self, build: Build) -> str:
        """Return the URL of the folder that a build is from, or "". uv does not name it in every format."""
        if build.source:
            return self._path_of(build.source).as_uri()
        for folder in self._folders:
            files = [*folder.glob(f"*-{build.version}*"), *folder.glob(f"*/*-{build.version}*")]
            if any(_versions.normal(file.name.partition(f"-{build.version}")[0]) == build.name for file in files):
                return folder.as_uri()
        return ""

    def _others(self) -> list[_Index]:
        return list(self._indexes.values())[1:]

    def lines(self) -> list[str]:
        """Return the lines of a requirements file that name the indexes."""
        used = {build.source for builds in self._builds.values() for build in builds}
        lines = []
        for number, index in enumerate(self._others(), 1):
            option = "--find-links" if index.is_flat else "--index-url" if index.is_default else "--extra-index-url"
            note = _note({"index": str(number), "name": index.name, "explicit": int(index.is_explicit)})
            if not index.is_explicit or _bare(index.url) in used:
                lines.append(f"{option} {index.url}{note}")
        return sorted(lines, key=lambda line: not line.startswith("--index-url"))  # pip forgets those before it

    def _of_version(self, name: str, version: str) -> list[Build]:
        """List the builds that an installed package may be. A script without a lock has no version for its builds."""
        return [build for build in self._builds.get(name, ()) if build.version in (version, "")]

    def is_from_folder(self, name: str, version: str) -> bool:
        """Say whether an installed package may be from an index that is a folder."""
        return any(not _is_remote(build.source) for build in self._of_version(name, version))

    def is_undecided(self, name: str, version: str) -> bool:
        """Say whether an installed package may be from either of two indexes, and nothing tells from which."""
        return _differ(self._of_version(name, version)) and not self._by_marker(name, version)

    def _by_marker(self, name: str, version: str) -> list[Build]:
        """List the builds among which each machine chooses for itself, if the installed version is one of them."""
        builds = self._by_name(self._in_use()).get(name, []) if self._in_use else self._builds[name]
        return builds if any(build.version in (version, "") for build in builds) else []

    def tied(self, requirement: str) -> str:
        """Add its index to the requirement NAME==VERSION of an installed package. It may become several lines."""
        pinned = _PINNED.fullmatch(requirement)
        name, version = (_versions.normal(pinned[1]), pinned[2]) if pinned else ("", "")
        builds = self._of_version(name, version)
        if not builds or not self._others():
            return requirement
        is_one_of_several = _differ(builds) or (sys.platform != "linux" and _differ(self._builds[name]))
        if is_one_of_several and (choices := self._by_marker(name, version)):
            return "\n".join(self._exactly(build, version, build.marker) for build in choices)
        if _differ(builds):
            _warn(
                f"{name} {version} is at several indexes, and peers take it from {builds[0].source}. "
                "To choose, name your extras and groups in the command `uv run`"
            )
        if _differ(builds) or self._is_special(builds[0], version):
            return self._exactly(builds[0], version, pinned[3] if pinned else "")
        return requirement + self._note_on(builds[0], is_own=False)

    def _exactly(self, build: Build, installed: str, marker: str | None) -> str:
        """Return the line for a build that no other of its version can replace."""
        line = f"{build.name}=={build.version or installed}" + (f" ; {marker}" if marker else "")
        if sys.platform == "linux":  # the list of another system is resolved again, and pip wants hashes of all or none
            line += "".join(f" --hash={digest}" for digest in build.hashes)
        return line + self._note_on(build, is_own=True)

    def tied_export(self, requirement: str) -> str:
        """Add its index to a line that `uv export` has written for the same builds."""
        pinned = _PINNED.fullmatch(requirement)
        if not pinned or not self._others():
            return requirement
        builds = self._of_version(_versions.normal(pinned[1]), pinned[2])
        for build in builds:
            if not _differ(builds) or build.marker == pinned[3]:
                return requirement + self._note_on(build, _differ(builds) or self._is_special(build, pinned[2]))
        return requirement

    def _is_special(self, build: Build, version: str) -> bool:
        return self._indexes[build.source].is_explicit and "+" not in version  # 2.8.0+cpu names its build

    def _note_on(self, build: Build, is_own: bool) -> str:
        return _note({"from": str(list(self._indexes).index(build.source)), "own-build": int(is_own)})


def _differ(builds: list[Build]) -> bool:
    return len({build.source for build in builds}) > 1


def of_project(lock: str, selection: Iterable[str] = _uv.EVERYTHING) -> Sources:
    """Ask uv about a uv.lock, with these of its extras and groups, and read the settings of its workspace."""
    folder = Path(lock).absolute().parent
    root = _settings_in(folder)
    members = [member for pattern in root.get("workspace", {}).get("members", ()) for member in _glob(folder, pattern)]
    settings = [_toml_file(folder / "uv.toml"), root, *map(_settings_in, members)]
    declared = [index for each in settings for index in _declared(each)]
    registries = set(re.findall(r"""registry\s*=\s*["'](.+?)["']""", Path(lock).read_text("utf-8", "replace")))
    if not declared and registries <= {_PYPI}:  # most projects, which then start without a run of uv
        return Sources()
    has_conflicts = any(each.get("conflicts") for each in settings)
    in_use = functools.cache(lambda: _builds(Path(lock).absolute(), "--frozen", *_uv.selection()))
    builds = _builds(Path(lock).absolute(), "--frozen", *selection, or_else=in_use if has_conflicts else None)
    return Sources(declared, builds, folder, in_use if has_conflicts else None)


def of_script(script: str) -> Sources:
    """Ask uv about a script that names indexes in its header, or has a lock file."""
    header = _HEADER.search(Path(script).read_text("utf-8-sig", "replace")) if os.path.isfile(script) else None
    if not header:
        return Sources()
    settings = _toml(re.sub(r"(?m)^# ?", "", header[1])).get("tool", {}).get("uv", {})
    path, declared = Path(script).absolute(), list(_declared(settings))
    if os.path.isfile(f"{path}.lock"):
        return Sources(declared, _builds(Path(f"{path}.lock"), "--frozen", f"--script={path}"), path.parent)
    builds = _builds(Path(f"{path}.lock"), f"--script={path}") if settings.get("sources") else []
    return Sources(declared, [build._replace(version="", hashes=()) for build in builds], path.parent)


def _builds(lock: Path, *arguments: str, or_else: Callable[[], list[Build]] | None = None) -> list[Build]:
    """A package must never lose its index: a peer would look for its name on the public one."""
    try:
        return _uv.builds(lock.parent, *arguments)
    except ValueError as error:
        if or_else:  # an older uv cannot list extras that exclude each other
            return or_else()
        with contextlib.suppress(ValueError, OSError, KeyError):
            return _uv.builds_in_lock(lock)
        raise ValueError(
            f"the indexes of this program's packages are unknown, since `uv export` has failed: {error}. "
            f"Make {lock} with `uv lock`"
        ) from None


def _settings_in(folder: Path) -> dict[str, Any]:
    return dict(_toml_file(folder / "pyproject.toml").get("tool", {}).get("uv", {}))


def _glob(folder: Path, pattern: str) -> list[Path]:
    return sorted(folder / name for name in glob.glob(pattern, root_dir=folder, recursive=True))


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
    yield from (_Index(url, is_flat=True) for url in os.environ.get("UV_FIND_LINKS", "").split(",") if url)


def _has_archives(folder: Path) -> bool:
    return folder.is_dir() and any(name.endswith((".whl", ".gz", ".zip")) for name in os.listdir(folder))


def _is_remote(url: str) -> bool:
    return url.startswith(("http://", "https://"))


def _bare(url: str) -> str:
    return re.sub(r"//[^/]*@", "//", url, count=1).rstrip("/")


def _note(fields: dict[str, object]) -> str:
    return " # raygo:" + urlencode({name: value for name, value in fields.items() if value})


def _warn(text: str) -> None:
    print(f"raygo: {text}", file=sys.stderr)


def _toml_file(path: Path) -> dict[str, Any]:
    return _toml(path.read_text("utf-8-sig")) if os.access(path, os.R_OK) else {}


def _toml(text: str) -> dict[str, Any]:
    try:
        return _uv.toml(text)
    except ValueError as error:  # uv reads a newer TOML, and the lock file alone is often enough
        if re.search("index|find-links", text):
            _warn(f"peers will lack the names and logins of uv's indexes: {error}")
        return {}
