"""What the key of a cached call sees of the modules that its arguments lead to, and how often it looks."""

import pytest
from peers import write
from test_cache import Project


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


TABLE = """
import functools
class Table:
    def __init__(self): self.rate = RATE
    def __call__(self): return self.rate * FACTOR
    def __getstate__(self): print("hashed"); return vars(self)
TABLE = Table()
class Model: table = TABLE
@functools.cache
def look_up(): return TABLE()
def plain(): return TABLE()
"""


@pytest.mark.parametrize(
    "scores",
    [
        "lambda: lib.TABLE(), lambda: getattr(lib, 'TABLE')(), import_inside",
        "lambda: look_up(), lambda: Model.table(), lambda: lib.plain() + 0 * lib.look_up()",
        "lib.plain, lib.look_up, Scorer",
        "Scorer(), Scorer(), Scorer()",
        "raygo.put(Scorer()), raygo.put(Scorer()), raygo.put(lib.plain)",
    ],
)
def test_a_module_s_table_is_hashed_once_for_all_arguments(project, scores):
    script = f"""
    import lib
    from lib import Model, look_up
    def import_inside():
        from lib import TABLE
        return TABLE()
    class Scorer:
        calls = 0
        def __call__(self): return lib.plain()
        def __int__(self): return self()

    use = cached(lambda score, call: ran("use") or int(score()))
    results = []
    for score in ({scores}):
        Scorer.calls += 1
        results.append(raygo.get(use.remote(score, Scorer.calls)))
    print(*results)
    """
    for rate, factor, calls in ((1, 1, 3), (1, 1, 0), (10, 1, 3), (10, 20, 3)):
        write(project.folder, {"lib.py": TABLE.replace("RATE", str(rate)).replace("FACTOR", str(factor))})
        assert project.run(script) == ["use"] * calls
        of_driver = [line for line in project.out.splitlines() if not line.startswith("(")]
        assert of_driver == ["hashed", " ".join([str(rate * factor)] * 3)]


def test_the_order_of_a_module_s_lambdas_counts(project):
    script = """
    import lib
    print(raygo.get(cached(lambda score: score()).remote(lambda: lib.STEPS[0]())))
    """
    for first in ("one", "two"):
        second = "two" if first == "one" else "one"
        module = f"one, two = lambda: 'one', lambda: 'two'\nSTEPS = [{first}, {second}]"
        write(project.folder, {"lib.py": module})
        project.run(script, PYTHONDONTWRITEBYTECODE="1")
        assert project.out == f"{first}\n"


def test_a_value_that_was_put_may_name_a_variable_that_the_function_reads(project):
    script = """
    read = cached(lambda settings: os.environ[settings["variable"]])
    print(raygo.get(read.remote(raygo.put({"variable": "MODEL"}))))
    """
    for model in ("small", "big"):
        project.run(script, MODEL=model)
        assert project.out == f"{model}\n"


def test_subclasses_count_wherever_their_base_and_the_code_that_lists_them_are(project):
    script = """
    from lib import Plugin
    from util import rates
    print(*raygo.get([
        cached(lambda find: ran("use") or find()).remote(lambda: rates(Plugin)),
        cached(lambda base, find: ran("use") or find(base)).remote(Plugin, rates),
        cached(lambda base, find: ran("use") or find(base)).remote(raygo.put(Plugin), raygo.put(rates)),
        cached(lambda find: ran("use") or find(Plugin)).remote(rates),
        cached(lambda base: ran("use") or rates(base)).remote(raygo.put(Plugin)),
    ]))
    """
    write(project.folder, {"util.py": "def rates(base): return sum(each.rate for each in base.__subclasses__())"})
    for rate, calls in ((1, 5), (1, 0), (10, 5)):
        write(project.folder, {"lib.py": f"class Plugin: ...\nclass Fast(Plugin): rate = {rate}"})
        assert project.run(script) == ["use"] * calls
        assert project.out.split() == [str(rate)] * 5
