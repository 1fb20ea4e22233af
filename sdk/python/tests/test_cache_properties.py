"""Draws programs from the ways in which people write settings and helpers, and edits them.

A cached run must equal a run without the cache, and an unrelated edit must reuse everything. The programs of one seed
share a script, to save the time of starting peers. Set $SEED for other ones.
"""

import json
import os
import random
import re

import pytest
from peers import write
from test_cache import Project

# In all these, @ stands for the program's number, VALUE for its setting, and OTHER for one that no task reaches.
# Each setting has its definition, and the expression that reads it.
SETTINGS = [
    ("RATE@ = VALUE\nUNUSED@ = OTHER", "RATE@"),
    ("", "VALUE"),
    ("import config@", "config@.RATE"),
    ("from config@ import RATE as RATE@", "RATE@"),
    ("import whole@", "getattr(whole@, 'RATE')"),
    ("import space@.inner", "space@.inner.RATE"),
    ("def late@():\n    import whole@\n    return whole@.RATE", "late@()"),
    ("def late@():\n    from space@ import inner\n    return inner.RATE", "late@()"),
    ("import config@\ndef late@():\n    from config@ import RATE\n    return RATE", "late@()"),
    ("class Config@:\n    data = pathlib.Path('dVALUE')\n    other = OTHER", "Config@.data.name"),
    ("class Config@:\n    class Inner:\n        day = datetime.date(2020, 1, VALUE)", "Config@().Inner.day.day"),
    ("class Config@:\n    pattern = re.compile('VALUE')\nclass Sub@(Config@):\n    pass", "Sub@().pattern.pattern"),
    ("args@ = argparse.Namespace(rate=VALUE, out=OTHER)", "args@.rate"),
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
    ("class Base@:\n    pass\nclass Sub@(Base@):\n    rate = VALUE", "[c.rate for c in Base@.__subclasses__()]"),
    ("import setup@", "setup@.rate()"),
    ("import setup@", "setup@.of_library()"),
    ("", "linecache.getline('data%d.txt' % int('@'), 1)"),
    ("", "len(glob.glob('runs@/*/2.txt'))"),
    ("", "len(list(pathlib.Path('runs@').glob('*/2.txt')))"),
    ("import early@", "early@.by_cache()"),
    ("import early@", "early@.by_global()"),
    ("import pkgutil, whole@", "pkgutil.get_data('whole@', 'data%d.txt' % int('@')).decode()"),
    ("", "os.environ['RATE@']"),
    ("", "importlib.import_module('whole' + str(@)).RATE"),
    ("", "open('data@.txt').read()"),
    ("", "json.loads(pathlib.Path(__file__).with_name('data@.txt').read_text())"),
    ("DATA@ = 'data@.txt'", "subprocess.check_output(['cat', DATA@], text=True)"),
    ("from os import environ as env", "env['RATE@']"),
    ("", "os.path.expandvars('${RATE@}')"),
    ("SCRIPT@ = 'whole@.py'", "subprocess.check_output(['cat', SCRIPT@], text=True)"),
    ("", "subprocess.getoutput('cat <data%d.txt' % int('@'))"),
    ("", "subprocess.getoutput('cat \"my data%d.txt\"' % int('@'))"),
    ("", "subprocess.getoutput('cat txt=%d,a.log' % int('@'))"),
    ("import by_name@", "by_name@.of_module('RATE')"),
    ("import by_name@", "by_name@.of_query()"),
    ("def late@():\n    sys.path.append('space@')\n    import hidden@\n    return hidden@.RATE", "late@()"),
    ("WORDS@ = [f'w.x{n}' for n in range(10_001)]\nh@ = lambda: os.environ['RATE@']", "WORDS@[0] + h@()"),
    ("TABLE@ = {n: (n, [{'rate': VALUE if n == 7 else 0}]) for n in range(1001)}", "TABLE@[7]"),
    ("", "open('data%d.txt' % int('@')).read()"),
    ("", "sorted(os.listdir('folder@'))"),
]
FILE = SETTINGS[-2]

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
]
LAZY_HELPERS = [
    ("m@ = [0] * 20\ndef h@():\n    if len(m@) == 20:\n        m@.append(INNER)\n    return m@[-1]", "h@()"),
    ("m@ = dict.fromkeys(range(30))\ndef h@():\n    m@[20] = m@[20] or INNER\n    return m@[20]", "h@()"),
    (
        "class H@:\n    m = 0\n    def get(self):\n        self.m = self.m or INNER\n        return self.m\n"
        "^functools.cache\ndef h@():\n    return H@()",
        "h@().get()",
    ),
    (
        "from concurrent.futures import ThreadPoolExecutor\nm@ = []\ndef h@():\n    if not m@:\n"
        "        m@.append(ThreadPoolExecutor().submit(lambda: INNER).result())\n    return m@[0]",
        "h@()",
    ),
    ("m@ = collections.UserDict()\ndef h@():\n    if not m@:\n        m@[0] = INNER\n    return m@[0]", "h@()"),
    ("^functools.cache\ndef h@():\n    return INNER", "h@()"),
    ("m@ = None\ndef h@():\n    global m@\n    if m@ is None:\n        m@ = INNER\n    return m@", "h@()"),
    ("m@ = {}\ndef h@():\n    if not m@:\n        m@[0] = INNER\n    return m@[0]", "h@()"),
    ("class H@:\n    ^functools.cached_property\n    def m(self):\n        return INNER\nh@ = H@()", "h@.m"),
    (
        "class h@:\n    m = 0\n    ^classmethod\n    def get(c):\n        c.m = c.m or INNER\n        return c.m",
        "h@.get()",
    ),
]

IMPORTS = """
import abc, argparse, contextlib, dataclasses, datetime, enum, functools, importlib, json, logging, os, pathlib, re
import collections, glob, linecache, subprocess, sys, threading, typing
import numpy as np
"""
IN_MODULE = """
lock = threading.Lock()
def unused():
    return OTHER
def entry():
    with lock:
        return INNER
"""
SETUP = """
import string
UNUSED = {}
UNUSED["a"] = OTHER
RATE = VALUE
_rate = None
def rate(default=0):
    global _rate
    _rate = _rate or default
    return _rate
def of_library():
    return string.rate@
if RATE:
    rate(RATE)
string.rate@ = RATE
if __name__ == "__main__":
    rate(OTHER)
"""
EARLY = """
import functools
_rate = None
^functools.cache
def by_cache():
    return open("data%d.txt" % int("@")).read()
def by_global():
    global _rate
    _rate = _rate or open("data%d.txt" % int("@")).read()
    return _rate
by_cache(), by_global()
"""
BY_NAME = """
import sys
RATE = VALUE
def of_module(name):
    return getattr(sys.modules[__name__], name)
def of_query():
    import pandas
    return len(pandas.DataFrame({"n": range(5)}).query("n < ^RATE"))
"""
TASK = """
^raygo.remote(memoize="v1", OPTIONS)
def task@(x):
    return [x, INNER], os.urandom(8).hex()
TASKS.append(task@)
"""
END = """
cached = [raygo.get([task.remote(x) for x in range(2)]) for task in TASKS]
plain = [raygo.get([task.options(memoize=False).remote(x) for x in range(2)]) for task in TASKS]
print(json.dumps([cached, plain]))
"""


def draw(rng, setting, helpers):
    """Return the files of a program. Its part of the script has the name ""."""
    text, expression = setting
    # What one program has loaded would make the calls of all others in its worker run again, and hide their faults.
    options = (
        "runtime_env={'env_vars': {'OWN': '@'}}"
        if re.search("txt|listdir|import_|early|hidden", text + expression)
        else ""
    )
    files = {"config@.py": "RATE = VALUE\nUNUSED = OTHER", "data@.txt": "VALUE", "folder@/VALUE": ""}
    files |= {"whole@.py": "RATE = VALUE", "space@/inner.py": "RATE = VALUE"}
    files |= {"setup@.py": SETUP, "early@.py": EARLY, "runs@/a/VALUE.txt": ""}
    files |= {"by_name@.py": BY_NAME, "space@/hidden@.py": "RATE = VALUE", "my data@.txt": "VALUE"}
    files["txt=@,a.log"] = "VALUE"
    for depth, (definition, call) in enumerate(helpers):
        text += "\n" + definition.replace("@", f"@_{depth}").replace("INNER", expression)
        expression = call.replace("@", f"@_{depth}")
        if rng.random() < 0.4 and not re.search("import_module|hidden", text):  # each loaded module would count
            files[f"lib@_{depth}.py"] = f"{IMPORTS}{text}\n{IN_MODULE.replace('INNER', expression)}"
            text, expression = f"import lib@_{depth}", f"lib@_{depth}.entry()"
    return files | {"": f"{text}\n{TASK.replace('INNER', expression).replace('OPTIONS', options)}\n"}


def run(project, programs, values, other):
    script, env = IMPORTS + "TASKS = []\n", {"PYTHONDONTWRITEBYTECODE": "1"}
    for number, (files, value) in enumerate(zip(programs, values, strict=True)):
        text = json.dumps(files)
        for old, new in {"@": number, "^": "@", "VALUE": value, "OTHER": other}.items():
            text = text.replace(old, str(new))
        filled = json.loads(text)
        script += filled.pop("")
        write(project.folder, filled)
        env[f"RATE{number}"] = str(value)
    project.run(script + END, **env)
    assert "not cached" not in project.err
    cached, plain = json.loads(project.out)
    for program, one, other in zip(programs, cached, plain, strict=True):
        assert [value for value, _ in one] == [value for value, _ in other], program
    return cached


FIRST = int(os.environ.get("SEED", "1"))


@pytest.mark.parametrize("seed", [1, *(pytest.param(FIRST + n, marks=pytest.mark.long) for n in range(1, 6))])
def test_a_cached_run_equals_a_plain_one_and_an_unrelated_edit_reuses_everything(tmp_path, seed):
    rng, project = random.Random(seed), Project(tmp_path)
    programs = [draw(rng, setting, rng.sample(HELPERS + LAZY_HELPERS, rng.randrange(4))) for setting in SETTINGS]
    programs += [draw(rng, FILE, [lazy, *rng.sample(HELPERS, rng.randrange(2))]) for lazy in LAZY_HELPERS]
    first = run(project, programs, [1] * len(programs), other=1)
    # The second run changes the settings of some programs, and the third those of the rest.
    values = [rng.choice([1, 1, 2]) for _ in programs]
    second = run(project, programs, values, other=2)
    for program, value, before, after in zip(programs, values, first, second, strict=True):
        assert (before == after) == (value == 1), (program, project.err)
    run(project, programs, [2] * len(programs), other=2)
