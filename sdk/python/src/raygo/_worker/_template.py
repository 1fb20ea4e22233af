"""The fork server: a process from which workers are forked. internal/process/launch/forkserver.go has the protocol.

It has started just as its workers would, with their directory, environment and isolation. It imports none of the user's
modules, except for `shared_modules`, whose own rules are in `_shared`. Whenever a worker might differ from a new
interpreter it exits, and the peer starts one.

The *cell* is the helper process that isolates a job, and is the parent of its workers. A worker's *mark* is a number in
its RLIMIT_LOCKS, which the processes that it starts inherit.

If unpickling a function or class begins by importing numpy, pandas, pyarrow, torch, or Ray's Data, Serve, Train or
Tune, the fork server has those too. Without any of them, the first worker is a new interpreter. The user's modules are
always imported in the worker. So are the packages that come after one of them, or that a function imports when it
runs.

A forked worker has its own process ID, random state and output, and the same limits and isolation as a new one. The
workers of one fork server share the seed of `hash()` for strings and the addresses of their modules, and `gc` does not
visit the fork server's objects. Arrow's jemalloc pool, if a task switches to it, has no background thread. The code of
`.pth` files runs once, in the fork server: turn fork servers off if it keeps a process ID or random state.

A worker is not forked if it has accelerators other than GPUs, an enforced `memory` limit, `conda`, `py_executable`, or
a `sitecustomize` or `usercustomize` from outside the standard library. Workers also start as new interpreters if the
fork server dies or hangs, or if an import or a `.pth` file in it prints something, leaves a file open, starts a thread
or initialises CUDA. Workers with different GPUs have different fork servers. A peer has at most 16 fork servers. Each
ends with its job, or a minute after its last fork.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import itertools
import os
import resource
import socket
import struct
import sys
import threading
import warnings
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NoReturn

from raygo._calls import _job
from raygo._env import _heavy, _imports, _parent, _runtime_env, _search, _threads
from raygo._objects import _cached, _session
from raygo._platform import _linux
from raygo._worker import _streams, _title

_CONNECTION = 3  # the last of a worker's descriptors
_MARK, _PID = struct.Struct(">Q"), struct.Struct(">i")
_RLIMIT_LOCKS = 10
_EXIT_EXPLAINED = 3
_ALLOCATOR_THREAD = "jemalloc_bg_thd"  # Arrow starts it, also where it uses another allocator


def serve(start_file: str, start: Mapping[str, Any], packages: Sequence[str]) -> None:
    """Fork workers until the peer hangs up. This returns in each of them."""
    _title.Title().show("raygo template")
    _check_start()
    importlib.import_module("raygo._worker._actor")
    if _cached.VARIABLE in os.environ:
        importlib.import_module("raygo._worker._cache._call")
    packages = list(itertools.takewhile(_heavy.may_share, packages))
    shared = None
    if _runtime_env.SHARED_MODULES in os.environ:
        from raygo._worker._shared._server import Server  # other fork servers start faster without it

        _runtime_env.enter(start)
        _parent.announce(start_file, "")  # it also tells where the job's folder is
        with _as_first_task():
            shared = Server(_refuse)
    elif packages and _is_plain(start["env"]):
        _import(packages, tuple(_imports.layers()))
    if _heavy.has_started_cuda(_linux.open_files().values()):
        _refuse("an import has initialised CUDA, which does not survive a fork. Do that in a task or a constructor")
    if threads := [thread.name for thread in threading.enumerate()[1:]] or _native_threads():
        _refuse(
            f"an import or a .pth file has started a thread ({threads[0]}), which a fork would lack. "
            "Start thread pools on first use, or give the library one thread"
        )
    death_signal = _linux.death_signal()
    directory, folders = os.getcwd(), [*sys.path, *start["first"], *start["path"]]
    found = _fingerprint(directory, folders)
    gc.freeze()  # a collection would write to every object, and so copy the pages that workers share
    peer = socket.socket(fileno=_CONNECTION)
    peer.sendall(b"\0")
    while True:
        request, descriptors, _, _ = socket.recv_fds(peer, _MARK.size, _CONNECTION + 1)
        if not request or _fingerprint(directory, folders) != found or (shared and shared.is_stale()):
            os._exit(0)
        pid = _fork_orphan()
        if not pid:
            break
        for descriptor in descriptors:
            os.close(descriptor)
        peer.sendall(_PID.pack(pid))
    peer.detach()
    _take(descriptors, *_MARK.unpack(request))
    _linux.set_death_signal(death_signal)
    if shared:
        shared.renew()
    else:
        _reseed()
    _renew()


def _check_start() -> None:
    """Exit if the interpreter's start has run a module that expects to run in every process, or left a file open."""
    for name in ("sitecustomize", "usercustomize"):
        file = getattr(sys.modules.get(name), "__file__", None)
        # Debian has one in its standard library. That of raygo gives its place in sys.modules to any that it shadows.
        if file and os.path.dirname(file) != _search.STDLIB and not file.endswith("/_as_ray/sitecustomize.py"):
            _refuse(f"{file} must run in each worker")
    # The inheritable ones have come from the peer, and a new worker would have them too.
    if not all(map(os.get_inheritable, _linux.open_files())):
        _refuse("a .pth file has left a file open")


def _is_plain(setup: Mapping[str, Any]) -> bool:
    """Say whether a new worker would get to its first task without running the user's code or changing settings."""
    has_logging = '"logging": {' in os.environ.get(_job.VARIABLE, "")
    prepares = setup.get("hook") or setup.get("environ") or setup.get("given", {}).get("preload_modules")
    return not (prepares or has_logging or "RAYGO_SCRIPT" in os.environ)


@contextlib.contextmanager
def _as_first_task() -> Iterator[None]:
    """Give imports the settings of a worker's first task. Exit if they need the job."""
    _threads.limit(_threads.of_worker())
    _streams.standard()  # packages keep sys.stderr for their logs
    begin = _session.begin_with(lambda: _refuse("an import has used the job"))
    yield
    _session.begin_with(begin)


def _import(packages: Sequence[str], installed: tuple[str, ...]) -> None:
    """Import packages as a worker's first task would. Exit if that leaves something that workers cannot share."""
    with _as_first_task():
        modules = set(sys.modules)
        descriptors = _linux.open_files()
        gc.disable()  # imports leave little garbage, and looking for it takes an eighth of their time
        for name in packages:
            importlib.import_module(name)
        gc.enable()
    for name, file in _search.own_modules(sys.modules.keys() - modules).items():
        if not file.startswith(installed):
            _refuse(f"{name} is a module of the program")
    if _linux.open_files() != descriptors:
        _refuse("an import has left a file open")


def _native_threads() -> list[str]:
    """List the other threads that a worker would miss. OpenBLAS ends its own at a fork, and starts them on demand."""
    child = _fork()
    if not child:
        os._exit(0)
    os.waitpid(child, 0)
    names = _linux.other_threads()
    arrow = sys.modules.get("pyarrow")
    if arrow and arrow.default_memory_pool().backend_name != "jemalloc":
        return [name for name in names if name != _ALLOCATOR_THREAD]
    return names


def _refuse(why: str) -> NoReturn:
    shares = _runtime_env.SHARED_MODULES in os.environ
    outcome = "each worker imports shared_modules by itself" if shares else "no fork server"
    os.write(2, f"raygo: {outcome}, since {why}\n".encode(errors="backslashreplace"))
    os._exit(_EXIT_EXPLAINED)


def _fingerprint(directory: str, folders: Sequence[str]) -> list[object]:
    """Return what changes when packages are installed, a folder appears, or the working directory is replaced."""
    found: list[object] = [os.stat(directory).st_ino]
    for folder in folders:
        exists = os.path.exists(folder)
        found.append(os.stat(folder).st_mtime_ns if exists and _search.is_installed(folder) else exists)
    return found


def _fork() -> int:
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)  # of other threads, which `serve` has judged
        return os.fork()


def _fork_orphan() -> int:
    """Fork a process whose parent has ended, so that the cell has it. Return its ID, or 0 in that process."""
    reader, writer = os.pipe()
    parent = _fork()
    if not parent:
        pid = _fork()
        if pid:
            os.setpgid(pid, pid)
            os.write(writer, _PID.pack(pid))
            os._exit(0)
        os.close(reader)
        os.close(writer)
        return 0
    os.close(writer)
    answer = os.read(reader, _PID.size)
    os.close(reader)
    os.waitpid(parent, 0)
    return int(_PID.unpack(answer)[0])


def _take(descriptors: Sequence[int], mark: int) -> None:
    """Take a worker's descriptors and mark, and wait until the cell has adopted this process."""
    for number, descriptor in enumerate(descriptors):
        os.dup2(descriptor, number)
        os.close(descriptor)
    _, most = resource.getrlimit(_RLIMIT_LOCKS)
    if most == resource.RLIM_INFINITY:  # otherwise the cell marks no worker either
        resource.setrlimit(_RLIMIT_LOCKS, (mark, most))
    if not os.read(_CONNECTION, 1):
        os._exit(1)


def _reseed() -> None:
    """Seed the global generators of the known packages. The module `random` does so at every fork."""
    if numpy_random := sys.modules.get("numpy.random"):
        numpy_random.seed()
    if torch := sys.modules.get("torch"):
        torch.default_generator.seed()


def _renew() -> None:
    """Replace what each new interpreter has for itself."""
    _streams.claim()
    importlib.invalidate_caches()
    if process := sys.modules.get("multiprocessing.process"):
        process.current_process().authkey = os.urandom(32)
    for renewal in _heavy.renewals:
        renewal()
