"""The task of a submitted job, which replaces its worker with the command. ipc.ScriptName has the protocol."""

from __future__ import annotations

import errno
import json
import os
import shlex
import signal
import sys
import time
from pathlib import Path
from typing import NoReturn

from raygo import _platform
from raygo._env import _given, _parent, _ray_command, _runtime_env, _script_env
from raygo._objects import _session

_MARKER = ".raygo-script"  # ScriptMarker of internal/ipc
_FILE_CLOCK_TICK = 0.02  # seconds; more than the step of the clock by which files get their times


def run(source: bytes | None, argv: list[str]) -> None:
    """Become `argv`. With a source that is a script, whose path is relative to the working directory."""
    socket = os.environ[_script_env.SOCKET]
    if source is not None:
        script = Path(argv[0])
        if not script.exists():  # .gitignore names it
            script.parent.mkdir(parents=True, exist_ok=True)
            script.write_bytes(source)
            _given.note(argv[0], argv[0])
        argv = [sys.executable, *_runtime_env.site_flags(sys.flags).values(), "-m", "raygo", *argv]
    scratch = Path(socket).parent / "tmp"
    _offer_python(scratch / ".raygo-bin")
    _ray_command.offer()
    _export(socket, scratch / ".raygo-setup")
    if not (scratch / _MARKER).exists():
        time.sleep(_FILE_CLOCK_TICK)
        (scratch / _MARKER).write_bytes(os.getcwdb())
    _given.sync()
    _execute(argv)


def _offer_python(folder: Path) -> None:
    """Make `python` mean the job's interpreter. A link would lose its virtual environment."""
    import shutil

    own = Path(sys.executable)
    found = [Path(shutil.which(name) or "") for name in ("python", "python3")]
    if all(path.parent == own.parent and path.samefile(own) for path in found):
        return
    folder.mkdir(exist_ok=True)
    for name in ("python", "python3"):
        (folder / name).write_bytes(os.fsencode(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} "$@"\n'))
        (folder / name).chmod(0o700)
    os.environ["PATH"] = os.pathsep.join([str(folder), *os.get_exec_path()])


def _export(socket: str, setup_file: Path) -> None:
    """Tell the command and its children how to join the job."""
    task = _session.current().task
    assert task
    os.environ.pop(_script_env.WORKER, None)
    os.environ.pop(_parent.VARIABLE, None)
    os.environ.setdefault("PYTHONUNBUFFERED", "1")  # or `raygo logs` would lag
    os.environ.update(RAYGO_ADDRESS=f"unix://{socket}", RAYGO_PLACE="told", PWD=os.getcwd())
    os.environ.update({_script_env.SETUP: str(setup_file), _script_env.TASK: task.id.hex()})
    setup_file.write_text(json.dumps(_script_env.describe()))
    Path(_script_env.roll()).write_bytes(b"")


def _execute(argv: list[str]) -> NoReturn:
    _platform.set_oom_score("0")  # a worker is the first to be killed for memory, and a program is not
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them, which a command would inherit
        signal.signal(number, signal.SIG_DFL)
    try:
        os.execvp(argv[0], argv)
    except OSError as error:
        if error.errno == errno.ENOEXEC:  # a script without #!, which shells run too
            os.execv("/bin/sh", ["sh", *argv])
        print(f"raygo: cannot execute {argv[0]}: {error.strerror}", file=sys.stderr, flush=True)
        os._exit(127 if error.errno == errno.ENOENT else 126)  # as shells do
