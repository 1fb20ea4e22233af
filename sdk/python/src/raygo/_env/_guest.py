"""Packs this program for a *guest*: a worker that runs its code in another job, as a replica of a running Serve does.

That job's bundle has another program, and this one's goes with its own job. So a guest's PythonEnv has all its files:
"work" and "modules" as for any task with files of its own, and "own", a bundle with own/ and a layout.
"""

from __future__ import annotations

import base64
import contextlib
import io
import json
import os
import sys
import zipfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from raygo._env import _caller, _imports, _late, _own, _runtime_env, _search, _urls
from raygo._env._bundle import Bundle
from raygo._env._task_files import MARK, TaskFiles, named_in

_MAX_INLINE = 2 * _runtime_env.MAX_TASK_FILES  # what a task's working_dir and py_modules may have together
_PARTS = ("work", "modules", "own")


def runtime_env(env: Mapping[str, Any]) -> tuple[dict[str, str], list[str]]:
    """Return a runtime_env that means in any job what `env` means here, and the archives that it names."""
    setup = json.loads(_runtime_env.of_class(env)[_runtime_env.VARIABLE])
    setup.pop("own", None)
    packer = _Packer(setup)
    if "work" not in setup:
        packer.add_named("working_dir", "work")
    if "modules" not in setup:
        packer.add_named("py_modules", "modules")
    packer.add_own()
    return {_runtime_env.GUEST: json.dumps(setup, sort_keys=True)}, named_in(setup[part] for part in _PARTS)


def archives_of(env: Mapping[str, Any]) -> list[str]:
    """Return the archives that a result of `runtime_env` names, and none for any other runtime_env."""
    setup = json.loads(env.get(_runtime_env.GUEST, "{}"))
    return named_in(setup.get(part, "") for part in _PARTS)


def _is_in(path: str, *folders: str) -> bool:
    return any(Path(path).is_relative_to(folder) for folder in folders)


class _Packer:
    """Puts into a PythonEnv the files that it would get from this job's bundle."""

    def __init__(self, setup: dict[str, Any]) -> None:
        self._setup = setup
        self._excludes = setup["given"].get("excludes", ())
        self._copies = _imports.copies

    @contextlib.contextmanager
    def _part(self, part: str) -> Iterator[Bundle]:
        with TaskFiles() as bundle:
            bundle.compression = zipfile.ZIP_DEFLATED
            yield bundle
            size = bundle.packed_size + sum(len(self._packed(other)) for other in _PARTS)
            self._setup[part] = bundle.inline() if size <= _MAX_INLINE else bundle.send()

    def _packed(self, part: str) -> bytes:
        return base64.b64decode(self._setup.get(part, ""))

    def add_named(self, field: str, part: str) -> None:
        """Add the job's working_dir or py_modules. If it has none, an empty part hides those of the other job."""
        value = self._setup["given"].get(field)
        named = [value] if isinstance(value, str) else list(value or ())
        urls = [each for each in named if _urls.is_for_workers(each, _runtime_env.MAX_TASK_FILES)]
        with self._part(part) as bundle:
            if not self._copies:
                self._add_originals(bundle, field, urls)
            elif not urls or urls != named:  # its paths are those of the machine that began the job
                urls = []
                folder = Path(self._copies[0 if part == "work" else 1])
                if folder.is_dir():
                    bundle.add_tree(part, folder, self._excludes)
        self._setup[f"{part}_urls"] = urls

    def _add_originals(self, bundle: Bundle, field: str, urls: list[str]) -> None:
        for each in _runtime_env.originals.get(field, ()):
            if each not in urls:
                bundle.add_named({field: each if field == "working_dir" else [each], "excludes": self._excludes})
        if field == "py_modules" and "caller" in self._setup:
            for name, path in _caller.of_driver().files.items():
                bundle.add(f"modules/{name}", path)

    def add_own(self) -> None:
        """Add the program's other modules."""
        path = _search.own_path()
        modules = _search.own_modules(sys.modules.copy())
        named = _search.off_path(_search.editable_modules() | modules, path)
        if self._copies:
            work = self._copies[0]
            self._setup["work_path"] = [os.path.relpath(entry, work) for entry in path if _is_in(entry, work)]
        provided = [*self._copies, *(f"{job}/program/sdk" for job in self._job_dir())]
        path = [entry for entry in path if not _is_in(entry, *provided)]
        modules = {name: file for name, file in modules.items() if not _is_in(file, *provided)}
        self._add_files(_own.choose(path, modules, named, self._excludes, None), path, named)

    def _job_dir(self) -> list[str]:
        """Return the folder that ends with this job, if this process has one."""
        return [str(Path(work).parents[1]) for work in self._copies[:1]]

    def _add_files(self, files: Mapping[str, _own.Source], path: list[str], named: dict[str, str]) -> None:
        shadowed: set[str] = set()
        for part in ("work", "modules"):
            if self._packed(part).startswith(MARK):  # its modules travel twice, and come first all the same
                continue
            with zipfile.ZipFile(io.BytesIO(self._packed(part))) as archive:
                shadowed |= {name.partition("/")[2] for name in archive.namelist()}
        files = {name: source for name, source in files.items() if name not in shadowed}
        lasting = [entry for entry in path if not _is_in(entry, *self._job_dir())]
        layout = _imports.layout_of(lasting, named, _late.origins_of(files, files))
        with self._part("own") as bundle:
            for name, source in sorted(files.items()):
                bundle.add(f"own/{name}", source)
            bundle.writestr(zipfile.ZipInfo(_imports.LAYOUT_FILE), json.dumps(layout), zipfile.ZIP_DEFLATED)
