"""Imports point one way. Those inside functions, under TYPE_CHECKING and by `import_module` count too."""

import ast
import functools
import graphlib
import pickle
from pathlib import Path

import raygo

ROOT = Path(raygo.__file__).parent

# From the bottom. A module is in the layer that has the longest beginning of its name.
LAYERS = [
    {"_platform"},
    {"exceptions"},
    {"_protocol"},
    {"_objects"},
    {"_env"},
    {"_calls"},
    {"_worker", "_driver"},
    {"_lazy", "_gcs", "experimental.internal_kv"},
    {"actor", "remote_function", "runtime_context", "runtime_env"},
    {"_pools"},
    {""},  # all that is not named, such as raygo itself and raygo.util
    {"_libraries"},
    {"__main__", "_api", "_boot", "_submit", "scripts"},  # where processes begin
    {"_as_ray"},
]

MODULES = {
    ".".join(path.relative_to(ROOT.parent).with_suffix("").parts).removesuffix(".__init__"): path
    for path in ROOT.rglob("*.py")
}


def is_dynamic_import(node):
    return isinstance(node, ast.Call) and ast.unparse(node.func).endswith(("import_module", "__import__"))


@functools.cache
def imports_of(module):
    found = set(raygo._LAZY_NAMES.values()) if module == "raygo" else set()
    for node in ast.walk(ast.parse(MODULES[module].read_text())):
        if isinstance(node, ast.Import):
            found |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            assert not node.level, f"{module} has a relative import"
            names = [f"{node.module}.{alias.name}" for alias in node.names]
            found |= {name if name in MODULES else node.module for name in names}
        elif is_dynamic_import(node):
            found |= {argument.value for argument in node.args[:1] if isinstance(argument, ast.Constant)}
    return found & MODULES.keys()


def layer_of(module):
    name = module.partition(".")[2]
    while not any(name in layer for layer in LAYERS):
        name = name.rpartition(".")[0]
    return next(number for number, layer in enumerate(LAYERS) if name in layer)


def test_dynamic_imports_are_seen():
    assert {"raygo._in_script", "raygo.client_builder"} <= imports_of("raygo")


def test_no_module_imports_from_a_layer_above():
    assert not [(one, other) for one in MODULES for other in imports_of(one) if layer_of(other) > layer_of(one)]


def test_no_modules_import_each_other_in_a_circle():
    graph = {module: imports_of(module) for module in MODULES}
    graph["raygo"] = graph["raygo"] - {"raygo.util"}  # named for type checkers; it is imported at its first use
    graphlib.TopologicalSorter(graph).prepare()


def test_workers_and_drivers_do_not_import_each_other():
    for one, other in [("raygo._worker", "raygo._driver"), ("raygo._driver", "raygo._worker")]:
        assert not [name for m in MODULES if m.startswith(one) for name in imports_of(m) if name.startswith(other)]


def test_names_in_stored_pickles_are_found():
    assert pickle.loads(b"craygo._refs\nObjectRef\n.") is raygo.ObjectRef
    assert pickle.loads(b"craygo._failures\n_without_init\n.")(KeyError, ("k",), {}).args == ("k",)
    assert pickle.loads(b"craygo._libraries._peers\nCluster\n.").get_all_node_info
