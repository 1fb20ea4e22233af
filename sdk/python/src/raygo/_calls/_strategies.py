"""Where a task may run. `raygo.util.scheduling_strategies` is the public name of these classes."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

NODE_ID = "ray.io/node-id"
_KIND, _PEER, _SOFT, _SELECTOR = range(1, 5)  # fields of raygo.Strategy
_SPREAD, _AFFINITY, _LABELS = 1, 3, 4


class NodeAffinitySchedulingStrategy:
    """Run on the peer `node_id`. If it is gone or too small, fail, or with `soft` run elsewhere."""

    def __init__(
        self, node_id: str, soft: bool, _spill_on_unavailable: bool = False, _fail_on_unavailable: bool = False
    ) -> None:
        if not isinstance(node_id, str) or not node_id:
            raise ValueError(f"node_id must be the NodeID of one of nodes(), got {node_id!r}")
        self.node_id = node_id
        self.soft = soft


class In:
    """The label has one of these values."""

    def __init__(self, *values: str) -> None:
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
    """Run on a peer whose labels meet `hard`, and `soft` too if the cluster has such a peer."""

    def __init__(self, hard: Conditions, *, soft: Conditions | None = None) -> None:
        if not hard and not soft:
            raise ValueError("NodeLabelSchedulingStrategy needs a condition in hard or in soft")
        self.hard = hard
        self.soft = soft or {}


class PlacementGroupSchedulingStrategy:
    """raygo has no placement groups. A task accepts this only with `placement_group=None`."""

    def __init__(self, placement_group: object, *_args: object, **_kwargs: object) -> None:
        self.placement_group = placement_group


def encode(options: Mapping[str, Any]) -> dict[int, Any]:
    """Make one raygo.Strategy of all options that speak of places."""
    strategy = options.get("scheduling_strategy") or "DEFAULT"
    if isinstance(strategy, PlacementGroupSchedulingStrategy):
        if strategy.placement_group is not None:
            raise ValueError("raygo has no placement groups: use resources or label_selector")
        strategy = "DEFAULT"
    if not isinstance(strategy, (NodeAffinitySchedulingStrategy, NodeLabelSchedulingStrategy)):
        if strategy not in ("DEFAULT", "SPREAD"):
            raise ValueError(f"scheduling_strategy must be 'DEFAULT', 'SPREAD' or a strategy object, got {strategy!r}")
    selector, fallbacks = options.get("label_selector") or {}, options.get("fallback_strategy") or []
    if any(not isinstance(fallback, dict) or set(fallback) != {"label_selector"} for fallback in fallbacks):
        raise ValueError("fallback_strategy must be a list of {'label_selector': {...}}")
    selectors = [selector, *(fallback["label_selector"] for fallback in fallbacks)]
    if any(NODE_ID in each for each in selectors):
        if len(selector) != 1 or any(selectors[1:]) or not str(selector[NODE_ID]).isalnum():
            raise ValueError(f"the label {NODE_ID} can only stand alone and name one peer")
        return {_KIND: _AFFINITY, _PEER: selector[NODE_ID], _SOFT: bool(fallbacks)}
    choices = [_terms(each) for each in selectors]
    if accelerator := options.get("accelerator_type"):
        choices = [terms + _terms({"ray.io/accelerator-type": accelerator}) for terms in choices]
    if isinstance(strategy, NodeAffinitySchedulingStrategy):
        if choices[0]:
            raise ValueError("a task with NodeAffinitySchedulingStrategy cannot select labels too")
        return {_KIND: _AFFINITY, _PEER: strategy.node_id, _SOFT: bool(strategy.soft)}
    if isinstance(strategy, NodeLabelSchedulingStrategy):
        wishes = [_terms(strategy.soft), []] if strategy.soft else [[]]
        choices = [terms + _terms(strategy.hard) + wish for terms in choices for wish in wishes]
    if choices[0]:
        # A selector needs a term. Every peer meets this one.
        return {_KIND: _LABELS, _SELECTOR: ";".join(",".join(terms) or f"{NODE_ID}!=none" for terms in choices)}
    return {_KIND: _SPREAD} if strategy == "SPREAD" else {}


def _terms(selector: Mapping[str, object]) -> list[str]:
    terms = []
    for key, condition in selector.items():
        match = re.fullmatch(r"(!?)(?:in\(([\w./:, -]+)\)|([\w./:-]*|\*))", str(condition))
        if not match or not re.fullmatch(r"[\w./-]+", key):
            raise ValueError(f"label {key!r}: {condition!r} is none of 'a', '!a', 'in(a,b)' and '!in(a,b)'")
        negation, several, one = match.groups()
        terms.append(f"{key} {negation}in ({several})" if several else f"{key}{negation}={one}")
    return terms
