"""Pandas takes `@NAME` from its caller's globals, wherever the text of the query has come from."""

import textwrap

import pytest
from peers import write
from test_cache import Project


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


SELECT = """
    import functools, types, pandas
    LIMIT = VALUE
    settings = types.SimpleNamespace(one=1, high=VALUE)
    def rows(): return pandas.DataFrame({"n": range(100)})
    def select(text): return settings.one * len(rows().query(text))
    def one_level_up(text): return len(rows().query(text, level=1))
    @functools.cache
    def remembered(text): return select(text)
"""


def test_a_module_s_global_counts_wherever_the_text_comes_from(project):
    script = """
    import lib
    plan = raygo.remote(lambda text: text)
    of_task = cached(lambda text: ran("task") or lib.select(text))
    of_file = cached(lambda: ran("file") or lib.select(open("query.txt").read()))
    computed = cached(lambda name: ran("computed") or lib.select("n < @" + name))
    for call in (
        lambda: of_task.remote(plan.remote("n < @LIMIT")),
        lambda: of_task.remote(plan.remote("n < @settings.high")),
        lambda: of_file.remote(),
        lambda: computed.remote("LIMIT"),
    ):
        print(raygo.get(call()))
    """
    every = ["computed", "file", "task", "task"]
    for value, other, calls in ((5, 0, every), (5, 10, []), (50, 10, every)):
        module = textwrap.dedent(SELECT).replace("VALUE", str(value)) + f"OTHER = {other}"
        write(project.folder, {"lib.py": module, "query.txt": "n < @LIMIT"})
        assert project.run(script) == calls
        assert project.out.split() == [str(value)] * 4


@pytest.mark.parametrize(
    "first",
    [
        "cached(lambda text: lib.remembered(text)).remote(text)",
        "cached(lambda text: lib.select(text) + lib.remembered(text)).remote(text)",
    ],
)
def test_a_query_counts_for_the_calls_that_find_its_result_in_their_worker(project, first):
    script = f"""
    import lib
    text = raygo.remote(lambda: "n < @LIMIT").remote()
    raygo.get({first})
    use = cached(lambda text, call: lib.remembered(text))
    print(*[raygo.get(use.remote(text, call)) for call in range(6)])
    """
    for value in (5, 50):
        write(project.folder, {"lib.py": textwrap.dedent(SELECT).replace("VALUE", str(value))})
        project.run(script)
        assert project.out.split() == [str(value)] * 6


def test_a_query_may_name_a_global_of_its_caller_s_caller(project):
    script = """
    import stage
    print(raygo.get(cached(lambda text: stage.count(text)).remote(raygo.remote(lambda: "n < @HIGH").remote())))
    """
    for value in (5, 50):
        stage = f"import lib\nHIGH = {value}\ndef count(text): return lib.one_level_up(text)"
        write(project.folder, {"lib.py": textwrap.dedent(SELECT).replace("VALUE", "0"), "stage.py": stage})
        project.run(script)
        assert project.out == f"{value}\n"


def test_an_object_of_the_script_counts_whole_or_the_call_is_not_cached(project):
    script = """
    QUERY = "n < @settings.high"
    def spelled(): return settings.one * len(rows().query("n < @settings.high"))
    text = raygo.remote(lambda: "n < " + "@" + "settings.high").remote()
    refs = [
        cached(lambda: ran("constant") or select(QUERY)).remote(),
        cached(lambda count: ran("spelled") or count()).remote(spelled),
        cached(lambda count: ran("put") or count()).remote(raygo.put(spelled)),
        cached(lambda text: ran("number") or len(rows().head(LIMIT).query(text))).remote("n < @LIMIT"),
        cached(lambda text: ran("argument") or select(text)).remote("n < @settings.high"),
        cached(lambda _, text: ran("large") or select(text[0])).remote(bytes(1 << 20), ["n < @settings.high"]),
        cached(lambda text: ran("unseen") or select(text)).remote(text),
    ]
    print(*raygo.get(refs))
    """
    every = ["argument", "constant", "large", "number", "put", "spelled", "unseen"]
    for value, calls in ((5, every), (5, ["unseen"]), (50, every)):
        assert project.run(SELECT.replace("VALUE", str(value)) + script) == calls
        assert project.out.splitlines()[-1].split() == [str(value)] * 7
        assert "names the script's global @settings" in project.err


def test_a_query_that_the_key_covers_needs_no_worker_and_affects_no_other_function(project):
    script = """
    import types, lib
    settings = types.SimpleNamespace(one=1, high=5)
    uncached = raygo.remote(lambda text: settings.one * len(lib.rows().query(text)) + lib.select(text))
    raygo.get([uncached.remote("n < @settings.high")] if os.environ["FIRST"] else [])
    use = cached(lambda text: ran("use") or lib.select(text))
    print(*raygo.get([use.remote(f"n < @LIMIT + {more}") for more in range(3)]))
    """
    write(project.folder, {"lib.py": textwrap.dedent(SELECT).replace("VALUE", "5") + "print('imported')"})
    assert project.run(script, FIRST="yes") == ["use"] * 3
    assert project.run(script, FIRST="") == []
    assert project.out.splitlines() == ["imported", "5 6 7"]


def test_a_very_long_query_counts(project):
    script = "import lib; print(raygo.get(cached(lambda: lib.long()).remote()))"
    long = f"def long(): return len(rows().query('n < @LIMIT and n not in {list(range(100, 500))}'))"
    for value in (5, 50):
        write(project.folder, {"lib.py": textwrap.dedent(SELECT).replace("VALUE", str(value)) + long})
        project.run(script)
        assert project.out == f"{value}\n"


def test_a_setting_that_is_none_counts_and_so_does_a_variable_behind_a_function(project):
    script = """
    import lib
    text = raygo.remote(lambda: "n < @cutoff() and n != @SKIP").remote()
    print(raygo.get(cached(lambda text: lib.select(text)).remote(text)))
    """
    for skip, cutoff, rows in ((None, "5", 5), (3, "5", 4), (3, "50", 49)):
        more = f"import os\nSKIP = {skip}\ndef cutoff(): return int(os.environ['CUTOFF'])"
        write(project.folder, {"lib.py": textwrap.dedent(SELECT).replace("VALUE", "0") + more})
        project.run(script, CUTOFF=cutoff)
        assert project.out == f"{rows}\n"


def test_a_global_counts_that_is_missing_at_first_or_that_another_module_overrides(project):
    script = """
    import lib
    @cached
    def check(text):
        try:
            return lib.select(text)
        except NameError:
            return "missing"
    print(raygo.get(check.remote(raygo.remote(lambda: "n < @HIGH").remote())))
    """
    overridden = "HIGH = None\nfrom local import *"
    for more, high, rows in (("", 5, "missing"), (overridden, 5, 5), (overridden, 50, 50)):
        module = textwrap.dedent(SELECT).replace("VALUE", "0") + more
        write(project.folder, {"lib.py": module, "local.py": f"HIGH = {high}"})
        project.run(script)
        assert project.out == f"{rows}\n"


@pytest.mark.parametrize("arguments", ["*TEXTS[:100]", "RULES, RULES[0]"])
def test_a_text_among_the_arguments_counts_also_for_a_subtask(project, arguments):
    script = f"""
    import types, lib
    TEXTS = [f"n < @LIMIT + {{more}}" for more in range(300)]
    RULES = [types.SimpleNamespace(text=text) for text in TEXTS]
    @cached
    def count(first, *_):
        rule = first[0] if type(first) is list else first
        return raygo.get(raygo.remote(lambda text: lib.select(text)).remote(getattr(rule, "text", rule)))
    print(raygo.get(count.remote({arguments})))
    """
    for value in (5, 50):
        write(project.folder, {"lib.py": textwrap.dedent(SELECT).replace("VALUE", str(value))})
        project.run(script)
        assert project.out == f"{value}\n"


def test_a_cached_instance_of_the_script_s_class_answers_a_query_with_this_run_s_settings(project):
    script = """
    class Dataset:
        def count(self, text): return settings.one * len(rows().query(text))
    data = cached(lambda: ran("load") or Dataset()).remote()
    print(raygo.get(cached(lambda data, text: data.count(text)).remote(data, "n < @settings.high")))
    """
    for value, calls in ((5, ["load"]), (5, []), (50, ["load"])):
        assert project.run(SELECT.replace("VALUE", str(value)) + script) == calls
        assert project.out == f"{value}\n"


def test_a_cached_instance_has_this_run_s_settings_if_only_another_method_imports_pandas(project):
    script = """
    import types
    settings = types.SimpleNamespace(one=1, high=VALUE)
    class Dataset:
        def count(self, text): return settings.one * len(self.table().query(text))
        def table(self):
            import pandas
            return pandas.DataFrame({"n": range(100)})
    data = cached(lambda: Dataset()).remote()
    print(raygo.get(cached(lambda data, text: data.count(text)).remote(data, "n < @settings.high")))
    """
    for value in (5, 50):
        project.run(script.replace("VALUE", str(value)))
        assert project.out == f"{value}\n"


def test_a_query_to_a_cached_instance_may_name_a_module_of_settings(project):
    script = """
    import config
    class Dataset:
        def count(self, text):
            import pandas
            return config.ONE * len(pandas.DataFrame({"n": range(100)}).query(text))
    data = cached(lambda: Dataset()).remote()
    print(raygo.get(cached(lambda data, text: raygo.get(data[0]).count(text)).remote([data], "n < @config.HIGH")))
    """
    for value in (5, 50):
        write(project.folder, {"config.py": f"ONE, HIGH = 1, {value}"})
        project.run(script)
        assert project.out == f"{value}\n"


def test_a_query_counts_among_the_mentions_in_a_table(project):
    script = """
    import lib
    texts = ["n < @LIMIT", *(f"hello @user{number}" for number in range(200))]
    count = cached(lambda select: select(texts[0]))
    print(raygo.get(count.remote(lib.select)))
    """
    for value in (5, 50):
        write(project.folder, {"lib.py": textwrap.dedent(SELECT).replace("VALUE", str(value))})
        project.run(script)
        assert project.out == f"{value}\n"


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        ("collections.defaultdict(list, all=rules), rules[0]", "second.text"),
        ("{number: rule.text for number, rule in enumerate(rules)}, 0", "first[second]"),
    ],
)
def test_a_rule_counts_that_is_in_a_table_with_many_names(project, arguments, text):
    script = f"""
    import collections, types, lib
    rules = [types.SimpleNamespace(text=f"n < @LIMIT + {{more}}") for more in range(300)]
    print(raygo.get(cached(lambda first, second: lib.select({text})).remote({arguments})))
    """
    for value in (5, 50):
        write(project.folder, {"lib.py": textwrap.dedent(SELECT).replace("VALUE", str(value))})
        project.run(script)
        assert project.out == f"{value}\n"


def test_a_query_counts_among_very_many_options(project):
    script = """
    import argparse, lib
    options = {f"option{number}": f"user{number}@example.org" for number in range(300)}
    count = cached(lambda args: lib.select(args.where))
    print(raygo.get(count.remote(argparse.Namespace(**options, where="n < @LIMIT"))))
    """
    for value in (5, 50):
        write(project.folder, {"lib.py": textwrap.dedent(SELECT).replace("VALUE", str(value))})
        project.run(script)
        assert project.out == f"{value}\n"


def test_a_query_counts_beside_very_many_refs(project):
    script = """
    import lib
    refs = [raygo.put(number) for number in range(200)]
    print(raygo.get(cached(lambda text, *_: lib.select(text)).remote("n < @LIMIT", *refs)))
    """
    for value in (5, 50):
        write(project.folder, {"lib.py": textwrap.dedent(SELECT).replace("VALUE", str(value))})
        project.run(script)
        assert project.out == f"{value}\n"
