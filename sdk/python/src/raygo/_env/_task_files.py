"""Packs the files of a task's runtime_env, and gives large ones to the peer. See sdk/ipc/archive.go."""

from __future__ import annotations

import base64
import hashlib
import tempfile
import threading
from collections.abc import Iterable
from typing import IO

from raygo._env._bundle import Bundle
from raygo._objects import _session
from raygo.exceptions import RayError

MARK = b"raygo-archive::"
_QUERY_FIELD = 32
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

    def inline(self) -> str:
        """Finish the bundle, and return a field that has its bytes."""
        self.close()
        self._file.seek(0)
        return base64.b64encode(self._file.read()).decode()

    def send(self, session: _session.Session | None = None) -> str:
        """Finish the bundle, add it to the job as an archive, and return a field that names it."""
        self.comment = MARK
        self.close()
        return _send(self._file, session or _session.current())


def _send(file: IO[bytes], session: _session.Session) -> str:
    digest = hashlib.sha256()
    file.seek(0)
    while data := file.read(_PART_BYTES):
        digest.update(data)
    key = session.job, digest.digest()
    with _lock:
        if any(job != session.job for job, _ in _sent):
            _sent.clear()
        if key not in _sent:
            _sent[key] = _send_parts(file, file.tell(), session)
        return base64.b64encode(MARK + _sent[key].encode()).decode()


def _send_parts(file: IO[bytes], size: int, session: _session.Session) -> str:
    file.seek(0)
    name = ""
    for offset in range(0, size, _PART_BYTES):
        part = {1: offset, 2: file.read(_PART_BYTES), 3: offset + _PART_BYTES >= size}
        try:
            name = session.query("archive", fields={_QUERY_FIELD: part})
        except RayError as error:
            raise ValueError(
                f"the peer did not take the {size:,} bytes of files of a runtime_env (one before 0.5.0 cannot): {error}"
            ) from error
    return name


def named_in(fields: Iterable[str]) -> list[str]:
    """Return the CIDs of the archives that some fields of a PythonEnv name."""
    decoded = map(base64.b64decode, fields)
    return [field.removeprefix(MARK).decode() for field in decoded if field.startswith(MARK)]
