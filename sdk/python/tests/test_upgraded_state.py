"""What an upgrade does to each kind of state. One program starts the actors, and an edited one upgrades them."""

import json
from typing import NamedTuple

import pytest
from peers import Cluster, write

import raygo


class Case(NamedTuple):
    """In all texts, $ stands for the case's number."""

    definitions: str
    kept: str  # the expression whose value the actor keeps in self.kept. It may use `given`.
    answer: str  # an expression of `kept`
    edit: tuple[str, str]
    after: str  # the answer once an upgrade has succeeded
    refusal: str = ""  # words of the refusal of a plain upgrade, if there is one
    cure: str = ""  # the arguments of the next try
    given: str = "None"  # by the caller


ACCOUNT = "@dataclass(frozen=True)\nclass Account$:\n    number: int = 0\n    def fee(self): return 1"
SLOTTED = ACCOUNT.replace("frozen=True", "frozen=True, slots=True")
FEES = "kept.get(Account$(1)), [a.fee() for a in kept]"
COLOR = "class Color$(enum.Flag):\n    RED = enum.auto()\n    BLUE = enum.auto()"
PLAN = "class Plan$:\n    def __init__(self, price): self.price = price\n"
RULES = "RULES$ = {'half': lambda p: p // 2 + TIP$}\nTIP$ = 1"
LAZY = "_rate$ = None\ndef rate$():\n    global _rate$\n    _rate$ = _rate$ or [16]\n    return _rate$[0]"
STORE = """SUMS$ = {}
class Store$:
    def put(self):
        SUMS$['ann'] = 70
        return self
    def get(self): return SUMS$, 'old'"""
CARRIED = [
    Case(ACCOUNT, "{Account$(1): 70}", FEES, ("return 1", "return 2"), "(70, [2])"),
    Case(SLOTTED, "{given: 70}", FEES, ("return 1", "return 2"), "(70, [2])", given="Account$(1)"),
    Case(ACCOUNT, "given", "getattr(kept, 'b', 0)", ("int = 0", "int = 0\n    b: int = 7"), "7", given="Account$(1)"),
    Case(COLOR, "Color$.BLUE", "kept is Color$.BLUE", ("    RED", "    GREEN = enum.auto()\n    RED"), "True"),
    Case("def tax$(p): return p + 16", "tax$", "kept(100)", ("16", "19"), "119"),
    Case("UNSET$ = object()", "UNSET$", "kept is UNSET$", ("", ""), "True"),
    Case("FEE$ = {'flat': 16}", "FEE$['flat']", "kept, FEE$", ("16", "19"), "(16, {'flat': 19})"),
    Case("LOG$ = logging.getLogger('shop')", "LOG$", "kept is LOG$", ("", ""), "True"),
    Case("HOME$ = pathlib.Path('shop')", "HOME$", "kept == HOME$", ("", ""), "True"),
]
REFUSED = [
    Case("", "lambda p: p + 16", "kept(100)", ("16", "19"), "116", "self.kept (it has the f", "keep=['self.kept']"),
    Case("", "[lambda: 16]", "kept and kept[0]()", ("16", "19"), "None", "self.kept", "drop=['kept']"),
    Case(RULES, "RULES$['half']", "kept(100), len(RULES$)", ("// 2", "// 4"), "(51, 1)", "self.kept", "keep=['kept']"),
    Case(LAZY, "rate$()", "rate$()", ("16", "19"), "19", "_rate$ (the actor has changed", "drop=['_rate$']"),
    Case(LAZY, "rate$()", "rate$()", ("16", "19"), "16", "_rate$", "keep=['_rate$']"),
    Case("FEES$ = [16]", "FEES$", "kept, FEES$", ("16", "19"), "([16], [19])", "FEES$", "drop=['FEES$']"),
    Case(
        PLAN + "TOP$ = Plan$(16)", "TOP$", "kept is TOP$, TOP$.price", ("16", "19"), "(True, 16)", "TOP$", "keep='TOP$'"
    ),
    Case(
        STORE, "given.put()", "kept.get()", ("old", "new"), "({'ann': 70}, 'new')", "SUMS$", "keep='SUMS$'", "Store$()"
    ),
    Case(ACCOUNT, "given", "kept.fee()", ("Account", "Client"), "1", "Account$", "keep='Account$'", "Account$(1)"),
    Case(ACCOUNT, "Account$(1)", "kept.fee()", ("Account", "Client"), "", "Account$, which the new code lacks"),
    Case(ACCOUNT, "Account$(1)", "kept.fee()", ("number", "code"), "", "lacks the saved field number"),
    Case("Pair$ = namedtuple('Pair$', 'x y')", "Pair$(1, 2)", "kept.x", ("x y", "y x"), "", "another order"),
    Case("TIP$ = 1", "lambda: TIP$", "kept()", ("TIP", "BONUS"), "", "self.kept", "keep='kept'"),
]

IMPORTS = "import enum, json, logging, pathlib\nfrom collections import namedtuple\nfrom dataclasses import dataclass\n"
ACTOR = """
@raygo.remote(checkpoint=True, num_cpus=0, name="$", lifetime="detached", get_if_exists=True)
class Shop$:
    kept = None

    def fill(self, given):
        self.kept = {kept}

    def answer(self):
        kept = self.kept
        return repr(({answer}))

ACTORS.append((Shop$, {given}, dict({cure})))
"""
START = """
actors = [cls.remote() for cls, _, _ in ACTORS]
raygo.get([actor.fill.remote(given) for actor, (_, given, _) in zip(actors, ACTORS)])
print(json.dumps(raygo.get([actor.answer.remote() for actor in actors])))
"""
UPGRADE = """
def attempt(cls, **names):
    actor, refusal = cls.remote(), ""
    try:
        raygo.upgrade(actor, cls, **names)
        raygo.kill(actor, no_restart=False)
    except raygo.exceptions.RaySystemError as error:
        refusal = str(error)
    return refusal, raygo.get(actor.answer.remote())

print(json.dumps([[attempt(cls), attempt(cls, **cure) if cure else None] for cls, _, cure in ACTORS]))
"""


def program(folder, cases, is_edited, in_modules):
    script = IMPORTS + "ACTORS = []\nraygo.init(namespace='shop')\n"
    for number, case in enumerate(cases):
        fields = {name: getattr(case, name) for name in ("definitions", "kept", "answer", "given")}
        fields = {name: text.replace(*case.edit) if is_edited else text for name, text in fields.items()}
        definitions = fields.pop("definitions").replace("$", str(number))
        if in_modules:
            write(folder, {f"part{number}.py": IMPORTS + definitions})
            definitions = f"from part{number} import *"
        script += definitions + ACTOR.format(cure=case.cure, **fields).replace("$", str(number))
    return script


GROUPS = [(CARRIED[:4], False), (CARRIED[4:], False), (REFUSED[:4], False), (REFUSED[4:8], False), (REFUSED[8:], False)]
IN_MODULES = [pytest.param(cases, True, marks=pytest.mark.long) for cases in (CARRIED, REFUSED[2:7])]


@pytest.mark.long_after_first
@pytest.mark.parametrize(("cases", "in_modules"), GROUPS + IN_MODULES)
def test_an_upgrade_carries_the_state_or_is_refused_by_name(cases, in_modules, monkeypatch):
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    with Cluster() as cluster:
        peer, folder = cluster.add(), cluster.shared
        before = json.loads(peer.drive(folder, program(folder, cases, False, in_modules) + START).stdout)
        after = json.loads(peer.drive(folder, program(folder, cases, True, in_modules) + UPGRADE).stdout)
    for number, (case, old, (plain, cured)) in enumerate(zip(cases, before, after, strict=True)):
        if case.refusal:
            assert case.refusal.replace("$", str(number)) in plain[0], (case, plain)
            assert plain[1] == old, case
        refusal, answer = cured or plain
        assert (bool(refusal), answer) == (not case.after, case.after or old), (case, refusal)


def test_a_subclass_keeps_the_attributes_that_it_inherits(session):
    class Shop:
        orders = []

        def order(self):
            Shop.orders.append("tea")
            return len(Shop.orders)

    class LargerShop(Shop):
        def greet(self):
            return "hello"

    shop = raygo.remote(checkpoint=True)(Shop).remote()
    assert raygo.get(shop.order.remote()) == 1
    shop = raygo.upgrade(shop, raygo.remote(LargerShop), keep=["orders"])
    assert raygo.get(shop.order.remote()) == 2
