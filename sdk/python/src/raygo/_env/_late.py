"""Sends the modules that a driver has gained since `init`, and so are not in the job's bundle.

Each function names them, and takes them up when it is unpickled: see `_imports.load`. As with a task's own files, a
small set is sent inline, and a larger one is uploaded once as an archive.
"""

from __future__ import annotations

import contextlib
import functools
import io
import os
import pickle
import sys
import time
import warnings
from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, Any

from raygo._env import _imports, _runtime_env, _search, _versions
from raygo._env._drift import Drift

if TYPE_CHECKING:
    from raygo._env._own import Source

_ARCHIVES = "RAYGO_ARCHIVES"  # ArchivesVariable of internal/ipc


class Watch:
    """Knows what a job's bundle has of the driver's modules, and notices when there are more."""

    def __init__(self, env: Mapping[str, Any], with_files: bool) -> None:
        """`env` is the job's runtime_env. Without `with_files` nothing is sent: workers read modules in place."""
        self._excludes = tuple(env.get("excludes", ()))
        self._work = os.path.abspath(os.path.expanduser(env["working_dir"])) if "working_dir" in env else None
        self._with_files = with_files
        self.began = time.time_ns()
        self._drift = Drift(shares_folder=self._work is None)
        self.versions = _versions.Comparison()
        # The names that were in sys.modules at the last scan.
        self._seen: set[str] = set()
        # The files of the program's own modules that were imported so far, by module name.
        self._modules: dict[str, str] = {}
        self._sys_path: list[str] = []
        # The length of sys.modules at the last scan. With `_sys_path` it shows cheaply that nothing has changed.
        self._count = 0
        # `_search.own_path` at the last scan, and the importable names in each of its folders.
        self._folders: tuple[list[str], list[frozenset[str]]] = ([], [])
        # The pickled layout and files that workers need beside the bundle. It is empty if they need none.
        self.additions = b""
        # The files that the bundle has, by their names in its folder own/.
        self.files: dict[str, Source] = {}
        # The CIDs of the archives among the additions, and the files in them.
        self._archives: list[str] = []
        self._archived: dict[str, Source] = {}
        # The contents and modes of the files that were sent inline. An edit must not change what later tasks get.
        self._inline: dict[Source, tuple[bytes, int]] = {}
        self._scan()
        # The search path, and the modules that are not on it, as they were when the job began.
        self.path = self._path
        self.named = self._named() if with_files else {}
        self.files = self._choose(self.named)
        self.in_work: Collection[str] = ()  # the names of the files that travel as working_dir
        # Whether `additions` must be packed even if a scan finds nothing new. Without a bundle's layout, workers know
        # of no modules outside sys.path yet.
        self._stale = not with_files

    def current(self, thorough: bool) -> bytes:
        """Return the additions, brought up to date. This runs for every call, so the usual answer must be quick."""
        self._drift.check(thorough)
        if thorough or self._stale or len(sys.modules) != self._count or sys.path != self._sys_path:
            if self._scan() or self._stale:
                self._stale = True  # for the next call, if the upload fails or is interrupted
                additions = self._pack()
                if additions != self.additions:
                    self.additions = additions
                self._stale = False
        return self.additions

    def _scan(self) -> bool:
        """Scan sys.modules and sys.path, and say whether the driver may have other modules than at the last scan."""
        names, self._sys_path = set(sys.modules.copy()), list(sys.path)
        self.versions.check()
        new = _search.own_modules(sorted(names - self._seen))
        if new:
            self._drift.add(new)
        self._seen, self._count, self._modules = names, len(names), self._modules | new
        self._path = _search.own_path()
        listed = [_importable_in(entry) for entry in self._path if self._with_files and entry != _search.STDLIB]
        before, self._folders = self._folders, (self._path, listed)
        return before != self._folders or not all(map(self._is_in_bundle, new, new.values()))

    def _is_in_bundle(self, name: str, file: str) -> bool:
        has = self.files.get(_search.place_of(name, file)) == (file, None)
        return has and not _search.off_path({name: file}, self._path)

    def _named(self) -> dict[str, str]:
        editable = _search.editable_modules() if self._with_files else {}
        return _search.off_path(editable | self._modules, self._path)

    def _choose(self, named: Mapping[str, str]) -> dict[str, Source]:
        if not self._with_files:
            return {}
        from raygo._env import _own

        return _own.choose(self._path, self._modules, named, self._excludes, self._work)

    def _pack(self) -> bytes:
        """Pickle the layout and the files that the bundle lacks, for `_imports.load`. Return b"" if nothing differs."""
        named = self._named()
        sources = {name: source for name, source in self._choose(named).items() if self._is_new(name, source)}
        if self._path == self.path and named == self.named and not sources:
            return b""
        from raygo._env._bundle import TooLarge

        try:
            files = self._send(sources)
        except TooLarge as error:
            warnings.warn(
                f"raygo: only peers that have them at the same path can import the modules added since init(): {error}",
                stacklevel=2,
            )
            files = {}
        return self._pickled(_imports.layout_of(self._path, named, origins_of(sources, files | self._archived)), files)

    def _send(self, sources: Mapping[str, Source]) -> dict[str, tuple[bytes, int]]:
        """Upload the files that no archive has yet. If they are to be sent inline, return their contents and modes."""
        new = {name: source for name, source in sources.items() if self._archived.get(name) != source}
        if not new:
            return {}
        from raygo._env import _task_files

        with _task_files.TaskFiles() as bundle:
            for name, source in new.items():
                if source in self._inline:
                    bundle.add_content(name, *self._inline[source])
                    continue
                with contextlib.suppress(FileNotFoundError):
                    bundle.add(name, source)
            if bundle.size <= _runtime_env.MAX_TASK_FILES:
                files = dict(_task_files.contents(io.BytesIO(bundle.finished().read())))
                self._inline = {new[name]: file for name, file in files.items()}
                return files
            self._archives += _task_files.named_in([bundle.send()])
            self._archived |= {name: new[name] for name in bundle.namelist()}
            return {}

    def _pickled(self, layout: object, files: dict[str, tuple[bytes, int]]) -> bytes:
        """Return additions. The archives come after the pickle, where workers of 0.4.0 do not look."""
        return pickle.dumps((layout, files), 5) + " ".join(self._archives).encode()

    def _is_new(self, name: str, source: Source) -> bool:
        if self.files.get(name) == source or name in self.in_work:
            return False
        # What the program writes into a package that has travelled is its output, unless it is code.
        return name.endswith((".py", ".so")) or f"{name.partition('/')[0]}/__init__.py" not in self.files


def _importable_in(folder: str) -> frozenset[str]:
    """The modules and packages in a folder. A program's output there is no reason to choose the files anew."""
    try:
        return _listed(folder, os.stat(folder).st_mtime_ns)
    except OSError:  # as for a zip file
        return frozenset()


@functools.lru_cache(maxsize=64)
def _listed(folder: str, _changed: int) -> frozenset[str]:
    names = os.listdir(folder)
    packages = [name for name in names if name.isidentifier() and os.path.isfile(f"{folder}/{name}/__init__.py")]
    return frozenset([*packages, *(name for name in names if name.endswith((".py", ".so")))])


def origins_of(sources: Mapping[str, Source], names: Collection[str]) -> dict[str, str]:
    """The `origins` of a layout, for the files that travel."""
    return {name: source.file for name, source in sources.items() if source.member is None and name in names}


watch: Watch | None = None  # of the driver's job; None in a worker


def additions(thorough: bool = False) -> bytes:
    """What workers need beside the bundle; empty for nothing. The answer is the same object until it changes.

    thorough also looks for files that have appeared in the folders of sys.path.
    """
    return watch.current(thorough) if watch else _imports.received


def variables(additions: bytes) -> dict[str, str]:
    """Return the variables by which a class has peers fetch and keep the archives among the additions."""
    archives = _imports.archives_in(additions)
    return {_ARCHIVES: " ".join(archives)} if archives else {}


def carrying(additions: bytes, function: bytes) -> bytes:
    """Return a pickle that gives what the pickle `function` does, and brings the additions along."""
    return pickle.dumps(_Carrier(additions, function), 5) if additions else function


class _Carrier:
    def __init__(self, *arguments: bytes) -> None:
        self._arguments = arguments

    def __reduce__(self) -> tuple[Any, ...]:
        return _imports.load, self._arguments
