"""Lets Data write to a relative path where peers share no disk.

Each peer has a copy of the job's folder, so each gets the parts that its tasks write, and `raygo fetch` joins them.
Within the job no peer has them all. So to read or replace them there is an error, and never a part of the rows.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any, NamedTuple

from raygo._env import _given
from raygo._objects import _repeatable, _session

# The folders with parts at other peers, as this process names them, by job.
_scattered: dict[str, set[str]] = {}
_only_naming = ContextVar("only_naming", default=False)


class _WrittenAt(NamedTuple):
    """The result of a task that has written into its peer's copy of the job's folder."""

    peer: str


def _is_local(filesystem: Any) -> bool:
    unwrapped = filesystem.unwrap() if hasattr(filesystem, "unwrap") else filesystem
    return getattr(unwrapped, "type_name", "") == "local"


def _refuse_scattered(path: str, verb: str) -> None:
    session = _session.active()
    if session is None:
        return
    wanted = os.path.abspath(path)
    for folder in _scattered.get(session.job, ()):
        if os.path.commonpath([folder, wanted]) in (folder, wanted) and not os.path.isfile(wanted):
            raise ValueError(
                f"cannot {verb} {path!r}: its parts are on the disks of several peers, and only `raygo fetch` joins "
                "them. Write to shared storage, or keep the dataset with materialize()."
            )


def resolve_to_read(resolve: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    """Resolve paths, unless this peer has only some of what the job wrote there."""
    paths, filesystem = resolve(*args, **kwargs)
    if _scattered and _is_local(filesystem) and not _only_naming.get():
        for path in paths:
            _refuse_scattered(path, "read")
    return paths, filesystem


def name_partition_root(normalize: Callable[[Any], None], partitioning: Any) -> None:
    """Resolve the folder that partitions are relative to. Nothing is read there, and by default it is the job's."""
    before = _only_naming.set(True)
    try:
        normalize(partitioning)
    finally:
        _only_naming.reset(before)


def resolve_to_write(resolve: Any, *args: Any, **kwargs: Any) -> Any:
    """Resolve paths. One in a submitted program's folder becomes relative, since that has another at each peer."""
    paths, filesystem = resolve.__wrapped__(*args, **kwargs)  # without `resolve_to_read`
    in_folder = _repeatable.path(os.path.join(os.getcwd(), "")) == ""
    if in_folder and _is_local(filesystem):
        paths = [_repeatable.path(path) or "." for path in paths]
    return paths, filesystem


def begin(on_write_start: Callable[..., Any], sink: Any, *args: Any, **kwargs: Any) -> Any:
    """Refuse to replace a folder whose old parts would stay at other peers."""
    mode = getattr(sink, "mode", None)  # since 2.47
    if getattr(mode, "value", mode) == "overwrite" and _is_local(sink.filesystem):
        _refuse_scattered(sink.path, "overwrite")
    return on_write_start(sink, *args, **kwargs)


def write(write_blocks: Callable[..., Any], sink: Any, *args: Any, **kwargs: Any) -> Any:
    """Make the folder at this peer too. Data makes it only where the program runs."""
    job_dir = os.environ.get(_given.JOB_DIR)
    if not job_dir or not _is_local(sink.filesystem) or not os.path.realpath(sink.path).startswith(f"{job_dir}/"):
        return write_blocks(sink, *args, **kwargs)
    if sink.try_create_dir:
        os.makedirs(sink.path, exist_ok=True)
    write_blocks(sink, *args, **kwargs)
    return _WrittenAt(_session.current().peer)


def end(on_write_complete: Callable[..., Any], sink: Any, write_result: Any) -> Any:
    """Tell the user if parts are at other peers."""
    session = _session.current()
    others = {at.peer for at in write_result.write_returns if isinstance(at, _WrittenAt)} - {session.peer}
    if others:
        _scattered.setdefault(session.job, set()).add(os.path.abspath(sink.path))
        print(
            f"(raygo) parts of {sink.path!r} are on other peers' disks, so this program does not see them all; "
            f"to join them: raygo fetch {session.job}",
            file=sys.stderr,
        )
    return on_write_complete(sink, write_result)
