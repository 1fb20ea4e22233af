"""The README's chart, as SVG: how long each graph of tasks takes on raygo, Dask and Ray."""

import statistics
from html import escape

from graph_table import TITLES, Side

COLOURS = {"raygo": "#0969da", "dask": "#e69f00", "ray": "#8c959f"}

# In pixels.
WIDTH = 760
TOP = 78
LABELS = 250
LONGEST_BAR = 440
BAR = 11
GAP = 10


def text(x: float, y: float, words: str, style: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {style}>{escape(words)}</text>'


def bar(x: float, y: float, width: float, system: str) -> str:
    return f'<rect x="{x:.0f}" y="{y:.0f}" width="{width:.1f}" height="{BAR - 1}" fill="{COLOURS[system]}"/>'


def median_seconds(sides: dict[str, Side]) -> dict[str, dict[str, float]]:
    """Return the seconds by graph and system. Those of dask.array are left out, since the real CPUs limit them."""
    systems = [system for system in COLOURS if system in sides]
    return {
        graph: {system: statistics.median(run[0] for run in sides[system]["cases"][graph]) for system in systems}
        for graph in sides[systems[0]]["cases"]
        if all(graph in side["cases"] for side in sides.values()) and not graph.startswith("dask.array")
    }


def draw(sides: dict[str, Side]) -> str:
    graphs = median_seconds(sides)
    scale = LONGEST_BAR / max(max(seconds.values()) for seconds in graphs.values())
    runs = min(len(each) for side in sides.values() for each in side["cases"].values())
    method = f"Median of {runs} runs." if runs > 1 else "One run each."
    title = "Seconds to run a task graph (shorter is better)"
    shapes = [
        text(16, 24, title, 'font-size="15" font-weight="bold"'),
        text(16, 43, f"{next(iter(sides.values()))['cluster']} {method}", 'font-size="12" fill="#59636e"'),
    ]
    for place, system in enumerate(next(iter(graphs.values()))):
        x = LABELS + 80 * place
        shapes += [bar(x, 56, BAR, system), text(x + 16, 65, TITLES[system])]
    y = TOP
    for graph, by_system in graphs.items():
        shapes.append(text(LABELS - 10, y + BAR * len(by_system) / 2 + 4, graph.replace("`", ""), 'text-anchor="end"'))
        for system, seconds in by_system.items():
            shapes.append(bar(LABELS, y, seconds * scale, system))
            shapes.append(text(LABELS + seconds * scale + 5, y + BAR - 2, f"{seconds:.1f}", 'font-size="10"'))
            y += BAR
        y += GAP
    head = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {y}" width="{WIDTH}" role="img"',
        '  font-family="sans-serif" font-size="13" fill="#1f2328">',
        f"<title>{title}</title>",
        '<rect width="100%" height="100%" rx="6" fill="white"/>',
    ]
    return "\n".join([*head, *shapes, "</svg>\n"])
