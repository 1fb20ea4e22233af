"""Tells which packages a worker may have imported before it gets a function or a class.

Those are the ones that unpickling would import before any other code runs. Nothing can then have changed what
they read at import, so it makes no difference that a fork server has done it: see `_worker._template`.
"""

from __future__ import annotations

import itertools
import os
import sys
from collections.abc import Callable, Iterable, Iterator

from raygo._env import _late, _search

VARIABLE = "RAYGO_IMPORTS"  # raygo.ImportsVariable

# Before you add one, find out what its import reads, draws and starts: `_template._renew` must replace what a
# process has for itself.
KNOWN = ("numpy", "pandas", "pyarrow", "torch", "ray.data", "ray.rllib", "ray.serve", "ray.train", "ray.tune")

# The packages that importing each of these imports too. They are left out of the variable, since naming them would only
# give classes of calls different fork servers.
_BRINGS = {
    "pandas": ("numpy",),
    "ray.data": ("numpy", "pandas", "pyarrow"),
    "ray.rllib": ("numpy", "pandas", "pyarrow", "ray.train", "ray.tune"),
    "ray.train": ("numpy", "pandas", "pyarrow"),
    "ray.tune": ("numpy", "pandas", "pyarrow", "ray.train"),
}

# RLlib imports each of these that it finds, and they are not known to survive a fork.
_FRAMEWORKS_OF_RLLIB = ("tensorflow", "jax")

# Functions that each worker calls after a fork server has forked it. `_libraries` adds those that Ray's libraries need.
renewals: set[Callable[[], object]] = set()

_GPU_DRIVERS = ("/dev/nvidia", "/dev/kfd", "/dev/dxg")  # of NVIDIA, AMD and WSL 2
_MAX_OPCODES = 20_000  # the rest of a longer pickle is data
_SUBIMPORT = ("cloudpickle.cloudpickle", "subimport")


def has_started_cuda(open_files: Iterable[str]) -> bool:
    """Say whether torch has started CUDA, or any library has opened a GPU's driver. Neither survives a fork."""
    cuda = sys.modules.get("torch.cuda")
    return bool(cuda and cuda.is_initialized()) or any(name.startswith(_GPU_DRIVERS) for name in open_files)


def variables(pickled: bytes) -> dict[str, str]:
    """Return what a class of calls tells peers of the packages that its pickle begins by importing."""
    if not any(name in sys.modules for name in KNOWN):
        return {}
    found: dict[str, None] = {}
    for module in _modules_in(pickled):
        package = next((name for name in KNOWN if f"{module}.".startswith(f"{name}.")), None)
        if package and _is_installed(package):
            found[package] = None
        elif not _is_harmless(module):
            break
    brought = {name for package in found for name in _BRINGS.get(package, ())}
    return {VARIABLE: ",".join(name for name in found if name not in brought)} if found else {}


def may_share(package: str) -> bool:
    """Say whether a fork server may import a package in this environment."""
    if package == "ray.rllib":
        from importlib.util import find_spec

        return not any(map(find_spec, _FRAMEWORKS_OF_RLLIB))
    return package in KNOWN


def _file_of(module: str) -> str:
    return getattr(sys.modules.get(module), "__file__", None) or ""


def _is_installed(package: str) -> bool:
    """Say whether a package is in a folder of installed ones that workers have from their start."""
    file = _file_of(package)
    folders = tuple(os.path.join(entry, "") for entry in _late.watch.path) if _late.watch else ()
    return _search.is_interpreters(file) or _search.is_installed(file) and file.startswith(folders)


def _is_harmless(module: str) -> bool:
    top, file = module.partition(".")[0], _file_of(module)
    if top in sys.stdlib_module_names:
        return not file or _search.is_interpreters(file)
    return top == "cloudpickle" or file.startswith(os.path.join(_search.PACKAGE, ""))


def _modules_in(pickled: bytes) -> Iterator[str]:
    """Yield the modules that loading a pickle imports, in order."""
    import pickletools  # workers start faster without it

    memo: list[object] = []
    before: object = None  # the two values that were pushed last, if they are names
    last: object = None
    for opcode, argument, _ in itertools.islice(pickletools.genops(pickled), _MAX_OPCODES):
        if opcode.name == "MEMOIZE":
            memo.append(last)
        elif opcode.name == "STACK_GLOBAL":
            yield str(before)
            before, last = None, (before, last)
        elif opcode.name != "FRAME":
            before, last = last, memo[argument or 0] if opcode.name.endswith("BINGET") else argument
            if before == _SUBIMPORT:
                yield str(last)
