"""Gives every process the packages of tests that Ray's wheel lacks, such as `ray.data.tests`, from $RAY_SOURCE."""

import os
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType

_FOLDER = os.path.dirname(__file__)
# This module keeps nothing of its process, and the tests should run in forked workers as users' programs do. A template
# refuses to fork if it finds a sitecustomize with a file.
del __file__


class _Finder:
    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if not (name.startswith("ray.") and name.endswith(".tests")):
            return None
        spec = ModuleSpec(name, None, is_package=True)
        spec.submodule_search_locations = [os.path.join(os.environ["RAY_SOURCE"], "python", *name.split("."))]
        if name == "ray.tests":  # its conftest.py needs Ray's own processes
            spec.submodule_search_locations.insert(0, os.path.join(_FOLDER, "ray_tests"))
        return spec


sys.meta_path.append(_Finder())

# The wheel has dropped these. Files import them for a few of their tests, which fail on Ray too.
_DROPPED = {
    "ray.data._internal.plan": ("ExecutionPlan",),
    "ray.data._internal.logical.util": ("_op_name_white_list", "_recorded_operators", "_recorded_operators_lock"),
}
if os.environ["COMPAT_LIBRARY"] == "data":
    for name, attributes in _DROPPED.items():
        sys.modules[name] = ModuleType(name)
        vars(sys.modules[name]).update(dict.fromkeys(attributes))
