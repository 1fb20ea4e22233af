"""Describes files as a call has left them, and compares them later. These are the conditions of sdk/ipc's MemoNote.

A condition has a kind, a name and a stamp. They are stored, so the meaning of a kind must not change.
"""

from __future__ import annotations

import functools
import glob
import hashlib
import json
import os
import pkgutil
import stat
import time
import zlib
from collections.abc import Callable, Container, Iterable, Iterator
from types import SimpleNamespace

from raygo._calls._definitions import Reach
from raygo._calls._fingerprint import IncomparableError
from raygo._calls._surroundings import variables_read
from raygo._env._edits import job_folder, program_began, spellings_of_job_folder
from raygo._protocol._wire import U32
from raygo._worker._cache._recent import Recent

MAX_FILES = 10_000  # of a call, and of a folder
MANY = 64  # files, from which calls share a look at them
_HINT = 3  # characters of each stamp that are stored, only to name what has changed
_MAX_READ = 16 << 20  # bytes of a file or a folder that count by content. The rest counts by place, size and time.
_SETTLED = 2e9  # nanoseconds after its last change from which another change surely gives a file another time
_SECONDS_PER_FILE = 5e-5  # Beside a call that has taken so long, a look at a tree costs little.
_IN_JOB = "<job>"  # stands for the job's folder, which has another path in each job and at each peer

FILE, TREE, NAMES, WORKING_DIR, PLACE, CODE = "file", "tree", "names", "cwd", "place", "code"
MATCHES, UNREAD, UNTOUCHED = "glob", "unread", "untouched"
IMPORTED, VARIABLE, HOOK = "imported", "variable", "hook"

Condition = tuple[str, str]
Version = tuple[int, ...] | None

recent = Recent()
# This worker's environment and the digest of its hook, before the user's code has changed them: see `_setup`.
before_setup = SimpleNamespace(variables={}, hook=b"")


def note_variables() -> None:
    """Remember this worker's environment, unless that is done already."""
    before_setup.variables = before_setup.variables or dict(os.environ)


@functools.lru_cache(MAX_FILES)
def _portable(path: str) -> str:
    for folder in spellings_of_job_folder():
        if path.startswith(folder):
            return f"{_IN_JOB}/{path.removeprefix(folder)}"
    return path


def is_in_job(path: str) -> bool:
    """Say whether a path lies in the job's folder."""
    return path.startswith(spellings_of_job_folder())


def version(path: str) -> Version:
    """Return something that changes when a file does, without reading it. Return None if it is no regular file."""
    try:
        info = os.stat(path)
    except (OSError, ValueError):
        return None
    return (info.st_size, info.st_mtime_ns, info.st_ctime_ns, info.st_ino) if stat.S_ISREG(info.st_mode) else None


def files_in(folder: str) -> Iterator[str]:
    """List the files below a folder in a fixed order, without those in hidden folders."""
    steps = 0
    for parent, names in _folders_in(folder):
        for name in ["", *sorted(names)]:
            steps += 1
            if steps > MAX_FILES:
                raise IncomparableError(f"{folder} has over {MAX_FILES:,} files: pass the files that the call reads")
            if name:
                yield os.path.join(parent, name)


def _folders_in(folder: str) -> Iterator[tuple[str, list[str]]]:
    for parent, folders, names in os.walk(folder, followlinks=True):
        folders[:] = sorted(filter(_is_visible, folders))
        yield parent, names


def _is_visible(name: str) -> bool:
    return not name.startswith(".") and name != "__pycache__"


@functools.lru_cache(MAX_FILES)
def _content(path: str, _version: Version) -> str:
    try:
        with open(path, "rb") as file:
            return hashlib.sha256(file.read(_MAX_READ)).hexdigest()
    except PermissionError:
        return "unreadable"


def _of_file(path: str, room: int = _MAX_READ) -> object:
    now = version(path)
    if now is None:
        return os.path.exists(path)
    size, modified, changed, _ = now
    if size > room:
        return os.path.realpath(path), size, modified
    return _content(path, now) if time.time_ns() - changed > _SETTLED else _content.__wrapped__(path, now)


def stamps_in(folder: str, logs: Container[str]) -> dict[Condition, str]:
    """Describe each file below a folder, apart from logs."""
    return stamps_of(path for path in files_in(folder) if path not in logs)


def stamps_of(files: Iterable[str]) -> dict[Condition, str]:
    """Describe files, and read only so much of them."""
    stamps, room = {}, _MAX_READ
    for path in files:
        size = (version(path) or [0])[0]
        kind = FILE if size <= room else UNREAD
        room -= size if kind == FILE else 0
        stamps[kind, path] = stamp(kind, path)
    return stamps


def _split(name: str) -> tuple[str, set[str]]:
    """The name of a condition on a tree has the folder and the logs in it, with NUL between them."""
    folder, *logs = name.split("\0")
    return folder, {os.path.join(folder, log) for log in logs}


def _look_at_tree(name: str) -> tuple[str, bool]:
    folder, logs = _split(name)
    stamps = stamps_in(folder, logs)
    return _short([(path.removeprefix(folder), value) for (_, path), value in stamps.items()]), len(stamps) >= MANY


def _of_tree(name: str) -> object:
    return recent.get((TREE, name, os.stat(_split(name)[0]).st_ctime_ns), lambda: _look_at_tree(name))


def _of_untouched(name: str) -> tuple[str, int]:
    """Return a digest that no tree has again after a write, and the number of files."""
    folder, logs = _split(name)

    def look() -> tuple[tuple[str, int], bool]:
        files = [(path, version(path)) for path in files_in(folder) if path not in logs]
        folders = [os.stat(parent).st_mtime_ns for parent, _ in _folders_in(folder)]
        return (_short((files, folders)), len(files)), len(files) >= MANY

    return recent.get((UNTOUCHED, name, os.stat(folder).st_ctime_ns), look)


def outdate_looks(folder: str, has_written: bool) -> None:
    """Note that a call has run in a tree. Slow calls then look anew. For quick ones it is cheaper to run again."""

    def is_look(kind: str, key: object) -> bool:
        return isinstance(key, tuple) and key[0] == kind and _split(key[1])[0] == folder

    recent.forget(functools.partial(is_look, TREE))
    if has_written:
        recent.replace(functools.partial(is_look, UNTOUCHED), lambda look: (os.urandom(8).hex(), look[1]))


def of_tree(name: str, call_took: float) -> dict[Condition, str]:
    """Describe a tree after a call.

    Quick calls share a look, which may be older than a call's own writes. The content of that moment can come back,
    so they depend on the times of the files instead.
    """
    untouched = _, files = _of_untouched(name)
    if files >= MANY and call_took < files * _SECONDS_PER_FILE:
        return {(UNTOUCHED, name): _short(untouched)}
    return {(TREE, name): _short(_look_at_tree(name)[0])}


def _of_names(folder: str) -> object:
    return sorted(filter(_is_visible, os.listdir(folder))) if os.path.isdir(folder) else None


@functools.lru_cache(1024)
def _of_code(name: str) -> object:
    """A process keeps the code that it has imported, so the first answer holds."""
    walk = Reach(lambda _ref: None)
    try:
        value = pkgutil.resolve_name(name)
    except AttributeError:  # A query may name a global that does not exist.
        return None
    return walk.whole(value), variables_read(walk, before_setup.variables)


def _of_imported(path: str, read: Version) -> object:
    """Describe a file that a module reads at its import.

    The call's key has the values that the driver has made of it. So the file counts only if it is newer than those.
    """
    if read is None or read[2] <= program_began():
        return None
    if read != version(path):
        raise IncomparableError(f"{path} has changed since its worker has read it")
    return _of_file(path)


_STAMPS: dict[str, Callable[[str], object]] = {
    FILE: _of_file,
    UNREAD: lambda path: _of_file(path, room=0),
    TREE: _of_tree,
    UNTOUCHED: _of_untouched,
    NAMES: _of_names,
    MATCHES: lambda pattern: sorted(map(_portable, glob.glob(pattern, recursive=True))),
    WORKING_DIR: lambda _name: _portable(os.getcwd()),
    PLACE: lambda _name: job_folder(),
    CODE: _of_code,
    VARIABLE: lambda name: before_setup.variables.get(name),
    HOOK: lambda _name: before_setup.hook,
    IMPORTED: lambda path: _of_imported(path, version(path)),
}


def stamp(kind: str, name: str) -> str:
    """Describe something as it is now. Raises IncomparableError or OSError."""
    now = version(name) if kind == FILE else None
    if now is not None and time.time_ns() - now[2] > _SETTLED:
        return _stamp_of_settled(name, now)
    return _short(_STAMPS[kind](name))


@functools.lru_cache(MAX_FILES)
def _stamp_of_settled(path: str, _version: Version) -> str:
    """Each call of a worker may depend on the same files."""
    return _short(_of_file(path))


def of_read(path: str, read: Version, may_be_listed: bool) -> Condition:
    """Return the condition for a path that was read. Raises IncomparableError if it has changed since."""
    now = version(path)
    if now is not None and now != read:
        raise IncomparableError(f"{path} has changed since its worker has read it")
    if now is not None or not may_be_listed:
        return FILE, path
    if os.path.isdir(path):
        return NAMES, path
    return MATCHES if glob.has_magic(path) else FILE, path


def stamp_of_imported(path: str, read: Version) -> str:
    """Describe a file as a module has read it. The user may have prepared it for another run since."""
    return _short(_of_imported(path, read))


def stamp_of_working_dir(folder: str) -> str:
    """Describe the directory in which a call began. It may have left that."""
    return _short(_portable(folder))


def _short(description: object) -> str:
    return hashlib.sha256(ascii(description).encode()).hexdigest()[:20]


def encode(stamps: dict[Condition, str], is_shared: bool = False) -> bytes:
    """Encode conditions as a block. Blocks can be joined. Equal conditions give equal bytes, and none give no bytes.

    `is_shared` says that many calls have this block, and may share a comparison.
    """
    if not stamps:
        return b""
    rows = sorted((kind, _portable(name), value) for (kind, name), value in stamps.items())
    kinds, names, values = zip(*rows, strict=True)
    hints = "".join(value[:_HINT] for value in values)
    block = zlib.compress(json.dumps([is_shared, kinds, names, hints, _short("".join(values))]).encode(), 1)
    return U32.pack(len(block)) + block


def changed(encoded: bytes) -> str:
    """Name something that is no longer as the conditions say, or return ""."""
    at = 0
    while at < len(encoded):
        start = at + U32.size
        at = start + U32.unpack_from(encoded, at)[0]
        if at > len(encoded):
            return "the format of the cache"
        block = encoded[start:at]
        name = recent.get(block, functools.partial(_changed_in, block))
        if name:
            return name
    return ""


def _changed_in(block: bytes) -> tuple[str, bool]:
    is_shared, kinds, names, hints, digest = json.loads(zlib.decompress(block))
    values = []
    for index, (kind, name) in enumerate(zip(kinds, names, strict=True)):
        here: str = job_folder() + name[len(_IN_JOB) + 1 :] if name.startswith(_IN_JOB) else name
        try:
            value = stamp(kind, here)
        except Exception:  # the call will meet the cause, if that matters
            value = ""
        if value[:_HINT] != hints[index * _HINT : (index + 1) * _HINT]:
            return name.replace(":", ".").rstrip(".") if kind == CODE else here.partition("\0")[0], is_shared
        values.append(value)
    return "" if _short("".join(values)) == digest else "one of its files", is_shared
