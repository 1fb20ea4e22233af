"""What the cluster's directory keeps of submitted jobs, so that all clients and servers agree.

internal/ipc/jobrow.go has the form of a submission ID there.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection
from typing import Any

MAX_IDS = 4000  # a quarter of a user's keys
_PRUNED = 500  # IDs that go at once at that bound
_REQUEST = 40  # a field of ipc.Query
_COUNT, _VALUE, _KEYS = 1, 2, 3  # fields of ipc.KeyAnswer


class Keys:
    """The user's keys in one namespace. Unlike those of `internal_kv` they need no job."""

    def __init__(self, ask: Callable[..., Any], namespace: str) -> None:
        self._ask = ask
        self._namespace = namespace

    def _do(self, op: str, key: str, value: str = "") -> Any:
        return self._ask("keys", fields={_REQUEST: {1: op, 2: self._namespace, 3: key, 4: value.encode()}})

    def get(self, key: str) -> str:
        """Return a value. It is empty if there is none."""
        return bytes(self._do("get", key).get(_VALUE, b"")).decode()

    def add(self, key: str, value: str) -> bool:
        """Set a value unless the key has one, and say whether it was set."""
        return not self._do("add", key, value)[_COUNT]

    def delete(self, key: str) -> None:
        """Remove a key, if it is there."""
        self._do("delete", key)

    def names(self, prefix: str = "") -> list[str]:
        """List the keys that begin so."""
        return list(self._do("list", prefix).get(_KEYS, ()))


class Submissions:
    """Which job has each submission ID, and which jobs were deleted. Peers go on listing those."""

    def __init__(self, ask: Callable[..., Any]) -> None:
        self._taken = Keys(ask, "raygo.submissions")
        self._deleted = Keys(ask, "raygo.deleted-jobs")

    def take(self, name: str, job: str) -> bool:
        """Give an ID to a job that has not run anything yet. If another job has it, this one counts as deleted."""
        if self._taken.add(name, f"{job} {int(time.time())}"):
            return True
        self._deleted.add(job, "")
        return False

    def job_of(self, name: str) -> str:
        """Return the job that has an ID, or "" if that is free."""
        return self._taken.get(name).partition(" ")[0]

    def deleted(self) -> set[str]:
        """Return the deleted jobs."""
        return set(self._deleted.names())

    def delete(self, name: str, job: str) -> None:
        """Mark a job as deleted, and free its ID."""
        self._deleted.add(job, "")
        if self.job_of(name) == job:
            self._taken.delete(name)

    def is_full(self) -> bool:
        """Say whether it is time for `prune`."""
        return max(len(self._taken.names()), len(self.deleted())) >= MAX_IDS

    def prune(self, listed: Collection[str], running: Collection[str]) -> None:
        """Drop the marks of jobs that no peer lists, and at the bound the oldest IDs of jobs that have ended."""
        for job in self.deleted().difference(listed):
            self._deleted.delete(job)
        names = self._taken.names()
        if len(names) < MAX_IDS:
            return
        ended = []
        for name in names:
            job, _, when = self._taken.get(name).partition(" ")
            if job not in running:
                ended.append((when, name))
        for _, name in sorted(ended)[:_PRUNED]:
            self._taken.delete(name)
