"""Runs a program that says `import ray` on raygo.

usage: python -m raygo SCRIPT [ARGUMENT...]
       python -m raygo -m MODULE [ARGUMENT...]
"""

from __future__ import annotations

import os
import runpy
import sys
from types import TracebackType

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
            runpy.run_path(os.path.abspath(script), run_name="__main__")
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
