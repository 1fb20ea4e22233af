"""Packs the files that a task needs beside the bundle, and exchanges large ones with the peer.

See internal/ipc/archive.go.
"""

from __future__ import annotations

import base64
import hashlib
import os
import tempfile
import threading
import zipfile
from collections.abc import Iterable, Iterator
from typing import IO

from raygo._env._bundle import UTF8_FLAG, Bundle
from raygo._objects import _session
from raygo.exceptions import RayError

MARK = b"raygo-archive::"
_QUERY_FIELD = 32
_OFFSET, _DATA, _LAST, _RELEASE = 1, 2, 3, 4  # of an ArchivePart
_PART_BYTES = 4 << 20

_lock = threading.Lock()  # the peer takes one archive at a time
_sent: dict[tuple[str, bytes], str] = {}  # the CIDs of the current job's archives, by job and digest


class TaskFiles(Bundle):
    """A bundle that becomes a field of a PythonEnv. Use it in a `with` statement."""

    def __init__(self) -> None:
        self._file = tempfile.SpooledTemporaryFile(_PART_BYTES)
        super().__init__(self._file)

    def __exit__(self, *_: object) -> None:
        with self._file:
            self.close()

    @property
    def packed_size(self) -> int:
        """The bytes of the zip file so far."""
        return self._file.tell()

    def finished(self) -> IO[bytes]:
        """Finish the bundle, and return its zip file."""
        self.close()
        self._file.seek(0)
        return self._file

    def inline(self) -> str:
        """Finish the bundle, and return a field that has its bytes."""
        return base64.b64encode(self.finished().read()).decode()

    def send(self, session: _session.Session | None = None) -> str:
        """Finish the bundle, add it to the job as an archive, and return a field that names it."""
        self.comment = MARK
        name = send(self.finished(), session or _session.current())
        return base64.b64encode(MARK + name.encode()).decode()


def send(file: IO[bytes], session: _session.Session) -> str:
    """Add a zip file whose comment is MARK to the job, and return its CID."""
    digest = hashlib.sha256()
    while data := file.read(_PART_BYTES):
        digest.update(data)
    key = session.job, digest.digest()
    with _lock:
        if any(job != session.job for job, _ in _sent):
            _sent.clear()
        if key not in _sent:
            _sent[key] = _send_parts(file, file.tell(), session)
        return _sent[key]


def _send_parts(file: IO[bytes], size: int, session: _session.Session) -> str:
    file.seek(0)
    name = ""
    for offset in range(0, size, _PART_BYTES):
        part = {_OFFSET: offset, _DATA: file.read(_PART_BYTES), _LAST: offset + _PART_BYTES >= size}
        try:
            name = session.query("archive", fields={_QUERY_FIELD: part})
        except RayError as error:
            raise ValueError(f"the peer did not take the {size:,} bytes of files for tasks: {error}") from error
    return name


def release(name: str) -> None:
    """Let peers remove an archive that the job has adopted, once its tasks and actors with that archive have ended."""
    _session.current().query("archive", name, fields={_QUERY_FIELD: {_RELEASE: True}})


def receive(name: str, scratch: str) -> Iterator[tuple[str, tuple[bytes, int]]]:
    """Yield the `contents` of the archive with that CID, through a temporary file in the folder `scratch`."""
    with tempfile.TemporaryFile(dir=scratch) as file:
        download(name, file)
        yield from contents(file)


def download(name: str, file: IO[bytes]) -> None:
    """Append what a file lacks of the archive with that CID. The peer waits while its transfer makes progress."""
    part: dict[int, bytes] = {}
    while not part.get(_LAST):
        part = _session.current().query("archive", name, fields={_QUERY_FIELD: {_OFFSET: file.tell()}})
        file.write(part.get(_DATA, b""))


def contents(file: IO[bytes]) -> Iterator[tuple[str, tuple[bytes, int]]]:
    """Yield the name of each file in a bundle, with its content and mode."""
    with zipfile.ZipFile(file) as bundle:
        for info in bundle.infolist():
            name = info.filename if info.flag_bits & UTF8_FLAG else os.fsdecode(info.filename.encode("cp437"))
            yield name, (bundle.read(info), info.external_attr >> 16 & 0o777)


def named_in(fields: Iterable[str]) -> list[str]:
    """Return the CIDs of the archives that some fields of a PythonEnv name."""
    decoded = map(base64.b64decode, fields)
    return [field.removeprefix(MARK).decode() for field in decoded if field.startswith(MARK)]
