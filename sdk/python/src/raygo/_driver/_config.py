"""Ray's settings for its own processes: keywords, `_system_config`, and variables that begin with RAY_.

Each becomes a flag of a peer, or a variable that raygo reads too, or a warning that it has no effect.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Mapping
from typing import Any

from raygo._calls import _notices

_OF_RAY = "it is a setting of Ray's own processes"


def is_on(value: object) -> bool:
    """Read a switch, which may be the text of a variable."""
    return str(value).lower() in ("1", "true")


def _spill_folder(config: str) -> dict[str, Any]:
    settings = json.loads(config or "{}")
    if settings.get("type", "filesystem") != "filesystem":
        raise ValueError("raygo spills only to a folder")
    folders = settings.get("params", {}).get("directory_path") or []
    folders = [folders] if isinstance(folders, str) else folders
    if len(folders) > 1:
        _notices.warn(f"objects are spilled to one folder only: {folders[0]}")
    return {"spill_dir": folders[0]} if folders else {}


# Keys of `_system_config`, with the flags that they stand for. Each is also a variable, after RAY_.
# Of two that set the same flag, the later one counts.
_FLAGS: dict[str, Callable[[Any], dict[str, Any]]] = {
    "object_spilling_config": _spill_folder,
    "object_spilling_directory": lambda folder: {"spill_dir": folder},
    "automatic_object_spilling_enabled": lambda on: {} if is_on(on) else {"spill_dir": "off"},
    "local_fs_capacity_threshold": lambda share: {"disk_high": float(share)},
    "lineage_pinning_enabled": lambda on: {} if is_on(on) else {"no_lineage": True},
    "memory_usage_threshold": lambda share: {"memory_high": float(share)},
    "memory_monitor_refresh_ms": lambda ms: {"memory_check": f"{int(ms)}ms"} if int(ms) else {"memory_high": 2},
    "worker_register_timeout_seconds": lambda seconds: {"worker_start": f"{int(seconds)}s"},
}
# Those that drivers and workers read as variables.
_READ = (
    "allow_out_of_band_object_ref_serialization",
    "max_direct_call_object_size",
    "max_num_generator_returns",
    "task_retry_delay_ms",
    "worker_oom_score_adjustment",
)
# Keywords of `init` and `add_node`, with the reason why they do nothing.
_KEYWORDS = {
    **dict.fromkeys(
        ("include_dashboard", "dashboard_host", "dashboard_port", "proxy_server_url"),
        "every peer has a dashboard, which `raygo dashboard` opens",
    ),
    **dict.fromkeys(
        ("enable_resource_isolation", "cgroup_path", "system_reserved_cpu", "system_reserved_memory"),
        "a peer uses control groups where it may; see `raygo-peer doctor`",
    ),
    **dict.fromkeys(("node_ip_address", "node_name"), "a peer is named by its ID, and listens where --listen says"),
    "metrics_export_port": "a peer serves its metrics where --http says",
    "tracing_startup_hook": "a peer reports spans to $OTEL_EXPORTER_OTLP_ENDPOINT",
    **dict.fromkeys(
        (
            "plasma_directory driver_object_store_memory min_worker_port max_worker_port gcs_server_port "
            "dashboard_agent_listen_port node_manager_port object_manager_port"
        ).split(),
        _OF_RAY,
    ),
}
_HARMLESS = ("redis_password", "redis_username", "enable_object_reconstruction")  # what they ask for holds anyway
# Variables of Ray that change what a program gets, and that raygo does not read. Programs have variables of their
# own that begin with RAY_, so these are named.
_UNREAD = re.compile(
    r"RAY_(?:[a-z]\w+|USE_TLS|TLS_\w+|ENABLE_K8S_\w+|REDIS_\w+|CGRAPH_\w+|DEFAULT_\w+|JOB_CONFIG_JSON_ENV_VAR"
    r"|OBJECT_STORE_ALLOW_SLOW_STORAGE|DEBUG|DEBUG_POST_MORTEM)"
)
_LABEL_VARIABLES = {
    "RAY_NODE_MARKET_TYPE": "ray.io/market-type",
    "RAY_NODE_TYPE_NAME": "ray.io/node-group",
    "RAY_NODE_REGION": "ray.io/availability-region",
    "RAY_NODE_ZONE": "ray.io/availability-zone",
}


def without_rays_own(keywords: Mapping[str, Any]) -> dict[str, Any]:
    """Return the keywords that are not of Ray's own processes. Warn of those that ask for something."""
    rest = {}
    for keyword, value in keywords.items():
        name = keyword.removeprefix("_")
        if name not in _KEYWORDS and name not in _HARMLESS:
            rest[keyword] = value
        elif name in _KEYWORDS and value and value not in ("127.0.0.1", "localhost"):
            _notices.no_effect(keyword, _KEYWORDS[name])
    return rest


def translate(system_config: object) -> tuple[dict[str, Any], dict[str, str]]:
    """Return the settings of a peer, and the variables of its drivers, that `_system_config` stands for."""
    config = system_config or {}
    if not isinstance(config, Mapping):
        raise TypeError(f"_system_config is {config!r}: give a dict from the names of settings to their values")
    settings: dict[str, Any] = {}
    for key, flags in _FLAGS.items():
        value = config.get(key, os.environ.get(f"RAY_{key}"))
        try:
            settings |= {} if value is None else flags(value)
        except (ValueError, TypeError, AttributeError) as error:
            source = f"_system_config[{key!r}]" if key in config else f"$RAY_{key}"
            raise ValueError(f"{source} is {value!r}: {error}") from None
    if unread := sorted(config.keys() - {*_FLAGS, *_READ}):
        _notices.no_effect(f"_system_config: {', '.join(unread)}", _OF_RAY)
    return settings, {f"RAY_{key}": str(int(config[key])) for key in _READ if key in config}


def warn_of_variables(private: bool) -> None:
    """Warn of Ray's variables that are set and do nothing. `private` says that this program started its peer."""
    read = {f"RAY_{key}" for key in _READ}
    of_peer = {f"RAY_{key}" for key in _FLAGS} | {"RAY_OVERRIDE_RESOURCES", "RAY_OVERRIDE_LABELS"}
    if "RAY_JOB_SUBMISSION_ID" in os.environ:  # the job's client has set both
        read.add("RAY_JOB_CONFIG_JSON_ENV_VAR")
    for name in sorted(os.environ.keys() - read):
        if name in of_peer:
            if not private:
                _notices.no_effect(f"${name}", "the peer is already running; pass the matching flag to raygo-peer")
        elif _UNREAD.fullmatch(name):
            _notices.no_effect(f"${name}", _OF_RAY)


def overridden(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Apply the variables that overrule the resources and labels of a peer."""
    labels = {label: os.environ[name] for name, label in _LABEL_VARIABLES.items() if os.environ.get(name)}
    labels |= {**(settings.get("labels") or {}), **_json_variable("RAY_OVERRIDE_LABELS")}
    amounts = _json_variable("RAY_OVERRIDE_RESOURCES")
    flags = {"CPU": "num_cpus", "GPU": "num_gpus", "memory": "memory", "object_store_memory": "object_store_memory"}
    own = {flag: amounts.pop(name) for name, flag in flags.items() if name in amounts}
    return {**settings, **own, "resources": {**(settings.get("resources") or {}), **amounts}, "labels": labels}


def _json_variable(name: str) -> dict[str, Any]:
    try:
        return dict(json.loads(os.environ.get(name) or "{}").items())
    except (ValueError, AttributeError):
        raise ValueError(f"${name} must be a JSON object, got {os.environ[name]!r}") from None
