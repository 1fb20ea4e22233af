"""What the key of a cached call sees of the modules that its arguments lead to, and how often it looks."""

import textwrap

import pytest
from peers import write
from test_cache import Project

from raygo._calls import _paths
from raygo._worker._cache import _listing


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


def test_options_of_each_call_do_not_hash_the_settings_again(project):
    script = """
    import lib
    use = cached(lambda score, call: ran("use") or score() * lib.plain() * int(os.environ["SCALE"]))
    env = {"env_vars": {}}
    for call, scale in enumerate("1112"):
        env["env_vars"]["SCALE"] = scale
        print(raygo.get(use.options(name=f"call{call}", runtime_env=env).remote(lib.plain, call % 3)))
    """
    write(project.folder, {"lib.py": TABLE.replace("RATE", "1").replace("FACTOR", "3")})
    for calls in (4, 0):
        assert project.run(script) == ["use"] * calls
        of_driver = [line for line in project.out.splitlines() if not line.startswith("(")]
        assert of_driver == ["hashed", "hashed", "9", "9", "9", "hashed", "hashed", "18"]


@pytest.mark.parametrize("select", ["None", "lib.select", "raygo.put(lib.select)", "lib.unnamed"])
def test_a_global_in_a_query_is_not_hashed_in_each_call(project, select):
    module = """
    class Frame:
        def query(self, text): return globals_of_caller()[text[1:]]()
    def globals_of_caller():
        import sys
        return sys._getframe(2).f_globals
    def select(): return Frame().query("@TABLE")
    unnamed = lambda: select()
    """
    script = f"""
    import lib
    if {select != "None"}:
        use = cached(lambda select, call: ran("use") or select())
    else:
        use = cached(lambda select, call: ran("use") or lib.select())
    select = {select}
    print(*raygo.get([use.remote(select, call) for call in range(6)]))
    """
    for rate, calls in ((1, 6), (1, 0), (20, 6)):
        table = TABLE.replace("RATE", str(rate)).replace("FACTOR", "1")
        write(project.folder, {"lib.py": table + textwrap.dedent(module)})
        assert project.run(script) == ["use"] * calls
        *hashed, results = [line for line in project.out.splitlines() if not line.startswith("(")]
        assert results.split() == [str(rate)] * 6
        assert len(hashed) <= 2


@pytest.mark.parametrize("home", ["script", "module"])
@pytest.mark.parametrize("text", ["in the code", "in an argument"])
def test_a_query_sees_the_value_that_an_argument_brings(project, home, text):
    definitions = f"""
    import sys, types
    class Frame:
        def query(self, text): return getattr(caller()[text[1:].split(".")[0]], text.split(".")[1])
    def caller(): return sys._getframe(2).f_globals
    settings = types.SimpleNamespace(one=1, low=0)
    def make():
        class Selector:
            def select(self, text): return settings.one * Frame().query({"text" if "argument" in text else "LOW"})
        return Selector
    Selector = make()
    """.replace("LOW", "'@settings.low'")
    script = f"""
    use = cached(lambda selector, text: (selector or Selector()).select(text))
    for low in (1, 3, 5):
        settings.low = low
        print(raygo.get(use.remote(Selector(), {"'@settings.low'" if "argument" in text else None})))
    """
    write(project.folder, {"lib.py": textwrap.dedent(definitions)})
    project.run((definitions if home == "script" else "\n    from lib import Selector, settings") + script)
    assert project.out.split() == ["1", "3", "5"]


def test_a_loop_s_variable_does_not_count_for_the_parameter_that_a_query_names(project):
    script = """
    class Frame:
        def query(self, text): return text
    def select(limit): return Frame().query("@limit") * limit
    class Selector:
        def __call__(self, limit): return Frame().query("@limit") * limit
    use = cached(lambda select, limit: ran("use") or (select or Selector())(limit))
    for limit in LIMITS:
        raygo.get([use.remote(each, limit) for each in (select, Selector(), None)])
    """
    assert project.run(script.replace("LIMITS", "2, 3")) == ["use"] * 6
    assert project.run(script.replace("LIMITS", "1, 2, 3")) == ["use"] * 3


def test_a_script_s_class_counts_as_it_was_when_it_was_pickled(project):
    script = """
    class Scorer:
        def __call__(self): return self.rate * FACTOR
    use = cached(lambda score: ran("use") or score())
    refs = []
    for Scorer.rate, FACTOR in ((1, 1), (2, 1), (2, 5)):
        refs.append(raygo.put(Scorer()))
    print(*[raygo.get(use.remote(ref)) for ref in refs])

    direct = cached(lambda: ran("direct") or Scorer()())
    FACTOR = int(os.environ["FIRST"])
    raygo.get(direct.options(memoize=False).remote())
    FACTOR = 100
    print(raygo.get(direct.remote()))
    """
    assert project.run(script, FIRST="3") == ["direct"] * 2 + ["use"] * 3
    assert project.out.split() == ["1", "2", "10", "6"]
    assert project.run(script, FIRST="4") == ["direct"] * 2
    assert project.out.split() == ["1", "2", "10", "8"]


def test_a_class_of_settings_counts_as_it_was_put(project):
    script = """
    class Base: RATE = 1
    class Config(Base): TITLE = os.environ["TITLE"]
    config = Config()
    class ByClass:
        def __call__(self): return Config.RATE
    class ByInstance:
        def __call__(self): return config.RATE
    class Inheriting(Base):
        def __call__(self): return self.RATE
    use = cached(lambda score: ran("use") or score())
    refs = []
    for rate in (1, 2, 3):
        Config.RATE = Inheriting.RATE = rate
        refs += map(raygo.put, (ByClass(), ByInstance(), Inheriting()))
    print(*[raygo.get(use.remote(ref)) for ref in refs])
    """
    for title, calls in (("one", 9), ("two", 0)):
        assert project.run(script, TITLE=title) == ["use"] * calls
        assert project.out.split() == list("111222333")


@pytest.mark.parametrize("settings", ["Settings()", "Settings"])
def test_a_global_of_a_put_counts_whole_only_if_a_query_names_it(project, settings):
    script = f"""
    import gc, sys
    class Table(dict): ...
    table = Table(one=1)
    class Frame:
        def query(self, text): return sys._getframe(1).f_globals[text[1:]].low
    @dataclasses.dataclass
    class Settings:
        one: int = 1
        low: int = 0
    settings = {settings}
    class Selector:
        def __call__(self, text): return settings.one * table["one"] * (Frame().query(text) if text else 1)
    use = cached(lambda select, text: ran(text or "plain") or select(text))
    refs = [raygo.put(Selector()) for settings.low in (1, 3, 5)]
    print(*[raygo.get(use.remote(ref, "@settings")) for ref in refs])
    print(*[raygo.get(use.remote(ref, "")) for ref in refs])
    gc.collect()
    print(sum(type(each) is Table for each in gc.get_objects()))
    """
    assert project.run(script) == ["@settings"] * 3 + ["plain"]
    assert project.out.splitlines() == ["1 3 5", "1 1 1", "1"]


def test_a_query_may_name_a_global_of_a_put_inside_a_put(project):
    script = """
    import sys, types
    class Frame:
        def query(self, text): return sys._getframe(1).f_globals[text[1:]].low
    settings = types.SimpleNamespace(one=1, low=0)
    def select(text): return settings.one * Frame().query(text)
    use = cached(lambda refs, text: raygo.get(refs[0])(text))
    inner = [raygo.put(select) for settings.low in (1, 3)]
    print(*[raygo.get(use.remote(raygo.put([ref]), "@settings")) for ref in inner])
    """
    project.run(script)
    assert project.out == "1 3\n"


def test_a_query_counts_in_nested_code_and_with_a_global_that_is_only_assigned(project):
    script = """
    import sys
    class Frame:
        def query(self, text): return sys._getframe(1).f_globals[text[1:]]
    LIMIT = int(os.environ["VALUE"])
    @cached
    def select(limit=None):
        global LIMIT
        if limit:
            LIMIT = limit
        return sum(frame.query("@LIMIT") for frame in [Frame()])
    print(raygo.get(select.remote()))
    """
    for limit in ("3", "6"):
        project.run(script, VALUE=limit)
        assert project.out == f"{limit}\n"


def test_a_file_among_many_addresses_counts(project):
    script = """
    import ctypes
    teams = [{"members": [f"user{team}_{n}@example.com" for n in range(30)]} for team in range(100)]
    teams[70]["members"] += ["Input.csv", "out/0.png", "out.d"]
    @cached
    def use(teams):
        ran("use")
        source, target, folder = teams[70]["members"][-3:]
        libc = ctypes.CDLL(None)
        for path in (b"out/0.png", b"out.d/0.png"):
            libc.mkdir(os.path.dirname(path), 0o700)
            libc.close(libc.creat(path, 0o600))
        return os.path.getsize(source)
    print(raygo.get(use.remote(teams)))
    """
    write(project.folder, {"Input.csv": "one"})
    assert project.run(script) == ["use"]
    assert project.run(script) == []
    for output in ("out", "out.d"):
        (project.folder / output / "0.png").unlink()
        assert project.run(script) == ["use"]
    (project.folder / "Input.csv").write_text("three")
    assert project.run(script) == ["use"]
    assert project.out == "5\n"


def test_the_sample_of_a_long_list_has_its_last_item(tmp_path):
    file = str(tmp_path / "input.csv")
    assert file in _paths.named_in(["a word"] * 1000 + [file])


@pytest.mark.parametrize(("name", "other_files"), [("inputs", 0), ("inputs_v1.2", 0), ("inputs", 5000)])
def test_a_word_among_many_may_name_a_folder_that_native_code_reads(project, name, other_files):
    script = f"""
    import ctypes
    @cached
    def size(words):
        ran("size")
        libc = ctypes.CDLL(None)
        return libc.lseek(libc.open(words[-1].encode() + b"/a", 0), 0, 2)
    print(raygo.get(size.remote([*(f"word {{number}}" for number in range(100)), "{name}"])))
    """
    (project.folder / name).mkdir()
    for number in range(other_files):
        (project.folder / f"other{number}").touch()
    for text, calls in (("a", ["size"]), ("a", []), ("ab", ["size"])):
        (project.folder / name / "a").write_text(text)
        assert project.run(script) == calls
        assert project.out == f"{len(text)}\n"


def test_a_word_among_many_may_name_what_its_call_makes_after_the_folder_was_listed(project):
    script = """
    import ctypes, time
    @cached
    def make(words):
        ran(words[-1])
        time.sleep(0.1)
        if words[-1] != "nothing":
            ctypes.CDLL(None).creat(words[-1].encode(), 0o644)
    for name in ("nothing", "first", "second"):
        raygo.get(make.remote([*(f"word {number}" for number in range(20)), name]))
    """
    assert project.run(script) == ["first", "nothing", "second"]
    (project.folder / "second").unlink()
    assert project.run(script) == ["second"]


@pytest.mark.parametrize(
    "names",
    [
        "[*(f'column{n}' for n in range(100)), 'extra.txt']",
        "[*(pathlib.Path(f'part{n}') for n in range(100)), 'extra.txt']",
        "[f'my days/{n}.csv' for n in range(90)]",
        "[*(f'/blog/post-{n}' for n in range(300)), 'my days/89.csv']",
    ],
)
def test_a_missing_file_that_an_argument_names_counts_behind_many_texts(project, names):
    script = f"""
    import pathlib
    print(raygo.get(cached(lambda names: ran("look") or os.path.exists(names[-1])).remote({names})))
    """
    (project.folder / "my days").mkdir()
    assert [project.run(script) for _ in range(2)] == [["look"], []]
    write(project.folder, {"extra.txt": "", "my days/89.csv": ""})
    assert project.run(script) == ["look"]
    assert project.out == "True\n"


def test_very_many_keys_that_begin_like_a_local_folder_are_no_files(project):
    script = "raygo.get(cached(lambda keys: ran('count')).remote([f'images/{n}.jpg' for n in range(12_000)]))"
    (project.folder / "images").mkdir()
    assert [project.run(script) for _ in range(2)] == [["count"], []]


def test_only_the_absolute_paths_that_begin_with_an_entry_of_the_root_may_exist(tmp_path):
    for count in (1, 100):  # Many are looked up in a listing.
        routes = [f"{'/' * (1 + number % 2)}no-such-product/{number}" for number in range(count)]
        assert _listing.that_may_exist([*routes, f"{tmp_path}/new"], str(tmp_path)) == [f"{tmp_path}/new"]


def test_the_search_for_paths_runs_no_code_of_a_subclass_of_str(project):
    script = """
    class Request(str):
        __hash__ = __contains__ = __len__ = __getitem__ = startswith = None
    print(raygo.get(cached(lambda line: ran("route") or line.split()[1]).remote(Request("GET /index.html"))))
    """
    assert [project.run(script) for _ in range(2)] == [["route"], []]
    assert project.out == "/index.html\n"
