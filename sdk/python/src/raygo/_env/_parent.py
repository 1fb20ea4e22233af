"""What a worker leaves for the processes that its tasks start, so that they can join its job."""

from __future__ import annotations

import json
import os
import sys
from typing import NamedTuple

SOCKET = "RAYGO_JOB_SOCKET"  # JobSocketVariable of internal/ipc
VARIABLE = "RAYGO_PARENT_WORKER"  # a Worker in JSON


class Worker(NamedTuple):
    """The worker that a process descends from."""

    start: str  # the file in which its peer has told it how to begin
    prefix: str  # of its Python
    # The addresses that stand for its cluster, although a process of a task cannot connect to them.
    addresses: list[str]


def announce(start: str, address: str) -> None:
    """In a worker, whose peer has that address."""
    addresses = list(filter(None, [address, os.environ.get("RAY_ADDRESS")]))
    os.environ[VARIABLE] = json.dumps(Worker(start, sys.prefix, addresses)._asdict())


def worker() -> Worker | None:
    """Return the worker whose job this process can join, if there is one."""
    if SOCKET not in os.environ or VARIABLE not in os.environ:
        return None
    fields = json.loads(os.environ[VARIABLE])
    return Worker(*(fields[name] for name in Worker._fields))
