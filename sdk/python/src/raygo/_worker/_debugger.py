"""pdb in a task. Its terminal is the worker's connection; the Go type ipc.Debug has the protocol."""

from __future__ import annotations

import io
import pdb
import sys
import threading
from types import FrameType
from typing import Any

from raygo._objects._attempt import Attempt
from raygo._objects._logs import BREAKPOINT
from raygo._objects._session import Session
from raygo._protocol import _cbor, _wire
from raygo._worker import _stacks

_TASK, _OUTPUT, _PROMPT, _WHERE, _INPUT = range(1, 6)
_CHUNK = 64 << 10  # characters of output in one frame

_turn = threading.RLock()  # held by the thread that talks to the user


def debugger_for(worker: Session | None, frame: FrameType, header: str | None) -> pdb.Pdb:
    """Return a debugger for a breakpoint in `frame`."""
    if worker and worker.task:
        debugger: pdb.Pdb = _TaskDebugger(worker, worker.task, frame)
    else:
        debugger = pdb.Pdb()
    if header is not None:
        print(header, file=sys.stderr)
    return debugger


class _Terminal(io.TextIOBase):
    """The debugger's input and output. The other end is `raygo debug`, through the peers."""

    def __init__(self, worker: Session, task: Attempt) -> None:
        self._worker = worker
        self._task = task
        self._unfinished = ""  # the last line of output; before a read it is the prompt
        # The source line at which the task has stopped, as pdb shows it. It is sent with each prompt.
        self.where = ""

    def write(self, text: str) -> int:
        lines, newline, self._unfinished = (self._unfinished + _stacks.encodable(text)).rpartition("\n")
        lines += newline
        for start in range(0, len(lines), _CHUNK):
            self._send({_OUTPUT: lines[start : start + _CHUNK]})
        return len(text)

    def readline(self, size: int | None = -1) -> str:  # type: ignore[override]
        """Wait for the user's next line. A cancel ends the input, which makes pdb quit."""
        lines: list[str] = []
        self._worker.handlers[_wire.DEBUG] = lambda payload: lines.append(_cbor.loads(payload)[_INPUT])
        prompt, self._unfinished = self._unfinished[-_CHUNK:], ""
        self._send({_PROMPT: prompt or " ", _WHERE: _stacks.encodable(self.where)})
        self._worker.until(lambda: lines or self._task.cancelled or self._task.over)
        return lines[0] if lines else ""

    def _send(self, message: dict[int, str]) -> None:
        self._worker.send(_wire.frame(_wire.DEBUG, _cbor.dumps({_TASK: self._task.id.hex(), **message})))


class _TaskDebugger(pdb.Pdb):
    """Keeps to the code of one task: it steps neither out into the worker, nor on into the next task."""

    def __init__(self, worker: Session, task: Attempt, frame: FrameType) -> None:
        self._terminal = None if worker.peer == "replay" else _Terminal(worker, task)
        streams: Any = self._terminal
        super().__init__(stdin=streams, stdout=streams, nosigint=True, readrc=not self._terminal)
        self.use_rawinput = not self._terminal
        self._worker = worker
        self._task = task
        self._outermost = [caller for caller in _stacks.callers(frame) if not _stacks.is_own(caller)][-1:]
        self._announce = bool(self._terminal)

    def stop_here(self, frame: FrameType) -> bool:
        inside = any(caller in self._outermost for caller in _stacks.callers(frame))
        return inside and not _stacks.is_own(frame) and super().stop_here(frame)

    def trace_dispatch(self, frame: FrameType, event: str, arg: Any) -> Any:
        if not self._task.over:
            return super().trace_dispatch(frame, event, arg)
        self.clear_all_breaks()
        sys.settrace(None)
        return None

    def get_stack(self, f: FrameType | None, t: Any) -> tuple[list[tuple[FrameType, int]], int]:
        stack, index = super().get_stack(f, t)
        for frame, _ in stack:
            _stacks.find_source(frame)
        worker_frames = next((i for i, (frame, _) in enumerate(stack) if not _stacks.is_own(frame)), 0)
        return stack[worker_frames:], max(index - worker_frames, 0)

    def interaction(self, *args: Any) -> None:
        with _turn:
            super().interaction(*args)

    def preloop(self) -> None:
        super().preloop()
        frame, line = self.stack[self.curindex]
        if self._terminal:
            self._terminal.where = f"> {self.format_stack_entry((frame, line), pdb.line_prefix)}\n"
        if self._announce:
            self._announce = False
            print(
                f"{BREAKPOINT} {frame.f_code.co_filename}:{line}. Run: raygo debug {self._task.id.hex()}\n"
                "raygo: PYTHONBREAKPOINT=0 skips breakpoints; they also work in `raygo replay` and with local_mode.",
                file=sys.__stderr__,
                flush=True,
            )

    def set_continue(self) -> None:
        super().set_continue()
        self._announce = bool(self._terminal)  # the user may have left when it stops next
