"""Has a submitted script pickle equal things to equal bytes, whenever and wherever it starts.

Peers recognize a memoized call by the bytes of its function and arguments. Those would otherwise differ
between two runs of the script in four ways:

- Pickle writes a string once for each object that holds it, and which strings share an object depends on
  what the process ran earlier. So the script gets a new process each time.
- The order of a set depends on the hash seed, which is random.
- cloudpickle gives each class of a script a random ID.
- A function names its file, and perhaps others beside it. The working directory has another path at each peer.
"""

from __future__ import annotations

import enum
import itertools
import os
import re
import sys
import zlib
from typing import Any

import cloudpickle

_MAX_ROLL = 1 << 20  # bytes, at nine for each process

# This variable of a submitted job has the folder that was submitted, as its own machine names it.
HOME = "RAYGO_SUBMITTED_FOLDER"

_folder = ""  # the working directory with a final slash; empty unless this process runs a script


def variables(job: str, restarts: int) -> dict[str, str]:
    """Return the environment variables of the script's worker. No other task has them, so it runs nothing else."""
    seed = {"PYTHONHASHSEED": hash_seed(job)} if restarts else {}
    return {"RAYGO_SCRIPT": "exec", **seed}


def hash_seed(job: str) -> str:
    """Return a PYTHONHASHSEED that stays the same throughout a job."""
    return os.environ.get("PYTHONHASHSEED") or str(int(job[:8], 16))


def begin(job: str, folder: str, roll: str | None = None) -> None:
    """Make this process's pickles repeatable. A process of the script calls this before it pickles anything.

    A worker takes classes with one ID for one class. So the processes of one start of the script must not share IDs,
    and they count themselves in the file `roll`. It is None if there can be no other process.
    """
    global _folder
    if _folder:
        return
    _folder = os.path.join(folder, "")
    program = f"{zlib.crc32(os.fsencode(' '.join(map(path, sys.argv)))):08x}"
    ordinal = _enrol(roll, program) if roll else 1
    if ordinal is None:
        return  # random IDs only keep a restart from recognizing some calls
    module, pid = cloudpickle.cloudpickle, os.getpid()
    random_id = module._get_or_create_tracker_id

    def id_of(cls: Any) -> Any:
        if cls not in module._DYNAMIC_CLASS_TRACKER_BY_CLASS and os.getpid() == pid:  # a fork would count alike
            stem = f"{job}:{program}.{ordinal}:{cls.__module__}.{cls.__name__}:{_outline(cls):08x}"
            names = (f"{stem}#{n}" for n in itertools.count())
            while module._lookup_class_or_track(next(names), cls) is not cls:
                pass  # another class has that name
        return random_id(cls)

    module._get_or_create_tracker_id = id_of


def _enrol(roll: str, program: str) -> int | None:
    """Add this process to the roll, and count those with its command line. Return None if the roll is full or gone."""
    line = f"{program}\n".encode()
    try:
        with open(os.open(roll, os.O_RDWR | os.O_APPEND), "r+b", buffering=0) as file:
            if os.fstat(file.fileno()).st_size >= _MAX_ROLL or file.write(line) != len(line):
                return None
            return os.pread(file.fileno(), file.tell(), 0).count(line)
    except OSError:
        return None


def _outline(cls: Any) -> int:
    """Return a checksum of what a worker cannot change in its copy of a class, which may be from an earlier start.

    The values of attributes do not count, since each pickle of the class sets them again.
    """
    if isinstance(cls, enum.EnumMeta):
        members: Any = cls.__members__
        parts = [f"{name}={member.value!r}" for name, member in members.items()]
    else:
        parts = [repr(getattr(cls, "__slots__", ""))]
    if isinstance(cls, type):
        parts += sorted(map(str, vars(cls)))
        parts += (f"{base.__module__}.{base.__qualname__}" for base in (type(cls), *cls.__bases__))
    text = re.sub(r" at 0x[0-9a-f]+", "", " ".join(parts)).replace(_folder, "")
    return zlib.crc32(text.encode(errors="backslashreplace"))


def path(file: Any) -> Any:
    """In a script, make the path of a file in the working directory relative. Tasks have the same files."""
    return file.removeprefix(_folder) if _folder and isinstance(file, str) else file


def is_submitted() -> bool:
    """Say whether this process belongs to a submitted script."""
    return bool(_folder)


def at_home(file: str) -> str:
    """In a submitted job, turn a relative path into that of the original file."""
    return os.path.join(os.environ.get(HOME, ""), file)


def original(text: str) -> str:
    """Return a text as every run has it. A path in a submitted job's copy of a folder becomes that of the original."""
    if not text.startswith("/"):
        return text
    if HOME in os.environ:
        folder = _folder or os.path.join(_working_dir(), "")
        if _is_in_folder(text, folder):
            return os.environ[HOME] + text[len(folder) - 1 :]
    script = _folder_of_script()
    if "/." in script and _is_in_folder(text, f"{script}/"):  # as after `python ./job.py`
        return os.path.normpath(script) + text[len(script) :]
    return text


def changes_paths() -> bool:
    """Say whether `original` changes any text in this process."""
    return HOME in os.environ or "/." in _folder_of_script()


def _folder_of_script() -> str:
    return os.path.dirname(getattr(sys.modules["__main__"], "__file__", None) or "")


def of_function(reduced: Any) -> Any:
    """Amend cloudpickle's reduction of a function, whose globals have `__file__` and paths made from it."""
    if _folder and reduced is not NotImplemented and len(reduced) == 6:
        for names in (reduced[1][1], reduced[2][1]["__globals__"]):
            paths = {name: value for name, value in names.items() if _is_in_folder(value, _folder)}
            names.update({name: _Travelling(value) for name, value in paths.items()})
    return reduced


def _is_in_folder(value: Any, folder: str) -> bool:
    kinds = (str, getattr(sys.modules.get("pathlib"), "PosixPath", None))
    return type(value) in kinds and f"{value}/".startswith(folder)


class _Travelling:
    """A path in the script's folder, which is unpickled as that path in the receiver's copy."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        self._arguments = type(path), os.fspath(path)[len(_folder) - 1 :]

    def __reduce__(self) -> tuple[Any, ...]:
        return _arrived, self._arguments


def _arrived(kind: type, ending: str) -> Any:
    return kind(_working_dir() + ending)


def _working_dir() -> str:
    return os.environ.get("RAY_RUNTIME_ENV_CREATE_WORKING_DIR") or os.getcwd()
