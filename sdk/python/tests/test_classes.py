"""The classes of a script arrive whole, and results leave the script's own as they are."""

import os
import shutil
import sys
from pathlib import Path

import pytest
from peers import run, write

DATA = Path(__file__).parent / "testdata"


def output(folder, script, **modules):
    write(folder, {"main.py": script} | {f"{name}.py": source for name, source in modules.items()})
    return run(sys.executable, folder / "main.py").stdout


def compare(folder, first, count):
    program = shutil.copy(DATA / "random_class.py", folder)
    assert run(sys.executable, program, str(first), str(count)).stdout == "all equal\n"


@pytest.mark.long
def test_random_classes(tmp_path):
    compare(tmp_path, 0, 150)


@pytest.mark.long
def test_random_classes_of_fresh_seeds(tmp_path):
    compare(tmp_path, int(os.environ.get("SEED", 1000)), 1000)


def test_hooks_fill_the_registries_of_a_worker_s_modules(tmp_path):
    plugins = """
        ALL = {}
        class Plugin:
            lock = __import__("threading").Lock()
            def __init_subclass__(cls): ALL[cls.title] = cls
        class Reader:
            def __init_subclass__(cls, suffix): cls.suffix = suffix
    """
    script = """
        import plugins, raygo
        NAMES = []
        class Zip(plugins.Plugin):
            title, lock = "zip", plugins.Plugin.lock
        class Step:
            def __init_subclass__(cls):
                NAMES.append(cls.title)
                plugins.ALL[cls.title] = cls
        class Wash(Step):
            title = "wash"
        class Table(plugins.Reader, suffix=".csv"): pass
        def look():
            return plugins.ALL == {"zip": Zip, "wash": Wash}, NAMES, Table.suffix, Zip.lock is plugins.Plugin.lock
        print(*raygo.get(raygo.remote(look).remote()))
    """
    assert output(tmp_path, script, plugins=plugins) == "True ['wash'] .csv True\n"


def test_a_class_that_a_task_has_defined_stays_out_of_the_script_s_registry(tmp_path):
    script = """
        import collections, raygo
        class Registry:
            def __init__(self): self.by_kind = collections.defaultdict(list)
            def add(self, cls): self.by_kind["tax"].append(cls.__name__)
        REGISTRY = Registry()
        class Tax:
            def __init_subclass__(cls): REGISTRY.add(cls)
        class Luxury(Tax): pass
        new, old = raygo.get(raygo.remote(lambda: (type("Food", (Tax,), {"percent": 7}), Luxury)).remote())
        print(new.percent, old is Luxury, dict(REGISTRY.by_kind), len(Tax.__subclasses__()))
    """
    assert output(tmp_path, script) == "7 True {'tax': ['Luxury']} 2\n"


def test_a_singleton_and_many_constants_of_a_class(tmp_path):
    script = """
        import dataclasses, raygo
        class Only:
            _instance = None
            def __new__(cls):
                cls._instance = cls._instance or super().__new__(cls)
                return cls._instance
            def __hash__(self): return 1
        Only().value = 3
        @dataclasses.dataclass(frozen=True)
        class Color:
            number: int
        for number in range(2000):
            setattr(Color, f"C{number}", Color(number))
        print(*raygo.get(raygo.remote(lambda: (Only().value, Color.C1999)).remote()))
    """
    assert output(tmp_path, script) == "3 Color(number=1999)\n"


def test_plain_pickle_finds_a_nested_class_in_a_task(tmp_path):
    script = """
        import pickle, raygo
        class Order:
            class Line: pass
        print(type(pickle.loads(raygo.get(raygo.remote(pickle.dumps).remote(Order.Line())))) is Order.Line)
    """
    assert output(tmp_path, script) == "True\n"


def test_pydantic_s_models_and_functions(tmp_path):
    pytest.importorskip("pydantic")
    script = """
        import pydantic, raygo, threading
        LOCK = threading.Lock()
        class Order(pydantic.BaseModel):
            lines: list["Line"]
        @pydantic.dataclasses.dataclass
        class Box:
            line: "Line"
        class Line(pydantic.BaseModel):
            count: int
        @pydantic.validate_call
        def double(n: int): return 2 * n
        def look(): return Order(lines=[{"count": "2"}]), Box({"count": "3"}), double("4")
        print(raygo.get(raygo.remote(look).remote()) == (Order(lines=[Line(count=2)]), Box(Line(count=3)), 8))
    """
    assert output(tmp_path, script) == "True\n"


def test_a_wrapper_of_an_annotated_method_keeps_its_annotations(tmp_path):
    script = """
        import abc, functools, raygo, typing
        class Wrapper:
            def __init__(self, function): functools.update_wrapper(self, function)
        class Model(abc.ABC):
            def score(self, x: int) -> str: ...
        hints = raygo.remote(lambda wrapper: typing.get_type_hints(wrapper))
        print(raygo.get(hints.remote(Wrapper(Model().score))) == typing.get_type_hints(Wrapper(Model().score)))
    """
    assert output(tmp_path, script) == "True\n"
