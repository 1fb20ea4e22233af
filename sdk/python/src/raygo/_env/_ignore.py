"""Decides which files stay out of a bundle, by patterns as gitignore(5) describes them."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from pathspec import GitIgnoreSpec

_NEVER = (".git/", "__pycache__/", ".venv/", "venv/")


class _List(NamedTuple):
    folder: str  # with a final slash
    for_files: GitIgnoreSpec
    # The same without final slashes. Given "data/", pathspec would apply the patterns for that folder's files.
    for_folders: GitIgnoreSpec
    lines: list[str]  # of their patterns
    source: str  # what has them, in the user's words


class Patterns:
    """Lists of patterns, each for the paths below one folder. Of two that match, the later counts."""

    def __init__(self, lists: tuple[_List, ...] = ()) -> None:
        self._lists = lists

    def add(self, folder: Path, lines: Iterable[str], source: str) -> Patterns:
        """Return these and more."""
        valid = []
        for line in filter(None, lines):
            with contextlib.suppress(ValueError):  # as in Git, a malformed pattern matches nothing
                GitIgnoreSpec.from_lines([line])
                valid.append(line)
        for_folders = GitIgnoreSpec.from_lines(re.sub(r"(?<=[^!\\\s])/\s*$", "", line) for line in valid)
        more = _List(os.path.join(folder, ""), GitIgnoreSpec.from_lines(valid), for_folders, valid, source)
        return Patterns((*self._lists, more))

    def add_files_of(self, folder: Path) -> Patterns:
        """Return these and the patterns in a folder's .gitignore and .rayignore."""
        patterns = self
        for name in (".gitignore", ".rayignore") if _heeds_git() else (".rayignore",):
            patterns = patterns._add_file(folder, folder / name)
        return patterns

    def _add_file(self, folder: Path, file: Path) -> Patterns:
        if not os.path.isfile(file):
            return self
        text = file.read_text(encoding="utf-8-sig", errors="surrogateescape")
        return self.add(folder, text.split("\n"), str(file))

    def match(self, path: Path, is_folder: bool) -> bool:
        """Report whether a module is left out, or a package as a whole, as by "gen/**".

        The folders above it must have been asked about before.
        """
        return bool(self.rule(f"{path}/" if is_folder else path, is_folder=False))

    def rule(self, path: Path | str, is_folder: bool) -> str:
        """Say which pattern leaves a path out. Return "" if none does."""
        for folder, for_files, for_folders, lines, source in reversed(self._lists):
            spec = for_folders if is_folder else for_files
            verdict = spec.check_file(str(path).removeprefix(folder))
            if verdict.include is not None:
                return f"{source} has the pattern {lines[verdict.index or 0].strip()!r}" if verdict.include else ""
        return ""


def excluded(folder: Path, excludes: Iterable[str]) -> Patterns:
    """The `excludes` of a runtime_env, and what never travels."""
    return Patterns().add(folder, _NEVER, "raygo's own list").add(folder, excludes, "`excludes` of the runtime_env")


def inherited(folder: Path) -> Patterns:
    """What the folders above this one say, up to the top of its Git repository."""
    line = [folder, *folder.parents]
    top = next((above for above in line if os.path.exists(above / ".git")), None)
    if top is None or not _heeds_git():
        return Patterns()
    patterns = Patterns()._add_file(top, top / ".git/info/exclude")
    for depth in range(line.index(top), 0, -1):
        patterns = patterns.add_files_of(line[depth])
        if patterns.match(line[depth - 1], is_folder=True):
            return Patterns()  # the whole folder is outside the repository's view
    return patterns


def _heeds_git() -> bool:
    return os.environ.get("RAY_RUNTIME_ENV_IGNORE_GITIGNORE") != "1"
