"""What the key of a cached call sees of sets, whole modules, classes and types."""

import sys
import textwrap

import pytest
from peers import write
from test_cache import Project


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def test_a_set_of_instances_of_several_classes_has_one_key(project):
    script = """
    members = {enum.Enum(name, name).__members__[name] for name in "ABCDEFGH"}
    members |= {dataclasses.make_dataclass(name, ["x"], frozen=True)(name) for name in "IJKLMNOP"}
    members |= {(name, lambda name=name: name) for name in "QRSTUVWX"}
    print(raygo.get(cached(lambda members: ran("count") or len(members)).remote(members)))
    """
    assert project.run(script) == ["count"]
    assert project.run(script) == []


def test_the_function_of_a_module_s_ufunc_is_compared(project):
    for rate in (2, 30):
        write(project.folder, {"lib.py": f"import numpy\nscale = numpy.frompyfunc(lambda x: x * {rate}, 1, 1)"})
        for calls in (["use"], []):
            assert (
                project.run("import lib\nprint(raygo.get(cached(lambda: ran('use') or lib.scale(1)).remote()))")
                == calls
            )
            assert project.out == f"{rate}\n"


def test_the_order_and_the_version_of_a_whole_module_count(project):
    script = """
    def look():
        import lib
        return [name for name in vars(lib) if name.isupper()], lib.__version__

    print(*raygo.get(cached(look).remote()))
    """
    for names, version in (("AB", 1), ("BA", 1), ("BA", 2)):
        write(project.folder, {"lib.py": f"if 0: A = B = 1\n{names[0]} = {names[1]} = 0\n__version__ = {version}"})
        project.run("import lib\n" + textwrap.dedent(script), PYTHONDONTWRITEBYTECODE="1")
        assert project.out == f"{list(names)} {version}\n"


def test_the_order_that_a_star_import_gives_to_globals_does_not_count(project):
    write(project.folder, {"lib.py": "from numpy import *"})
    script = "import lib\nraygo.get(cached(lambda name: ran('use') or vars(lib)[name]).remote('pi'))"
    assert project.run(script) == ["use"]
    assert project.run(script) == []


@pytest.mark.skipif(sys.version_info < (3, 12), reason="needs the type statement")
def test_the_meaning_of_a_type_alias_counts(project):
    script = "import lib\nprint(raygo.get(cached(lambda: ran('use') or str(lib.Tree.__value__)).remote()))"
    for leaf in ("int", "float"):
        write(project.folder, {"lib.py": f"type Tree = list[Tree] | {leaf}"})
        assert [project.run(script) for _ in range(2)] == [["use"], []]
        assert project.out.endswith(f"Tree] | {leaf}\n")


def test_the_bound_of_a_type_variable_counts(project):
    script = "import lib\nprint(raygo.get(cached(lambda: ran('use') or lib.T.__bound__.__name__).remote()))"
    for bound in ("int", "float"):
        write(project.folder, {"lib.py": f"import typing\nT = typing.TypeVar('T', bound={bound})"})
        assert [project.run(script) for _ in range(2)] == [["use"], []]
        assert project.out == f"{bound}\n"


def test_a_renamed_setting_that_is_looked_up_by_a_text_is_a_change(project):
    for name, rate in (("RAET", 1), ("RATE", 10)):
        write(project.folder, {"lib.py": f"{name} = 10\ndef rate(): return globals().get('RATE', 1)"})
        project.run("import lib\nprint(raygo.get(cached(lambda: lib.rate()).remote()))", PYTHONDONTWRITEBYTECODE="1")
        assert project.out == f"{rate}\n"


# Each is a module in which an edit replaces KIND, and an expression that finds KIND again.
FOUND_AT_RUN_TIME = {
    "annotation": ("def f(x: KIND): ...", "lib.f.__annotations__['x']"),
    "annotated_class": ("class A: kind = KIND\ndef f(x: A): ...", "lib.f.__annotations__['x'].kind"),
    "quoted_argument": ("class A: kind = KIND\ndef f(x: List['A']): ...", "args(hints(lib.f)['x'])[0].kind"),
    "quoted_twice": ("class B: a: 'List[\"A\"]'\nclass A: kind = KIND", "args(hints(lib.B)['a'])[0].kind"),
    "quoted_alias": ("L = List['A']\nclass B: a: 'L'\nclass A: kind = KIND", "args(hints(lib.B)['a'])[0].kind"),
    "quoted_bound": (
        "T = TypeVar('T', bound='A')\nclass A: kind = KIND",
        "getattr(sys.modules[lib.T.__module__], lib.T.__bound__.__forward_arg__).kind",
    ),
    "generic_base": ("class A(List[KIND]): ...", "args(lib.A().__orig_bases__[0])[0]"),
    "special_member": ("class A: __kinds__ = [KIND]", "lib.A().__kinds__[0]"),
    "attrs_metadata": (
        "import attrs\n@attrs.define\nclass A: x: str = attrs.field(metadata={'kind': KIND})",
        "fields(lib.A).x.metadata['kind']",
    ),
    "pydantic_config": (
        "import pydantic\n@pydantic.dataclasses.dataclass(config={'title': str(KIND)})\nclass A: ...",
        "TypeAdapter(lib.A).json_schema()['title']",
    ),
    "special_object": ("import re\nclass A: __kind__ = re.compile(str(KIND))", "lib.A().__kind__.pattern"),
    "special_hint": ("class A: __kinds__ = [List[KIND], range(3)]", "args(lib.A().__kinds__[0])[0]"),
    "assigned_docstring": ("def doc(f): f.__doc__ = str(KIND); return f\n@doc\ndef f(): ...", "lib.f.__doc__"),
    "exception_of_asyncio": ("import asyncio\nerror = asyncio.CancelledError(KIND)", "lib.error.args[0]"),
}
if sys.version_info >= (3, 12):
    FOUND_AT_RUN_TIME["type_parameter"] = ("def f[T: KIND](): ...", "lib.f.__type_params__[0].__bound__")
if sys.version_info >= (3, 13):
    FOUND_AT_RUN_TIME["default_of_parameters"] = ("P = ParamSpec('P', default=[KIND])", "lib.P.__default__[0]")


def test_what_code_finds_in_types_and_special_members_counts(project):
    script = "import sys\nfrom attrs import fields\nfrom pydantic import TypeAdapter\n"
    script += "from typing import get_args as args, get_type_hints as hints\n"
    for name, (_, expression) in FOUND_AT_RUN_TIME.items():
        call = f"cached(lambda: ran('{name}') or {expression.replace('lib.', name + '.')}).remote()"
        script += f"import {name}\nprint('{name}', raygo.get({call}))\n"
    for kind in (int, float):
        for name, (module, _) in FOUND_AT_RUN_TIME.items():
            write(project.folder, {f"{name}.py": "from typing import *\n" + module.replace("KIND", kind.__name__)})
        for calls in (sorted(FOUND_AT_RUN_TIME), []):
            assert project.run(script) == calls
            assert project.out.splitlines() == [f"{name} {kind}" for name in FOUND_AT_RUN_TIME]


def test_each_call_has_its_argument_s_class_as_it_is_then(project):
    script = """
    class Model:
        __columns__ = [COLUMN]
        def __init__(self, variable): self.variable = variable
        def rate(self): return RATE * int(os.environ[self.variable])

    use = cached(lambda model: ran("use") or model.rate() + model.__columns__[0])
    for RATE in (1, 2, 1):
        print(raygo.get(use.remote(Model("SCALE"))))
    """
    for column, scale, calls in ((0, 1, 2), (0, 1, 0), (0, 10, 2), (5, 10, 2)):
        assert project.run(script.replace("COLUMN", str(column)), SCALE=str(scale)) == ["use"] * calls
        assert project.out.split() == [str(rate * scale + column) for rate in (1, 2, 1)]


def test_one_argument_may_read_what_another_has(project):
    module = """
    import dataclasses, os, typing
    @dataclasses.dataclass
    class Query: FIELD: int
    def weather(query: Query): ...
    class Settings: VARIABLE = "MODEL"
    class Agent:
        def run(self, tool, settings):
            return *typing.get_type_hints(tool)["query"].__dataclass_fields__, os.environ[settings.VARIABLE]
    """
    script = """
    import lib
    ask = cached(lambda agent, tool, settings: agent.run(tool, settings))
    print(*raygo.get(ask.remote(lib.Agent(), raygo.put(lib.weather), lib.Settings())))
    """
    for field, model in (("days", "small"), ("hours", "small"), ("hours", "big")):
        write(project.folder, {"lib.py": module.replace("FIELD", field)})
        project.run(script, MODEL=model)
        assert project.out.split() == [field, model]


def test_a_file_that_only_the_driver_writes_through_an_argument_s_method_does_not_count(project):
    script = """
    @dataclasses.dataclass
    class Trial:
        rate: int
        def record(self, score):
            with open("results.jsonl", "a") as file:
                print(score, file=file)

    Trial(1).record(0)
    Trial(1).record(raygo.get(cached(lambda trial: ran("train") or trial.rate).remote(Trial(1))))
    """
    assert [project.run(script) for _ in range(2)] == [["train"], []]


def test_functions_of_one_factory_count_with_their_own_hints(project):
    script = """
    class A: kind = KIND
    class B: kind = 0
    def tool(cls):
        def run(query: cls): ...
        return run

    use = cached(lambda tool: ran("use") or tool.__annotations__["query"].kind)
    print(*[raygo.get(use.remote(tool(cls))) for cls in (B, A, B)])
    B.kind = 7
    print(raygo.get(use.remote(tool(B))))
    """
    for kind, calls in ((1, 3), (1, 0), (2, 1)):
        assert project.run(script.replace("KIND", str(kind))) == ["use"] * calls
        assert project.out == f"0 {kind} 0\n7\n"


def test_a_class_that_only_a_hint_names_is_not_followed(project):
    module = """
    import sqlite3
    db = sqlite3.connect(":memory:")
    class Store:
        connection = db
        def save(self): db.commit()
    def score(store: Store | None = None, other: "Store" = None): return 1
    """
    write(project.folder, {"lib.py": module})
    script = "import lib\nraygo.get(cached(lambda: ran('use') or lib.score()).remote())"
    assert [project.run(script) for _ in range(2)] == [["use"], []]


def test_a_script_s_class_that_only_a_quoted_hint_names_is_not_pickled(project):
    script = """
    class Table:
        def __reduce__(self): print("pickled"); return Table, ()

    TABLE = Table()
    class Model:
        noise = raygo.put(os.urandom(8))
        def look_up(self): return TABLE
    Models = list[Model]
    def score(model: "Model" = None, others: "Models" = ()): return 1

    print(raygo.get(cached(lambda score: ran("use") or score()).remote(score)))
    """
    for calls in (["use"], []):
        assert project.run(script) == calls
        assert project.out == "1\n"


def test_a_quoted_hint_of_the_script_counts_if_a_part_that_code_reads_brings_its_class_along(project):
    script = """
    import typing, lib
    class Query: limit = LIMIT
    class Settings:
        MAX = 9
        def default(self): return Query()
    def of_script(query: "Query"): return Settings.MAX
    def of_module(query: "lib.Query"): return lib.MAX

    use = cached(lambda tool: ran("use") or typing.get_type_hints(tool)["query"].limit)
    print(raygo.get(use.remote(of_script)), raygo.get(use.remote(of_module)))
    Query.limit = 7
    print(raygo.get(use.remote(of_script)))
    """
    for limit, calls in ((1, 3), (1, 0), (2, 2)):
        write(project.folder, {"lib.py": f"MAX = 9\nQuery = type('Made', (), dict(limit={limit}))"})
        assert project.run(script.replace("LIMIT", str(limit)), PYTHONDONTWRITEBYTECODE="1") == ["use"] * calls
        assert project.out == f"{limit} {limit}\n7\n"


def test_a_quoted_hint_counts_beside_an_argument_that_leads_to_a_lock(project):
    module = """
    import functools, threading
    lock = threading.Lock()
    @functools.cache
    def load():
        with lock: return 0
    """
    script = """
    import typing, lib
    class Config: rate, size = 2, SIZE
    def score(config: "Config"): return config.size * Config.rate

    use = cached(lambda load, score: load() + score(typing.get_type_hints(score)["config"]))
    print(raygo.get(use.remote(lib.load, score)))
    """
    write(project.folder, {"lib.py": module})
    for size in (10, 11):
        project.run(script.replace("SIZE", str(size)))
        assert project.out == f"{2 * size}\n"


def test_what_pydantic_validates_is_reused_until_it_changes(project):
    module = """
    import pydantic
    class Model(pydantic.BaseModel):
        rate: int = RATE
        parts: list["Model"] = []
    @pydantic.dataclasses.dataclass
    class Settings:
        rate: int = RATE
    @pydantic.validate_call
    def rate(model: Model): return model.rate
    models = pydantic.TypeAdapter(list[Model])
    """
    script = """
    import lib
    uses = [
        cached(lambda: ran("dataclass") or lib.Settings().rate),
        cached(lambda: ran("function") or lib.rate({})),
        cached(lambda: ran("adapter") or lib.models.validate_python([{}])[0].rate),
    ]
    print(*raygo.get([use.remote() for use in uses]))
    """
    for rate in ("2", "30"):
        write(project.folder, {"lib.py": module.replace("RATE", rate)})
        assert [project.run(script) for _ in range(2)] == [["adapter", "dataclass", "function"], []]
        assert project.out.split() == [rate] * 3


@pytest.mark.parametrize("member", ["__slots__", "__match_args__"])
def test_the_order_of_a_class_s_fields_counts(project, member):
    script = f"import lib\nprint(*raygo.get(cached(lambda: lib.Row().{member}).remote()))"
    for names in ("ab", "ba"):
        write(project.folder, {"lib.py": f"class Row: {member} = {tuple(names)}"})
        project.run(script, PYTHONDONTWRITEBYTECODE="1")
        assert project.out.split() == list(names)


def test_the_order_of_a_module_s_class_counts(project):
    script = "import lib\nprint(*raygo.get(cached(lambda: [x for x in vars(lib.Steps) if x.isupper()]).remote()))"
    for names in ("AB", "BA"):
        write(project.folder, {"lib.py": f"class Steps: {names[0]} = {names[1]} = 0"})
        project.run(script, PYTHONDONTWRITEBYTECODE="1")
        assert project.out.split() == list(names)


def test_the_text_of_a_literal_names_no_global(project):
    module = """
    from __future__ import annotations
    import sqlite3, typing
    db = sqlite3.connect(":memory:")
    Source = typing.Literal["db"]
    def load(source: typing.Literal["db"], other: Source, third: typing.Annotated[str, "db"]): return source
    """
    write(project.folder, {"lib.py": module})
    script = "import lib\nraygo.get(cached(lambda: ran('use') or lib.load('db', 'db', 'db')).remote())"
    assert [project.run(script) for _ in range(2)] == [["use"], []]


def test_dates_and_numbers_that_look_alike_have_keys_of_their_own(project):
    script = """
    import datetime as dt, decimal, uuid
    noon = dt.datetime(2020, 1, 1, 12)
    values = [
        noon, noon.date(), noon.replace(fold=1), noon.replace(microsecond=1), noon.replace(tzinfo=dt.timezone.utc),
        dt.timedelta(1), decimal.Decimal("1"), decimal.Decimal("1.0"), uuid.UUID(int=1), uuid.UUID(int=2),
        np.int8(1), np.uint8(1), np.bool_(1), np.float32(1), np.float64(1), np.float64(2), np.timedelta64(1, "s"),
        np.timedelta64(1, "D"), 1, 1.0, "1", np.str_("1"), np.str_("2"), np.str_(""), np.bytes_(b"1"),
        np.datetime64(1, "s"), np.datetime64(1, "D"), range(1), range(2), slice(1), slice(1, None),
    ]
    show = cached(lambda values: ran("show") or repr(values))
    assert [raygo.get(show.remote([value])) for value in values] == [repr([value]) for value in values]
    """
    assert project.run(script) == ["show"] * 31
    assert project.run(script) == []


def test_linked_records_in_a_table_may_be_arguments_of_their_own_too(project):
    script = """
    class Record:
        def __init__(self, other): self.other, self.number = other, len(chain)
    chain = []
    for _ in range(2000):
        chain.append(Record(chain[-1] if chain else None))
    team = []
    team += [Record(team) for _ in range(200)]
    for number, member in enumerate(team):
        member.number = number
    use = cached(lambda table, some: ran("use"))
    raygo.get([use.remote(chain, chain[-1]), use.remote(team, set(team[::7]))])
    """
    assert [project.run(script) for _ in range(3)] == [["use"] * 2, [], []]


def test_settings_that_the_rows_of_a_table_share_still_name_a_file_and_a_variable(project):
    script = """
    import ctypes, pathlib, types
    SETTINGS = types.SimpleNamespace(inputs={"train": pathlib.Path("train.txt")}, variable="SCALE")
    GRID = [types.SimpleNamespace(seed=seed, settings=SETTINGS) for seed in range(200)]
    def size(settings):
        libc = ctypes.CDLL(None)
        return libc.lseek(libc.open(bytes(settings.inputs["train"]), 0), 0, 2) * int(os.environ[settings.variable])
    print(raygo.get(cached(lambda: ran("fit") or len(GRID) * size(SETTINGS)).remote()))
    """
    for text, scale, calls in (("a", 1, ["fit"]), ("a", 1, []), ("ab", 1, ["fit"]), ("ab", 2, ["fit"])):
        (project.folder / "train.txt").write_text(text)
        assert project.run(script, SCALE=str(scale)) == calls
        assert project.out == f"{200 * len(text) * scale}\n"


def test_a_short_list_in_a_function_with_many_constants_names_a_variable(project):
    columns = "; ".join(f"names['old{number}'] = 'new{number}'" for number in range(70))
    script = f"""
    @cached
    def load(names):
        {columns}
        return [os.environ.get(name) for name in ["REGION", "YEAR", "WAVE"]][1]
    print(raygo.get(load.remote({{}})))
    """
    for year in ("2020", "2021"):
        project.run(script, YEAR=year)
        assert project.out == f"{year}\n"


def test_the_attributes_of_an_enum_s_members_count(project):
    module = """
    import enum, functools, os
    class Model(enum.Enum):
        if os.name == "posix":
            SMALL = "small", PRICE
        def __new__(cls, value, price):
            member = object.__new__(cls)
            member._value_, member._price_ = value, price
            return member
        @property
        @functools.cache
        def session(self): return os.getpid()
    FACTOR = PRICE
    class Factor(float):
        def __new__(cls, symbol, factor):
            member = float.__new__(cls, factor)
            member._value_ = symbol
            return member
    class Unit(Factor, enum.Enum):
        MILE = "mi", FACTOR
        def __reduce_ex__(self, protocol): return Unit, (self.value,)  # Python 3.10 needs it.
    """
    script = """
    from models import Model, Unit
    Model.SMALL.session
    print(raygo.get(cached(lambda model: ran("cost") or model._price_).remote(Model.SMALL)))
    print(raygo.get(cached(lambda unit: ran("length") or int(unit * 1)).remote(Unit.MILE)))
    """
    for price, calls in ((1, ["cost", "length"]), (1, []), (20, ["cost", "length"])):
        write(project.folder, {"models.py": textwrap.dedent(module).replace("PRICE", str(price))})
        assert project.run(script) == calls
        assert project.out.split() == [str(price)] * 2


def test_a_table_that_a_method_of_a_result_fills_in_does_not_repeat_its_call(project):
    module = """
    _STOP = {}
    class Language:
        def stop_words(self): return _STOP.setdefault("en", ["the", "a"])
    """
    script = """
    import languages
    language = cached(lambda: ran("make") or languages.Language()).remote()
    raygo.get(cached(lambda language: ran("count") or len(language.stop_words())).remote(language))
    """
    write(project.folder, {"languages.py": textwrap.dedent(module)})
    assert [project.run(script) for _ in range(2)] == [["count", "make"], []]


def test_an_enum_whose_values_have_all_its_data_depends_on_no_other_setting(project):
    module = """
    import enum
    CONFIG = {"price": 1, "title": "TITLE"}
    class Plan(enum.Enum):
        PRO = "pro", CONFIG["price"]
        def __init__(self, label, price): self.price = price
    """
    script = "import plans; raygo.get(cached(lambda plan: ran('cost')).remote(plans.Plan.PRO))"
    for title, calls in (("one", ["cost"]), ("other", [])):
        write(project.folder, {"plans.py": textwrap.dedent(module).replace("TITLE", title)})
        assert project.run(script) == calls


def test_what_an_enum_s_init_takes_from_a_value_or_a_file_counts(project):
    module = """
    import enum, pathlib
    RATE = PRICE
    class Plan(enum.Enum):
        PRO = "pro", {"price": RATE}
        def __init__(self, label, options): self._load()
        def _load(self):
            self.price = self.value[1].pop("price") * int((pathlib.Path(__file__).parent / "pro.txt").read_text())
    """
    script = "import plans; print(raygo.get(cached(lambda: ran('cost') or plans.Plan.PRO.price).remote()))"
    for price, seats, calls in ((1, 1, ["cost"]), (1, 1, []), (20, 1, ["cost"]), (20, 30, ["cost"])):
        write(project.folder, {"plans.py": textwrap.dedent(module).replace("PRICE", str(price)), "pro.txt": str(seats)})
        assert project.run(script) == calls
        assert project.out == f"{price * seats}\n"


def test_a_setting_that_an_enum_s_constructor_uses_up_counts(project):
    module = """
    import enum, threading
    from settings import PRICES
    class Plan(enum.Enum):
        PRO = "pro"
        def __init__(self, label):
            self.lock = threading.Lock()
            self._take(label)
        def _take(self, label):
            self.price = PRICES[label]
            del PRICES[label]
    """
    script = "import plans; print(raygo.get(cached(lambda plan: ran('cost') or plan.price).remote(plans.Plan.PRO)))"
    for price, calls in ((1, ["cost"]), (1, []), (20, ["cost"])):
        write(project.folder, {"plans.py": textwrap.dedent(module), "settings.py": f"PRICES = {{'pro': {price}}}"})
        assert project.run(script) == calls
        assert project.out == f"{price}\n"


def test_a_function_that_a_decorator_attaches_to_an_enum_s_member_counts(project):
    module = """
    import enum
    class Format(enum.Enum):
        CSV = "csv"
        def __init__(self, label): self.steps = []
        def register(self, reader): self.steps.append((1, reader))
    @Format.CSV.register
    def read(text): return text * COPIES
    """
    script = """
    from formats import Format
    print(raygo.get(cached(lambda kind: ran("read") or kind.steps[0][1]("a")).remote(Format.CSV)))
    """
    for copies, calls in ((1, ["read"]), (1, []), (10, ["read"])):
        write(project.folder, {"formats.py": textwrap.dedent(module).replace("COPIES", str(copies))})
        assert project.run(script) == calls
        assert project.out == "a" * copies + "\n"


def test_an_enum_with_an_attribute_that_cannot_be_compared_is_not_cached(project):
    module = """
    import enum, sqlite3
    class Source(enum.Enum):
        MAIN = ":memory:"
        def __init__(self, path): self.database = sqlite3.connect(path)
    repr(Source.MAIN)
    def square(x): return x * x
    """
    script = """
    import sources
    raygo.get(cached(lambda source: ran("count")).remote(sources.Source.MAIN))
    raygo.get(cached(lambda: ran("square") or sources.square(2)).remote())
    """
    write(project.folder, {"sources.py": textwrap.dedent(module)})
    assert [project.run(script) for _ in range(2)] == [["count", "square"], ["count"]]
    assert "the members of Source cannot be compared" in project.err


def test_an_enum_s_aliases_and_content_count(project):
    module = """
    import enum
    class Answer(enum.Enum):
        YES = "yes", "WORD"
        def __new__(cls, value, alias):
            member = object.__new__(cls)
            member._value_ = value
            cls._value2member_map_[alias] = member
            return member
    class Preset(dict, enum.Enum):
        QUICK = "quick", {"word": "WORD"}
        def __new__(cls, label, options):
            member = dict.__new__(cls)
            member._value_ = label
            return member
        def __init__(self, label, options): self.update(options)
        def __reduce_ex__(self, protocol): return Preset, (self.value,)  # Python 3.10 needs it.
    class Stop(frozenset, enum.Enum):
        ENGLISH = {"a", "the", "of", "and", "to"}
    """
    script = """
    import words
    for name in ("Answer", "Preset", "Stop"):
        raygo.get(cached(lambda kind: ran(kind.__name__)).remote(getattr(words, name)))
    """
    for word, calls in (("y", ["Answer", "Preset", "Stop"]), ("y", []), ("okay", ["Answer", "Preset"])):
        write(project.folder, {"words.py": textwrap.dedent(module).replace("WORD", word)})
        assert project.run(script) == calls


def test_what_an_enum_s_member_has_loaded_at_import_counts(project):
    module = """
    import enum, functools, pathlib
    class Model(enum.Enum):
        SMALL = "small"
        @functools.cached_property
        def weights(self): return (pathlib.Path(__file__).parent / f"{self.value}.txt").read_text()
    SIZE = len(Model.SMALL.weights)
    """
    script = "import models; print(raygo.get(cached(lambda it: ran('score') or it.weights).remote(models.Model.SMALL)))"
    for weights, calls in (("1", ["score"]), ("1", []), ("7", ["score"])):
        write(project.folder, {"models.py": textwrap.dedent(module), "small.txt": weights})
        assert project.run(script) == calls
        assert project.out == f"{weights}\n"


def test_what_a_base_class_gives_an_enum_of_the_script_or_of_a_call_counts(project):
    base = """
    import enum, pathlib
    class Prompted(enum.Enum):
        def __init__(self, name): self.text = (pathlib.Path(__file__).parent / f"{name}.txt").read_text()
    """
    module = """
    import base
    Prompt = base.Prompted("Prompts", {"SHORT": "short"})
    def text(): return Prompt.SHORT.text
    """
    script = """
    import base, prompts
    class Own(base.Prompted):
        SHORT = "short"
    print(raygo.get(cached(lambda: ran("call") or prompts.text()).remote()))
    print(raygo.get(cached(lambda prompt: ran("script") or prompt.text).remote(Own.SHORT)))
    chosen = cached(lambda: Own.SHORT).remote()
    print(raygo.get(cached(lambda prompt: ran("ref") or prompt.text).remote(chosen)))
    """
    write(project.folder, {"base.py": textwrap.dedent(base), "prompts.py": textwrap.dedent(module)})
    for text, calls in (("1", ["call", "ref", "script"]), ("1", []), ("2", ["call", "ref", "script"])):
        write(project.folder, {"short.txt": text})
        assert project.run(script) == calls
        assert project.out.split() == [text] * 3


def test_an_enum_of_paths_is_reused_after_a_member_was_hashed(project):
    module = """
    import enum, pathlib
    class Folder(pathlib.PurePosixPath, enum.Enum):
        RAW = "raw"
    """
    script = """
    import pathlib, folders
    pathlib.PurePosixPath.__hash__(folders.Folder.RAW)
    raygo.get(cached(lambda: ran("name") or folders.Folder.RAW.value.name).remote())
    """
    write(project.folder, {"folders.py": textwrap.dedent(module)})
    assert [project.run(script) for _ in range(2)] == [["name"], []]


def test_a_formatter_counts_as_an_argument_and_not_as_part_of_a_logger(project):
    module = """
    import logging, uuid
    log, handler = logging.getLogger("app"), logging.StreamHandler()
    formatter = logging.Formatter(f"{uuid.uuid4()} %(message)s")
    handler.setFormatter(formatter)
    def show(style): return log.debug("showing") or style.format(logging.makeLogRecord({"msg": "hi"}))
    """
    script = """
    import logging, logs
    show = cached(lambda style: ran("show") or logs.show(style))
    for who in "ab":
        print(raygo.get(show.remote(logging.Formatter("%(who)s", defaults={"who": who}))))
        print(raygo.get(show.remote(raygo.put(logging.Formatter(f"{who}:%(message)s")))))
    """
    write(project.folder, {"logs.py": textwrap.dedent(module)})
    for calls in (["show"] * 4, []):
        assert project.run(script) == calls
        assert project.out.split() == ["a", "a:hi", "b", "b:hi"]


@pytest.mark.parametrize("mode", ["r", "r+"])
def test_a_file_that_an_argument_reads_while_it_is_unpickled_counts(project, mode):
    module = """
    class Named:
        def __init__(self, name): self.name, self.text = name, open(f"{name}.txt", "MODE").read()
        def __reduce__(self): return Named, (self.name,)
    """
    script = """
    from named import Named
    use = cached(lambda it, way: ran(way) or it.text)
    made = cached(lambda: Named("a")).remote()
    refs = [use.remote(Named("a"), "value"), use.remote(raygo.put(Named("a")), "put"), use.remote(made, "ref")]
    print(*raygo.get(refs))
    raygo.get(use.remote(Named("b"), "other"))
    """
    write(project.folder, {"named.py": textwrap.dedent(module).replace("MODE", mode), "b.txt": "same"})
    ways = ["put", "ref", "value"]
    for text, calls in (("1", sorted([*ways, "other"])), ("1", []), ("22", ways)):
        write(project.folder, {"a.txt": text})
        assert project.run(script) == calls
        assert project.out.split() == [text] * 3


@pytest.mark.parametrize("mode", ["r", "r+"])
def test_a_file_that_a_global_reads_while_it_is_unpickled_counts(project, mode):
    module = """
    class Vocabulary:
        def __getstate__(self): return "a"
        def __setstate__(self, name): self.text = open(f"{name}.txt", "MODE").read()
        def get(self): return self.text
    """
    script = """
    import words
    WORDS = words.Vocabulary()
    def look(n): return ran("look") or WORDS.get()
    raygo.get(raygo.remote(look).remote(0))
    print(*[raygo.get(cached(look).options(name=f"part{n}").remote(n)) for n in range(3)])
    """
    write(project.folder, {"words.py": textwrap.dedent(module).replace("MODE", mode)})
    for text, calls in (("1", 4), ("1", 1), ("22", 4)):
        write(project.folder, {"a.txt": text})
        assert project.run(script) == ["look"] * calls
        assert project.out.split() == [text] * 3


def test_a_model_that_an_argument_loads_once_counts_with_its_class(project):
    module = """
    import pickle
    class Wrapper:
        _loaded = {}
        def __getstate__(self): return "model.pkl".split(".")
        def __setstate__(self, parts):
            if not self._loaded:
                self._loaded["model"] = pickle.load(open(".".join(parts), "rb"))
            self.model = self._loaded["model"]
    """
    script = """
    import os, pickle, models, wrappers
    if not os.path.exists("model.pkl") or os.path.exists("retrain"):
        pickle.dump(models.Model(os.path.exists("retrain")), open("model.pkl", "wb"))
    predict = cached(lambda wrapper, n: ran("predict") or wrapper.model.predict())
    print(*[raygo.get(predict.remote(wrappers.Wrapper(), n)) for n in range(3)])
    """
    model = textwrap.dedent("""
    class Model:
        def __init__(self, weight): self.weight = weight
        def predict(self): return self.weight + """)
    write(project.folder, {"wrappers.py": textwrap.dedent(module)})
    for files, calls, result in (
        ({"models.py": model + "1"}, 3, "1"),
        ({}, 0, "1"),
        ({"models.py": model + "20"}, 3, "20"),
        ({"retrain": ""}, 3, "21"),
    ):
        write(project.folder, files)
        assert project.run(script) == ["predict"] * calls
        assert project.out.split() == [result] * 3
