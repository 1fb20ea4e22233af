"""Reads requirements files and lock files into lines that need no other file at a peer."""

from __future__ import annotations

import codecs
import os
import re
from pathlib import Path

from raygo._env import _indexes, _uv, _versions

_INCLUDE = re.compile(r"\s*(?:-r|--requirement|(?P<constrains>-c|--constraint))[\s=]*(?P<file>.+?)(\s+#.*)?\s*")
_MAX_DEPTH = 20
_MARKS = {  # the longer ones first
    codecs.BOM_UTF32_LE: "utf-32",
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
}


def read(path: str) -> list[str]:
    """The lines of a file, without comments."""
    if not os.path.isfile(path):
        raise ValueError(f"runtime_env: {path} is not a file; to name packages, use a list")
    if os.path.basename(path) == "uv.lock":
        return _exported(path)
    data = Path(path).read_bytes()
    text = data.decode(next((name for mark, name in _MARKS.items() if data.startswith(mark)), "utf-8-sig"), "replace")
    lines = [re.sub(r"(^|\s)#.*", "", line).rstrip() for line in text.splitlines()]
    if any("\N{REPLACEMENT CHARACTER}" in line or "\0" in line for line in lines):
        raise ValueError(f"runtime_env: {path} is in an unknown encoding: save it as UTF-8")
    return [line for line in lines if line]


def with_included(lines: list[str], folder: str) -> tuple[list[str], list[str]]:
    """Requirements and constraints, with the files that -r and -c name in them. Other files are left to the peer."""
    requirements: list[str] = []
    constraints: list[str] = []

    def add(lines: list[str], folder: str, to: list[str], depth: int) -> None:
        for line in lines:
            include = _INCLUDE.fullmatch(line)
            path = os.path.join(folder, include["file"].strip("'\"")) if include else ""
            if include and os.path.isfile(path):
                if depth == _MAX_DEPTH:
                    raise ValueError(f"runtime_env: {path} includes itself")
                add(
                    read(path), os.path.dirname(path), constraints if include["constrains"] else requirements, depth + 1
                )
            elif include and not re.search(r"""^["']?/|:|\$""", include["file"]):
                raise ValueError(f"runtime_env: {line!r} names {os.path.abspath(path)}, which is not a file")
            else:
                to.append(line)

    add(lines, folder, requirements, 0)
    if constraints:
        requirements.append("-c raygo-constraints.txt")  # see Packages in internal/ipc/python.go
    return requirements, constraints


def _exported(lock: str) -> list[str]:
    """The versions and hashes of a lock file. The project's own code travels in the bundle."""
    selection = ["--no-dev"]
    try:
        text = _uv.export(Path(lock).parent, "--frozen", *selection, "--no-emit-workspace", "--no-emit-package=raygo")
    except ValueError as error:
        raise ValueError(f"runtime_env: uv cannot read {lock}: {error}") from None
    sources = _indexes.of_project(lock, selection)
    lines = re.sub(r"(?m)(^|\s)#.*", "", text).replace("\\\n", "").splitlines()
    return [*sources.lines(), *(sources.tied_export(line.strip()) for line in lines if line.strip())]


def of_wheels(paths: list[str]) -> list[str]:
    """What some wheels require, without their extras, and apart from each other and from raygo or Ray."""
    import zipfile
    from email.parser import BytesHeaderParser

    lines: list[str] = []
    for path in filter(zipfile.is_zipfile, paths):  # the bundle tells of the others
        with zipfile.ZipFile(path) as wheel:
            for name in wheel.namelist():
                if re.fullmatch(r"[^/]+\.dist-info/METADATA", name):
                    lines += map(str, BytesHeaderParser().parsebytes(wheel.read(name)).get_all("Requires-Dist", []))
    had = {"ray", "raygo", *(_versions.normal(os.path.basename(path).partition("-")[0]) for path in paths)}
    lines = [line for line in lines if not re.search(r";.*\bextra *==", line)]
    return [line for line in lines if _versions.normal(re.split(r"[^\w.-]", line)[0]) not in had]
