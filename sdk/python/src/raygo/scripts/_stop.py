"""`ray stop`. It goes by the records of `ray start`, never by the names of processes."""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import time
from pathlib import Path

from raygo._driver import _started
from raygo._driver._started import Node
from raygo._platform import birth_of as birth_of
from raygo.scripts._flags import AddParser, Flags, command

_CLEAN_UP = 30.0  # seconds that a peer gets to end its workers


def add_commands(add: AddParser) -> None:
    """Add `stop`."""
    parser = command(add, "stop", stop)
    parser.add_argument("-f", "--force", action="store_true", help="do not wait for running tasks")
    parser.add_argument(
        "-g", "--grace-period", type=float, default=5, help="seconds to wait for running tasks (default 5)"
    )


def forget(node: Node) -> None:
    """Remove the files of a peer that has ended."""
    shutil.rmtree(node.folder, ignore_errors=True)
    Path(node.file).unlink(missing_ok=True)


def sweep() -> None:
    """Remove the files of this machine's peers that have ended.

    A peer in another container has no visible process, so it is spared if its socket still answers.
    """
    for node in _started.nodes():
        if node.is_here() and not node.runs() and not node.answers():
            forget(node)


def stop(flags: Flags) -> None:
    """Stop the peers that `ray start` started on this machine. Other processes are not affected."""
    nodes = list(filter(Node.runs, _started.own_nodes()))
    grace = 0 if flags.force else flags.grace_period
    # A peer drains at the first signal and stops at the second. Two of one kind could merge.
    for number, seconds in ((signal.SIGTERM, grace), (signal.SIGINT, _CLEAN_UP), (signal.SIGKILL, _CLEAN_UP)):
        for node in filter(Node.runs, nodes):
            with contextlib.suppress(ProcessLookupError):
                os.kill(node.pid, number)
        deadline = time.monotonic() + seconds
        while any(map(Node.runs, nodes)) and time.monotonic() < deadline:
            time.sleep(0.02)
    for node in nodes:
        if not node.runs():
            forget(node)
    sweep()
    left = [node.pid for node in nodes if node.runs()]
    if left:
        raise RuntimeError(f"the processes {left} have not ended after SIGKILL: a disk or a device may hang")
    print(f"Peers stopped: {len(nodes)}" if nodes else "No peer of `ray start` runs here.")
