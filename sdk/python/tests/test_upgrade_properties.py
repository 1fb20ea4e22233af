"""Draws actors from the things that people keep in a state, edits their code, and upgrades them from a second run.

An upgraded actor must answer as one of the new code does after the same calls. Otherwise the upgrade must be refused,
and the old actor must answer as before. Set $SEED for other programs.
"""

import json
import os
import random
from typing import NamedTuple

import pytest
from peers import Cluster, write


class Part(NamedTuple):
    """In all texts, $ stands for the part's number."""

    definitions: str
    kept: str  # the expression whose value the actor keeps. It may use `given`.
    answer: str  # an expression of `kept`
    safe: list[tuple[str, str]]  # edits that must succeed
    risky: list[tuple[str, str]]  # edits that may be refused
    given: str = "None"  # by the caller
    # Whether it has its state in a copy that travels by value. It is given once, since each copy resets that state.
    is_in_script: bool = False


ACCOUNT = "@dataclass(frozen=True)\nclass Account$:\n    number: int = 0\n    def fee(self): return 1"
OF_ACCOUNT = [("return 1", "return 2"), ("int = 0", "int = 0\n    bank: str = 'x'")]
RENAMES = [("Account$", "Client$"), ("number", "code")]
COLOR = "class Color$(enum.Flag):\n    RED = enum.auto()\n    BLUE = enum.auto()"
NEW_COLOR = [("    RED", "    GREEN = enum.auto()\n    RED")]
PLAN = "class Plan$:\n    def __init__(self, price): self.price = price\n"
SLOTTED = ACCOUNT.replace("frozen=True", "frozen=True, slots=True")
PARTS = [
    Part(SLOTTED, "{given: 70}", "kept.get(Account$(1))", OF_ACCOUNT[:1], OF_ACCOUNT[1:], "Account$(1)"),
    Part(SLOTTED, "Account$(1)", "kept == Account$(1), kept.fee()", OF_ACCOUNT[:1], []),
    Part(ACCOUNT, "{given: 70}", "kept.get(Account$(1)), [a.fee() for a in kept]", OF_ACCOUNT, RENAMES, "Account$(1)"),
    Part(ACCOUNT, "{Account$(1)}", "Account$(1) in kept, [a.fee() for a in kept]", OF_ACCOUNT, RENAMES),
    Part(ACCOUNT, "{given: 70}", "kept.get(given), [a.fee() for a in kept]", OF_ACCOUNT, RENAMES, "Account$(1)"),
    Part("Row$ = namedtuple('row$', 'x y')", "given", "kept.x", [], [("x y", "y x")], "Row$(x=1, y=2)"),
    Part(
        "def make$():\n    class Local$:\n        def get(self): return 1\n    return Local$()",
        "given",
        "kept.get()",
        [],
        [],
        "make$()",
    ),
    Part(
        "class Twin$:\n    def get(self): return 1\nclass Home$:\n    class Twin$:\n        def get(self): return 2",
        "given",
        "kept.get()",
        [("2", "3")],
        [("Home", "House")],
        "Home$.Twin$()",
    ),
    Part(
        "class Buy$: ...\nclass Verb$:\n    class Buy$:\n        rate = 1",
        "given",
        "kept.rate",
        [("1", "5")],
        [("Verb", "Word")],
        "Verb$.Buy$()",
    ),
    Part(
        "def plan$(n):\n    class Plan:\n        def fee(self): return n\n    return Plan\n"
        "Low$, Top$ = plan$(1), plan$(9)",
        "given",
        "kept.fee(), Low$().fee()",
        [],
        [],
        "Top$()",
    ),
    Part(
        "class Job$:\n    Step = enum.Enum('Step', 'OPEN PAID')\n    def __init__(self): self.step = self.Step.PAID",
        "given",
        "kept.step is kept.Step.PAID",
        [("OPEN", "NEW OPEN")],
        [],
        "Job$()",
        is_in_script=True,  # In a module, the actor's Step would be another than the caller's from the start.
    ),
    Part(
        "class Ask$:\n    Step = enum.Enum('Step', 'A B')\nclass Bug$:\n    Step = enum.Enum('Step', 'B A')\n"
        "usual$ = Ask$.Step",
        "given",
        "kept.value",
        [("= Ask", "= Bug")],
        [],
        "Ask$.Step.A",
    ),
    Part("Light$ = enum.Enum('Colour$', 'RED')", "{Light$.RED: 70}", "kept.get(Light$.RED)", [], []),
    Part("", "namedtuple('Row$', 'x')(1)", "kept.x", [], []),
    Part(
        "class Purse$:\n    inCoins = 0\n    def add(self, n): self.inCoins += n",
        "given.add(70) or given",
        "kept.inCoins",
        [],
        [("inCoins", "inCash")],
        "Purse$()",
    ),
    Part(
        "class Debt$:\n    due = 70", "vars(given).update(due=0) or given", "kept.due", [], [("due", "sum")], "Debt$()"
    ),
    Part(
        "NIL$ = object()\nclass Bid$:\n    def __init__(self): self.n = NIL$\n"
        "    def is_set(self): return self.n is not NIL$",
        "[NIL$, given]",
        "kept[0] is NIL$, isinstance(kept[1], Bid$), kept[1].is_set()",
        [],
        [],
        "Bid$()",
        is_in_script=True,
    ),
    Part(COLOR, "given", "kept is Color$.BLUE", NEW_COLOR, [("BLUE", "NAVY")], "Color$.BLUE"),
    Part(COLOR, "Color$.RED | Color$.BLUE", "Color$.BLUE in kept", NEW_COLOR, [("BLUE", "NAVY")]),
    Part("Pair$ = namedtuple('Pair$', 'x y')", "Pair$(x=1, y=2)", "kept.x", [], [("x y", "y x")]),
    Part(
        "RULES$ = {'half': lambda p: p // 2, 'full': lambda p: p}\nDEFAULT$ = RULES$['full']",
        "[RULES$['half'], RULES$['full']]",
        "[rule(100) for rule in kept], DEFAULT$(8)",
        [("{'half'", "{'free': lambda p: 0, 'half'"), ("// 2", "// 4")],
        [("'half'", "'reduced'"), ("= RULES$['full']", "= RULES$['half']")],
    ),
    Part(
        "def times$(n): return lambda p: p * n\nSTEPS$ = [times$(2), times$(3)]",
        "STEPS$[-1]",
        "kept(5), kept in STEPS$",
        [("[times", "[times$(7), times")],
        [("(3)", "(4)")],
    ),
    Part(
        PLAN + "PLANS$ = [Plan$(5), Plan$(9)]",
        "PLANS$[-1]",
        "kept.price, [plan.price for plan in PLANS$], kept in PLANS$",
        [("[Plan", "[Plan$(0), Plan")],
        [("(9)", "(8)")],
    ),
    Part(PLAN + "GOLD$ = Plan$(5)", "GOLD$", "kept is GOLD$, GOLD$.price", [], [("(5)", "(6)"), ("GOLD", "BEST")]),
    Part(PLAN + "    price = 0", "Plan$(5)", "kept.price", [], [("price", "cost")]),
    Part(
        "SETTINGS$ = {'currencies': ['EUR'], 'fee': 2.5}",
        "SETTINGS$['currencies']",
        "kept, SETTINGS$['fee'], kept is SETTINGS$['currencies']",
        [("2.5", "3.5")],
        [],
    ),
    # What the actor has taken from a setting stays as it was.
    *(
        Part(text, f"[{taken}, repr({taken})]", "repr(kept[0]) == kept[1], FEES$", [], edits)
        for text, taken, edits in [
            ("FEES$ = {'a': [4], 'b': [9]}\nUSUAL$ = FEES$['a']", "USUAL$", [("4", "2"), ("['a']", "['b']")]),
            ("LOW$ = [4]\nFEES$ = {'a': LOW$, 'b': LOW$}", "FEES$", [("4", "2"), ("LOW$}", "[9]}")]),
            ("FEES$ = [{'fee': 4}, {'fee': 5}]", "FEES$[0]", [("5", "6"), ("4", "2")]),
            ("FEES$ = ([4], 3)", "FEES$", [("4", "2")]),
            ("@dataclass\nclass Fees$:\n    low: int\nFEES$ = Fees$(4)", "FEES$", [("4", "2")]),
        ]
    ),
    Part(PLAN + "TOP$ = Plan$([5])", "[TOP$, TOP$.price]", "kept[1], kept[1] is TOP$.price", [], [("5", "6")]),
    Part(
        ACCOUNT + "\nHOME$ = Account$(1)  # ours",
        "{HOME$ if HOME$.number == 1 else Account$(1): 70, Account$(2): 30}",
        "kept, HOME$",
        [("1)  #", "2)  #")],
        [],
    ),
    Part("USE$ = {'since': time.time(), 'max': 5}", "USE$.update(n=1)", "USE$['n'], USE$['max']", [], [("5", "6")]),
    Part(
        "CONF$ = {'since': time.time() * 0}\ndef setup$(fee): CONF$['fee'] = fee\nsetup$(4)",
        "CONF$",
        "CONF$['fee']",
        [],
        [("(4)", "(7)")],
    ),
    Part("DICE$ = random.Random()", "DICE$.seed(1)", "DICE$.getstate()[1][:3]", [], []),
    Part("STATS$ = {'calls': 0, 'limit': 5}", "STATS$.update(calls=1)", "STATS$", [], [("5", "6"), ("STATS", "ALL")]),
    Part(
        "class Log$:\n    lines = []\n    limit = 1.5",
        "Log$.lines.append(1)",
        "Log$.lines, Log$.limit",
        [("1.5", "2.5")],
        [("Log", "Book")],
    ),
    Part("IDS$ = {w: n for n, w in enumerate('abc')}", "IDS$", "kept is IDS$", [], [("abc", "cab")]),
    Part("SEEN$ = {'since': 1.5}", "SEEN$", "kept is SEEN$", [], [("1.5", "time.time()")]),
    Part("ANY$ = (random.gauss(0, 1),)", "[ANY$, ANY$[0]]", "kept[0][0] == kept[1]", [], []),
    Part("ALL$ = [[1], [9]]\nONE$ = ALL$[0]", "[ONE$, list(ONE$)]", "kept[0] == kept[1]", [], [("$[0]", "$[1]")]),
    Part(PLAN + "A$ = Plan$(1)\nB$ = Plan$(9)\nC$ = A$", "{C$: C$.price}", "kept[C$]", [], [("= A$", "= B$")]),
    Part("ROWS$ = dict(enumerate([['a'], ['b']]))", "max(ROWS$.values())", "kept", [], [("[['a'", "[[''], ['a'")]),
    Part("UNSET$ = object()", "UNSET$", "kept is UNSET$", [], [("UNSET", "MISSING")]),
    Part(
        "def tax$(p): return p + 1", "[tax$, given]", "[f(1) for f in kept]", [("+ 1", "+ 2")], [("tax", "vat")], "tax$"
    ),
    # What only the caller names travels by value, with its own copy of the globals.
    Part(
        "def half$(p): return p // 2\n" + COLOR + "\nRULES$ = {Color$.RED: half$, (1, 2): lambda p: p + 7}",
        "list(RULES$.values())",
        "[rule(100) for rule in kept], kept[0] is RULES$[Color$.RED]",
        [("// 2", "// 4"), ("+ 7", "+ 8")],
        [],
    ),
    Part(
        "class Order$:\n    class State(enum.Enum):\n        PAID = 1\n"
        "    def __init__(self): self.state = self.State.PAID\n"
        "    def is_paid(self): return self.state == Order$.State.PAID",
        "given",
        "kept.is_paid()",
        [("= 1", "= 2")],
        [("State", "Status")],
        "Order$()",
    ),
    Part(
        "SUMS$ = {'limit': 5}\nFEE$ = [1]\nclass Store$:\n    puts = 0\n"
        "    def put(self):\n        SUMS$['ann'], Store$.puts = 70, 1000\n        return self\n"
        "    def get(self): return SUMS$, Store$.puts, FEE$",
        "given.put()",
        "kept.get()",
        [("[1]", "[2]")],
        [(": 5", ": 6"), ("SUMS", "ALL")],
        "Store$()",
        is_in_script=True,
    ),
    Part(
        "SEEN$ = []\ndef see$(*items): return SEEN$.extend(items) or SEEN$",
        "given(1) and given",
        "kept()",
        [],
        [],
        "see$",
        is_in_script=True,
    ),
    Part(
        "class Shelf$:\n    def __init__(self): self.items = {1: 2}\n"
        "    def all(self): return dict(self.items).items()",
        "Shelf$()",
        "kept.all()",
        [],
        [("self.items", "self.stock")],
    ),
    Part(
        "class Pile$:\n    def __init__(self): self.reset()\n    def reset(self): self.count = 1\n"
        "    def total(self): return self.count",
        "Pile$()",
        "kept.total()",
        [],
        [("self.count", "self.size")],
    ),
    Part(
        "LOG$ = []\nOPS$ = {'add': lambda: LOG$.append(1)}\nclass Desk$:\n"
        "    def run(self): return OPS$['add']() or self\n    def get(self): return OPS$.keys(), peek$()\n"
        "peek$ = (lambda f: lambda: f())(lambda: LOG$)",
        "given.run()",
        "kept.get()",
        [],
        [("[]", "[0]")],
        "Desk$()",
        is_in_script=True,
    ),
    Part(
        "BOX$ = []\nclass In$:\n    def put(self): BOX$.append(1)\nclass Out$:\n    def take(self): return BOX$.pop()",
        "given",
        "kept[0].put(), kept[1].take()",
        [],
        [],
        "(In$(), Out$())",
        is_in_script=True,
    ),
    Part(
        "NONE$ = object()\nclass Limit$:\n    def __init__(self): self.n = NONE$\n"
        "    def is_set(self): return self.n is not NONE$",
        "given",
        "kept.is_set()",
        [],
        [],
        "Limit$()",
        is_in_script=True,
    ),
    Part(
        "class Bill$:\n    paid = False\n    def pay(self):\n        self.paid = True\n        return self",
        "Bill$().pay()",
        "kept.paid",
        [],
        [("paid", "settled")],
    ),
    Part(
        "class Safe$:\n    def __init__(self): self.sum = 70",
        "Safe$()",
        "kept.sum",
        [],
        [("70", "70\n    @property\n    def sum(s): return s._sum\n    @sum.setter\n    def sum(s, n): s._sum = n")],
    ),
    Part("START$ = 3", "defaultdict(lambda: START$)", "kept.default_factory()", [("3", "4")], [("START", "FIRST")]),
    Part(
        "def counter$(n):\n    def step(by):\n        nonlocal n\n        n += by\n        return n\n    return step\n"
        "a$, b$ = counter$(0), counter$(10)",
        "b$(5)",
        "a$(0), b$(0)",
        [("a$", "z$")],
        [("b$", "c$")],
    ),
]

IMPORTS = """
import enum, json, random, time
from collections import defaultdict, namedtuple
from dataclasses import dataclass
"""
ACTOR = """
@raygo.remote(checkpoint=True, num_cpus=0)
class {name}:
    fills = []

    def fill(self, givens):
        self.fills.append(1)
        self.kept = [keep(given) for keep, given in zip([{kept}], givens)]

    def answer(self, givens):
        return [self.fills, *(repr(answer(*pair)) for answer, *pair in zip([{answers}], self.kept, givens))]
{more}
ACTORS.append(({name}, [{givens}], [{again}], {restarts}))
"""
START = """
raygo.init(namespace="shop")
answers = []
for number, (cls, givens, _, restarts) in enumerate(ACTORS):
    actor = cls.options(name=str(number), lifetime="detached").remote()
    raygo.get(actor.fill.remote(givens))
    if restarts:
        raygo.kill(actor, no_restart=False)
    answers.append(actor.answer.remote([None] * len(givens)))
print(json.dumps(raygo.get(answers)))
"""
UPGRADE = """
raygo.init(namespace="shop")
outcomes = []
for number, (cls, givens, again, restarts) in enumerate(ACTORS):
    actor = raygo.get_actor(str(number))
    try:
        actor = raygo.upgrade(actor, cls)
    except raygo.exceptions.RaySystemError as error:
        outcomes.append([str(error), raygo.get(actor.answer.remote([None] * len(givens))), None])
    else:
        if restarts:
            raygo.kill(actor, no_restart=False)
        answer = raygo.get(actor.answer.remote(again))
        fresh = cls.__ray_actor_class__()
        fresh.fill(givens)
        outcomes.append(["", answer, fresh.answer(givens)])
    raygo.kill(actor)
print(json.dumps(outcomes))
"""


class Drawn(NamedTuple):
    parts: list[tuple[Part, tuple[str, str], bool]]  # each with its edit, and whether it is in a module
    is_risky: bool
    is_renamed: bool
    restarts: bool


def draw(rng, risky_count):
    def edited(part, edits):
        return part, rng.choice(edits or [("", "")]), rng.random() < 0.3 and not part.is_in_script

    actors = [Drawn([edited(part, []) for part in PARTS], False, False, True)]
    actors += [Drawn([edited(part, part.safe) for part in PARTS], False, flag, flag) for flag in (False, True)]
    risks = [(part, edit) for part in PARTS for edit in part.risky]
    for part, edit in rng.sample(risks, min(risky_count, len(risks))):
        parts = [edited(part, [edit]), *(edited(other, other.safe) for other in rng.sample(PARTS, 2))]
        actors.append(Drawn(parts, True, rng.random() < 0.5, False))
    return actors


def program(folder, actors, is_edited):
    """Write the modules, and return the script."""
    script = IMPORTS + "ACTORS = []\n"
    for number, actor in enumerate(actors):
        kept = answers = givens = again = ""
        for index, (part, edit, is_in_module) in enumerate(actor.parts):
            texts = [part.definitions, part.kept, part.answer, part.given]
            texts = [(text.replace(*edit) if is_edited else text).replace("$", f"_{number}_{index}") for text in texts]
            if is_in_module:
                write(folder, {f"part_{number}_{index}.py": IMPORTS + texts[0]})
            script += f"from part_{number}_{index} import *\n" if is_in_module else texts[0] + "\n"
            kept += f"lambda given: {texts[1]}, "
            answers += f"lambda kept, given: ({texts[2]}), "
            givens += f"{texts[3]}, "
            again += "None, " if part.is_in_script else f"{texts[3]}, "
        is_new = is_edited and actor.is_renamed
        name, more = (f"Store{number}", "    def added(self): pass") if is_new else (f"Shop{number}", "")
        script += ACTOR.format(
            name=name, more=more, kept=kept, answers=answers, givens=givens, again=again, restarts=actor.restarts
        )
    return script


FIRST = int(os.environ.get("SEED", "1"))
RUNS = [(1, 5), *(pytest.param(FIRST + n, 35, marks=pytest.mark.long) for n in range(1, 7))]


@pytest.mark.parametrize(("seed", "risky_count"), RUNS)
def test_an_upgraded_actor_answers_as_the_new_code_or_the_old_one_goes_on(seed, risky_count, monkeypatch):
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    actors = draw(random.Random(seed), risky_count)
    with Cluster() as cluster:
        peer, folder = cluster.add(), cluster.shared
        before = json.loads(peer.drive(folder, program(folder, actors, False) + START).stdout)
        after = json.loads(peer.drive(folder, program(folder, actors, True) + UPGRADE).stdout)
    for actor, old, (refusal, answer, fresh) in zip(actors, before, after, strict=True):
        assert actor.is_risky or not refusal, refusal
        assert answer == (old if refusal else fresh), (actor.parts[0], refusal)


GENERATED = """
import random, re, uuid
from secrets import token_hex
from dataclasses import dataclass

@dataclass(frozen=True)
class Account:
    number: str

class Config:
    fee = 0

def configure():
    Config.fee, Config.run = FEE, token_hex()

FEE = int(os.environ["FEE"])
configure()
RUN = token_hex()
NAME = 'house' + RUN
VALUE = {value}

@raygo.remote(checkpoint=True, num_cpus=0)
class Bank:
    def __init__(self):
        self.kept = {kept}

    def answer(self):
        return repr(VALUE), self.kept == {kept}

raygo.init(namespace="bank")
bank = Bank.options(name="bank", lifetime="detached", get_if_exists=True).remote()
before = raygo.get(bank.answer.remote())
if FEE == 2:
    try:
        bank = raygo.upgrade(bank, Bank)
    except raygo.exceptions.RaySystemError as error:
        print("refused")
        assert raygo.get(bank.answer.remote()) == before
        bank = raygo.upgrade(bank, Bank, keep=re.findall(r'keep=."(.*?)"', str(error)))
    raygo.kill(bank, no_restart=False)
    assert raygo.get(bank.answer.remote()) == before
    raygo.kill(bank)
"""


def test_a_generated_value_stays_unless_something_else_may_have_changed_it():
    with Cluster() as cluster:
        peer = cluster.add()
        for value, kept, outcome in [
            ("Account(uuid.uuid4().hex)", "{VALUE: 70}", ""),
            ("Account(token_hex())", "{VALUE: 70}", ""),
            ("Account(os.urandom(8))", "{VALUE: 70}", "refused"),
            ("Account(NAME)", "{VALUE: 70}", "refused"),
            ("Account(Config.run)", "{VALUE: 70}", "refused"),
            (f"0; {'; '.join(f'A{n} = ()' for n in range(300))}; KEY = Account(NAME)", "{KEY: 70}", "refused"),
            ("0; Config.house = Account(NAME)", "{Config.house: 70}", "refused"),
            ("uuid.uuid4()", "{VALUE: 70}", ""),
            ("dict(since=time.time())", "VALUE", ""),
            ("Account(uuid.uuid4().hex); OTHER = VALUE", "{VALUE: 70}", "refused"),
            ("uuid.uuid4(); OTHER = VALUE", "[VALUE]", "refused"),
            ("dict(since=time.time(), fee=Config.fee)", "VALUE", "refused"),
            ("dict(since=time.time(), fee=FEE)", "VALUE", "refused"),
            ("dict(since=time.time(), fee=os.getenv('FEE'))", "VALUE", "refused"),
            ("[random.random()]; random.seed(FEE)", "VALUE", "refused"),
        ]:
            for fee in "12":
                peer.env["FEE"] = fee
                done = peer.drive(cluster.shared, GENERATED.format(value=value, kept=kept))
            assert done.stdout.strip() == outcome, value
