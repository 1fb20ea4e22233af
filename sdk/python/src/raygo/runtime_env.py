"""The variables, files and packages of a job's or a task's workers. See docs/learn/python-clusters.md."""

from __future__ import annotations

import json
import os
from typing import Any

from raygo._env import _runtime_env

__all__ = ["RuntimeEnv", "RuntimeEnvConfig"]


class RuntimeEnv(dict[str, Any]):
    """A ``runtime_env`` that is checked when it is made. A plain dict works too.

    In `env_vars`, an unset ``${NAME}`` becomes empty, and an unset ``$NAME`` stays as written. Uploads obey
    `.rayignore` files, and `.gitignore` files unless `RAY_RUNTIME_ENV_IGNORE_GITIGNORE=1`. `.git`, `.venv`
    and `venv` are not uploaded. Next to "packages" you may set `pip_install_options` and `pip_version`, or
    `uv_pip_install_options` and `uv_version`. A `py_executable` must start the driver's version of Python.

    `conda` uses `$CONDA_EXE`, `$MAMBA_EXE`, or the first of `conda`, `mamba` and `micromamba` on the worker's
    `PATH`. Tasks must be allowed to read the tool and the environment. The environment needs the driver's version
    of Python, but not raygo. One that a peer creates gets that version, and is deleted when the job ends, so an
    existing one starts faster. `conda` replaces an inherited `pip`, `uv` or `py_executable`, and cannot be used with
    them.

    Fields:
        env_vars: variables of the workers. ``${NAME}`` in a value stands for the worker's own.
        working_dir: a folder, an archive or its URL. Tasks run in a copy of it, and import from it.
        py_modules: packages (folders or imported modules), ``.py`` files, wheels, and URLs of archives.
        excludes: files to omit from working_dir and py_modules, written as in ``.gitignore``.
        pip, uv: requirements as a list, as a file, as ``uv.lock``, or as ``{"packages": ...}``.
        conda: the name or path of an environment, an ``environment.yml``, or its content as a dict.
        py_executable: a command that takes the place of ``python``.
        worker_process_setup_hook: a function that each worker calls first, or its name as ``module.function``.
        preload_modules: names of modules that each worker imports first.
        shared_modules: names of modules that are imported once on each machine. Workers are forked from there.
        config: a `RuntimeEnvConfig`.
        go: a Go executable or its package's folder, for `raygo.go`. Only a job has this.

    Raises:
        ValueError, TypeError: a field is unknown, or its value has the wrong type.
    """

    def __init__(self, **fields: Any) -> None:
        super().__init__(_runtime_env.checked(fields))

    def to_dict(self) -> dict[str, Any]:
        """The fields as a plain dict."""
        return dict(self)

    def env_vars(self) -> dict[str, str]:
        """The variables; empty if none are set."""
        return dict(self.get("env_vars", {}))

    def set(self, name: str, value: Any) -> None:
        """Set a field, or remove it with None."""
        fields = _runtime_env.checked({**self, name: value})
        self.clear()
        self.update(fields)

    def serialize(self) -> str:
        """The fields as JSON."""
        return json.dumps(self, sort_keys=True, default=os.fspath)

    @classmethod
    def deserialize(cls, serialized_runtime_env: str) -> RuntimeEnv:
        """Read what `serialize` wrote."""
        return cls(**json.loads(serialized_runtime_env))

    def has_working_dir(self) -> bool:
        """Whether a working_dir is set."""
        return "working_dir" in self

    def working_dir(self) -> str:
        """The working_dir; empty if none is set."""
        return str(self.get("working_dir", ""))

    def py_modules(self) -> list[Any]:
        """The py_modules; empty if none are set."""
        return list(self.get("py_modules", ()))

    def preload_modules(self) -> list[str]:
        """The modules that workers import first; empty if none are set."""
        return list(self.get("preload_modules", ()))

    def py_executable(self) -> str | None:
        """The command in the place of ``python``, if one is set."""
        return self.get("py_executable")

    def has_pip(self) -> bool:
        """Whether the field pip names packages."""
        return bool(self.get("pip"))

    def pip_config(self) -> dict[str, Any]:
        """The field pip in its long form, with "packages"; empty if it is not set."""
        return self._long_form("pip")

    def has_uv(self) -> bool:
        """Whether the field uv names packages."""
        return bool(self.get("uv"))

    def uv_config(self) -> dict[str, Any]:
        """The field uv in its long form, with "packages"; empty if it is not set."""
        return self._long_form("uv")

    def has_conda(self) -> bool:
        """Whether a conda environment is set."""
        return bool(self.get("conda"))

    def conda_env_name(self) -> str | None:
        """The name of the conda environment, if it is given by name."""
        return self["conda"] if isinstance(self.get("conda"), str) else None

    def conda_config(self) -> str | None:
        """The conda environment as JSON, if it is given as a dict."""
        return json.dumps(self["conda"], sort_keys=True) if isinstance(self.get("conda"), dict) else None

    def _long_form(self, tool: str) -> dict[str, Any]:
        if not self.get(tool):
            return {}
        return dict(self[tool]) if isinstance(self[tool], dict) else {"packages": self[tool], f"{tool}_check": False}


class RuntimeEnvConfig(dict[str, Any]):
    """How long installing packages may take, in seconds; -1 means no limit.

    ``eager_install`` has no effect: a peer installs when it gets the first task. Nor has ``log_files``.
    """

    def __init__(
        self, setup_timeout_seconds: int = 600, eager_install: bool = True, log_files: list[str] | None = None
    ) -> None:
        super().__init__(setup_timeout_seconds=setup_timeout_seconds, eager_install=eager_install)
        if log_files:
            self["log_files"] = list(log_files)
