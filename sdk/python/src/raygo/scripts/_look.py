"""`ray status`, `list`, `get`, `summary` and `health-check`. Launchers parse these, so they have Ray's shapes."""

from __future__ import annotations

import argparse
import dataclasses
import json
import re
import sys
from collections import Counter
from typing import Any

from raygo._driver import _peer
from raygo.job_submission import _address
from raygo.scripts._flags import AddParser, Flags, command, yaml
from raygo.util import state

_COLUMNS = {  # without --detail
    "actors": "actor_id class_name state job_id name node_id pid",
    "jobs": "job_id submission_id entrypoint type status message user",
    "nodes": "node_id node_ip is_head_node state node_name resources_total labels",
    "objects": "object_id object_size task_status reference_type",
    "placement-groups": "placement_group_id name creator_job_id state",
    "tasks": "task_id attempt_number name state job_id actor_id type node_id error_type",
    "workers": "worker_id is_alive worker_type node_id ip pid",
}


def add_commands(add: AddParser) -> None:
    """Add the commands that change nothing."""
    runs = {"status": status, "list": list_rows, "get": get_row, "summary": summary, "health-check": health_check}
    parsers = {name: command(add, name, run) for name, run in runs.items()}
    for parser in parsers.values():
        parser.add_argument("--address", help="address of the cluster")
        parser.add_argument("--timeout", "--redis_password", "--redis-password", help=argparse.SUPPRESS)
    for name in ("list", "get"):
        parsers[name].add_argument("what", choices=_COLUMNS, type=lambda text: text.replace("_", "-"))
    parsers["health-check"].add_argument(
        "--component", choices=("ray_client_server",), help="no effect: every peer serves clients"
    )
    parsers["health-check"].add_argument("--skip-version-check", action="store_true", help=argparse.SUPPRESS)
    parsers["get"].add_argument("id")
    parsers["summary"].add_argument("what", choices=("tasks", "actors", "objects"))
    parsers["list"].add_argument("--format", choices=("default", "table", "json", "yaml"), default="default")
    parsers["list"].add_argument("-f", "--filter", type=_filter, action="append", metavar="FIELD=VALUE")
    parsers["list"].add_argument("--limit", type=int, default=100)
    parsers["list"].add_argument("--detail", action="store_true")


def _filter(text: str) -> tuple[str, ...]:
    parts = re.fullmatch(r"\s*(\w+)\s*(!?=)\s*(.*)", text)
    if not parts:
        raise argparse.ArgumentTypeError(f"{text!r} is neither FIELD=VALUE nor FIELD!=VALUE")
    return parts.groups()


def _print_table(rows: list[dict[str, Any]]) -> None:
    print(f"Total: {len(rows)}")
    if rows:
        lines = [["", *map(str.upper, rows[0])]]
        for number, row in enumerate(rows):
            lines.append([str(number), *("" if v is None else " ".join(str(v).split()) for v in row.values())])
        widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
        for line in lines:
            print("  ".join(map(str.ljust, line, widths)).rstrip())


def _kind(flags: Flags) -> state.StateResource:
    return state.StateResource[flags.what.upper().replace("-", "_")]


def list_rows(flags: Flags) -> None:
    """List nodes, jobs, actors, tasks, objects, workers or placement groups."""
    options = state.ListApiOptions(limit=flags.limit + 1, filters=flags.filter or [])
    found = state.StateApiClient(_address.of(flags.address)).list(_kind(flags), options)
    rows = [dataclasses.asdict(row) for row in found[: flags.limit]]
    if len(found) > len(rows):
        print(f"ray (raygo): there are more than {len(rows)}: raise --limit", file=sys.stderr)
    if flags.format == "json":
        print(json.dumps(rows, default=str))
    elif flags.format == "yaml":
        print(yaml().safe_dump(json.loads(json.dumps(rows, default=str)), sort_keys=False), end="")
    elif flags.detail:
        _print_fields(rows)
    else:
        _print_table([{name: row[name] for name in _COLUMNS[flags.what].split() if name in row} for row in rows])


def _print_fields(rows: list[dict[str, Any]]) -> None:
    for row in rows:
        print("-   " + "\n    ".join(f"{name}: {'null' if value is None else value}" for name, value in row.items()))


def get_row(flags: Flags) -> None:
    """Show one node, job, actor, task, object, worker or placement group by its ID."""
    found = state.StateApiClient(_address.of(flags.address)).get(_kind(flags), flags.id)
    if not found:
        raise ValueError(f"{flags.id} is not among the {flags.what}: see `ray list {flags.what}`")
    _print_fields([dataclasses.asdict(row) for row in (found if isinstance(found, list) else [found])])


def summary(flags: Flags) -> None:
    """Count tasks, actors or objects."""
    totals = getattr(state, f"summarize_{flags.what}")(_address.of(flags.address))["cluster"]
    groups = totals.pop("summary")
    for name, total in totals.items():
        print(f"{name}: {total}")
    rows = [{"function": name, **group} if flags.what == "objects" else group for name, group in groups.items()]
    for row in rows:
        if "state_counts" in row:
            row["state_counts"] = ", ".join(f"{name}: {count}" for name, count in row["state_counts"].items())
    _print_table(rows)


def health_check(flags: Flags) -> None:
    """Exit with 0 if the cluster answers, and would admit this machine."""
    state.list_nodes(_address.of(flags.address), limit=1)


def status(flags: Flags) -> None:
    """Show the nodes, and how much of their resources is in use."""
    cluster = json.loads(_peer.command(f"--address={_address.of(flags.address)}", "status", "--format=json"))
    total: Counter[str] = Counter()
    free: Counter[str] = Counter()
    print("Active:")
    for node in cluster["nodes"]["rows"]:
        if node["alive"]:
            print(f" 1 node_{node['peer_id']}")
            total.update(node["resources_total"])
            free.update(node["resources_free"])
    print("Pending:\n (see `raygo up`)\n\nResources\nTotal Usage:")
    for name, amount in sorted(total.items()):
        amounts = amount - free[name], amount
        texts = (f"{n / 2**30:.2f}GiB" if name.endswith("memory") else str(round(float(n), 4)) for n in amounts)
        print(f" {'/'.join(texts)} {name}")
    print("\n`raygo status` also shows what waits, and why.")
