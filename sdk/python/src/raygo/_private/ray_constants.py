"""Constants of Ray that libraries read, and its functions for reading environment variables."""

from __future__ import annotations

import os

REDIS_DEFAULT_PASSWORD = ""
REDIS_DEFAULT_USERNAME = ""
DEFAULT_TASK_MAX_RETRIES = 3
RAY_ADDRESS_ENVIRONMENT_VARIABLE = "RAY_ADDRESS"
RESOURCES_ENVIRONMENT_VARIABLE = "RAY_OVERRIDE_RESOURCES"
LABELS_ENVIRONMENT_VARIABLE = "RAY_OVERRIDE_LABELS"
RESOURCE_CONSTRAINT_PREFIX = "accelerator_type:"


def env_bool(key: str, default: bool) -> bool:
    """Return whether the variable is 1 or true; `default` if it is not set."""
    return os.environ[key].lower() in ("1", "true") if key in os.environ else default


def env_integer(key: str, default: int) -> int:
    """Return the variable as a number; `default` if it is not set."""
    return int(os.environ.get(key, default))
