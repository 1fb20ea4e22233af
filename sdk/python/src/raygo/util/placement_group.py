"""Placement groups: bundles of resources that are reserved all together or not at all."""

from __future__ import annotations

import pickle
import warnings
from typing import Any

from raygo._calls import _actor_options, _groups, _options, _strategies
from raygo._calls._groups import Bundles, PlacementGroup
from raygo._objects import _session
from raygo._protocol import _wire
from raygo._protocol._ids import PlacementGroupID
from raygo.exceptions import RayError, RaySystemError

__all__ = [
    "PlacementGroup",
    "get_current_placement_group",
    "get_placement_group",
    "placement_group",
    "placement_group_table",
    "remove_placement_group",
]

_STRATEGIES = ("PACK", "SPREAD", "STRICT_PACK", "STRICT_SPREAD")  # by their numbers
VALID_PLACEMENT_GROUP_STRATEGIES = set(_STRATEGIES)
_BUNDLES, _STRATEGY, _KEEP_ALIVE, _PREFER = range(1, 5)  # fields of raygo.GroupOptions
_SELECTOR = 5  # of raygo.Bundle, whose other fields are those of raygo.Options
_MAX_BUNDLES, _MAX_CUSTOM, _MAX_NAME = 10_000, 32, 1024


def placement_group(
    bundles: Bundles,
    strategy: str | None = None,
    name: str = "",
    lifetime: str | None = None,
    _soft_target_node_id: str | None = None,
    bundle_label_selector: list[dict[str, str]] | None = None,
    topology_strategy: dict[str, str] | None = None,
) -> PlacementGroup:
    """Ask for a group, and return without waiting for its bundles: see `PlacementGroup.ready`.

    - A group has at most 10,000 bundles. A job has at most 65,536 groups, and uses at most 1,024 of other jobs.
    - A group cannot be resized.
    - Lists keep the last 1,000 removed groups of each running job.
    - With an index of -1, bundles with the fewest kinds of resources are tried first.
    - If an actor calls `ready()`, and dies permanently while the group waits, that ref fails with
      `OwnerDiedError`. The group stays.
    - Another job that uses a group learns of a repair or a removal about a second late. Its tasks in a removed
      bundle fail as crashed if they have no retry left. To another user's job, a group looks removed.

    `cluster_resources()` and `available_resources()` have each reserved resource as `CPU_group_INDEX_ID`, and its
    sum as `CPU_group_ID`. These names cannot be asked for as resources.
    """
    strategy = _among_peers(strategy, topology_strategy)
    validate_placement_group(bundles, strategy, lifetime, _soft_target_node_id, bundle_label_selector)
    if len((name or "").encode()) > _MAX_NAME:
        raise ValueError(f"the name of a placement group can have at most {_MAX_NAME} bytes")
    selectors = bundle_label_selector or [{}] * len(bundles)
    options = {
        _BUNDLES: [_encode(bundle, selector) for bundle, selector in zip(bundles, selectors, strict=True)],
        _STRATEGY: _STRATEGIES.index(strategy),
        _KEEP_ALIVE: lifetime == "detached",
        _PREFER: _soft_target_node_id or "",
    }
    specs = [{resource: float(amount) for resource, amount in bundle.items() if amount} for bundle in bundles]
    answer = _groups.ask({_groups.OP: _groups.CREATE, _groups.OPTIONS: options} | _named(name), pickle.dumps(specs))
    try:
        _groups.get(answer)
    except (RayError, ValueError) as error:
        raise RaySystemError(f"the placement group was not created: {error}") from None
    return PlacementGroup(PlacementGroupID(answer.binary()[: _wire.TASK_ID]), specs)


def _among_peers(strategy: str | None, topology: dict[str, str] | None) -> str:
    """Return the strategy that either argument names."""
    if not topology:
        return "PACK" if strategy is None else strategy
    if strategy is not None:
        raise ValueError("a placement group has both strategy and topology_strategy: keep one")
    if set(topology) != {"ray.io/node-id"}:
        raise ValueError(
            f"topology_strategy is {topology}, but raygo arranges bundles only by 'ray.io/node-id': "
            "name one rack or domain in bundle_label_selector"
        )
    return topology["ray.io/node-id"]


def remove_placement_group(placement_group: PlacementGroup) -> None:
    """Release a group's bundles, and kill what runs in them."""
    _groups.get(_groups.ask({_groups.OP: _groups.REMOVE}, placement_group.id.binary()))


def get_placement_group(placement_group_name: str) -> PlacementGroup:
    """Return the group of this name in the job's namespace, whichever job made it. Raises ValueError if none has it."""
    if not placement_group_name:
        raise ValueError("get_placement_group() needs a name")
    return _groups.find(_named(placement_group_name), b"")


def get_current_placement_group() -> PlacementGroup | None:
    """Return the group that this task or actor runs in, if any."""
    membership = _groups.current(_session.current())
    return PlacementGroup(PlacementGroupID(membership[_groups.ID])) if membership else None


def placement_group_table(placement_group: PlacementGroup | None = None) -> dict[str, Any]:
    """Describe one placement group, or return the groups of all jobs as a dict keyed by ID."""
    if placement_group is None:
        return {entry["placement_group_id"]: entry for entry in map(_groups.entry_of, _groups.rows())}
    for entry in map(_groups.entry_of, _groups.rows(placement_group.id)):
        if placement_group.bundle_cache:  # it also has the resources that only choose a peer
            entry["bundles"] = dict(enumerate(map(dict, placement_group.bundle_cache)))
        return entry
    return {}


def validate_placement_group(
    bundles: Bundles,
    strategy: str = "PACK",
    lifetime: str | None = None,
    _soft_target_node_id: str | None = None,
    bundle_label_selector: list[dict[str, str]] | None = None,
) -> None:
    """Raise ValueError for arguments that `placement_group` does not take."""
    if _soft_target_node_id and strategy != "STRICT_PACK":
        raise ValueError(f"_soft_target_node_id needs STRICT_PACK, got {strategy}")
    _validate_bundles(bundles)
    if bundle_label_selector is not None:
        _validate_bundle_label_selector(bundle_label_selector)
        if len(bundle_label_selector) != len(bundles):
            raise ValueError(f"bundle_label_selector needs one selector for each of the {len(bundles)} bundles")
    if strategy not in _STRATEGIES:
        raise ValueError(f"placement groups have no strategy {strategy}. They have: {', '.join(_STRATEGIES)}")
    if lifetime not in (None, "detached"):
        raise ValueError(f"a placement group's lifetime is 'detached' or None, got {lifetime!r}")


def _validate_bundles(bundles: Any) -> None:
    if not isinstance(bundles, list):
        raise ValueError(f"a placement group takes a list of bundles, got {type(bundles)}")
    if not 0 < len(bundles) <= _MAX_BUNDLES:
        raise ValueError(f"a placement group has from 1 to {_MAX_BUNDLES} bundles, got {len(bundles)}")
    for bundle in bundles:
        if not _maps_text_to(bundle, (int, float)) or "bundle" in bundle or len(bundle) > _MAX_CUSTOM:
            raise ValueError(f"a bundle is a dict of amounts such as {{'CPU': 1}}, got {bundle!r}")
        if not any(bundle.values()):
            raise ValueError(f"a bundle has to reserve something, got {bundle!r}")
        if "object_store_memory" in bundle:
            text = "no peer offers object_store_memory: leave it out of the bundle"
            warnings.warn(text, DeprecationWarning, stacklevel=4)


def _validate_bundle_label_selector(selectors: Any) -> None:
    if not isinstance(selectors, list) or not all(_maps_text_to(selector, str) for selector in selectors):
        raise ValueError(f"bundle_label_selector takes a list such as [{{'zone': 'a'}}], got {selectors!r}")
    try:
        for selector in selectors:
            _strategies._terms(selector)
    except ValueError as error:
        raise ValueError(f"bundle_label_selector: {error}") from None


def _maps_text_to(value: object, kind: type | tuple[type, ...]) -> bool:
    return isinstance(value, dict) and all(isinstance(k, str) and isinstance(v, kind) for k, v in value.items())


def _encode(bundle: dict[str, float], selector: dict[str, str]) -> dict[int, Any]:
    custom = dict(bundle)
    cpus, gpus, memory = (custom.pop(name, 0) for name in ("CPU", "GPU", "memory"))
    encoded = _options._resources({"num_cpus": cpus, "num_gpus": gpus, "memory": memory, "resources": custom})
    selectors = [selector, *_options._take_places(encoded[_wire.CUSTOM])]
    if not any(encoded.values()):
        raise ValueError(f"the bundle {bundle} only chooses a peer: add a resource to reserve there")
    return encoded | {_SELECTOR: ",".join(term for each in selectors for term in _strategies._terms(each))}


def _named(name: str | None) -> dict[int, Any]:
    namespace = _actor_options.namespace_of(_session.current(), None)
    return {_groups.NAME: name, _groups.NAMESPACE: namespace} if name else {}
