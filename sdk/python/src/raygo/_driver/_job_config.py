"""Settings of a job as one object. `raygo.job_config` is its public name."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from raygo._calls._logging import LoggingConfig
from raygo._env import _runtime_env


class JobConfig:
    """For `init(job_config=...)`. Keyword arguments of `init` take precedence.

    Args:
        jvm_options: Unused, as there is no Java.
        code_search_path: Folders that the driver and its tasks import from.
        runtime_env: As for `init`.
        metadata: Kept in this object only, and not sent to the cluster.
        ray_namespace: The `namespace` of `init`.
        default_actor_lifetime: The `lifetime` of actors that do not set one.
    """

    def __init__(
        self,
        jvm_options: Sequence[str] | None = None,
        code_search_path: Sequence[str] | None = None,
        runtime_env: Mapping[str, Any] | None = None,
        metadata: Mapping[str, str] | None = None,
        ray_namespace: str | None = None,
        default_actor_lifetime: str = "non_detached",
    ) -> None:
        if not isinstance(code_search_path or [], (list, tuple)):
            raise TypeError(f"code_search_path must be a list of folders, got {code_search_path!r}")
        self.jvm_options = list(jvm_options or ())
        self.code_search_path = list(code_search_path or ())
        self.runtime_env = dict(runtime_env or {})
        self.metadata = dict(metadata or {})
        self.ray_namespace = ray_namespace
        self.py_logging_config: LoggingConfig | None = None
        self.set_default_actor_lifetime(default_actor_lifetime)

    @classmethod
    def from_json(cls, fields: Mapping[str, Any]) -> JobConfig:
        """Create an instance from a dict of the constructor's keywords."""
        return cls(**fields)

    def set_metadata(self, key: str, value: str) -> None:
        """Set one entry of `metadata`."""
        self.metadata[key] = value

    def set_runtime_env(self, runtime_env: Mapping[str, Any] | None, validate: bool = False) -> None:
        """Replace `runtime_env`. `init` checks it, and with `validate` so does this."""
        self.runtime_env = _runtime_env.checked(runtime_env) if validate else dict(runtime_env or {})

    def set_ray_namespace(self, ray_namespace: str) -> None:
        """Replace `ray_namespace`."""
        self.ray_namespace = ray_namespace

    def set_py_logging_config(self, logging_config: LoggingConfig | None = None) -> None:
        """Set what `init` takes as `logging_config`."""
        self.py_logging_config = logging_config

    def set_default_actor_lifetime(self, default_actor_lifetime: str) -> None:
        """Replace `default_actor_lifetime`."""
        if default_actor_lifetime not in ("detached", "non_detached"):
            raise ValueError(f"the lifetime must be 'detached' or 'non_detached', got {default_actor_lifetime!r}")
        self.default_actor_lifetime = default_actor_lifetime
