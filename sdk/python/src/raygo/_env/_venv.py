"""Gives the processes that a worker starts a Python that has the job's packages by itself.

$PYTHONPATH has them too, for other Pythons. But commands replace that, as in `PYTHONPATH=. python train.py`.
"""

from __future__ import annotations

import os
import site
import sys

from raygo._env import _search

_NAME = ".raygo-python-"
_AS_RAY = os.path.join(_search.PACKAGE, "_as_ray")


def own_folders() -> list[str]:
    """List the folders in which this interpreter has its packages."""
    known = {site.getusersitepackages(), *site.getsitepackages()}
    return [entry for entry in sys.path if entry in known]


def is_inside() -> bool:
    """Return whether this process runs in such an environment."""
    return os.path.basename(sys.prefix).startswith(_NAME)


def enter(layers: list[str], last: list[str]) -> None:
    """Make `python` and sys.executable those of a virtual environment with these folders around this one's own."""
    import hashlib

    folders = [*layers, *own_folders(), *last]
    if os.environ.get("RAYGO_AS_RAY"):
        folders.insert(0, _AS_RAY)
    digest = hashlib.sha256(ascii([sys.executable, folders]).encode()).hexdigest()[:12]
    home = os.path.join(os.environ.get("TMPDIR", "/tmp"), _NAME + digest)
    try:
        if not os.path.isdir(home):
            _make(home, folders, layers)
        if os.lstat(home).st_uid != os.getuid():
            raise PermissionError(f"{home} is another user's")
    except OSError as error:
        print(f"raygo: processes that replace $PYTHONPATH will lack the job's packages: {error}", file=sys.stderr)
        return
    sys.executable = os.path.join(home, "bin", "python")
    os.environ["PATH"] = os.pathsep.join([os.path.dirname(sys.executable), *os.get_exec_path()])


def _make(home: str, folders: list[str], layers: list[str]) -> None:
    """Make it whole or not at all. Other workers may be doing the same."""
    import shutil
    import tempfile
    from pathlib import Path

    base = os.path.realpath(getattr(sys, "_base_executable", sys.executable))
    draft = Path(tempfile.mkdtemp(prefix=_NAME, dir=os.path.dirname(home)))
    try:
        library = draft / f"lib/python{_search.PYTHON}/site-packages"
        library.mkdir(parents=True)
        (library / "job.pth").write_text("".join(map(_line_to_add, folders)))
        settings = f"home = {os.path.dirname(base)}\ninclude-system-site-packages = false\n"
        (draft / "pyvenv.cfg").write_bytes(os.fsencode(settings))
        (draft / "bin").mkdir()
        for layer in reversed(layers):
            for command in Path(layer).glob("bin/*"):
                _adopt(str(command), str(draft / "bin" / command.name), f"{home}/bin/python")
        for name in ("python", "python3", f"python{_search.PYTHON}"):
            (draft / "bin" / name).symlink_to(base)
        draft.rename(home)
    except OSError:
        shutil.rmtree(draft, ignore_errors=True)
        if not os.path.isdir(home):
            raise


def _line_to_add(folder: str) -> str:
    """Return the line of a .pth file for a folder. raygo's sitecustomize must come before the standard library's."""
    if folder == _AS_RAY:
        return f"import sys; sys.path.insert(0, {folder!a})\n"
    return f"import site; site.addsitedir({folder!a})\n"


def _adopt(command: str, wrapper: str, python: str) -> None:
    """Write a wrapper that runs a package's command with that Python, if the command is a script for this one."""
    import shlex

    if not os.path.isfile(command):
        return
    with open(command, "rb") as file:
        head = file.read(4096)
    if head.startswith(b"#!") and os.fsencode(sys.executable) in head:
        with open(os.open(wrapper, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o700), "wb") as target:
            target.write(os.fsencode(f'#!/bin/sh\nexec {shlex.join([python, command])} "$@"\n'))
