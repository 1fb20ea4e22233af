"""Gives every process the packages of tests that Ray's wheel lacks, such as `ray.data.tests`, from $RAY_SOURCE."""

import os
import sys
from importlib.machinery import ModuleSpec


class _Finder:
    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if not (name.startswith("ray.") and name.endswith(".tests")):
            return None
        spec = ModuleSpec(name, None, is_package=True)
        spec.submodule_search_locations = [os.path.join(os.environ["RAY_SOURCE"], "python", *name.split("."))]
        if name == "ray.tests":  # its conftest.py needs Ray's own processes
            spec.submodule_search_locations.insert(0, os.path.join(os.path.dirname(__file__), "ray_tests"))
        return spec


sys.meta_path.append(_Finder())
