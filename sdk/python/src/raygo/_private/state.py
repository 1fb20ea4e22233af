"""The state of the cluster, by the names that libraries know."""

from __future__ import annotations

from typing import Any

from raygo._calls import _cluster
from raygo._calls._cluster import (
    available_resources,
    available_resources_per_node,
    cluster_resources,
    nodes,
    timeline,
    total_resources_per_node,
)

__all__ = [
    "actors",
    "available_resources",
    "available_resources_per_node",
    "cluster_resources",
    "current_node_id",
    "node_ids",
    "nodes",
    "timeline",
    "total_resources_per_node",
]


def actors(actor_id: str | None = None, job_id: object = None, actor_state_name: str | None = None) -> dict[str, Any]:
    """Return an empty table: this API does not list actors."""
    return {}


def current_node_id() -> str:
    """Return the resource that chooses this process's machine, as in "node:192.0.2.1"."""
    return f"node:{_cluster.host_of(_cluster.own_row())}"


def node_ids() -> list[str]:
    """Return such a resource for each living peer."""
    return [f"node:{node['NodeManagerAddress']}" for node in nodes() if node["Alive"]]
