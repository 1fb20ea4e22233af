"""The figures of graphs.py as text. Those of the manual are kept in git, so that one system can be measured alone."""

import json
from collections.abc import Iterable
from pathlib import Path
from typing import TypedDict

import turns

SAVED = Path(__file__).with_name("graphs.json")
TITLES = {"raygo": "raygo", "ray": "Ray", "dask": "Dask"}


class Side(TypedDict):
    """What was measured of one system."""

    cluster: str
    method: str
    cases: dict[str, list[tuple[float, int]]]  # the seconds and the bytes of each turn


def saved() -> dict[str, Side]:
    return json.loads(SAVED.read_text()) if SAVED.exists() else {}


def methods(sides: Iterable[Side]) -> list[str]:
    """Return one sentence for all systems that ran under the same conditions."""
    systems: dict[str, list[str]] = {}
    for side in sides:
        system, _, conditions = side["method"].partition(" ran on ")
        systems.setdefault(conditions, []).append(system)
    return [f"{listed(names)} ran on {conditions}" for conditions, names in systems.items()]


def listed(names: list[str]) -> str:
    *others, last = names
    return f"{', '.join(others)} and {last}" if others else last


def section(sides: dict[str, Side]) -> str:
    """Return how the systems were measured, and their table."""
    shown = {title: sides[system] for system, title in TITLES.items() if system in sides}
    sentences = [*dict.fromkeys(side["cluster"] for side in shown.values()), *methods(shown.values())]
    lines = [turns.wrapped(" ".join(sentences)), "", turns.head(["", *shown, *(f"{title} sent" for title in shown)])]
    for name in dict.fromkeys(name for side in shown.values() for name in side["cases"]):
        runs = [side["cases"].get(name) for side in shown.values()]
        times = [turns.spread([seconds for seconds, _ in each], "s") if each else "" for each in runs]
        sizes = [turns.spread([sent / (1 << 20) for _, sent in each], "MiB") if each else "" for each in runs]
        lines.append(turns.row([name, *times, *sizes]))
    return "\n".join(lines)
