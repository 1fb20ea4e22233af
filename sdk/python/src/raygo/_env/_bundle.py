"""Writes a bundle: the zip file in which a program travels. internal/ipc/python.go has its layout.

Equal files make equal bytes, so a peer that has a bundle does not fetch it again.

Folders that are added to `sys.path` after `init`, and modules that are written or loaded then, travel with the next
call. If a file that was sent is edited, tasks keep the old version.

A peer that has all files of the bundle at the same paths and with the same bytes, as on a shared file system,
imports the originals. Tasks there find every file beside their modules. A submitted or detached job imports the
copies all the same, so later edits do not reach it. On other peers than the driver's, `$PYTHONPATH` is the peer's.
"""

from __future__ import annotations

import io
import os
import shutil
import zipfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from pathlib import Path
from types import ModuleType
from typing import IO, Any

from raygo._env import _archives, _ignore, _unnamed, _urls
from raygo._env._archives import MAX_FILES
from raygo._env._ignore import Patterns
from raygo._env._left import LeftBehind
from raygo._env._own import Source

UTF8_FLAG = 0x800
# A folder whose name is this and a CID has a copy of that archive of the peers. A bundle then only names the archive.
AT_PEERS = ".raygo-at-peers."
_INCLUDE = "/needs-raygo-0.6.0"  # includePrefix of internal/bundle


class TooLarge(ValueError):
    """There are more files than may travel."""


class _Entry(zipfile.ZipInfo):
    def _encodeFilenameFlags(self) -> tuple[bytes, int]:
        """Write the bytes that the name has on the disk. zipfile itself fails on those that are not UTF-8."""
        flags = self.flag_bits & ~UTF8_FLAG  # The newest Pythons set it for every name.
        try:
            return self.filename.encode(), flags | (0 if self.filename.isascii() else UTF8_FLAG)
        except UnicodeEncodeError:
            return os.fsencode(self.filename), flags


class Bundle(zipfile.ZipFile):
    """A bundle that is being written. It raises TooLarge beyond the limits of `_archives`."""

    def __init__(self, file: IO[bytes]) -> None:
        super().__init__(file, "w")
        self.size = 0
        self.left_behind = LeftBehind()
        self._included: set[str] = set()  # the names of the files in archives that it only names

    def add(self, name: str, file: Path | Source) -> None:
        """Adds a file. Of two with one name the first counts, as on sys.path."""
        with (Source(str(file)) if isinstance(file, Path) else file).open() as (source, size, mode):
            self._copy(name, source, size, mode)

    def add_content(self, name: str, content: bytes, mode: int) -> None:
        """Adds a file that has been read before."""
        source = io.BytesIO(content)
        source.name = name
        self._copy(name, source, len(content), mode)

    def add_installed(self, name: str, folder: Path) -> None:
        """Adds an installed package, whatever Git thinks of the place where it lies."""
        for path in sorted(folder.rglob("*")):
            if path.is_file() and path.parent.name != "__pycache__":
                self.add(f"{name}/{path.relative_to(folder)}", path)

    def add_tree(self, name: str, folder: Path, excludes: Iterable[str] = (), unnamed: bool = False) -> None:
        """Adds what neither excludes nor a .gitignore or .rayignore in the folder leaves out.

        `unnamed` says that the user has not asked for this folder, so the rules of `_unnamed` apply too.
        """
        overrule = _unnamed.GitView(folder).rule if unnamed else None
        for path, rule in _walk(folder, _ignore.excluded(folder, excludes), Patterns(), overrule):
            place = f"{name}/{path.relative_to(folder)}"
            if rule:
                self.left_behind.add(place.partition("/")[2], rule)
            elif path.is_dir():
                self._add_folder(place)
            else:
                self.add(place, path)

    def _add_folder(self, name: str) -> None:
        if f"{name}/" not in self.NameToInfo:
            self._count(name, 0)
            self.writestr(_Entry(f"{name}/"), b"")

    def add_named(self, env: Mapping[str, Any], unnamed_work: bool = False) -> None:
        """Adds working_dir and py_modules of a runtime_env. `unnamed_work` says that raygo has chosen the former."""
        excludes = env.get("excludes", ())
        if "working_dir" in env:
            self._add_folder("work")
            self._add_work(env["working_dir"], excludes, unnamed_work)
        for module in env.get("py_modules", ()):
            self._add_module(location(module) if isinstance(module, ModuleType) else module, excludes)

    def _add_work(self, given: str | os.PathLike[str], excludes: Iterable[str], unnamed: bool) -> None:
        if _urls.is_remote(given):
            with _urls.read("working_dir", str(given)) as entries:
                self.add_entries("work", entries)
            return
        path = _existing("working_dir", given)
        if path.is_dir():
            self.add_tree("work", path, excludes, unnamed)
            return
        if path.parent.name.startswith(AT_PEERS):
            self._include("work", path)
            return
        with _archives.read(path) as entries:
            is_bare = path.name.startswith(_archives.PACKED)
            self.add_entries("work", entries if is_bare else _archives.unwrapped(entries))

    def _add_module(self, given: str | os.PathLike[str], excludes: Iterable[str]) -> None:
        if _urls.is_remote(given):
            with _urls.read("py_modules", str(given)) as entries:
                self.add_entries("modules", entries)
            return
        path = _existing("py_modules", given)
        if path.is_dir():
            self.add_tree(f"modules/{path.name}", path, excludes)
        elif path.parent.name.startswith(AT_PEERS):
            self._include("modules", path)
        elif path.suffix == ".py":
            self.add(f"modules/{path.name}", path)
        else:
            with _archives.read(path) as entries:
                self.add_entries("modules", entries)
                if str(given).startswith("file://") and path.suffix != ".whl":  # it is both a path and a URL
                    self.add_entries("modules", _archives.unwrapped(entries, keep_package=True))

    def _include(self, name: str, copy: Path) -> None:
        """Name an archive that peers unpack into a folder. Its files count toward the limits."""
        with zipfile.ZipFile(copy) as archive:
            for info in archive.infolist():
                place = f"{name}/{info.filename}"
                if not self._has(place):
                    self._count(copy.name, info.file_size)
                    self._included.add(place)
        self.add_content(f"{_INCLUDE}/{name}/{copy.parent.name.removeprefix(AT_PEERS)}", b"", 0)

    def _has(self, name: str) -> bool:
        return name in self.NameToInfo or name in self._included

    def add_entries(self, name: str, entries: Iterable[_archives.Entry]) -> None:
        """Adds the members of an archive to a folder."""
        for entry in entries:
            if entry.kind == "odd":
                self.left_behind.add(entry.name, _archives.ODD)
            elif entry.kind == "folder":
                self._add_folder(f"{name}/{entry.name}")
            else:
                with entry.open() as source:
                    self._copy(f"{name}/{entry.name}", source, entry.size, entry.mode)

    def _count(self, origin: str, size: int) -> None:
        self.size += size
        if self.size > _archives.MAX_BYTES or len(self.filelist) + len(self._included) >= MAX_FILES:
            raise TooLarge(
                f"with {origin} there are more than {_archives.MAX_BYTES:,} bytes or {MAX_FILES:,} files to send: "
                "leave some out with runtime_env={'excludes': [...]}"
            )

    def _copy(self, name: str, source: IO[bytes], size: int, mode: int) -> None:
        if self._has(name):
            return
        self._count(source.name, size)
        info = _Entry(name)
        info.compress_type = self.compression
        info.external_attr = (0o100755 if mode & 0o100 else 0o100644) << 16
        with self.open(info, "w") as target:
            shutil.copyfileobj(source, target)


class Package(Bundle):
    """One working_dir or module as Ray's HTTP API takes it: without the bundle's folder around it."""

    def _add_folder(self, name: str) -> None:
        if "/" in name:
            super()._add_folder(name.partition("/")[2])

    def _copy(self, name: str, source: IO[bytes], size: int, mode: int) -> None:
        super()._copy(name.partition("/")[2], source, size, mode)


def location(module: ModuleType) -> Path:
    """The folder of a package, or the file of a module."""
    path = next(iter(getattr(module, "__path__", ())), None) or getattr(module, "__file__", None)
    if path is None:
        raise ValueError(f"runtime_env['py_modules']: the module {module.__name__} has no file")
    return Path(path)


def _existing(field: str, name: str | os.PathLike[str]) -> Path:
    path = Path(os.path.abspath(_urls.path_of(os.fspath(name))))
    if not path.exists():
        raise ValueError(f"runtime_env[{field!r}]: {name} is not a file or folder on this machine")
    return path


def _walk(
    folder: Path,
    excluded: Patterns,
    ignored: Patterns,
    overrule: Callable[[Path, str], str] | None,
    above: tuple[Path, ...] = (),
) -> Iterator[tuple[Path, str]]:
    """Yield the files, and the folders that get no file. Each comes with the rule that leaves it out, or with ""."""
    real = folder.resolve()
    if real in above:
        yield folder, "it is a link that leads back to a folder above it"
        return
    ignored = ignored.add_files_of(folder)
    is_empty = True
    for path in sorted(folder.iterdir()):
        is_folder = path.is_dir()
        if rule := excluded.rule(path, is_folder):
            if path.name != "__pycache__":
                yield path, rule
        elif rule := ignored.rule(path, is_folder, overrule):
            yield path, f"{rule}: to send it, add a line with ! and its path to .rayignore"
        elif is_folder:
            is_empty = False
            yield from _walk(path, excluded, ignored, overrule, (*above, real))
        elif path.is_file():
            is_empty = False
            yield path, ""
    if is_empty and above:
        yield folder, ""
