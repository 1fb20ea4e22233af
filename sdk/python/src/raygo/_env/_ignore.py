"""Decides which files stay out of a bundle, by patterns as gitignore(5) describes them.

internal/bundle/ignore.go has the same rules, and test_code_transfer.py compares the two with each other and with Git.
"""

from __future__ import annotations

import codecs
import contextlib
import os
import re
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import NamedTuple

from pathspec import GitIgnoreSpec, Pattern

_NEVER = (".git/", "__pycache__/", ".venv/", "venv/")
# pathspec applies the pattern of a folder to all that is below it, and Git does not. So patterns and paths get a last
# element that no real path has. It also says whether the path is a folder.
_FILE, _FOLDER, _EITHER = "/\0f", "/\0d", "/\0?"


class _Line(NamedTuple):
    text: str
    pattern: Pattern
    # For a line with ! in a .rayignore, what is inside the folders that it names. Earlier files do not count there.
    inside: Pattern | None
    rule: str  # names the line for the user; empty if it is negated
    of_rayignore: bool


class _List(NamedTuple):
    folder: str  # with a final slash
    lines: list[_Line]


def _parsed(line: str, source: str) -> _Line:
    text = line.removeprefix("!").removesuffix("/")
    if "/" not in text:
        text = f"**/{text}"
    if text.endswith("/**"):  # it matches what is inside, and not the folder itself
        text += "/*"
    text = "/" + text.removeprefix("/")
    pattern = _compiled(text + (_FOLDER if line.endswith("/") else _EITHER))
    of_rayignore = source.endswith(".rayignore")
    if not line.startswith("!"):
        return _Line(line, pattern, None, f"{source} has the pattern {line!r}", of_rayignore)
    return _Line(line, pattern, _compiled(f"{text}/**/*{_EITHER}") if of_rayignore else None, "", of_rayignore)


def _compiled(text: str) -> Pattern:
    return next(iter(GitIgnoreSpec.from_lines([text]).patterns))


def _decoded(data: bytes) -> str:
    """Return the text of an ignore file. It is UTF-8, unless it begins with the mark of UTF-16, as PowerShell's do."""
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return data.decode("utf-16", "replace")
    return data.decode("utf-8-sig", "surrogateescape")


def _as_utf8(name: str) -> str:
    """Return a file's name as a UTF-8 locale has it. Text that no file can be named in this locale stays."""
    try:
        return os.fsencode(name).decode("utf-8", "surrogateescape")
    except UnicodeEncodeError:
        return name


class Patterns:
    """Lists of patterns, each for the paths below one folder. Of two that match, the later counts."""

    def __init__(self, lists: tuple[_List, ...] = ()) -> None:
        self._lists = lists

    def add(self, folder: Path, lines: Iterable[str], source: str) -> Patterns:
        """Return these and more."""
        valid = []
        for given in lines:
            line = given.rstrip("\t\r\n")
            if not line.endswith("\\ "):
                line = line.rstrip(" \t")
            if line.removeprefix("!").strip("/") and not line.startswith("#"):
                with contextlib.suppress(ValueError, re.error):  # as in Git, a malformed pattern matches nothing
                    valid.append(_parsed(line, source))
        return Patterns((*self._lists, _List(os.path.join(folder, ""), valid)))

    def add_files_of(self, folder: Path) -> Patterns:
        """Return these and the patterns in a folder's .gitignore and .rayignore."""
        patterns = self
        for name in (".gitignore", ".rayignore") if heeds_git() else (".rayignore",):
            patterns = patterns._add_file(folder, folder / name)
        return patterns

    def _add_file(self, folder: Path, file: Path) -> Patterns:
        if not os.path.isfile(file):
            return self
        return self.add(folder, re.split(r"[\r\n]", _decoded(file.read_bytes())), str(file))

    def match(self, path: Path, is_folder: bool) -> bool:
        """Report whether a module is left out, or a package as a whole, as by "gen/**".

        The folders above it must have been asked about before.
        """
        if self.rule(path, is_folder):
            return True
        of_contents = self._deciding(path / "\0", is_folder=False) if is_folder else None
        return bool(of_contents and of_contents.rule and of_contents.text.endswith("/**"))

    def covers(self, file: Path) -> bool:
        """Report whether a file is left out. If no pattern names it, the nearest folder that one names decides."""
        for path in (file, *file.parents[:-1]):
            line = self._deciding(path, is_folder=path != file)
            if line:
                return bool(line.rule)
        return False

    def rule(self, path: Path, is_folder: bool, overrule: Callable[[Path, str], str] | None = None) -> str:
        """Say which pattern leaves a path out. Return "" if none does. The folders above it were not left out.

        `overrule` may change that answer, unless it comes from a .rayignore.
        """
        line = self._deciding(path, is_folder)
        rule = line.rule if line else ""
        return rule if overrule is None or line and line.of_rayignore else overrule(path, rule)

    def _deciding(self, path: Path, is_folder: bool) -> _Line | None:
        for folder, lines in reversed(self._lists):
            name = _as_utf8(str(path).removeprefix(folder)) + (_FOLDER if is_folder else _FILE)
            for line in reversed(lines):
                if line.pattern.match_file(name):
                    return line
            if any(line.inside and line.inside.match_file(name) for line in lines):
                break
        return None


def excluded(folder: Path, excludes: Iterable[str]) -> Patterns:
    """The `excludes` of a runtime_env, and what never travels."""
    never = Patterns().add(folder, _NEVER, "raygo's own list")
    return never.add(folder, map(_as_utf8, excludes), "`excludes` of the runtime_env")


def inherited(folder: Path) -> Patterns:
    """What the folders above this one say, up to the top of its Git repository."""
    line = [folder, *folder.parents]
    top = next((above for above in line if os.path.exists(above / ".git")), None)
    if top is None or not heeds_git():
        return Patterns()
    patterns = Patterns()._add_file(top, top / ".git/info/exclude")
    for depth in range(line.index(top), 0, -1):
        patterns = patterns.add_files_of(line[depth])
        if patterns.match(line[depth - 1], is_folder=True):
            return Patterns()  # the whole folder is outside the repository's view
    return patterns


def heeds_git() -> bool:
    """Report whether what Git ignores stays behind."""
    return os.environ.get("RAY_RUNTIME_ENV_IGNORE_GITIGNORE") != "1"
