"""Compares this checkout with an earlier commit: python releases.py COMMIT.

It builds both, runs the examples and the benchmarks on them in turns, and prints what differs in results, time or
memory. Both builds run the same programs: the examples of COMMIT, and the scripts here. `raygo bench` is each build's
own. It needs git, Go and pip, and for some parts what the other scripts here need.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

import page
import turns

HERE = Path(__file__).resolve().parent
CHECKOUT = HERE.parents[2]

# The examples that need no argument and no other program.
GO_EXAMPLES = ["hello", "basics", "divide", "mapreduce", "montecarlo", "pipeline", "pool", "sweep"]
PYTHON_EXAMPLES = ["quickstart.py", "bootstrap.py"]

# For each script, its parts and whether it says `import ray`.
SCRIPTS = {
    "calls": (["calls"], False),
    "cores": (["tasks", "arrays"], True),
    "transfers": (["nodes", "spill"], True),
    "links": (["limited", "distant", "busy"], True),
    "hosts": (["3"], True),
    "graphs": (["tasks", "uneven"], True),
}
PARTS = ["go-examples", "python-examples", "go", "peers", *SCRIPTS]


@dataclass
class Build:
    """A source tree, installed into a virtual environment of its own."""

    tree: Path
    folder: Path

    @property
    def python(self) -> str:
        return str(self.folder / "bin/python")

    def install(self) -> None:
        """The environment sees this interpreter's packages too, behind its own raygo."""
        subprocess.run([sys.executable, "-m", "venv", self.folder], check=True)
        [packages] = self.folder.glob("lib/python*/site-packages")
        visible = [path for path in sys.path if Path(path).name in ("site-packages", "dist-packages")]
        (packages / "outer.pth").write_text("\n".join(visible))
        install = ["install", "--quiet", "--disable-pip-version-check", "--ignore-installed", "--no-deps"]
        subprocess.run([self.python, "-m", "pip", *install, self.tree / "sdk/python"], check=True)

    def compile(self, example: Path) -> Path:
        """Build a Go program of any tree with this tree's SDK, once."""
        program = self.folder / "examples" / example.name
        if not program.exists():
            sources = [file for file in example.glob("*.go") if not file.name.endswith("_test.go")]
            subprocess.run(["go", "build", "-buildvcs=false", "-o", program, *sources], cwd=self.tree, check=True)
        return program


@dataclass
class Figure:
    """One measurement."""

    value: float
    unit: str
    higher_is_better: bool = False


@dataclass
class Turn:
    """What one run on one build has shown."""

    figures: dict[str, Figure] = field(default_factory=dict)
    lines: set[str] = field(default_factory=set)  # that the program has printed


Workload = Callable[[Build], Turn]


def run_program(build: Build, command: list[str]) -> tuple[str, dict[str, Figure]]:
    """Run a command with a private peer. Return its output with its exit code, and its time and memory."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as home, tempfile.TemporaryFile("w+") as output:
        env = {name: value for name, value in os.environ.items() if not name.startswith("RAYGO_")}
        env |= {"XDG_RUNTIME_DIR": home, "XDG_DATA_HOME": home}
        env["PATH"] = f"{build.folder / 'bin'}{os.pathsep}{env['PATH']}"
        began = time.perf_counter()
        process = subprocess.Popen(command, cwd=home, env=env, stdout=output, stderr=subprocess.DEVNULL)
        _, status, usage = os.wait4(process.pid, 0)
        seconds = time.perf_counter() - began
        process.returncode = os.waitstatus_to_exitcode(status)
        output.seek(0)
        text = output.read() + (f"\nexit code {process.returncode}" if process.returncode else "")
    return text, {"time": Figure(seconds, "s"), "largest process": Figure(usage.ru_maxrss / 1024, "MiB")}


def example(name: str, command: Callable[[Build], list[str]]) -> Workload:
    def run(build: Build) -> Turn:
        text, figures = run_program(build, command(build))
        return Turn({f"{name}: {what}": figure for what, figure in figures.items()}, set(text.splitlines()))

    return run


def go_example(folder: Path) -> Workload:
    return example(folder.name, lambda build: [str(build.compile(folder))])


def python_example(script: Path) -> Workload:
    return example(script.name, lambda build: [build.python, str(script)])


def bench(*options: str) -> Workload:
    def run(build: Build) -> Turn:
        command = [str(build.folder / "bin/raygo"), "bench", "--format", "json", "--runs", "1", *options]
        text, _ = run_program(build, command)
        try:
            rows = json.loads(text)["rows"]
        except json.JSONDecodeError:
            sys.exit(f"{' '.join(command)} failed; run it to see why:\n{text}")
        measured = [row for row in rows if row["value"]]
        return Turn({r["name"]: Figure(r["value"]["median"], r["unit"], r["higher_is_better"]) for r in measured})

    return run


def script(name: str, part: str, as_ray: bool, options: list[str]) -> Workload:
    def run(build: Build) -> Turn:
        figures = turns.run_turn("raygo", part, as_ray, build.python, [str(HERE / f"{name}.py"), *options])
        return Turn({f"{name}: {case}": figure_of(name, case, *each) for case, each in figures.items()})

    return run


def figure_of(script: str, case: str, amount: float, calls: float) -> Figure:
    """Read one of turns.Figures. In those of graphs.py, the second number is the bytes that were sent."""
    if case.startswith("memory of"):
        return Figure(amount / (1 << 20), "MiB")
    if case.startswith("traffic of"):
        return Figure(amount * 100, "%")
    if calls and script != "graphs":
        unit, scale = turns.unit_of_rate(case)
        return Figure(scale * calls / amount, unit, higher_is_better=True)
    return Figure(amount, "s")


def workloads(args: argparse.Namespace, earlier: Path) -> Iterator[tuple[str, Workload]]:
    quick = ["--quick"] if args.quick else []
    for part in args.parts:
        if part == "go-examples":
            folders = [earlier / "sdk/examples" / name for name in GO_EXAMPLES]
            yield from ((folder.name, go_example(folder)) for folder in folders if folder.exists())
        elif part == "python-examples":
            scripts = [earlier / "sdk/python/examples" / name for name in PYTHON_EXAMPLES]
            yield from ((file.name, python_example(file)) for file in scripts if file.exists())
        elif part == "go":
            yield part, bench("--only", page.OF_ONE_PEER, *quick)
        elif part == "peers":
            yield part, bench("--only", page.OF_PEERS, "--peers", "2", *quick)
        else:
            parts, as_ray = SCRIPTS[part]
            options = ["--only", page.BRIEF_CALLS] if part == "calls" else []
            yield from ((part, script(part, each, as_ray, options + quick)) for each in parts)


def changed_lines(before: list[Turn], after: list[Turn]) -> Iterator[str]:
    """Yield the lines that one build always prints and the other never. Times and IDs differ within a build too."""
    for sign, these, others in (("-", before, after), ("+", after, before)):
        always = set.intersection(*(turn.lines for turn in these))
        yield from (f"{sign} {line}" for line in sorted(always.difference(*(turn.lines for turn in others))))


def cost_ratio(before: list[Figure], after: list[Figure]) -> float:
    """Return how many times worse the later build is."""
    earlier, later = (statistics.median(figure.value for figure in side) for side in (before, after))
    if after[0].higher_is_better:
        earlier, later = later, earlier
    if earlier == 0:
        return 1 if later == 0 else float("inf")
    return later / earlier


def report(name: str, before: list[Turn], after: list[Turn], args: argparse.Namespace) -> tuple[int, int]:
    """Print the rows of a workload. Return how many figures it has, and how many of them and its results are worse."""
    shared = [case for case in after[0].figures if all(case in turn.figures for turn in before + after)]
    worse = 0
    for case in shared:
        sides = [[turn.figures[case] for turn in side] for side in (before, after)]
        ratio = cost_ratio(*sides)
        limit = 1 + args.percent / 100
        verdict = "better" if ratio < 1 / limit else ""
        if ratio > limit:
            verdict = "**worse**"
            worse += 1
        if verdict or args.all:
            cells = [turns.spread([figure.value for figure in side], side[0].unit) for side in sides]
            print(turns.row([case, *cells, f"{ratio:.2f}× {verdict}".strip()]), flush=True)
    for line in changed_lines(before, after):
        worse += 1
        print(turns.row([f"{name}: output", "", "", f"`{line}`"]), flush=True)
    return len(shared), worse


def unpack(commit: str, folder: Path) -> None:
    archive = subprocess.run(["git", "-C", CHECKOUT, "archive", commit], stdout=subprocess.PIPE)
    if archive.returncode:
        sys.exit(f"git does not know the commit {commit}: in a shallow clone, run git fetch --unshallow")
    folder.mkdir()
    subprocess.run(["tar", "-xC", folder], input=archive.stdout, check=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog=turns.EPILOG)
    parser.add_argument("commit", metavar="COMMIT", help="to compare with, such as the last release")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS, help="(default all)")
    parser.add_argument("--turns", type=turns.count, default=5, help="of each build (default 5)")
    parser.add_argument("--percent", type=float, default=20, help="the least difference that is shown (default 20)")
    parser.add_argument("--all", action="store_true", help="show the figures that do not differ too")
    parser.add_argument("--quick", action="store_true", help="use tiny sizes, only to check that everything works")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="raygo-releases-") as name:
        folder = Path(name)
        earlier, present = Build(folder / "tree", folder / "earlier"), Build(CHECKOUT, folder / "present")
        unpack(args.commit, earlier.tree)
        earlier.install()
        present.install()
        print(turns.head(["", args.commit, "this checkout", "cost"]), flush=True)
        figures = worse = 0
        for title, run in workloads(args, earlier.tree):
            pairs = [(run(earlier), run(present)) for _ in range(args.turns)]
            counts = report(title, [pair[0] for pair in pairs], [pair[1] for pair in pairs], args)
            figures, worse = figures + counts[0], worse + counts[1]
    print(f"\n{figures} figures were compared, in {args.turns} turns. {worse} rows are worse, or show another output.")


if __name__ == "__main__":
    main()
