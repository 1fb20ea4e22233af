"""Chooses the files of the program's own modules. On other peers they lie in one folder, the bundle's own/.

A folder of sys.path may be a whole home. So its modules and packages travel, and a folder without __init__.py or
code that Git ignores only if the program imports it: if it is in sys.modules, or an import statement names it.
"""

from __future__ import annotations

import contextlib
import os
import re
import sys
import zipfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import lru_cache, partial
from importlib.machinery import PathFinder
from pathlib import Path
from typing import IO, NamedTuple

from raygo._env import _ignore, _search
from raygo._env._ignore import Patterns

# Data files of a package that nobody named travel up to this size.
MAX_DATA_FILE = 1 << 20

_CODE = (".py", ".pyc", ".so")
_IMPORT = re.compile(
    rb"(?m)(?:^|[:;])[ \t]*(?:lazy[ \t]+)?(?:from[ \t]+([\w.]+)[ \t]+)?import\b[ \t]*(\([^)]*\)|[^\n;#]*)"
)


class Source(NamedTuple):
    """A file, or a member of a zip file."""

    file: str
    member: str | None = None

    @contextlib.contextmanager
    def open(self) -> Iterator[tuple[IO[bytes], int, int]]:
        """Give the file with its size and its mode."""
        if self.member is None:
            with open(self.file, "rb") as file:
                status = os.fstat(file.fileno())
                yield file, status.st_size, status.st_mode
        else:
            archive = _archive(self.file, os.stat(self.file).st_mtime_ns)
            info = archive.getinfo(self.member)
            with archive.open(info) as member:
                yield member, info.file_size, info.external_attr >> 16


@lru_cache(maxsize=1)  # its members are read one after the other
def _archive(path: str, _changed: int) -> zipfile.ZipFile:
    return zipfile.ZipFile(path)


class _Place(NamedTuple):
    """A folder that is being searched for files, and the rules that apply in it."""

    folder: Path
    # The folder's path in own/, with a slash at its end. It is empty for an entry of sys.path.
    name: str
    # The `excludes` of the runtime_env, which leave a file out even if it is imported.
    excluded: Patterns
    # The patterns of .gitignore and .rayignore, which leave code out unless it is imported.
    ignored: Patterns
    above: tuple[Path, ...] = ()  # the real folders that it lies in
    # Whether Git ignores the folder, so that only code travels from it and no data.
    only_code: bool = False


def choose(
    path: list[str], modules: Mapping[str, str], named: Mapping[str, str], excludes: Iterable[str], work: str | None
) -> dict[str, Source]:
    """Return the files by their names in own/.

    The first three arguments are those of `_search`: `own_path`, `own_modules` and `off_path`. work is the
    working_dir, which travels by itself.
    """
    choice = _Choice([".*", *excludes])
    for name, file in named.items():
        choice.add_named(name, file)
    behind = False
    for entry in path:
        if entry == _search.STDLIB:
            behind = True
        elif entry != work and not _search.is_installed(entry):
            choice.add_entry(entry, behind)
    choice.follow_imports(modules)
    for name, file in modules.items():
        choice.add_imported(name, file)
    return choice.files


class _Choice:
    """Collects in `files` what `choose` returns."""

    def __init__(self, excludes: list[str]) -> None:
        self.files: dict[str, Source] = {}
        self._excludes = excludes
        self._excluded = _ignore.excluded(Path("/"), excludes)  # for names in own/
        # The top-level names that earlier entries of sys.path provide, and whether each is a package.
        self._is_package: dict[str, bool] = {}
        self._unread: list[str] = []  # source files whose import statements were not followed yet
        # What travels if it is imported: by a top-level name, or by "." and the last part of a name.
        self._if_imported: dict[str, list[Callable[[], None]]] = {}

    def add_named(self, name: str, file: str) -> None:
        """Add a module that is not on sys.path, with all of its folder if it is a package."""
        self.add_imported(name, file)
        place = _search.place_of(name, file)
        if place in self.files and os.path.basename(file) == "__init__.py":
            self._add_folder(self._start(Path(file).parent, place.removesuffix("__init__.py")))

    def add_imported(self, name: str, file: str) -> None:
        """Add the file of a module that is in use, unless `excludes` names it."""
        place = _search.place_of(name, file)
        if place not in self.files and os.path.isfile(file) and not self._excluded.covers(Path("/", place)):
            self._add(place, Path(file))

    def add_entry(self, entry: str, behind: bool) -> None:
        """Add what can be imported from an entry of sys.path. behind says that installed modules come first."""
        if archive := _search.archive_of(entry):
            self._add_archive(archive, entry, behind)
            return
        place = self._start(Path(entry), "")
        place = place._replace(ignored=place.ignored.add_files_of(place.folder))
        found: dict[str, bool] = {}
        for path in _listed(place.folder):
            name, is_folder = path.name.partition(".")[0], os.path.isdir(path)
            if not (path.name.isidentifier() if is_folder else name.isidentifier() and path.suffix in _CODE):
                continue
            if self._is_shadowed(name, is_folder, behind) or place.excluded.match(path, is_folder):
                continue
            ignored = place.ignored.match(path, is_folder)
            add = partial(self._add_child, place._replace(only_code=ignored), path)
            if is_folder and not os.path.isfile(path / "__init__.py"):
                self._if_imported.setdefault(name, []).append(partial(_unless_installed, name, add))
                continue
            found[name] = is_folder or found.get(name, False)
            if ignored:
                self._if_imported.setdefault(name, []).append(add)
            else:
                add()
        self._is_package = found | self._is_package

    def follow_imports(self, modules: Iterable[str]) -> None:
        """Add what was held back, if it is imported or an import statement names it."""
        names = {name.partition(".")[0] for name in sys.modules.copy()}
        names |= {f".{part}" for name in modules for part in name.split(".")}
        script = getattr(sys.modules.get("__main__"), "__file__", None)
        self._unread += [script] if script else []
        while self._if_imported:
            while self._unread:
                names |= _imported_by(self._unread.pop())
            due = sorted(names & self._if_imported.keys())
            if not due:
                return
            for name in due:
                for add in self._if_imported.pop(name):
                    add()

    def _start(self, folder: Path, name: str) -> _Place:
        return _Place(folder, name, _ignore.excluded(folder, self._excludes), _ignore.inherited(folder))

    def _is_shadowed(self, name: str, is_folder: bool, behind: bool) -> bool:
        # The folders of one name are merged: they may be the parts of a namespace package.
        if name in self._is_package and not (is_folder and self._is_package[name]):
            return True
        return name == "raygo" or behind and _is_installed(name)

    def _add_child(self, place: _Place, path: Path) -> None:
        if os.path.isdir(path):
            self._add_folder(place._replace(folder=path, name=f"{place.name}{path.name}/"))
        elif os.path.isfile(path) and (
            path.suffix in _CODE or not place.only_code and path.stat().st_size <= MAX_DATA_FILE
        ):
            self._add(place.name + path.name, path)

    def _add_folder(self, place: _Place) -> None:
        real = place.folder.resolve()
        if real in place.above:  # a link that leads back
            return
        place = place._replace(above=(*place.above, real), ignored=place.ignored.add_files_of(place.folder))
        for path in _listed(place.folder):
            is_folder = os.path.isdir(path)
            if place.excluded.match(path, is_folder):
                continue
            if place.only_code or not place.ignored.match(path, is_folder):
                self._add_child(place, path)
            elif is_folder or path.suffix in _CODE:
                add = partial(self._add_child, place._replace(only_code=True), path)
                self._if_imported.setdefault("." + path.name.partition(".")[0], []).append(add)

    def _add_archive(self, archive: str, entry: str, behind: bool) -> None:
        inside = os.path.join(entry[len(archive) + 1 :], "")
        found = {}
        # Python passes over an entry that is no zip file too.
        with contextlib.suppress(OSError, zipfile.BadZipFile), zipfile.ZipFile(archive) as file:
            for member in file.namelist():
                place = member.removeprefix(inside)
                name, is_folder = re.split("[./]", place)[0], "/" in place
                if not member.startswith(inside) or member.endswith("/") or ".." in place.split("/") or not name:
                    continue
                if not self._is_shadowed(name, is_folder, behind) and not self._excluded.covers(Path("/", place)):
                    self.files.setdefault(place, Source(archive, member))
                    if place in (f"{name}.py", f"{name}/__init__.py"):
                        found[name] = is_folder
        self._is_package = found | self._is_package

    def _add(self, name: str, path: Path) -> None:
        if name not in self.files and os.access(path, os.R_OK):
            self.files[name] = Source(str(path))
            if name.endswith(".py"):
                self._unread.append(str(path))


def _listed(folder: Path) -> list[Path]:
    try:
        return sorted(folder.iterdir())
    except OSError:  # nothing in it can be imported either
        return []


def _is_installed(name: str) -> bool:
    """Report whether the interpreter has a module or a regular package of that name."""
    if name in sys.stdlib_module_names:
        return True
    spec = PathFinder.find_spec(name, [p for p in sys.path if isinstance(p, str) and _search.is_installed(p)])
    return spec is not None and spec.origin is not None


def _unless_installed(name: str, add: Callable[[], None]) -> None:
    if not _is_installed(name):  # wherever it is on sys.path, it comes before a folder without __init__.py
        add()


def _imported_by(file: str) -> set[str]:
    """The top-level names in a file's import statements, and each name in them with a dot before it."""
    try:
        text = Path(file).read_bytes()
    except OSError:
        return set()
    names = set()
    for module, items in _IMPORT.findall(text):
        names |= {b"." + word for word in re.findall(rb"\w+", module + b" " + items)}
        names |= {module.partition(b".")[0]} if module else set(re.findall(rb"(?:^|,)\s*(\w+)", items))
    return {name.decode() for name in names}
