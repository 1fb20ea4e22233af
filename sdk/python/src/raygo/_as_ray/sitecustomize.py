"""Keeps `import ray` on raygo in a child of `python -m raygo`, whatever the child then does to sys.path.

Python runs this file at its start, because $PYTHONPATH or _raygo_as_ray.py has put this folder first. That may be any
Python 3 of the machine, so the file uses no recent syntax.
"""

import os
import sys
from importlib.machinery import ModuleSpec, PathFinder

_FOLDER = os.path.dirname(os.path.abspath(__file__))


class _RayFinder:
    """Finds the ray.py of this folder before any entry of sys.path is searched."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> "ModuleSpec | None":
        return PathFinder.find_spec(name, [_FOLDER]) if name == "ray" else None


def _run_shadowed() -> None:
    """Run the sitecustomize that Python would have found without this one."""
    path = [os.path.abspath(entry) for entry in sys.path]
    later = [entry for entry in path[path.index(_FOLDER) :] if os.path.basename(entry) != "_as_ray"]
    spec = PathFinder.find_spec(__name__, later)
    if spec and spec.loader:
        from importlib.util import module_from_spec

        sys.modules[__name__] = module_from_spec(spec)
        spec.loader.exec_module(sys.modules[__name__])


if __name__ == "sitecustomize":
    sys.meta_path.insert(0, _RayFinder())
    _run_shadowed()
