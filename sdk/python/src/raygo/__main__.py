"""Runs a program that says `import ray` on raygo.

usage: python -m raygo SCRIPT [ARGUMENT...]
       python -m raygo -m MODULE [ARGUMENT...]
"""

from __future__ import annotations

import builtins
import os
import runpy
import sys
from importlib.machinery import SourceFileLoader
from types import ModuleType, TracebackType

from raygo._env import _alias

_earlier_hook = sys.excepthook


def _report(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
    """Show an uncaught error without the frames that started the program."""
    while trace and (trace.tb_frame.f_globals is vars(runpy) or trace.tb_frame.f_globals is globals()):
        trace = trace.tb_next
    _alias.trim(trace)
    _earlier_hook(kind, error.with_traceback(trace), trace)
    if isinstance(error, ImportError) and error.name == "raygo.data":  # `from ray.data import x` drops the reason
        print(_alias.why_absent(error.name), file=sys.stderr)


def _run(path: str) -> None:
    """Do what `python SCRIPT` does. runpy would change sys.argv[0], and take `__main__` away before the exit."""
    if not (path.endswith(".py") and os.path.isfile(path)):
        runpy.run_path(path, run_name="__main__")
        return
    module = sys.modules["__main__"] = ModuleType("__main__")
    loader = SourceFileLoader("__main__", path)
    vars(module).update(__file__=path, __cached__=None, __loader__=loader, __builtins__=builtins)
    exec(compile(loader.get_data(path), path, "exec", dont_inherit=True), vars(module))


def main() -> None:
    """Run the program that the command line names."""
    _alias.install()
    sys.excepthook = _report
    match sys.argv[1:]:
        case ["-h" | "--help"]:
            print(__doc__)
        case ["-m", module, *_]:
            del sys.argv[:2]
            runpy.run_module(module, run_name="__main__", alter_sys=True)
        case [script, *_] if not script.startswith("-"):
            if not os.path.exists(script):
                sys.exit(f"raygo: there is no file {script}")
            del sys.argv[0]
            if not getattr(sys.flags, "safe_path", sys.flags.isolated):
                sys.path[0] = os.path.dirname(os.path.realpath(script))
            _run(os.path.abspath(script))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
