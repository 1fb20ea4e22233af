"""Decides what travels of a folder that the user has not asked to upload, and so has not checked for secrets.

ListUnnamed of internal/bundle has the same rules.
"""

from __future__ import annotations

import os
import posixpath
import subprocess
import sys
from pathlib import Path, PurePosixPath

from raygo._env import _ignore


class GitView:
    """What Git says of the files below a folder. Outside a repository it knows none."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._tracked = _with_folders(self._list("--cached"))
        self._commits: dict[str, bool] = {}
        others = ("--others", "--exclude-standard")
        for name in self._list(*others, "--ignored", "--directory") if _ignore.heeds_git() else ():
            self._commits[name] = False
            self._commits.pop(posixpath.dirname(name), None)  # Git first lists a folder whose content it all ignores
        self._commits.update(dict.fromkeys(_with_folders(self._list(*others)), True))

    def _list(self, *flags: str) -> list[str]:
        command = ["git", "-C", str(self._folder), "ls-files", "-z", *flags]
        try:
            listed = subprocess.run(command, capture_output=True, check=False).stdout
        except FileNotFoundError:  # there is no Git
            return []
        return [posixpath.normpath(os.fsdecode(name)) for name in listed.split(b"\0") if name]

    def rule(self, path: Path, by_pattern: str) -> str:
        """Say why a path stays behind, or return "". `by_pattern` is what the folder's .gitignore files say."""
        name = path.relative_to(self._folder).as_posix()
        commits = self._commits.get(name)
        if name in self._tracked:
            return ""
        if by_pattern and not commits:
            return by_pattern
        if path.name == ".python-version":  # `uv run` and pyenv choose the interpreter by it
            return ""
        if commits is False:
            return "Git ignores it"
        if (path.name == ".env" or path.name.startswith(".env.")) and not path.is_dir():
            # Libraries that load such a file say nothing if it is missing.
            print(f"raygo: {name} is not uploaded; to send it, add the line !{name} to .rayignore", file=sys.stderr)
            return "it may have secrets, and Git does not track it"
        # A hidden folder without tracked files is entered only because a .rayignore asks for it.
        above = (folder for folder in PurePosixPath(name).parents if str(folder) in self._tracked)
        is_hidden = any(each.name.startswith(".") for each in (path, *above))
        return "it is hidden, and Git does not track it" if is_hidden else ""


def _with_folders(names: list[str]) -> set[str]:
    split = (name.split("/") for name in names)
    return {"/".join(parts[:end]) for parts in split for end in range(1, len(parts) + 1)}
