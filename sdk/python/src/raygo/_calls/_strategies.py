"""Where a task may run. `raygo.util.scheduling_strategies` is the public name of these classes."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

from raygo._protocol._ids import NodeID

NODE_ID = "ray.io/node-id"
ACCELERATOR_TYPE = "ray.io/accelerator-type"
_KIND, _PEER, _SOFT, _SELECTOR, _PREFER, _ALSO_SPREAD = range(1, 7)  # fields of raygo.Strategy
_SPREAD, _AFFINITY, _LABELS = 1, 3, 4
_ANY_PEER = f"{NODE_ID}!=none"  # a selector needs a term


class NodeAffinitySchedulingStrategy:
    """Run on the peer `node_id`. If it is gone or too small, fail, or with `soft` run elsewhere.

    If it is busy, the task waits for it. With `_spill_on_unavailable` a soft task runs elsewhere
    instead, and with `_fail_on_unavailable` a hard one fails.
    """

    def __init__(
        self, node_id: str | NodeID, soft: bool, _spill_on_unavailable: bool = False, _fail_on_unavailable: bool = False
    ) -> None:
        self.node_id = node_id.hex() if isinstance(node_id, NodeID) else node_id
        if not isinstance(self.node_id, str) or not (self.node_id.isascii() and self.node_id.isalnum()):
            raise ValueError(f"node_id {node_id!r} names no peer: use the NodeID of one of nodes()")
        if _spill_on_unavailable and not soft:
            raise ValueError("_spill_on_unavailable needs soft=True")
        if _fail_on_unavailable and soft:
            raise ValueError("_fail_on_unavailable needs soft=False")
        self.soft = soft
        self._spill_on_unavailable = _spill_on_unavailable
        self._fail_on_unavailable = _fail_on_unavailable


class In:
    """The label has one of these values."""

    def __init__(self, *values: str) -> None:
        if not values or not all(isinstance(value, str) and "," not in value for value in values):
            raise ValueError(f"{type(self).__name__}() takes one or more values of type str, got {values!r}")
        self.values = list(values)

    def __str__(self) -> str:
        return f"in({','.join(self.values)})"


class NotIn(In):
    """The label is missing, or has none of these values."""

    def __str__(self) -> str:
        return "!" + super().__str__()


class Exists:
    """The label is there, with any value."""

    def __str__(self) -> str:
        return "*"


class DoesNotExist:
    """The label is missing."""

    def __str__(self) -> str:
        return "!*"


Conditions = Mapping[str, In | Exists | DoesNotExist]


class NodeLabelSchedulingStrategy:
    """Run on a peer whose labels meet `hard`, and `soft` too if such a peer has free capacity."""

    def __init__(self, hard: Conditions | None, *, soft: Conditions | None = None) -> None:
        for name, conditions in (("hard", hard), ("soft", soft)):
            if not isinstance(conditions or {}, Mapping):
                raise ValueError(f"{name} must map labels to conditions, as in {{'zone': In('a')}}; got {conditions!r}")
        self.hard = hard or {}
        self.soft = soft or {}
        if not _terms(self.hard) + _terms(self.soft):
            raise ValueError("NodeLabelSchedulingStrategy needs a condition in hard or in soft")


class PlacementGroupSchedulingStrategy:
    """Run in a bundle of a placement group; index -1 means any. `placement_group=None` means outside any group."""

    def __init__(
        self,
        placement_group: object,
        placement_group_bundle_index: int = -1,
        placement_group_capture_child_tasks: bool | None = None,
    ) -> None:
        self.placement_group = placement_group
        self.placement_group_bundle_index = placement_group_bundle_index
        self.placement_group_capture_child_tasks = placement_group_capture_child_tasks


SchedulingStrategyT = (
    str | NodeAffinitySchedulingStrategy | NodeLabelSchedulingStrategy | PlacementGroupSchedulingStrategy | None
)


def encode(options: Mapping[str, Any], implied: Sequence[Mapping[str, object]] = ()) -> dict[int, Any]:
    """Make one raygo.Strategy of all options that speak of places, and of the selectors that resources imply."""
    strategy = _strategy(options)
    selectors = _selectors(options)
    always = [term for selector in implied for term in _terms(selector)]
    if accelerator := options.get("accelerator_type"):
        always += _terms({ACCELERATOR_TYPE: accelerator})
    choices = [_terms(selector) + always for selector in selectors]
    preferred: list[str] = []
    if isinstance(strategy, NodeAffinitySchedulingStrategy):
        there = _terms({NODE_ID: strategy.node_id})
        if strategy._spill_on_unavailable:
            preferred = there
        elif not choices[0]:
            return {_KIND: _AFFINITY, _PEER: strategy.node_id, _SOFT: bool(strategy.soft)}
        else:
            choices = [terms + there for terms in choices] + (choices if strategy.soft else [])
    elif isinstance(strategy, NodeLabelSchedulingStrategy):
        choices = [terms + _terms(strategy.hard) for terms in choices]
        preferred = _terms(strategy.soft)
    elif not always and not any(selectors[1:]) and (peer := _one_peer(selectors[0])):
        return {_KIND: _AFFINITY, _PEER: peer, _SOFT: len(selectors) > 1}  # which fails when that peer is gone
    encoded: dict[int, Any] = {_PREFER: ",".join(preferred)} if preferred else {}
    if choices[0]:
        encoded |= {_KIND: _LABELS, _SELECTOR: ";".join(",".join(terms) or _ANY_PEER for terms in choices)}
    if strategy == "SPREAD":
        encoded |= {_ALSO_SPREAD: True} if choices[0] else {_KIND: _SPREAD}
    return encoded


def _strategy(options: Mapping[str, Any]) -> object:
    strategy = options.get("scheduling_strategy") or "DEFAULT"
    if isinstance(strategy, PlacementGroupSchedulingStrategy):
        return "DEFAULT"
    if isinstance(strategy, (NodeAffinitySchedulingStrategy, NodeLabelSchedulingStrategy)):
        return strategy
    if strategy not in ("DEFAULT", "SPREAD"):
        error = ValueError if isinstance(strategy, str) else TypeError
        raise error(f"scheduling_strategy must be 'DEFAULT', 'SPREAD' or a strategy object, got {strategy!r}")
    return strategy


def _selectors(options: Mapping[str, Any]) -> list[Mapping[str, object]]:
    """Return the label selectors in the order in which they are tried."""
    selectors = [options.get("label_selector") or {}]
    for fallback in options.get("fallback_strategy") or ():
        alone = isinstance(fallback, dict) and set(fallback) == {"label_selector"}
        if not alone or not isinstance(fallback["label_selector"] or {}, Mapping):
            raise ValueError(f"fallback_strategy must be a list of {{'label_selector': {{...}}}}, but has {fallback!r}")
        selectors.append(fallback["label_selector"] or {})
    return selectors


def _one_peer(selector: Mapping[str, object]) -> str | None:
    """Return the ID of a peer, if the selector names that peer and asks for nothing else."""
    match = re.fullmatch(r"(\w+)|in\((\w+)\)", str(selector.get(NODE_ID, "")))
    return match[1] or match[2] if match and len(selector) == 1 else None


def _terms(selector: Mapping[str, object]) -> list[str]:
    terms = []
    for key, condition in selector.items():
        if not isinstance(key, str) or not re.fullmatch(r"[\w./-]+", key):
            raise ValueError(f"{key!r} is not the name of a label: use letters, digits and . / - _")
        match = re.fullmatch(r"(!?)(?:in\(([\w./:, -]+)\)|([\w./:-]*|\*))", str(condition))
        if not match or (match[2] and not all(value.strip() for value in match[2].split(","))):
            raise ValueError(f"label {key!r}: {condition!r} is none of 'a', '!a', 'in(a,b)' and '!in(a,b)'")
        negation, several, one = match.groups()
        terms.append(f"{key} {negation}in ({several})" if several else f"{key}{negation}={one}")
    return terms
