"""Makes `import ray` give raygo, for `python -m raygo`.

A module that raygo has is the same object under both names. Any other under `ray` is left to `raygo._libraries`,
which is loaded only when a program asks for such a one.
"""

from __future__ import annotations

import importlib
import os
import sys
from importlib.machinery import ModuleSpec, SourceFileLoader
from types import ModuleType, TracebackType
from typing import Any

from raygo._env import _ray_logger, _search

VARIABLE = "RAYGO_AS_RAY"  # tells workers to do the same
RAY_VERSION = "2.61.0"  # whose API this is; libraries compare ray.__version__ with what they need
_FOR_CHILDREN = os.path.join(_search.PACKAGE, "_as_ray")
_PLACEHOLDER = "ray.data"  # raygo's module of this name serves only where Ray's is not installed


def source_in(package: str, name: str) -> str | None:
    """Return the file of a module, given the folder of its topmost package."""
    stem = os.path.join(package, *name.split(".")[1:])
    return next(filter(os.path.isfile, (f"{stem}/__init__.py", f"{stem}.py")), None)


def spec_of(loader: SourceFileLoader) -> ModuleSpec:
    """Describe the module that a loader has."""
    from importlib.util import spec_from_file_location

    spec = spec_from_file_location(loader.name, loader.path, loader=loader)
    assert spec
    return spec


class _SameModule(SourceFileLoader):
    """Gives raygo's module. Who asks for source, code or resources gets those of its file."""

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return importlib.import_module("raygo" + spec.name[3:])

    def exec_module(self, module: ModuleType) -> None:
        # A first import of ray.util.placement_group would put that module in the place of the function of its name.
        for name, value in list(vars(module).items()):
            hidden = sys.modules.get(f"raygo{self.name[3:]}.{name}")
            if hidden and hidden is not value:
                sys.modules[f"{self.name}.{name}"] = hidden


class _Importer:
    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        top, dot, rest = name.partition(".")
        if top not in ("ray", "raygo"):
            return None
        ours = source_in(_search.PACKAGE, name)
        if top == "ray" and (ours is None or name == _PLACEHOLDER):
            spec: ModuleSpec | None = _wheel().find(name)
            if spec:
                return spec
        if ours:
            return spec_of(_SameModule(name, ours)) if top == "ray" else None
        # An import gets the reason, and `importlib.util.find_spec` its plain no. `from ray import x` asks for raygo.x.
        if sys._getframe(1).f_back and sys._getframe(2).f_code.co_name == "_find_and_load_unlocked":
            reason = _wheel().why_absent(f"ray{dot}{rest}")
            if reason:
                raise ModuleNotFoundError(reason, name=f"ray{dot}{rest}")
        return None

    def find_distributions(self, context: Any = None) -> list[Any]:
        name, path = getattr(context, "name", None), getattr(context, "path", sys.path)
        if (name or "ray").lower() != "ray" or path is not sys.path:
            return []
        from raygo._env._distribution import Ray  # importlib.metadata takes long to import

        return [Ray(sys.modules["raygo"].__version__)]


def _wheel() -> ModuleType:
    return importlib.import_module("raygo._libraries._wheel")


def is_installed() -> bool:
    """Say whether `ray` is raygo in this process."""
    return any(isinstance(finder, _Importer) for finder in sys.meta_path)


def from_wheel(name: str) -> ModuleType | None:
    """Import the module of Ray's wheel that a name under `raygo` stands for, if there is one."""
    name = "ray" + name.removeprefix("raygo")
    if not is_installed() or (name != _PLACEHOLDER and source_in(_search.PACKAGE, name)):
        return None
    return importlib.import_module(name) if _wheel().find(name) else None


def why_absent(name: str) -> str:
    """Say what to do about a name under `raygo` that belongs to Ray's libraries; nothing for any other."""
    return str(_wheel().why_absent("ray" + name.removeprefix("raygo")))


def trim(trace: TracebackType | None) -> None:
    """End a traceback at the import statement, if that was refused here."""
    statement = None
    while trace and trace.tb_next:
        if not trace.tb_frame.f_code.co_filename.startswith("<frozen importlib"):
            statement = trace
        trace = trace.tb_next
    if statement and trace and trace.tb_frame.f_code is _Importer.find_spec.__code__:
        statement.tb_next = None


def install() -> None:
    """From now on `ray` and its submodules are raygo's, here, in child processes, and in the workers of later jobs."""
    os.environ[VARIABLE] = "1"
    inherited = [path for path in os.environ.get("PYTHONPATH", "").split(os.pathsep) if path]
    if _FOR_CHILDREN not in inherited and os.pathsep not in _FOR_CHILDREN:
        os.environ["PYTHONPATH"] = os.pathsep.join([_FOR_CHILDREN, *inherited])
    if _FOR_CHILDREN not in sys.path:  # multiprocessing gives its children this path, in place of their own
        sys.path.insert(1, _FOR_CHILDREN)  # the first entry is the script's
    if not is_installed():
        sys.meta_path.insert(0, _Importer())
        _ray_logger.set_up()
        package = vars(sys.modules["raygo"])
        # A module prints by its spec, and some libraries know Ray by that text.
        package["__spec__"] = spec_of(_SameModule("ray", package["__file__"]))
        # The fourth number keeps the suffix away from the first three, which libraries give to int().
        package["__version__"] = f"{RAY_VERSION}.0+raygo.{package['__version__']}"
