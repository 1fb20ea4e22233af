"""Runs a program that says `import ray` on raygo.

usage: python -m raygo [PYTHON'S OPTIONS] SCRIPT | -m MODULE | -c CODE | -  [ARGUMENT...]
       python -m raygo COMMAND [ARGUMENT...]

A COMMAND is a shell script or any program on $PATH. All that it starts gets raygo for `import ray`,
and raygo's own command for `ray`: see `python -m raygo ray --help`.
"""

from __future__ import annotations

import builtins
import os
import re
import runpy
import signal
import sys
from importlib.machinery import SourceFileLoader
from types import ModuleType, TracebackType
from typing import NoReturn

from raygo._env import _ray_command, _wheel
from raygo._libraries import _importer

_earlier_hook = sys.excepthook
_SWITCHES = "[bBdEiIOPqRsSuv]"  # the options of Python that take no value


def _report(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
    """Show an uncaught error without the frames that started the program."""
    while trace and (trace.tb_frame.f_globals is vars(runpy) or trace.tb_frame.f_globals is globals()):
        trace = trace.tb_next
    _importer.trim(trace)
    _earlier_hook(kind, error.with_traceback(trace), trace)
    if isinstance(error, ImportError) and error.name == "raygo.data":  # `from ray.data import x` drops the reason
        print(_wheel.why_absent("ray.data"), file=sys.stderr)


def _run(path: str) -> None:
    """Do what `python SCRIPT` does. runpy would change sys.argv[0], and take `__main__` away before the exit."""
    if not (path.endswith(".py") and os.path.isfile(path)):
        runpy.run_path(path, run_name="__main__")
        return
    loader = SourceFileLoader("__main__", path)
    _run_code(loader.get_data(path), path, __file__=path, __cached__=None, __loader__=loader)


def _become(command: list[str]) -> NoReturn:
    """Replace this process, so that signals and the exit code are the command's own."""
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores these, and the command would inherit that
        signal.signal(number, signal.SIG_DFL)
    try:
        os.execvp(command[0], command)
    except FileNotFoundError:
        print(f"raygo: there is no file {command[0]}, and no such command on $PATH", file=sys.stderr)
        sys.exit(127)
    except OSError as error:
        print(f"raygo: cannot run {command[0]}: {error.strerror}", file=sys.stderr)
        sys.exit(126)


def _command_for(name: str) -> list[str] | None:
    """Return the words that run a file or a command, or None if it is for this Python."""
    if os.path.isdir(name):
        return None if os.path.exists(os.path.join(name, "__main__.py")) else [name]
    if not os.path.exists(name):
        return ["env", name] if re.match(r"\w+=", name) else [name]
    if name.endswith(".py") or not os.path.isfile(name):  # a pipe can be read only once
        return None
    with open(name, "rb") as file:
        first = file.readline(4096)
    if first.startswith(b"\x7fELF"):
        return [os.path.abspath(name)]
    if first.startswith(b"#!") and b"python" not in first:
        return [*os.fsdecode(first[2:]).strip().split(None, 1), name]  # it need not be executable
    return ["bash", name] if name.endswith((".sh", ".bash", ".sbatch", ".slurm")) else None


def _run_code(source: str | bytes, file: str, **names: object) -> None:
    module = sys.modules["__main__"] = ModuleType("__main__")
    vars(module).update(names, __builtins__=builtins)
    exec(compile(source, file, "exec", dont_inherit=True), vars(module))


def _again_with(options: list[str], arguments: list[str]) -> NoReturn:
    """Start anew, since Python takes its options only then."""
    earlier = sys.orig_argv[1 : len(sys.orig_argv) - len(sys.argv) + 1]  # these end in -m raygo
    _become([sys.executable, *options, *earlier, *arguments])


def main() -> None:
    """Run the program that the command line names."""
    _importer.install()
    _ray_command.offer()
    sys.excepthook = _report
    match sys.argv[1:]:
        case ["-h" | "--help"]:
            print(__doc__)
        case ["-m", module, *_]:
            del sys.argv[:2]
            runpy.run_module(module, run_name="__main__", alter_sys=True)
        case ["-c", code, *rest]:
            sys.argv = ["-c", *rest]
            _run_code(code, "<string>")
        case ["-", *_]:
            del sys.argv[0]
            _run_code(sys.stdin.buffer.read(), "<stdin>")
        case ["--", *rest]:
            _again_with([], rest)
        case ["-X" | "-W" as option, value, *rest]:
            _again_with([option, value], rest)
        case [option, *rest] if re.fullmatch(f"-({_SWITCHES}+|[XW].+)", option):
            _again_with([option], rest)
        case [option, *rest] if re.fullmatch(f"-{_SWITCHES}+[mc]", option):
            _again_with([option[:-1]], ["-" + option[-1], *rest])
        case [script, *rest] if script and not script.startswith("-"):
            command = _command_for(script)
            if command:
                _become([*command, *rest])
            del sys.argv[0]
            if not sys.flags.safe_path:
                sys.path[0] = os.path.dirname(os.path.realpath(script))
            _run(os.path.abspath(script))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
