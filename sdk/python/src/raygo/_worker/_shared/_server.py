"""Makes a fork server with shared modules safe to fork.

Thread pools that start again on demand are ended. Any thread that is left makes `_template` refuse, so no worker can
wait for one that it lacks.
"""

from __future__ import annotations

import contextlib
import ctypes
import fcntl
import gc
import os
import stat
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, NoReturn

from raygo._env import _heavy
from raygo._platform import _linux
from raygo._worker import _streams
from raygo._worker._cache import _reads
from raygo._worker._shared import _modules
from raygo._worker._shared._cleanups import Cleanups
from raygo._worker._shared._seeds import Seeds

_OPENMP = ("libgomp", "libomp", "libiomp")
_OMP_PAUSE_SOFT = 1  # keeps settings such as the number of threads
_STATELESS_DEVICES = ("/dev/null", "/dev/zero", "/dev/random", "/dev/urandom")
_GC_THRESHOLD = 50_001  # an unusual number, which tells it from a module's own setting
_THREADS_END, _POLL = 0.5, 0.01  # seconds


class Server:
    """What a fork server knows of its shared modules."""

    def __init__(self, refuse: Callable[[str], NoReturn]) -> None:
        """Import the modules, and call `refuse` with the reason if workers cannot share them."""
        inherited = _linux.open_files()
        self._seeds = Seeds()
        cleanups = Cleanups()
        try:
            with self._seeds.watching(), _serial_tokenizers(), _rare_collections(), cleanups.watching():
                _modules.load()
        except (Exception, SystemExit) as error:
            refuse(f"importing them in the fork server raised {error!r}")
        for stream in _streams.standard():
            stream.keep()
            stream.restore()  # ends an unfinished line
        _release_services()
        # Since Python 3.14 any lock of multiprocessing, such as tqdm's, starts a tracker that cleans up after it.
        tracker = getattr(sys.modules.get("multiprocessing.resource_tracker"), "_resource_tracker", None)
        exempt = {*inherited, tracker and tracker._fd}
        opened = {number: name for number, name in _linux.open_files().items() if number not in exempt}
        if obstacle := _obstacle(opened) or cleanups.obstacle():
            refuse(obstacle)
        if tracker:  # Without an obstacle it tracks nothing. A worker that needs one starts its own.
            tracker._stop()
        if self._seeds.is_in_doubt:
            refuse("they change the state of a random generator. Do that in a task or a constructor")
        self._readers = [number for number in opened if _is_reader(number)]
        for path, permissions in _linux.mapped_files():  # native code opens weights without an audit event
            if permissions != "rw-s" and _reads.is_users_file(path):
                _modules.watch(path)

    def is_stale(self) -> bool:
        """Say whether a new import might give something else."""
        return bool(_modules.changed_file())

    def renew(self) -> None:
        """In a new worker: replace what its own import would have made for it alone."""
        self._seeds.renew()
        for number in self._readers:
            _linux.reopen(number)


@contextlib.contextmanager
def _serial_tokenizers() -> Iterator[None]:
    """Keep a warm-up from starting the pool of Hugging Face's tokenizers, which cannot be ended."""
    name, off = "TOKENIZERS_PARALLELISM", "OFF"  # an unusual spelling, which tells it from a module's own setting
    before = os.environ.get(name)
    os.environ[name] = off
    yield
    if os.environ.get(name) == off:
        del os.environ[name]
        if before is not None:
            os.environ[name] = before


@contextlib.contextmanager
def _rare_collections() -> Iterator[None]:
    """Imports leave little garbage, and looking for it takes much of their time."""
    before = gc.get_threshold()[0]
    gc.set_threshold(_GC_THRESHOLD)
    yield
    if gc.get_threshold()[0] == _GC_THRESHOLD:
        gc.set_threshold(before)


def _release_services() -> None:
    """End the threads, locks and connections that their libraries make again on demand."""
    if tqdm := sys.modules.get("tqdm.std"):
        _release_tqdm(tqdm)
    if close_session := getattr(sys.modules.get("huggingface_hub.utils._http"), "close_session", None):
        close_session()
    for path in {path for path, _ in _linux.mapped_files() if os.path.basename(path).startswith(_OPENMP)}:
        with contextlib.suppress(OSError, AttributeError):  # before OpenMP 5 the threads stay
            ctypes.CDLL(path).omp_pause_resource_all(_OMP_PAUSE_SOFT)
    gc.collect()
    deadline = time.monotonic() + _THREADS_END
    while _linux.other_threads() and time.monotonic() < deadline:
        time.sleep(_POLL)


def _release_tqdm(module: Any) -> None:
    """Its lock spans forks, so a worker that is killed with it would block the others."""
    for thread in threading.enumerate():
        if isinstance(thread, module.TMonitor):
            thread.exit()
    classes = [module.tqdm]
    for cls in classes:
        classes += cls.__subclasses__()
        if isinstance(vars(cls).get("_lock"), module.TqdmDefaultWriteLock):
            cls._lock.locks = [cls._lock.th_lock]
    with contextlib.suppress(AttributeError):
        del module.TqdmDefaultWriteLock.mp_lock


def _obstacle(opened: dict[int, str]) -> str:
    """Say what forks would share that each worker needs for itself, or return ""."""
    if _heavy.has_started_cuda(opened.values()):
        return "they have initialised CUDA, which does not survive a fork"
    for number, name in opened.items():
        is_log = fcntl.fcntl(number, fcntl.F_GETFL) & os.O_APPEND
        if not (is_log or _is_reader(number) or name in _STATELESS_DEVICES):
            return f"they keep {name} open. Open it on first use"
    if any(permissions == "rw-s" and path.endswith(" (deleted)") for path, permissions in _linux.mapped_files()):
        return "they have made shared memory or a lock of multiprocessing. Make it on first use"
    if path := _modules.changed_file():
        return f"{path} has changed while they were imported"
    return ""


def _is_reader(descriptor: int) -> bool:
    only_reads = fcntl.fcntl(descriptor, fcntl.F_GETFL) & os.O_ACCMODE == os.O_RDONLY
    return only_reads and stat.S_ISREG(os.fstat(descriptor).st_mode)
