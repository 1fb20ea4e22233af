"""Keeps an upload in the cluster until its job is submitted, which may be at another server.

It becomes an archive, which the bundles of submitted jobs only name. So a peer receives it once, however many jobs use
it. Until then a detached job has it, which keeps it at two peers, and expires. The directory has the archive's CID.
A process has one job at a time, so each transfer is a process:

usage: python -m raygo._api._uploads ADDRESS FILE [JOB CONTENT]
"""

from __future__ import annotations

import contextlib
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping
from pathlib import Path
from typing import IO, Any, NamedTuple

import raygo
from raygo._driver import _driver
from raygo._env import _archives, _bundle, _task_files, _urls
from raygo._objects import _session
from raygo.exceptions import RayError
from raygo.job_submission import _lookup
from raygo.job_submission._directory import Keys
from raygo.job_submission._errors import Unavailable
from raygo.job_submission._jobs import Jobs

_MAX_KEPT = 1000  # uploads of one user
_MAX_KEPT_BYTES = 8 << 30
# Seconds for which a client is spared an upload, and for which that is kept. The rest is for its other uploads.
_OFFERED = 10 * 60
_KEPT = 30 * 60
_PEERS_PATIENCE = 30  # seconds without progress after which a peer answers with an error, and goes on trying
_STALLED = 5 * 60  # seconds without progress after which a transfer fails
_ARCHIVE = "archive:"  # and a CID are the content of an upload
_NAMESPACE = "raygo.uploads"


class _Upload(NamedTuple):
    """Its fields make its key, so that one list describes all uploads."""

    name: str
    time: int
    size: int
    job: str

    @property
    def key(self) -> str:
        return " ".join(map(str, self))

    @property
    def age(self) -> float:
        return time.time() - self.time


def _listed(keys: Keys, prefix: str = "") -> list[_Upload]:
    return [_Upload(name, int(when), int(size), job) for name, when, size, job in map(str.split, keys.names(prefix))]


def checked(name: str) -> str:
    """Return the name of an upload, if it is fit to be that of a file."""
    if not re.fullmatch(r"\w[\w.+!-]{0,200}", name, re.ASCII):
        raise ValueError(f"{name[:250]!r} is not the name of a package, such as {_archives.PACKED}0123.zip")
    return name


class Uploads:
    """The uploads of a cluster."""

    def __init__(self, jobs: Jobs) -> None:
        self._jobs = jobs

    def has(self, name: str) -> bool:
        """Say whether a client need not send this."""
        if not name.startswith(_archives.PACKED):  # only such a name changes with the content: a wheel's does not
            return False
        with self._jobs.asking() as ask:
            newest = max(_listed(Keys(ask, _NAMESPACE), f"{name} "), default=None)
            if newest is None or newest.age > _OFFERED:
                return False
            return _lookup.Lookup(ask).is_running(newest.job)

    def put(self, file: Path) -> None:
        """Keep an archive under the name of its file. Raises ValueError if it is unfit."""
        _archives.verify(file)
        with _archives.read(file) as entries:  # peers keep it without compression
            size = max(file.stat().st_size, sum(entry.size for entry in entries))
        with self._jobs.asking() as ask:
            keys = Keys(ask, _NAMESPACE)
            _make_room(keys, size)
            job, *content = self._transfer(file).split()
            replaced = _listed(keys, f"{file.name} ")
            when = max([int(time.time()), *(upload.time + 1 for upload in replaced)])  # clocks differ
            keys.add(_Upload(file.name, when, size, job).key, " ".join(content))

    def fetched(self, runtime_env: Mapping[str, Any], scratch: Path) -> dict[str, Any]:
        """Return a runtime_env that names files in `scratch` in the place of uploads."""
        env = dict(runtime_env)
        if "working_dir" in env:
            env["working_dir"] = self._fetch(env["working_dir"], scratch, _archives.PACKED)
        if "py_modules" in env:
            env["py_modules"] = [self._fetch(url, scratch, "") for url in env["py_modules"]]
        return env

    def _fetch(self, url: object, scratch: Path, prefix: str) -> str:
        if not isinstance(url, str) or "://" not in url:
            raise ValueError(f"runtime_env: {url!r} is not a URL. Upload it, as `ray job submit` does")
        if not url.startswith("gcs://"):
            _urls.check(url)
            return url
        name = checked(url.removeprefix("gcs://"))
        with self._jobs.asking() as ask:
            keys = Keys(ask, _NAMESPACE)
            newest = max(_listed(keys, f"{name} "), default=None)
            content = keys.get(newest.key) if newest and newest.age < _KEPT else ""
        if not (newest and content):
            raise ValueError(f"{url} was not uploaded in the last {_KEPT // 60} minutes: send it again")
        name += "" if name.endswith((".zip", ".whl")) else ".zip"  # which it has become
        scratch /= _bundle.AT_PEERS + content.removeprefix(_ARCHIVE)
        scratch.mkdir(exist_ok=True)
        file = scratch / (prefix + name.removeprefix(prefix))
        self._transfer(file, newest.job, content)
        return str(file)

    def _transfer(self, file: Path, *source: str) -> str:
        command = [sys.executable, "-m", __name__, self._jobs.address, str(file), *source]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True)
        if done.returncode == -signal.SIGALRM:
            raise Unavailable(f"the transfer of {file.name} has made no progress for {_STALLED} s: see `raygo status`")
        if done.returncode:
            raise Unavailable(f"the peers cannot keep or find {file.name}: {done.stderr.decode(errors='replace')}")
        return done.stdout.decode()


def _make_room(keys: Keys, size: int) -> None:
    sizes = [size]
    for upload in _listed(keys):
        if upload.age > _KEPT:
            keys.delete(upload.key)
        else:
            sizes.append(upload.size)
    if len(sizes) > _MAX_KEPT or sum(sizes) > _MAX_KEPT_BYTES:
        raise Unavailable(
            f"the cluster keeps {_MAX_KEPT} uploads with {_MAX_KEPT_BYTES >> 30} GiB, each for {_KEPT // 60} minutes, "
            "and is full: try again later, or name the files by a URL"
        )


def _store(address: str, file: str) -> None:
    _driver.UNUSED_FOR = _KEPT * 10**9
    raygo.init(address, detached=True, _skip_env_hook=True)
    print(raygo.get_runtime_context().get_job_id())
    with tempfile.TemporaryFile(dir=Path(file).parent) as archive:
        with _bundle.Package(archive) as package, _archives.read(Path(file)) as entries:
            package.comment = _task_files.MARK
            package.add_entries("work", entries)
        archive.seek(0)
        signal.alarm(_STALLED)
        print(_ARCHIVE + _task_files.send(archive, _session.current()))


def _load(address: str, file: str, job: str, content: str) -> None:
    raygo.init(address, attach=job, _skip_env_hook=True)
    with open(file, "wb") as target:
        _download(content.removeprefix(_ARCHIVE), target)


def _download(archive: str, target: IO[bytes]) -> None:
    signal.alarm(0)  # the peer watches the progress
    for _ in range(_STALLED // _PEERS_PATIENCE - 1):
        with contextlib.suppress(RayError):
            return _task_files.download(archive, target)
    _task_files.download(archive, target)


def main() -> None:
    """Store a file and print its job and content, or load that into it."""
    arguments = sys.argv[1:]
    sys.argv = [_lookup.OF_SERVER]
    signal.alarm(_STALLED)
    try:
        if len(arguments) == 2:
            _store(*arguments)
        else:
            _load(*arguments)
        signal.alarm(0)  # `shutdown` waits for the second copy, and watches its progress itself
        raygo.shutdown()
    except (OSError, ValueError, RayError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
