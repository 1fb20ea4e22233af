"""Makes `import ray` give raygo, for `python -m raygo`."""

from __future__ import annotations

import importlib
import os
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

from raygo._env import _search

VARIABLE = "RAYGO_AS_RAY"  # tells workers to do the same
RAY_VERSION = "2.61.0"  # whose task API this is; libraries compare ray.__version__ with what they need
_FOR_CHILDREN = os.path.join(_search.PACKAGE, "_as_ray")


class _Importer:
    def find_spec(self: Any, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if name.partition(".")[0] != "ray":
            return None
        from importlib.util import find_spec

        return ModuleSpec(name, self) if find_spec("raygo" + name[3:]) else None

    def find_distributions(self, context: Any = None) -> list[Any]:
        name, path = getattr(context, "name", None), getattr(context, "path", sys.path)
        if (name or "ray").lower() != "ray" or path is not sys.path:
            return []
        from raygo._env._distribution import Ray  # importlib.metadata takes long to import

        return [Ray(sys.modules["raygo"].__version__)]

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        ours = sys.modules[module.__name__] = importlib.import_module("raygo" + module.__name__[3:])
        # A first import of ray.util.placement_group would put that module in the place of the function of its name.
        for name, value in list(vars(ours).items()):
            hidden = sys.modules.get(f"{ours.__name__}.{name}")
            if hidden and hidden is not value:
                sys.modules[f"{module.__name__}.{name}"] = hidden


def install() -> None:
    """From now on `ray` and its submodules are raygo's, here, in child processes, and in the workers of later jobs."""
    os.environ[VARIABLE] = "1"
    inherited = [path for path in os.environ.get("PYTHONPATH", "").split(os.pathsep) if path]
    if _FOR_CHILDREN not in inherited and os.pathsep not in _FOR_CHILDREN:
        os.environ["PYTHONPATH"] = os.pathsep.join([_FOR_CHILDREN, *inherited])
    if _FOR_CHILDREN not in sys.path:  # multiprocessing gives its children this path, in place of their own
        sys.path.insert(1, _FOR_CHILDREN)  # the first entry is the script's
    if not any(isinstance(finder, _Importer) for finder in sys.meta_path):
        sys.meta_path.insert(0, _Importer())
        package = vars(sys.modules["raygo"])
        # The fourth number keeps the suffix away from the first three, which libraries give to int().
        package["__version__"] = f"{RAY_VERSION}.0+raygo.{package['__version__']}"
