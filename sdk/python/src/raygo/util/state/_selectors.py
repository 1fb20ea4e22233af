"""Turns the label selectors in a peer's rows back into Ray's forms. `_calls._strategies` writes them."""

from __future__ import annotations

import re
from typing import Any

from raygo._calls._strategies import NODE_ID

_TERM = re.compile(r"([\w./-]+)\s*(!?)(?:in\s*\(([^)]*)\)|=([^,]*))")
_ALWAYS_TRUE = ((NODE_ID, "", "*"), (NODE_ID, "!", "none"))  # the user did not write these


def _terms(selector: str) -> list[tuple[str, str, list[str]]]:
    """Return each term's label, "!" if it is negated, and its values."""
    return [
        (label, negation, [value.strip() for value in (several or one).split(",")])
        for label, negation, several, one in _TERM.findall(selector)
        if (label, negation, one) not in _ALWAYS_TRUE
    ]


def first(selectors: str | None) -> dict[str, str]:
    """Return the selector that is tried first, as the option `label_selector`."""
    return {
        label: negation + (values[0] if len(values) == 1 else f"in({','.join(values)})")
        for label, negation, values in _terms((selectors or "").partition(";")[0])
    }


def fallbacks(selectors: str | None) -> dict[str, Any] | None:
    """Return the other selectors, if there are any."""
    options = [
        {"label_selector": {"label_constraints": [_constraint(*term) for term in _terms(selector)]}}
        for selector in (selectors or "").split(";")[1:]
    ]
    return {"options": options} if options else None


def _constraint(label: str, negation: str, values: list[str]) -> dict[str, Any]:
    operator = "LABEL_OPERATOR_NOT_IN" if negation else "LABEL_OPERATOR_IN"
    return {"label_key": label, "operator": operator, "label_values": values}
