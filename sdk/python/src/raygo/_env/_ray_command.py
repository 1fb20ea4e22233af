"""Gives the processes that this one starts raygo's own command `ray`."""

import os
import sys

from raygo._env import _search


def offer() -> None:
    """Put it first on $PATH. This Python comes last, for a launcher that would find none."""
    folders = [os.path.join(_search.PACKAGE, "_as_ray", "bin"), *os.get_exec_path(), os.path.dirname(sys.executable)]
    os.environ.update(PATH=os.pathsep.join(dict.fromkeys(folders)), RAYGO_RAY_PYTHON=sys.executable)
