"""Imports point one way. Those inside functions and under TYPE_CHECKING count too."""

import ast
import graphlib
import pickle
from pathlib import Path

import raygo

ROOT = Path(raygo.__file__).parent

# From the bottom. What is not named, such as raygo itself and raygo.util, lies above them all.
LAYERS = [
    {"exceptions"},
    {"_protocol"},
    {"_objects"},
    {"_env"},
    {"_calls"},
    {"_worker", "_driver"},
    {"actor", "remote_function", "runtime_context", "runtime_env"},
    {"_pools"},
]

MODULES = {
    ".".join(path.relative_to(ROOT.parent).with_suffix("").parts).removesuffix(".__init__"): path
    for path in ROOT.rglob("*.py")
}


def imports_of(module):
    found = set()
    for node in ast.walk(ast.parse(MODULES[module].read_text())):
        if isinstance(node, ast.Import):
            found |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            assert not node.level, f"{module} has a relative import"
            names = [f"{node.module}.{alias.name}" for alias in node.names]
            found |= {name if name in MODULES else node.module for name in names}
    return found & MODULES.keys()


def layer_of(module):
    part = module.removeprefix("raygo.").partition(".")[0]
    return next((number for number, layer in enumerate(LAYERS) if part in layer), len(LAYERS))


def test_no_module_imports_from_a_layer_above():
    assert not [(one, other) for one in MODULES for other in imports_of(one) if layer_of(other) > layer_of(one)]


def test_no_modules_import_each_other_in_a_circle():
    graph = {module: imports_of(module) for module in MODULES}
    graph["raygo"].discard("raygo.util")  # named for type checkers; it is imported at its first use
    graphlib.TopologicalSorter(graph).prepare()


def test_workers_and_drivers_do_not_import_each_other():
    for one, other in [("raygo._worker", "raygo._driver"), ("raygo._driver", "raygo._worker")]:
        assert not [name for m in MODULES if m.startswith(one) for name in imports_of(m) if name.startswith(other)]


def test_names_in_stored_pickles_are_found():
    assert pickle.loads(b"craygo._refs\nObjectRef\n.") is raygo.ObjectRef
    assert pickle.loads(b"craygo._failures\n_without_init\n.")(KeyError, ("k",), {}).args == ("k",)
