"""What the workers of a job or a task are set up with. See docs/python-clusters.md."""

from __future__ import annotations

from typing import Any

from raygo._env import _runtime_env

__all__ = ["RuntimeEnv", "RuntimeEnvConfig"]


class RuntimeEnv(dict[str, Any]):
    """A ``runtime_env`` that is checked when it is made. A plain dict does as well.

    Fields:
        env_vars: variables of the workers. ``${NAME}`` in a value stands for the worker's own.
        working_dir: a folder or zip file. Tasks run in a copy of it, and import from it.
        py_modules: packages (folders or imported modules), ``.py`` files and wheels.
        excludes: what to leave out of those two, written as in ``.gitignore``.
        pip, uv: requirements as a list, as a file, as ``uv.lock``, or as ``{"packages": ...}``.
        conda: the name or path of an environment, an ``environment.yml``, or its content as a dict.
        py_executable: a command that takes the place of ``python``.
        config: a `RuntimeEnvConfig`.
        go: a Go executable or its package's folder, for `raygo.go`. Only a job has this.

    Raises:
        ValueError, TypeError: a field is unknown, or its value has the wrong type.

    >>> RuntimeEnv(pip=["requests==2.32.3"]).to_dict()
    {'pip': ['requests==2.32.3']}
    """

    def __init__(self, **fields: Any) -> None:
        super().__init__(_runtime_env.checked(fields))

    def to_dict(self) -> dict[str, Any]:
        """The fields as a plain dict."""
        return dict(self)

    def env_vars(self) -> dict[str, str]:
        """The variables; empty if none are set."""
        return dict(self.get("env_vars", {}))


class RuntimeEnvConfig(dict[str, Any]):
    """How long installing packages may take, in seconds; -1 is without end.

    ``eager_install`` has no effect: a peer installs when it gets the first task.
    """

    def __init__(self, setup_timeout_seconds: int = 600, eager_install: bool = True) -> None:
        super().__init__(setup_timeout_seconds=setup_timeout_seconds, eager_install=eager_install)
