"""Reads zip and tar files that may come from anywhere.

No name leads out of its folder, no link is ever made, and what an archive unpacks to is bounded.
"""

from __future__ import annotations

import bisect
import contextlib
import functools
import os
import posixpath
import stat
import tarfile
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import IO, Literal, NamedTuple, cast

# internal/process/python has the same bounds for a bundle.
MAX_BYTES = 1 << 30
MAX_FILES = 100_000
# Ray's clients give this prefix to a folder that they have packed. Such an archive has no folder around its content.
PACKED = "_ray_pkg_"
ODD = "it is neither a file nor a folder, nor a link to one in its archive"
_MAX_NAME = 4096
_MAX_HOPS = 8  # from link to link


class Entry(NamedTuple):
    """A member of an archive. A link that cannot be replaced with its target is "odd", as a device is."""

    name: str
    kind: Literal["file", "folder", "odd"]
    size: int
    mode: int
    open: Callable[[], IO[bytes]]
    target: str = ""  # of a link, from the top of the archive


@contextlib.contextmanager
def read(path: Path) -> Iterator[list[Entry]]:
    """List an archive, with copies in the place of links. Raises ValueError if it is unfit, also within the block."""
    try:
        with open(path, "rb") as file:
            is_zip = zipfile.is_zipfile(file) and path.suffix != ".tar"  # which may end with a zip file
            file.seek(0)
            members = _checked(_of_zip(file) if is_zip else _of_tar(file), path.name)
            yield _checked(_without_links(members), path.name)
    except tarfile.TarError:
        raise ValueError(f"{path.name} is neither a folder nor a whole zip or tar file") from None
    except (zipfile.BadZipFile, zlib.error, EOFError, NotImplementedError) as error:
        raise ValueError(f"the archive {path.name} cannot be read: {error}") from None


def _of_zip(file: IO[bytes]) -> Iterator[Entry]:
    archive = zipfile.ZipFile(file)
    for info in archive.infolist():
        if info.flag_bits & 1:
            raise zipfile.BadZipFile("it is encrypted")
        mode = info.external_attr >> 16
        entry = Entry(info.filename, "file", info.file_size, mode, functools.partial(archive.open, info))
        if info.filename.endswith("/"):
            entry = entry._replace(kind="folder")
        elif stat.S_ISLNK(mode):
            with entry.open() as link:
                entry = entry._replace(kind="odd", target=_beside(entry.name, os.fsdecode(link.read(_MAX_NAME))))
        yield entry


def _of_tar(file: IO[bytes]) -> Iterator[Entry]:
    archive = tarfile.open(fileobj=file)
    for info in archive:
        content = cast(Callable[[], IO[bytes]], functools.partial(archive.extractfile, info))
        entry = Entry(info.name, "odd", info.size, info.mode, content)
        if info.isfile():
            entry = entry._replace(kind="file")
        elif info.isdir():
            entry = entry._replace(kind="folder")
        elif info.issym() or info.islnk():
            entry = entry._replace(target=_beside(info.name if info.issym() else "", info.linkname))
        yield entry


def _beside(link: str, target: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(link), target))


def _checked(entries: Iterable[Entry], archive: str) -> list[Entry]:
    """Stop at the first entry beyond a bound. Neither zipfile nor tarfile gives more bytes than an entry declares."""
    checked = []
    size = 0
    for count, entry in enumerate(entries, 1):
        size += max(entry.size, 0)
        if size > MAX_BYTES or count > MAX_FILES:
            raise ValueError(f"{archive} unpacks to more than {MAX_BYTES:,} bytes or {MAX_FILES:,} files")
        if entry.name == "/" and entry.kind == "folder":  # some tools list the archive's own top
            continue
        if entry.name.startswith("/") or ".." in entry.name.split("/") or len(entry.name) > _MAX_NAME:
            raise ValueError(f"{archive} has {entry.name[:200]!r}, which is not a path inside its folder")
        name = posixpath.normpath(entry.name)
        if name != ".":
            checked.append(entry._replace(name=name))
    return checked


def _without_links(entries: list[Entry]) -> Iterator[Entry]:
    by_name = {entry.name: entry for entry in entries}
    names = sorted(by_name)

    def copies(entry: Entry, name: str, hops: int) -> Iterator[Entry]:
        target = entry.target
        if not target or hops == _MAX_HOPS or entry.name.startswith(f"{target}/"):
            yield entry._replace(name=name)
            return
        below = names[bisect.bisect(names, f"{target}/") : bisect.bisect_left(names, f"{target}0")]  # 0 follows /
        for inner in below:
            yield from copies(by_name[inner], name + inner.removeprefix(target), hops + 1)
        if not below:
            yield from copies(by_name.get(target, entry), name, hops + 1)

    for entry in entries:
        yield from copies(entry, entry.name, 0)


def unwrapped(entries: list[Entry], keep_package: bool = False) -> list[Entry]:
    """Leave out the folder at the top, if all files are in one. With `keep_package`, one that can be imported stays."""
    files = [entry.name for entry in entries if entry.kind != "folder" and not entry.name.startswith("__MACOSX/")]
    tops = {name[: name.find("/") + 1] for name in files}
    top = tops.pop() if len(tops) == 1 else ""
    if keep_package and top[:-1].isidentifier() and f"{top}__init__.py" in files:
        return entries
    return [entry._replace(name=entry.name.removeprefix(top)) for entry in entries if entry.name.startswith(top)]


def verify(path: Path) -> None:
    """Raise ValueError unless all of an archive can be unpacked."""
    if zipfile.is_zipfile(path):
        with contextlib.suppress(zipfile.BadZipFile), zipfile.ZipFile(path) as archive:  # `read` reports that
            # With the other methods, zipfile expands a block in memory whatever size was declared.
            if {info.compress_type for info in archive.infolist()} - {zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED}:
                raise ValueError(f"{path.name} must be compressed with deflate, or not at all")
    with read(path) as entries:
        for entry in entries:
            if entry.kind == "odd":
                raise ValueError(f"{path.name} cannot have {entry.name!r}: {ODD}")
            if entry.kind == "file":
                with entry.open() as content:
                    while content.read(1 << 20):
                        pass
