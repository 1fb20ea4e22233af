"""What the key of a cached call has: its function and arguments, the user's modules, and the environment."""

import json
import subprocess
import sys
import textwrap

import pytest
from peers import write
from test_cache import Project


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


# In all these, @ stands for a number of its own, ^ for @, and VALUE for a setting.
# Each setting has its definition, and the expression that reads it.
SETTINGS = [
    ("RATE@ = VALUE", "RATE@"),
    ("", "VALUE"),
    ("class Config@:\n    data = pathlib.Path('dVALUE')", "Config@.data.name"),
    ("class Config@:\n    class Inner:\n        day = datetime.date(2020, 1, VALUE)", "Config@().Inner.day.day"),
    ("class Config@:\n    pattern = re.compile('VALUE')\nclass Sub@(Config@):\n    pass", "Sub@().pattern.pattern"),
    ("args@ = argparse.Namespace(rate=VALUE)", "args@.rate"),
    ("^dataclasses.dataclass\nclass Config@:\n    rate: typing.Optional[int] = VALUE", "Config@().rate"),
    (
        "^dataclasses.dataclass\nclass Config@:\n    rates: list = dataclasses.field(default_factory=lambda: [VALUE])",
        "Config@().rates",
    ),
    ("class Config@(typing.NamedTuple):\n    rate: int = VALUE", "Config@().rate"),
    ("class Mode@(enum.Enum):\n    FAST = VALUE", "[mode.value for mode in Mode@]"),
    ("ORDER@ = dict.fromkeys('ab' if VALUE == 1 else 'ba')", "list(ORDER@)"),
    ("pick@ = [lambda: 'a', lambda: 'b'][VALUE - 1]", "pick@()"),
    ("pick@ = [min, max][VALUE - 1]", "pick@(1, 2)"),
    ("WEIGHTS@ = np.arange(3) * VALUE", "int(WEIGHTS@.sum())"),
    ("def rate@(*, value=VALUE):\n    return value", "rate@()"),
    ("def rate@():\n    return rate@.value\nrate@.value = VALUE", "rate@()"),
    ("class Config@:\n    __columns__ = [VALUE]", "Config@.__columns__"),
    ("def rate@(x: [int, str][VALUE - 1]):\n    pass", "rate@.__annotations__['x'].__name__"),
    ("style@ = logging.Formatter('VALUE %(message)s')", "style@.format(logging.makeLogRecord({}))"),
    ("class Config@(pydantic.BaseModel):\n    rate: int = VALUE", "Config@().rate"),
]

# Each helper has its definition around the expression INNER, and the expression that calls it.
HELPERS = [
    ("def h@():\n    return INNER", "h@()"),
    ("h@ = lambda: INNER", "h@()"),
    ("def make@(f):\n    return lambda: f()\nh@ = make@(lambda: INNER)", "h@()"),
    ("h@ = functools.partial(lambda _: INNER, 0)", "h@()"),
    ("h@ = {'rule': lambda: INNER}", "h@['rule']()"),
    ("class h@:\n    def run(self):\n        return INNER", "h@().run()"),
    ("class h@:\n    ^staticmethod\n    def run():\n        return INNER", "h@.run()"),
    ("class H@(abc.ABC):\n    ^property\n    def value(self):\n        return INNER\nh@ = H@()", "h@.value"),
    ("^contextlib.contextmanager\ndef h@():\n    yield INNER", "h@().__enter__()"),
    ("^functools.singledispatch\ndef h@(x):\n    pass\nh@.register(int, lambda x: INNER)", "h@(1)"),
    ("log@ = logging.getLogger('x')\ndef h@():\n    log@.debug('x')\n    return INNER", "h@()"),
    ("^functools.cache\ndef h@():\n    return INNER", "h@()"),
    ("m@ = None\ndef h@():\n    global m@\n    m@ = m@ or INNER\n    return m@", "h@()"),
    ("h@ = raygo.remote(num_cpus=0)(lambda: INNER)", "raygo.get(h@.remote())"),
]


def test_a_function_counts_with_all_that_it_is_sent_with(project):
    def run(values):
        script = "import abc, argparse, contextlib, datetime, functools, json, logging, pathlib, re, typing\n"
        script += "import pydantic\nrefs = []\n"
        for number, ((setting, inner), value) in enumerate(zip(SETTINGS, values, strict=True)):
            helper, call = HELPERS[number % len(HELPERS)]
            text = f"{setting}\n{helper}\nrefs.append(cached(lambda: [{call}, os.urandom(8).hex()]).remote())\n"
            for old, new in {"INNER": inner, "@": number, "^": "@", "VALUE": value}.items():
                text = text.replace(old, str(new))
            script += text
        project.run(script + "print(json.dumps(raygo.get(refs)))")
        assert "not cached" not in project.err
        return json.loads(project.out)

    before = run([1] * len(SETTINGS))
    for parity in 0, 1:
        values = [1 + (number + parity) % 2 for number in range(len(SETTINGS))]
        for setting, value, first, now in zip(SETTINGS, values, before, run(values), strict=True):
            assert first == now if value == 1 else first[0] != now[0], setting


@pytest.mark.long
def test_a_module_counts_with_its_source_and_its_plain_settings(project):
    module = """
    import dataclasses, logging, os, sqlite3, threading
    log, lock, database = logging.getLogger("app"), threading.Lock(), sqlite3.connect(":memory:")
    RATES = {"a": int(os.environ["A"])}

    class Limits:
        b = int(os.environ["B"])

    @dataclasses.dataclass
    class Settings:
        c: int

    settings = Settings(int(os.environ["C"]))

    def total():
        return RATES["a"] + Limits.b + settings.c
    """
    script = "import lib; print(raygo.get(cached(lambda: ran('total') or lib.total()).remote()))"
    write(project.folder, {"lib.py": module})
    project.run(script, A="0", B="0", C="0")
    for a, b, c, part in [(1, 0, 0, "RATES"), (1, 2, 0, "Limits"), (1, 2, 4, "settings")]:
        assert project.run(script, A=str(a), B=str(b), C=str(c)) == ["total"]
        assert int(project.out) == a + b + c
        assert f"because of a change in lib.{part}\n" in project.err
    assert project.run(script, A="1", B="2", C="4") == []
    write(project.folder, {"lib.py": module.replace("+ settings.c", "* settings.c * 10")})
    project.run(script, A="1", B="2", C="4")
    assert project.out == "81\n"
    assert "because of a change in the source of lib\n" in project.err


@pytest.mark.long
def test_a_module_counts_that_only_the_worker_imports(project):
    script = "print(raygo.get(cached(lambda: ran('late') or __import__('late').RATE).remote()))"
    for rate, calls in (2, ["late"]), (2, []), (30, ["late"]):
        write(project.folder, {"late.py": f"RATE = {rate}"})
        assert project.run(script) == calls
        assert project.out == f"{rate}\n"
    assert "because the module late has changed" in project.err


@pytest.mark.long_after_first
@pytest.mark.parametrize("place", ["driver", "worker"])
def test_the_versions_of_installed_packages_count(project, place):
    site = project.folder / "site-packages"
    site.mkdir()
    script = "print(raygo.get(cached(lambda: ran('use')).options(runtime_env=%r).remote()))"
    variables = {"PYTHONPATH": str(site)}
    for version, calls in ("1.0", ["use"]), ("1.0", []), ("2.0", ["use"]):
        for old in site.iterdir():
            old.rmdir()
        (site / f"vat-{version}.dist-info").mkdir()
        if place == "driver":
            assert project.run(script % {}, **variables) == calls
        else:
            assert project.run(script % {"env_vars": variables}) == calls
    assert "package" in project.err


@pytest.mark.long
def test_the_setup_hook_counts(project):
    script = """
    raygo.shutdown()
    hook = lambda: os.environ.update(N="FACTOR")
    raygo.init("local", num_cpus=1, runtime_env={"worker_process_setup_hook": hook})
    print(raygo.get(cached(lambda: ran("read") or os.environ["N"]).remote()))
    """
    for factor, calls in ("1", ["read"]), ("1", []), ("5", ["read"]):
        assert project.run(script.replace("FACTOR", factor)) == calls
        assert project.out == f"{factor}\n"


def test_a_set_of_instances_of_several_classes_has_one_key(project):
    script = """
    members = {enum.Enum(name, name).__members__[name] for name in "ABCDEFGH"}
    members |= {dataclasses.make_dataclass(name, ["x"], frozen=True)(name) for name in "IJKLMNOP"}
    members |= {(name, lambda name=name: name) for name in "QRSTUVWX"}
    print(raygo.get(cached(lambda members: ran("count") or len(members)).remote(members)))
    """
    assert project.run(script) == ["count"]
    assert project.run(script) == []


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


@pytest.mark.long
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
    for title, calls in (("one", 9), ("one", 0)):
        assert project.run(script, TITLE=title) == ["use"] * calls
        assert project.out.split() == list("111222333")


def test_the_key_has_the_globals_that_workers_got(project):
    script = """
    FACTOR = 2

    @raygo.remote
    def scale(x):
        return x * FACTOR

    if os.environ.get("LATE"):
        raygo.get(scale.remote(1))  # it is pickled here
    FACTOR = 3
    print(raygo.get(scale.options(memoize="v1", inputs=[]).remote(5)))
    """
    project.run(script, LATE="1")
    project.run(script)
    assert project.out == "15\n"


def test_rows_that_share_an_object_count_by_its_content(project):
    script = """
    @cached
    def first(rows):
        ran("first")
        return rows[0][1]["rate"]

    settings = dict.fromkeys("abcdefgh", 0) | {"rate": RATE}
    print(raygo.get(first.remote([(n, settings) for n in range(1000)])))
    """
    for rate, calls in (("2", ["first"]), ("2", []), ("3", ["first"])):
        assert project.run(script.replace("RATE", rate)) == calls
        assert project.out == f"{rate}\n"


@pytest.mark.long
def test_the_fields_of_a_pydantic_validator_count(project):
    script = """
    from pydantic import BaseModel, field_validator

    class Row(BaseModel):
        name: str = ""
        city: str = ""

        @field_validator("FIELD")
        @classmethod
        def lower(cls, text):
            return text.lower()

    print(raygo.get(cached(lambda: ran("parse") or Row(city="ROME").city).remote()))
    """
    for field, city, calls in (("name", "ROME", ["parse"]), ("city", "rome", ["parse"]), ("city", "rome", [])):
        assert project.run(script.replace("FIELD", field)) == calls
        assert project.out == f"{city}\n"


def test_the_variables_of_the_job_count(project):
    script = """
    import subprocess
    raygo.shutdown()
    raygo.init("local", num_cpus=1, runtime_env={"env_vars": {"MODE": "%s"}})
    print(raygo.get(cached(lambda: subprocess.getoutput("echo $MODE")).remote()))
    """
    for mode in ("fast", "exact"):
        project.run(script % mode)
        assert project.out == f"{mode}\n"
    assert "env_vars['MODE']" in project.err


def test_an_edit_between_the_imports_of_a_module_and_of_raygo_spoils_no_later_run(project):
    script = """
    import os, time, config
    if os.path.exists("edits"):
        time.sleep(0.05)  # The clock of files is coarse.
        os.system("sed -i s/2/30/ config.py")
    import raygo
    raygo.init("local", num_cpus=1)
    print(raygo.get(raygo.remote(memoize="v1", inputs=[])(lambda: config.RATE).remote()))
    """
    project.env["PYTHONDONTWRITEBYTECODE"] = "1"
    write(project.folder, {"config.py": "RATE = 2", "edits": "", "early.py": textwrap.dedent(script)})
    command = [sys.executable, "early.py"]
    subprocess.run(command, env=project.env, cwd=project.folder, check=True)
    (project.folder / "edits").unlink()
    write(project.folder, {"config.py": "RATE = 2"})
    assert subprocess.check_output(command, env=project.env, cwd=project.folder) == b"2\n"


def test_a_worker_that_imports_an_edit_stores_nothing_for_the_former_code(project):
    script = """
    import pathlib, config
    read = cached(lambda n: config.RATE)
    edit = raygo.remote(lambda: pathlib.Path("config.py").write_text(EDIT) and 1)
    print(raygo.get(read.remote(edit.remote())))
    """
    project.env["PYTHONDONTWRITEBYTECODE"] = "1"
    for rate in (30, 2):
        write(project.folder, {"config.py": "RATE = 2"})
        project.run(script.replace("EDIT", f"'RATE = {rate}'"))
        assert project.out == f"{rate}\n"


EDITED = """
    import importlib, pathlib, sys, time, config

    def edit(rate):
        time.sleep(0.02)  # The clock of files is coarse.
        pathlib.Path("config.py").write_text(f"RATE = {rate}")

    def late():
        def read():
            import config
            return config.RATE

        print(raygo.get(cached(read).remote()))

    def cell():
        print(raygo.get(cached(lambda: config.RATE).remote()))
"""


@pytest.mark.long_after_first
@pytest.mark.parametrize(
    ("first", "later"),
    [
        ("edit(30); cell()", 2),
        ("raygo.shutdown(); edit(30); raygo.init('local', num_cpus=1); cell()", 2),
        ("cell(); edit(30); importlib.reload(config); cell()", 30),
        ("del sys.modules['config']; late(); edit(30); late()", 30),
    ],
)
def test_a_module_that_is_edited_during_a_run_spoils_no_later_one(project, first, later):
    project.env["PYTHONDONTWRITEBYTECODE"] = "1"
    write(project.folder, {"config.py": "RATE = 2"})
    project.run(f"{EDITED}    {first}")
    write(project.folder, {"config.py": f"RATE = {later}"})
    project.run(EDITED + "    cell(); del sys.modules['config']; late()")
    assert project.out == f"{later}\n" * 2
