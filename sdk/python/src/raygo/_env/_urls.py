"""A working_dir or py_modules that is the URL of an archive.

That of a job is downloaded by its driver, and travels in the bundle. That of a task or an actor is too large for its
options, so each peer has it downloaded before it installs packages, with the job's rights and variables.
"""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import os
import shutil
import sys
import tempfile
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from raygo._env import _archives, _given

_SCHEMES = ("http", "https", "s3", "gs", "azure", "abfss", "file")
_SUFFIXES = (".zip", ".whl", ".tar", ".tar.gz", ".tgz", ".tar.bz2", ".tar.xz")


def is_remote(value: object) -> bool:
    """Say whether a value is a URL of something that is not on this machine."""
    return isinstance(value, str) and "://" in value and not value.startswith("file://")


def is_for_workers(value: object, room: int) -> bool:
    """Say whether a task's workers must get this themselves. A file:// archive travels if it is here and has room."""
    if is_remote(value):
        check(str(value))
        return True
    if not (isinstance(value, str) and value.startswith("file://") and value.endswith(_SUFFIXES)):
        return False
    try:
        with _archives.read(path_of(value)) as entries:
            return sum(entry.size for entry in entries) > room
    except OSError:
        return not path_of(value).is_dir()


def path_of(name: str) -> Path:
    """Return the file that a path or a file:// URL names. A URL may have escapes such as %20, or plain characters."""
    path = Path(os.path.expanduser(name.removeprefix("file://")))
    if name.startswith("file://") and not os.path.exists(path):
        return Path(urllib.parse.unquote(str(path), errors="surrogateescape"))
    return path


def check(url: str) -> None:
    """Raise ValueError for a URL that cannot name an archive."""
    parts = urllib.parse.urlsplit(url)
    if parts.scheme == "local":
        raise ValueError(f"runtime_env: raygo has no local://. Name {parts.path} in env_vars as PYTHONPATH instead")
    if parts.scheme not in _SCHEMES or not parts.path.strip("/"):
        raise ValueError(f"runtime_env: {_shown(url)} is not the URL of an archive by {', '.join(_SCHEMES)}")


def _shown(url: str) -> str:
    """Leave out the password and the query, which may be secrets."""
    parts = urllib.parse.urlsplit(url)
    return f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}{parts.path}"


@contextlib.contextmanager
def read(field: str, url: str) -> Iterator[list[_archives.Entry]]:
    """Download an archive, and list it with the names that its files have in that field of a runtime_env."""
    check(url)
    with tempfile.TemporaryDirectory(prefix="raygo-url-") as scratch:
        path = Path(scratch, Path(urllib.parse.urlsplit(url).path).name[-100:])
        try:
            _download(url, path)
        except Exception as error:  # the library of each cloud has errors of its own
            why = str(error).replace(url, _shown(url))
            raise ValueError(f"runtime_env[{field!r}]: cannot download {_shown(url)}: {why}") from None
        with _archives.read(path) as entries:
            yield entries if path.suffix == ".whl" else _archives.unwrapped(entries, field == "py_modules")


def _download(url: str, path: Path) -> None:
    from raygo._env import _remote_files  # a job without URLs starts faster without it

    source = _remote_files.open_url(url) if is_remote(url) else open(path_of(url), "rb")
    with source, open(path, "wb") as target:
        while chunk := source.read(1 << 20):
            target.write(chunk)
            if target.tell() > _archives.MAX_BYTES:
                raise ValueError(f"it has more than {_archives.MAX_BYTES:,} bytes")
        if getattr(source, "length", 0):  # what is left of an HTTP answer
            raise ConnectionError("the connection broke before its end")


def enter(start: dict[str, Any]) -> None:
    """In a worker that is about to set its path from `start`: unpack its archives, and name their folders there."""
    job = Path(start["path"][-1]).parents[1]  # that entry is program/own
    try:
        for url in start["env"].get("work_urls", ()):
            work = _unpacked(job, "working_dir", url)
            start["first"][0] = work
            os.chdir(work)
            os.environ.update(PWD=work, RAY_RUNTIME_ENV_CREATE_WORKING_DIR=work)
        start["first"] += [_unpacked(job, "py_modules", url) for url in start["env"].get("modules_urls", ())]
        if "own" in start["env"] and "guest" not in start:  # the peer has unpacked a large one
            start["guest"] = _unpacked(job, "own", start["env"]["own"])
    except (OSError, ValueError) as error:
        sys.exit(str(error))


@contextlib.contextmanager
def _read_inline(text: str) -> Iterator[list[_archives.Entry]]:
    import base64

    with tempfile.TemporaryDirectory(prefix="raygo-own-") as scratch:
        path = Path(scratch, "own.zip")
        path.write_bytes(base64.b64decode(text))
        with _archives.read(path) as entries:
            yield entries


def _unpacked(job: Path, field: str, source: str) -> str:
    """Return the folder of an archive in the job's directory. Package jobdir has the layout.

    `source` is its URL, or for a guest's "own" the archive itself.
    """
    # The peer builds the same name in internal/process/python/download.go.
    name = "files-" + hashlib.sha256(os.fsencode(field + source)).hexdigest()[:32]
    folder = job / name / ("work" if field == "working_dir" else "modules")
    with open(job / "tmp" / f".{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if folder.exists():
            return str(folder)
        draft = folder.with_name("draft")
        shutil.rmtree(draft, ignore_errors=True)  # of a worker that was killed
        draft.mkdir(parents=True)
        try:
            archive = _read_inline(source) if field == "own" else read(field, source)
            with archive as entries:
                for entry in entries:
                    _write(entry, draft / entry.name, folder / entry.name)
            draft.rename(folder)
        finally:
            shutil.rmtree(draft, ignore_errors=True)
    return str(folder)


def _write(entry: _archives.Entry, draft: Path, path: Path) -> None:
    if entry.kind == "odd":
        print(f"raygo: the runtime_env lacks {entry.name!r}: {_archives.ODD}", file=sys.stderr)
    elif entry.kind == "folder":
        draft.mkdir(parents=True, exist_ok=True)
    elif not draft.exists():
        draft.parent.mkdir(parents=True, exist_ok=True)
        with entry.open() as source, open(draft, "xb") as target:
            shutil.copyfileobj(source, target)
        draft.chmod(0o755 if entry.mode & 0o100 else 0o644)
        _given.note(str(draft), str(path))
