"""Runs the benchmarks, and writes docs/reference/performance.md from their results and page.md.in.

Each section's result is saved as soon as it is there. Name sections to measure only those again. It needs what the
other scripts here need, and the `raygo` command. The section on graphs has what `graphs.py --page` has saved.
"""

import argparse
import importlib.metadata
import json
import os
import platform
import re
import shlex
import string
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, NamedTuple

import chart
import graph_table
import turns
from turns import wrapped

HERE = Path(__file__).resolve().parent
PAGE = HERE.parents[2] / "docs/reference/performance.md"
GRAPHS = re.compile(r"^## Graphs\n.*?(?=^## )", re.MULTILINE | re.DOTALL)

OF_ONE_PEER = "^single.*(_sync|10000)|put_giga|^actor_calls_a?sync|^checkpoint_calls|first_result|idle_memory"
OF_PEERS = "^remote_task(_sync|s_2)|^detached|^join"
BRIEF_CALLS = "^(?!10,000|actors with|make|wait)(?!.*(async|four actors))"  # leaves out most of Ray's minutes


class Result(NamedTuple):
    """What is saved of a section."""

    machine: str
    command: str
    table: str


def commands(args: argparse.Namespace) -> dict[str, list[str]]:
    """Return the command of each section, in the order in which they run."""
    quick = ["--quick"] if args.quick else []
    both = ["raygo"] if args.without_ray else ["raygo", "ray"]
    where_slow = ["raygo"] if args.brief else both

    def bench(only: str, *options: str) -> list[str]:
        return ["raygo", "bench", *options, "--runs", str(args.runs), "--only", only, *quick]

    def script(name: str, systems: list[str], *options: str) -> list[str]:
        return ["python", name, "--turns", str(args.turns), "--systems", *systems, *options, *quick]

    def if_brief(*options: str) -> tuple[str, ...]:
        return options if args.brief else ()

    return {
        "go": bench(OF_ONE_PEER),
        "peers": bench(OF_PEERS, "--peers", "2"),
        "tls": bench("transfer|broadcast.*_4_", "--peers", "4"),
        "transfers": script("transfers.py", both, "--only", "nodes", "spill", "data"),
        "growth": script("transfers.py", where_slow, "--only", "growth"),
        "calls": script("calls.py", both, *if_brief("--only", BRIEF_CALLS)),
        "cores": script("cores.py", both),
        "hosts": script("hosts.py", where_slow),
        "links": script("links.py", where_slow),
        "libraries": script("libraries.py", both, *if_brief("--trials", "10", "--seconds", "2")),
    }


def output_of(command: list[str]) -> str:
    return subprocess.run(command, cwd=HERE, stdout=subprocess.PIPE, text=True, check=True).stdout


def describe_machine() -> str:
    """Return the sentences that name the hardware and the versions."""
    cpu = output_of(["env", "LC_ALL=C", "lscpu"])
    model = re.search(r"Model name: *(.*)", cpu)
    kind = "a virtual machine" if "Hypervisor vendor" in cpu else "a machine"
    sha = "with" if re.search(r"\b(sha_ni|sha2)\b", cpu) else "without"
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / (1 << 30)
    versions = [output_of(["raygo", "version"]).splitlines()[0], f"Python {platform.python_version()}"]
    versions += sorted({f"Ray {ray.version}" for ray in importlib.metadata.distributions(name="ray")})
    return (
        f"The benchmarks ran on {kind} with {len(os.sched_getaffinity(0))} CPUs "
        f"({model[1] if model else platform.machine()}, "
        f"{sha} SHA instructions) and {memory:.0f} GiB: Linux {platform.release().partition('-')[0]}, "
        f"{', '.join(versions)}."
    )


def table_of(report: dict[str, Any]) -> str:
    """Return the report of `raygo bench` as a table."""
    lines = [turns.head(["workload", "raygo", "ratio to baseline", "baseline"])]
    for row in report["rows"]:
        ratio = f"{row['ratio']['median']:.2f}×" if "ratio" in row else ""
        value = turns.spread(row["value"]["samples"], row["unit"])
        lines.append(turns.row([row["name"], value, ratio, row.get("floor", "")]))
    return "\n".join(lines)


def measure(command: list[str]) -> str:
    """Run a section's command, and return its table."""
    if command[0] == "python":
        return output_of([sys.executable, *command[1:]]).strip()
    return table_of(json.loads(output_of([*command, "--format", "json"])))


def render(machine: str, results: dict[str, Result], skipped: list[str]) -> str:
    """Fill in the template."""
    sections = dict.fromkeys(skipped, "This run left that out.")
    for name, result in results.items():
        sections[name] = wrapped(f"`{result.command}`") + "\n\n" + result.table
    template = string.Template((HERE / "page.md.in").read_text())
    return template.substitute(sections, machine=wrapped(machine), graphs=graph_table.section(graph_table.saved()))


def write_graphs() -> None:
    """Write the page's section on graphs and the chart anew, and leave the rest."""
    (template,) = GRAPHS.findall((HERE / "page.md.in").read_text())
    section = string.Template(template).substitute(graphs=graph_table.section(graph_table.saved()))
    before, after = GRAPHS.split(PAGE.read_text())
    PAGE.write_text(before + section + after)
    write_chart(PAGE)


def write_chart(page: Path) -> None:
    page.with_suffix(".svg").write_text(chart.draw(graph_table.saved()))


def run_section(command: list[str], machine: str, file: Path) -> None:
    """Measure a section and save it. One that fails leaves no result, and the others go on."""
    start = time.monotonic()
    try:
        table = measure(command)
    except subprocess.CalledProcessError as error:
        print(f"{error.stdout}{file.stem} failed: {shlex.join(command)}\n", flush=True)
        return
    file.write_text(json.dumps(Result(machine, shlex.join(command), table)._asdict()))
    print(f"{table}\n{file.stem} took {time.monotonic() - start:.0f} s\n", flush=True)


def saved(file: Path, machine: str) -> Result | None:
    """Return a section's result, if there is one from this machine and these versions."""
    if not file.exists():
        return None
    result = Result(**json.loads(file.read_text()))
    return result if result.machine == machine else None


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, epilog=turns.EPILOG)
    parser.add_argument("sections", nargs="*", help="to measure (default all)")
    parser.add_argument("--resume", action="store_true", help="measure only the sections that have no result")
    parser.add_argument("--skip", nargs="+", default=[], metavar="SECTION", help="to leave out of the page")
    parser.add_argument("--turns", type=turns.count, default=3, help="of each system in Python (default 3)")
    parser.add_argument("--runs", type=turns.count, default=5, help="of each workload in Go (default 5)")
    parser.add_argument("--brief", action="store_true", help="fewer cases, and no Ray in growth, hosts and links")
    parser.add_argument("--without-ray", action="store_true", help="measure only raygo")
    parser.add_argument("--quick", action="store_true", help="tiny sizes, as a check; the page goes to RESULTS/quick")
    parser.add_argument("--results", type=Path, default=HERE / "results", help="(default results, beside this file)")
    parser.add_argument("--page", type=Path, default=PAGE, help="to write (default the manual's)")
    args = parser.parse_args()
    names = commands(args)
    for name in (*args.sections, *args.skip):
        if name not in names:
            parser.error(f"there is no section {name}: choose from {', '.join(names)}")
    if args.quick:
        args.results /= "quick"
        args.page = args.results / PAGE.name
    return args


def use_own_commands() -> None:
    """Put the commands of this interpreter's packages first on the path."""
    os.environ["PATH"] = os.pathsep.join([os.path.dirname(sys.executable), *os.get_exec_path()])


def main() -> None:
    args = parse()
    use_own_commands()
    machine = describe_machine()
    args.results.mkdir(parents=True, exist_ok=True)
    sections = commands(args)
    files = {name: args.results / f"{name}.json" for name in sections if name not in args.skip}
    due = [name for name in args.sections or files if name in files]
    if args.resume:
        due = [name for name in due if not saved(files[name], machine)]
    for name in due:  # first, so that a run which is cut short leaves nothing of an earlier one
        files[name].unlink(missing_ok=True)
    for name in due:
        run_section(sections[name], machine, files[name])
    results = {name: saved(file, machine) for name, file in files.items()}
    missing = [name for name, result in results.items() if not result]
    if missing:
        sys.exit(f"the page is unchanged, for lack of {', '.join(missing)}: run again with --resume, or --skip them")
    args.page.write_text(render(machine, results, args.skip))
    write_chart(args.page)
    print(f"wrote {args.page}")


if __name__ == "__main__":
    main()
