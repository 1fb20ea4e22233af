"""Hashes what a cached function has around it in a worker: modules, packages and the runtime_env."""

from __future__ import annotations

import base64
import functools
import pathlib
import pickle
import sys
from collections.abc import Mapping
from typing import Any, NamedTuple

from raygo._calls import _own_code
from raygo._calls._fingerprint import IncomparableError, Walk
from raygo._env import _digests, _runtime_env, _search
from raygo._objects import _values
from raygo._protocol._dicts import DICTS

_FIELDS_OF_JOB = ("pip", "uv", "conda", "preload_modules", "shared_modules", "worker_process_setup_hook")
# These variables differ between runs, and describe a job or a machine.
_UNSTEADY = ("RAY_JOB_", "RAYGO_", "RAY_RUNTIME_ENV_", "TMPDIR", "CUDA_VISIBLE_DEVICES", "POOL_WORKER_ID")
_CONTAINERS: tuple[type, ...] = (*DICTS, list, tuple, set, frozenset)
_NOT_PLAIN = bytes(32)  # the digest of any other value


class Module(NamedTuple):
    """The digests of one of the user's modules."""

    source: str
    settings: dict[str, bytes]


class _Known:
    """What is hashed only once in an epoch, which is a session or a notebook's cell."""

    def __init__(self, _epoch: object) -> None:
        self.packages = _digests.of_packages()
        self.modules: dict[str, Module] = {}


_known_in = functools.lru_cache(1)(_Known)


def packages(epoch: object) -> str:
    """Hash the versions of Python and of the installed packages."""
    return _known_in(epoch).packages


def modules(epoch: object) -> dict[str, Module]:
    """Hash the user's modules that this process has imported."""
    known, walk = _known_in(epoch).modules, _Settings()
    files = _search.own_modules(sorted(sys.modules.copy()))
    for name, file in files.items():
        if name not in known:
            known[name] = Module(_digests.of_source(file), walk.of_module(name))
    return {name: known[name] for name in files}


def environment(own: Mapping[str, Any]) -> dict[str, Any]:
    """Return what counts of the job's runtime_env and of a function's `own`, by the names that messages use."""
    of_job = _runtime_env.current()
    variables = of_job.get("env_vars", {}) | own.get("env_vars", {})
    found = {f"env_vars[{name!r}]": value for name, value in variables.items() if not name.startswith(_UNSTEADY)}
    fields = {name: of_job[name] for name in _FIELDS_OF_JOB if name in of_job}
    if hook := _runtime_env.inherited.get("hook", {}).get("code"):  # `of_job` has only its name
        fields["worker_process_setup_hook"] = pickle.loads(base64.b64decode(hook))
    return found | {
        f"runtime_env[{name!r}]": value for name, value in (fields | dict(own)).items() if name != "env_vars"
    }


class _Settings(Walk):
    """Hashes plain data: scalars, dates, paths, and the containers, namespaces and user's classes that hold them.

    The source of a module does not show what it makes of variables, flags and files. Its settings do.
    """

    def __init__(self) -> None:
        super().__init__(lambda _ref: None)
        self._is_own = functools.cache(_own_code.is_own)

    def of_module(self, module: str) -> dict[str, bytes]:
        digests = {}
        for name, value in sorted(_own_code.fields_of(sys.modules.get(module)).items()):
            try:
                digest = _NOT_PLAIN if name.endswith("__") else self.digest(value)
            except IncomparableError:
                continue
            if digest != _NOT_PLAIN:
                digests[f"{module}.{name}"] = digest
        return digests

    def _of_compound(self, value: Any) -> bytes:
        cls = type(value)
        if cls in _CONTAINERS:
            return super()._of_compound(dict(value) if cls in DICTS else value)
        if issubclass(cls, pathlib.PurePath):
            return self._ordered("path", [str(value)])
        if base := next((base for base in (*_CONTAINERS, *_values.SCALARS) if issubclass(cls, base)), None):
            return self._of(base(value))
        if issubclass(cls, type) and self._is_own(str(value.__module__)):
            members = [member for member in vars(value).items() if _own_code.is_attribute(*member)]
            return self._ordered("class", [value.__qualname__, *members])
        if cls.__name__ in ("Namespace", "SimpleNamespace") or self._is_own(str(cls.__module__)):
            return self._ordered("object", [cls, _own_code.fields_of(value)])
        return _NOT_PLAIN
