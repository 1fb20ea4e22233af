"""What the benchmarks share: they run the same code on raygo and on Ray, in turns, and print a table in Markdown.

Each turn is a new process with a cluster of its own. A figure is the median of the turns, with the least and the most.

At every start Ray asks the metadata addresses of the clouds, even with its usage statistics off. So turns run in a
network namespace that has only loopback.
"""

import argparse
import fcntl
import importlib.util
import json
import os
import platform
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Callable, Collection, Iterable
from pathlib import Path

# For each case, its seconds or bytes, and what it has done if it is shown as a rate: calls, bytes or seconds of work.
Figures = dict[str, tuple[float, float]]

TITLES = {"raygo": "raygo", "raygo-without-sha": "without SHA", "ray": "Ray"}
NO_SHA = "cpu.sha2=off" if platform.machine() == "aarch64" else "cpu.sha=off"  # for GODEBUG
WIDTH = 120
EPILOG = "Run it on a machine that does nothing else."


def count(text: str) -> int:
    """Parse an option that must be 1 or more."""
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def parser(description: str | None, systems: Collection[str] = TITLES) -> argparse.ArgumentParser:
    """Return a parser with the options of every benchmark."""
    installed = [system for system in systems if importlib.util.find_spec(system)]
    made = argparse.ArgumentParser(description=description, epilog=EPILOG)
    made.add_argument("--turns", type=count, default=3, help="of each system (default 3)")
    made.add_argument("--systems", nargs="+", choices=systems, default=installed, help="(default those installed)")
    made.add_argument("--quick", action="store_true", help="use tiny sizes, only to check that everything works")
    for of_one_turn in ("--system", "--part", "--folder"):
        made.add_argument(of_one_turn, help=argparse.SUPPRESS)
    return made


def compare(
    args: argparse.Namespace,
    parts: Iterable[str],
    measure: Callable[[argparse.Namespace], Figures],
    as_ray: bool = True,
) -> None:
    """Run the calling script again for each part, turn and system. There this function calls `measure`.

    That finds its turn in args.system and args.part, and an empty folder in args.folder. With as_ray, `import ray`
    gives it the system.
    """
    if args.system:
        raise_loopback()
        save(measure(args), args.folder)
        return
    systems = [system for system in TITLES if system in args.systems]
    has_ratio = "raygo" in systems and "ray" in systems
    titles = ["", *(TITLES[system] for system in systems)]
    if has_ratio:
        titles.append("raygo is better by")
    print(head(titles))
    for part in parts:
        turns = [{system: run_turn(system, part, as_ray) for system in systems} for _ in range(args.turns)]
        for case, (_, calls) in turns[0][systems[0]].items():
            amounts = {system: [turn[system][case][0] for turn in turns] for system in systems}
            cells = [case, *(figure(case, each, calls) for each in amounts.values())]
            if has_ratio:
                ratio = round(statistics.median(amounts["ray"]) / statistics.median(amounts["raygo"]), 1)
                cells.append(f"**{ratio}×**" if ratio < 1 else f"{ratio}×" if ratio <= 100 else "over 100×")
            print(row(cells), flush=True)


def wrapped(text: str) -> str:
    return textwrap.fill(text, WIDTH, break_long_words=False, break_on_hyphens=False)


def row(cells: list[str]) -> str:
    return "| " + " | ".join(cells) + " |"


def head(titles: list[str]) -> str:
    return row(titles) + "\n" + "|---" * len(titles) + "|"


def save(figures: Figures, folder: str) -> None:
    Path(folder, "figures.json").write_text(json.dumps(figures))


def load(folder: str) -> Figures:
    return json.loads(Path(folder, "figures.json").read_text())


def run_turn(
    system: str, part: str, as_ray: bool, interpreter: str = sys.executable, script: list[str] | None = None
) -> Figures:
    """Run one turn in a process of its own. `script` is a file with its options, and by default the calling one."""
    env = dict(os.environ)
    env["PATH"] = os.pathsep.join([os.path.dirname(interpreter), *os.get_exec_path()])
    if system == "raygo-without-sha":
        system = "raygo"
        env["GODEBUG"] = NO_SHA
    offline = without_network()
    if not offline and (as_ray or system == "ray"):
        sys.exit("unshare cannot make a network namespace here, and without one Ray's code asks metadata addresses")
    python = [interpreter, "-m", "raygo"] if as_ray and system == "raygo" else [interpreter]
    script = script or [os.path.abspath(sys.argv[0]), *sys.argv[1:]]
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        env |= dict.fromkeys(("HOME", "XDG_RUNTIME_DIR", "RAY_TMPDIR"), folder)
        env |= {"XDG_DATA_HOME": f"{folder}/data", "RAY_USAGE_STATS_ENABLED": "0", "no_proxy": "*"}
        env.pop("PYTHONDONTWRITEBYTECODE", None)  # or each start would measure the compiler
        command = [*offline, *python, *script, "--system", system, "--part", part, "--folder", folder]
        done = subprocess.run(command, env=env, capture_output=True, text=True)
        if done.returncode:
            sys.exit(f"{part} failed on {system}:\n{done.stderr}")
        return load(folder)


def without_network() -> list[str]:
    """Return the words before a command that give it a network of its own; none if this machine cannot."""
    words = ["unshare", "--net", *(["--map-current-user", "--keep-caps"] if os.geteuid() else [])]
    works = shutil.which("unshare") and subprocess.run([*words, "true"], capture_output=True).returncode == 0
    return words if works else []


def raise_loopback() -> None:
    """In a new network namespace it is down."""
    get_flags = 0x8913
    set_flags = 0x8914
    up = 1
    request = struct.Struct("16sH22x")
    with socket.socket() as sock:
        _, flags = request.unpack(fcntl.ioctl(sock, get_flags, request.pack(b"lo", 0)))
        if not flags & up:
            fcntl.ioctl(sock, set_flags, request.pack(b"lo", flags | up))


def figure(case: str, amounts: list[float], calls: float) -> str:
    """Return what the turns of a case measured, as text: the median, the least and the most."""
    if case.startswith("memory of"):
        return spread([amount / (1 << 20) for amount in amounts], "MiB")
    if case.startswith("traffic of"):
        return spread([amount * 100 for amount in amounts], "%")
    if calls:
        unit, scale = unit_of_rate(case)
        return spread([scale * calls / amount for amount in amounts], unit)
    if min(amounts) >= 2:
        return spread(amounts, "s")
    return spread([amount * 1000 for amount in amounts], "ms")


def unit_of_rate(case: str) -> tuple[str, float]:
    """Return the unit of a case that is shown as a rate, and the factor that gives it."""
    if "CPU use with" in case:
        return "%", 100
    if "bandwidth of" in case:
        return "GB/s", 1e-9
    return "/s", 1


def spread(values: list[float], unit: str) -> str:
    middle = statistics.median(values)
    decimals = (middle < 100) + (middle < 2)
    form = f",.{decimals}f"
    if len(values) == 1:
        return f"{middle:{form}} {unit}"
    return f"{middle:{form}} {unit} ({min(values):{form}}–{max(values):{form}})"
