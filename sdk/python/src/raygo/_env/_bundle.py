"""Writes a bundle: the zip file in which a program travels. sdk/ipc/python.go has its layout.

Equal files make equal bytes, so a peer that has a bundle does not fetch it again.
"""

from __future__ import annotations

import os
import re
import shutil
import zipfile
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from types import ModuleType
from typing import IO, Any

MAX_FILES = 100_000
# Data files of a package that nobody named travel up to this size.
MAX_DATA_FILE = 1 << 20

_NEVER = (".git/", "__pycache__/", ".venv/", "venv/")

# A pattern over absolute paths, in which a folder's ends with a slash, and whether it excludes.
_Rule = tuple[re.Pattern[str], bool]


class Bundle(zipfile.ZipFile):
    """A bundle of at most limit bytes. advice says what to do about more."""

    def __init__(self, file: IO[bytes], limit: int, advice: str) -> None:
        super().__init__(file, "w")
        self._limit, self._advice, self._size = limit, advice, 0

    def add(self, name: str, path: Path) -> None:
        """Adds a file. Of two with one name the first counts, as on sys.path."""
        with path.open("rb") as source:
            status = os.fstat(source.fileno())
            self._copy(name, source, status.st_size, status.st_mode)

    def add_tree(self, name: str, folder: Path, excludes: Iterable[str] = ()) -> None:
        """Adds what neither excludes nor a .gitignore or .rayignore in the folder leaves out."""
        for path in _walk(folder, _rules(folder, [*_NEVER, *excludes])):
            self.add(f"{name}/{path.relative_to(folder)}", path)

    def add_named(self, env: Mapping[str, Any]) -> None:
        """Adds working_dir and py_modules of a runtime_env."""
        excludes = env.get("excludes", ())
        if "working_dir" in env:
            path = _existing("working_dir", env["working_dir"])
            self.writestr(zipfile.ZipInfo("work/"), b"")
            if path.is_dir():
                self.add_tree("work", path, excludes)
            else:
                self._add_zip("work", path, unwrap=True)
        for module in env.get("py_modules", ()):
            path = _existing("py_modules", location(module) if isinstance(module, ModuleType) else module)
            if path.is_dir():
                self.add_tree(f"modules/{path.name}", path, excludes)
            elif path.suffix == ".py":
                self.add(f"modules/{path.name}", path)
            else:
                self._add_zip("modules", path, unwrap=False)

    def add_importable(self, folder: Path, imported: Iterable[Path], excludes: Iterable[str]) -> None:
        """Adds the modules and packages in a folder of sys.path, which may be a whole home.

        A folder without __init__.py counts only if it is among the imported ones.
        """
        rules = _rules(folder, [*_NEVER, ".*", *excludes])
        for top in sorted(folder.iterdir()):
            if not top.stem.isidentifier() or not os.access(top, os.R_OK) or _excluded(top, rules):
                continue
            if top.suffix == ".py" and top.is_file():
                self.add(f"own/{top.name}", top)
            elif top.name != "raygo" and (os.path.isfile(top / "__init__.py") or top in imported):
                for path in _walk(top, rules):
                    if path.suffix in (".py", ".so") or path.stat().st_size <= MAX_DATA_FILE:
                        self.add(f"own/{path.relative_to(folder)}", path)

    def _add_zip(self, name: str, path: Path, unwrap: bool) -> None:
        """unwrap leaves out the folder at the top, if everything is in one."""
        if not zipfile.is_zipfile(path):
            raise ValueError(f"runtime_env: {path} is neither a folder nor a zip file")
        with zipfile.ZipFile(path) as archive:
            files = [info for info in archive.infolist() if not info.is_dir()]
            tops = {info.filename[: info.filename.find("/") + 1] for info in files}
            top = tops.pop() if unwrap and len(tops) == 1 else ""
            for info in files:
                with archive.open(info) as source:
                    self._copy(f"{name}/{info.filename[len(top) :]}", source, info.file_size, info.external_attr >> 16)

    def _copy(self, name: str, source: IO[bytes], size: int, mode: int) -> None:
        if name in self.NameToInfo:
            return
        self._size += size
        if self._size > self._limit or len(self.filelist) >= MAX_FILES:
            raise ValueError(
                f"with {source.name} there are more than {self._limit:,} bytes or {MAX_FILES:,} files to send: "
                + self._advice
            )
        info = zipfile.ZipInfo(name)
        info.external_attr = (0o100755 if mode & 0o100 else 0o100644) << 16
        with self.open(info, "w") as target:
            shutil.copyfileobj(source, target)


def location(module: ModuleType) -> Path:
    """The folder of a package, or the file of a module."""
    path = next(iter(getattr(module, "__path__", ())), None) or getattr(module, "__file__", None)
    if path is None:
        raise ValueError(f"runtime_env['py_modules']: the module {module.__name__} has no file")
    return Path(path)


def _existing(field: str, name: str | os.PathLike[str]) -> Path:
    path = Path(os.path.abspath(os.path.expanduser(os.fspath(name).removeprefix("file://"))))
    if not path.exists():
        raise ValueError(f"runtime_env[{field!r}]: {name} is no file or folder on this machine")
    return path


def _walk(folder: Path, rules: list[_Rule], above: tuple[Path, ...] = ()) -> Iterator[Path]:
    real = folder.resolve()
    if real in above:  # a link that leads back
        return
    for ignore in (folder / ".gitignore", folder / ".rayignore"):
        if ignore.is_file():
            rules = rules + _rules(folder, ignore.read_text(errors="replace").splitlines())
    for path in sorted(folder.iterdir()):
        if _excluded(path, rules):
            continue
        if path.is_dir():
            yield from _walk(path, rules, (*above, real))
        elif path.is_file():
            yield path


def _excluded(path: Path, rules: list[_Rule]) -> bool:
    text = f"{path}/" if path.is_dir() else str(path)
    return next((excludes for pattern, excludes in reversed(rules) if pattern.fullmatch(text)), False)


def _rules(folder: Path, lines: Iterable[str]) -> list[_Rule]:
    """Reads patterns as gitignore(5) describes them."""
    rules = []
    for line in map(str.strip, lines):
        if not line or line.startswith("#"):
            continue
        pattern = line.removeprefix("!").rstrip("/")
        start = re.escape(os.path.join(folder, "")) + ("" if "/" in pattern else "(.*/)?")
        body = re.sub(r"\*\*/|/\*\*?$|\[[!^]?[\w.-]+\]|\\?.", _translated, pattern.lstrip("/"))
        rules.append((re.compile(start + body + ("/" if line.endswith("/") else "/?")), not line.startswith("!")))
    return rules


def _translated(match: re.Match[str]) -> str:
    token = match[0]
    if token[0] == "[" and len(token) > 1:
        return token.replace("[!", "[^")
    return {"**/": "(.*/)?", "/**": "/.+", "/*": "/[^/]+", "*": "[^/]*", "?": "[^/]"}.get(token, re.escape(token[-1]))
