"""Makes `import ray` give raygo, for `python -m raygo`.

A module that raygo has is the same object under both names. Any other under `ray` comes from Ray's wheel.
"""

from __future__ import annotations

import importlib
import os
import sys
from importlib.machinery import ModuleSpec, SourceFileLoader
from types import ModuleType, TracebackType
from typing import Any

from raygo._env import _ray_logger, _ray_name, _search, _wheel


class _SameModule(SourceFileLoader):
    """Gives raygo's module. Who asks for source, code or resources gets those of its file."""

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return importlib.import_module("raygo" + _wheel.public_name(spec.name)[3:])

    def exec_module(self, module: ModuleType) -> None:
        if _wheel.has_inner_name(self.name):
            vars(module).setdefault("__path__", [])
        # A first import of ray.util.placement_group would put that module in the place of the function of its name.
        for name, value in list(vars(module).items()):
            hidden = sys.modules.get(f"raygo{self.name[3:]}.{name}")
            if hidden and hidden is not value:
                sys.modules[f"{self.name}.{name}"] = hidden


class _FromWheel(SourceFileLoader):
    """Runs a module of the wheel, and gives it its rows of the table."""

    def exec_module(self, module: ModuleType) -> None:
        from raygo._libraries import _names  # it loads all of raygo, which a program without libraries need not

        _names.prepare(self.name)
        if not _names.is_emptied(self.name):
            super().exec_module(module)
        _names.amend(self.name, module)
        if self.is_package(self.name):
            _import_submodules_on_demand(module)
        # cloudpickle finds the submodules that a function uses by the __name__ of their package, which is raygo.
        sys.modules["raygo" + self.name[3:]] = module


class _BareFolder:
    """Loads a package of the wheel that has no __init__.py."""

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        _import_submodules_on_demand(module)


def _import_submodules_on_demand(package: ModuleType) -> None:
    """Let code use a submodule that it has not imported. On Ray, the wheel's __init__.py has imported many."""
    own_getattr = vars(package).get("__getattr__")

    def find(attribute: str) -> object:
        try:
            if own_getattr:
                return own_getattr(attribute)
            raise AttributeError(f"module {package.__name__!r} has no attribute {attribute!r}")
        except AttributeError:
            name = f"{package.__name__}.{attribute}"
            if attribute.startswith("__") or not (_wheel.find(name) or _wheel.is_raygos(name)):
                raise
        return importlib.import_module(name)

    vars(package)["__getattr__"] = find


def _spec_in_wheel(name: str, path: str) -> ModuleSpec:
    if not os.path.isdir(path):
        return _wheel.spec_of(_FromWheel(name, path))
    spec = ModuleSpec(name, _BareFolder(), is_package=True)  # type: ignore[arg-type]
    spec.submodule_search_locations = [path]
    return spec


class _Importer:
    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        top, dot, rest = name.partition(".")
        if top not in ("ray", "raygo"):
            return None
        rays = _wheel.find(name) if top == "ray" else None
        if rays:
            return _spec_in_wheel(name, rays)
        ours = _wheel.source_in(_search.PACKAGE, _wheel.public_name(name))
        if ours:
            return _wheel.spec_of(_SameModule(name, ours)) if top == "ray" else None
        # An import gets the reason, and `importlib.util.find_spec` its plain no. `from ray import x` asks for raygo.x.
        if sys._getframe(1).f_back and sys._getframe(2).f_code.co_name == "_find_and_load_unlocked":
            reason = _wheel.why_absent(f"ray{dot}{rest}")
            if reason:
                raise ModuleNotFoundError(reason, name=f"ray{dot}{rest}")
        return None

    def find_distributions(self, context: Any = None) -> list[Any]:
        name, path = getattr(context, "name", None), getattr(context, "path", sys.path)
        if (name or "ray").lower() != "ray" or path is not sys.path:
            return []
        from raygo._libraries._distribution import Ray  # importlib.metadata takes long to import

        return [Ray(sys.modules["raygo"].__version__)]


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
    _ray_name.hand_down()
    if not _ray_name.is_taken():
        sys.meta_path.insert(0, _Importer())
        _ray_logger.set_up()
        package = vars(sys.modules["raygo"])
        # A module prints by its spec, and some libraries know Ray by that text.
        package["__spec__"] = _wheel.spec_of(_SameModule("ray", package["__file__"]))
        # The fourth number keeps the suffix away from the first three, which libraries give to int().
        package["__version__"] = f"{_wheel.version()}.0+raygo.{package['__version__']}"
