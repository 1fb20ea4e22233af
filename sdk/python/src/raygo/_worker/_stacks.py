"""Tells the peer where a task is, for `raygo stack`. The Go type ipc.Stack has the protocol."""

from __future__ import annotations

import contextlib
import linecache
import os
import sys
import threading
import tokenize
import traceback
from collections.abc import Iterator
from types import FrameType
from typing import Any

from raygo import _platform
from raygo._objects._session import Session
from raygo._protocol import _cbor, _wire

_PACKAGE = os.path.dirname(os.path.dirname(__file__)) + os.sep
_ASKS_LOADING, _IS_LOADING = 10, 11
_MOST = 1 << 20  # characters of an answer; the peer cuts it further


def dump_socket(worker: Session) -> int | None:
    """Return the socket for dumps. A peer that gives none knows neither stacks nor debuggers."""
    return worker.descriptors[-1] if len(worker.descriptors) > 1 else None


def install(worker: Session, dumps: bool = True) -> None:
    """Answer the peer's questions from now on. The main thread calls this.

    `dumps` is only for a process that ends with its connection: the end of their socket causes one too, which can
    crash an interpreter that is running.
    """
    main = threading.get_ident()

    def answer(payload: bytes) -> None:
        if payload and _cbor.loads(payload).get(_ASKS_LOADING):
            loading = {_ASKS_LOADING: True, _IS_LOADING: _is_loading(worker.task)}
            worker.send(_wire.frame(_wire.STACK, _cbor.dumps(loading)))
            return
        if payload:
            from raygo._worker import _profile  # few workers need it

            _profile.start(worker, payload)
            return
        task = worker.task
        try:
            text = _describe(main)
        except Exception as error:  # from a module's loader, say; it must not end the reader
            text = f"The stack cannot be read: {error!r}"
        stack = {1: task.id.hex(), 2: encodable(text[:_MOST])} if task else {}
        worker.send(_wire.frame(_wire.STACK, _cbor.dumps(stack)))

    worker.handlers[_wire.STACK] = answer
    socket = dump_socket(worker)
    if socket is not None and not dumps:
        os.close(socket)
    elif socket is not None:
        _platform.dump_stacks_on_input(socket)


def _is_loading(task: Any) -> bool:
    """Say whether a task has yet to get to its work. This reads no stacks, since the peer asks of its own accord."""
    if task and not (task.is_constructed if task.cls.constructs else task.begun):
        return True
    imports = getattr(sys.modules.get("_frozen_importlib"), "_module_locks", {})
    return any(getattr(lock(), "owner", None) for lock in imports.copy().values())


def encodable(text: str) -> str:
    """Escape the surrogates that stand for bytes of a name that is not UTF-8."""
    return text.encode(errors="backslashreplace").decode()


def is_own(frame: FrameType) -> bool:
    """Return whether a frame runs raygo's code."""
    return frame.f_code.co_filename.startswith(_PACKAGE)


def callers(frame: FrameType | None) -> Iterator[FrameType]:
    """Yield a frame and those that led to it."""
    while frame:
        yield frame
        frame = frame.f_back


def find_source(frame: FrameType) -> None:
    """Let linecache show a frame's lines also if its file is on the driver's machine only.

    A function that came by value keeps the name of that file. Its copy is among the modules that came with the job.
    """
    name = frame.f_code.co_filename
    if name in linecache.cache or not os.path.isabs(name) or os.access(name, os.R_OK):
        return
    folders = [folder for folder in sys.path if not folder.startswith((sys.prefix + "/lib", sys.base_prefix + "/lib"))]
    parts = name.split(os.sep)
    for start in range(1, len(parts)):  # the longest ending of the name first
        for folder in folders:
            with contextlib.suppress(OSError, SyntaxError, ValueError):
                with tokenize.open(os.path.join(folder, *parts[start:])) as file:
                    linecache.cache[name] = (0, None, file.readlines(), name)  # without a time it never expires
                return


def _describe(main: int) -> str:
    names = {thread.ident: thread.name for thread in threading.enumerate()}
    text = ""
    for ident, innermost in sorted(sys._current_frames().items(), key=lambda item: item[0] != main):
        frames = list(callers(innermost))
        if ident == threading.get_ident() != main or all(map(is_own, frames)) and ident != main:
            continue
        # Of raygo's frames, only the call that the user's code made is of interest.
        shown = [frame for frame in frames if not is_own(frame) or frame.f_back and not is_own(frame.f_back)]
        for frame in shown:
            find_source(frame)
        lines = traceback.StackSummary.extract((frame, frame.f_lineno or 0) for frame in reversed(shown or frames))
        text += f"{names.get(ident, f'Thread {ident:#x}')} (most recent call last):\n" + "".join(lines.format())
    return text
