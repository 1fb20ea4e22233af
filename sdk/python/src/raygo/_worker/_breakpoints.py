"""Makes `breakpoint()` in a task open a debugger that the user can reach."""

from __future__ import annotations

import os
import sys
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import FrameType, ModuleType

from raygo._objects._session import Session
from raygo._worker import _stacks

_worker: Session | None = None  # None in a driver, and in a task's forked child


def install(worker: Session) -> None:
    """Take over `pdb.set_trace`, which is what `breakpoint()` calls unless PYTHONBREAKPOINT names another."""
    global _worker
    _worker = worker
    os.register_at_fork(after_in_child=_forget)
    if "pdb" in sys.modules:
        _redirect(sys.modules["pdb"])
    else:
        sys.meta_path.insert(0, _PdbFinder())


class _PdbFinder:
    """Redirects `pdb.set_trace` once a task imports pdb. To import it in advance would slow every worker."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name) if name == "pdb" else None
        if spec and spec.origin and type(spec.loader) is SourceFileLoader:
            spec.loader = _PdbLoader(name, spec.origin)
        return spec


class _PdbLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        _redirect(module)


def _redirect(pdb: ModuleType) -> None:
    def set_trace(*, header: str | None = None, **_options: object) -> None:
        stop_in(sys._getframe(1), header)

    vars(pdb)["set_trace"] = set_trace


def _forget() -> None:
    global _worker
    _worker = None


def stop_in(frame: FrameType, header: str | None = None) -> None:
    """Open the debugger that suits this process, at a frame of the calling thread."""
    from raygo._worker import _debugger  # pdb takes long to import

    if _worker and _worker.peer != "replay" and _stacks.dump_socket(_worker) is None:
        raise RuntimeError(
            "breakpoint() in a task needs a newer raygo-peer on this machine. "
            "With this one, use `raygo replay TASK` or init(local_mode=True)."
        )
    _debugger.debugger_for(_worker, frame, header).set_trace(frame)
