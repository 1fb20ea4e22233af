"""Decides which files stay out of a bundle, by patterns as gitignore(5) describes them."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterable
from pathlib import Path

from pathspec import GitIgnoreSpec

_NEVER = (".git/", "__pycache__/", ".venv/", "venv/")


class Patterns:
    """Lists of patterns, each for the paths below one folder. Of two that match, the later counts."""

    def __init__(self, lists: tuple[tuple[str, GitIgnoreSpec], ...] = ()) -> None:
        self._lists = lists

    def add(self, folder: Path, lines: Iterable[str]) -> Patterns:
        """Return these and more."""
        valid = []
        for line in lines:
            with contextlib.suppress(ValueError):  # as in Git, a malformed pattern matches nothing
                GitIgnoreSpec.from_lines([line])
                valid.append(line)
        return Patterns((*self._lists, (os.path.join(folder, ""), GitIgnoreSpec.from_lines(valid))))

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
        return self.add(folder, text.split("\n"))

    def match(self, path: Path, is_folder: bool) -> bool:
        """Report whether a path is left out. The folders above it must have been asked about before."""
        text = f"{path}/" if is_folder else str(path)
        for folder, spec in reversed(self._lists):
            verdict = spec.check_file(text.removeprefix(folder)).include
            if verdict is not None:
                return verdict
        return False


def excluded(folder: Path, excludes: Iterable[str]) -> Patterns:
    """The `excludes` of a runtime_env, and what never travels."""
    return Patterns().add(folder, [*_NEVER, *excludes])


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
