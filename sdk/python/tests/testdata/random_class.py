"""Draws a class for each seed, and compares what tasks see of it with what this script sees.

    python random_class.py FIRST COUNT

A class is a kind with some traits. Each brings source code, and questions whose answers must be equal. In the source,
`$` stands for the seed, so that all classes can be globals of this script.
"""

import abc
import collections
import dataclasses
import datetime
import enum
import fractions
import functools
import random
import sys
import textwrap
import types
import typing

import raygo

USED = abc, collections, dataclasses, datetime, enum, fractions, functools, typing  # by the drawn source


@dataclasses.dataclass
class Part:
    before: str = ""
    decorator: str = ""
    bases: str = ""
    keywords: str = ""
    body: tuple = ()  # The statements of all parts are shuffled.
    after: str = ""
    questions: tuple = ()
    roots: tuple = ()  # values with which the pickle may begin
    make: str = ""  # of a kind: the expression for instance number `n`
    excludes: tuple = ()  # of a kind: the traits that Python refuses with it


HASH = "def __hash__(self): return hash(self.key)", "def __eq__(self, other): return self.key == other.key"
KEY = "@property\ndef key(self): return folded$(self.x)"
FOLDED = "MODULUS$ = 7\ndef folded$(x): return x % MODULUS$"
INIT = "def __init__(self, x): self.x = x"
FIELDS = ("x: int\ny: int = 3\nz: tuple = dataclasses.field(default_factory=tuple)",)
DEFAULTS = ("[(f.name, f.default is dataclasses.MISSING) for f in dataclasses.fields(C$)]", "repr(make$(1))")
OF_BASES = ("hook", "keyword", "required keyword", "metaclass", "abstract", "override", "generic")


def an_enum(members, bases, before="", questions=()):
    listed = "[(k, m.name, repr(m.value), sorted(vars(m))) for k, m in C$.__members__.items()]"
    common = listed, "[C$(m.value) is m for m in C$]", "[repr(m) for m in C$]"
    excludes = *OF_BASES, "data", "nested", "descriptor", "cached"
    return Part(before, "", bases, "", (members,), "", common + questions, (), "list(C$)[n % 2]", excludes)


KINDS = {
    "plain": Part(body=(INIT,), make="C$(n)", excludes=("set", "frozenset", "table")),
    "hashed": Part(FOLDED, body=(INIT, KEY, *HASH), make="C$(n)"),
    "slots": Part(FOLDED, body=("__slots__ = ('x',)", INIT, KEY, *HASH), make="C$(n)", excludes=("cached",)),
    "restored": Part(
        FOLDED,
        body=(INIT, KEY, *HASH, "def __getstate__(self): return [self.x]", "def __setstate__(self, s): self.x, = s"),
        make="C$(n)",
    ),
    "reduced": Part(FOLDED, body=(INIT, KEY, *HASH, "def __reduce__(self): return C$, (self.x,)"), make="C$(n)"),
    "forwarding": Part(
        FOLDED, body=(INIT, KEY, *HASH, "def __getattr__(self, name): return getattr(self.x, name)"), make="C$(n)"
    ),
    "dataclass": Part(decorator="@dataclasses.dataclass(frozen=True)", body=FIELDS, questions=DEFAULTS, make="C$(n)"),
    "dataclass with slots": Part(
        decorator="@dataclasses.dataclass(frozen=True, slots=True)",
        body=FIELDS,
        questions=DEFAULTS,
        make="C$(n)",
        excludes=("cached", "required keyword", "super"),
    ),
    "named tuple": Part(
        bases="typing.NamedTuple",
        body=("x: int\ny: int = 3",),
        questions=("C$._field_defaults", "repr(make$(1)._replace(y=1))"),
        make="C$(n)",
        excludes=(*OF_BASES, "cached", "super", "descriptor"),
    ),
    "enum": an_enum("A = 1\nB = 2\nALIAS = 1", "enum.Enum"),
    "enum with attributes": an_enum(
        "A = 'a', 0\nB = 'b', 20\ndef __init__(self, title, cut): self.cut, self.all = cut, [cut]",
        "enum.Enum",
        questions=("[(m.cut, m.all) for m in C$]",),
    ),
    "enum of text": an_enum(
        "def __new__(cls, text, code):\n    m = str.__new__(cls, text)\n    m._value_ = code\n    return m\n"
        "A = 'a', 'x'\nB = 'b', 'y'",
        "str, enum.Enum",
        questions=("[m + '!' for m in C$]",),
    ),
    "enum of dates": an_enum("A = 2020, 1, 2\nB = 2021, 3, 4", "datetime.date, enum.Enum", "", ("C$.B.month",)),
    "enum of tuples": an_enum("A = 1, 2\nB = 3, 4", "tuple, enum.Enum", "", ("C$.B[1]",)),
    "enum of lists": an_enum("A = [1]\nB = [2]\nvalues = [3]", "enum.Enum"),
    "enum of a dataclass": an_enum(
        "A = 1, 2\nB = 3, 4",
        "Size$, enum.Enum",
        "@dataclasses.dataclass(unsafe_hash=True)\nclass Size$:\n    w: int\n    h: int",
        ("C$.B.h",),
    ),
    "enum with a metaclass": an_enum(
        "A = 1\nb = 2",
        "enum.Enum, metaclass=Upper$",
        "class Upper$(enum.EnumMeta):\n    def __getitem__(cls, name): return super().__getitem__(name.upper())",
        ("C$['a'].name",),
    ),
    "flag": an_enum("A = 1\nB = 2\nBOTH = 3\nNONE = 0\nHIGH = 0xF0", "enum.IntFlag", "", ("repr(C$(3) | C$.HIGH)",)),
}
TRAITS = {
    "data": Part(body=("wash = 1", "cut = [2]", "boil = None"), questions=("C$.wash, C$.cut, C$.boil",)),
    "set": Part(
        body=("def is_wall(self): return self in WALLS$",),
        after="WALLS$ = {make$(0), make$(2)}",
        questions=("[make$(n).is_wall() for n in range(4)]",),
        roots=("WALLS$", "C$.is_wall"),
    ),
    "frozenset": Part(
        body=("def is_door(self): return self in DOORS$",),
        after="DOORS$ = frozenset({make$(1), make$(3)})",
        questions=("[make$(n).is_door() for n in range(4)]",),
        roots=("DOORS$",),
    ),
    "table": Part(
        after="C$.prices = {make$(0): 80, make$(1): 90}",
        questions=("[C$.prices.get(make$(n)) for n in range(3)]",),
        roots=("C$.prices",),
    ),
    "hook": Part(
        "NAMES$, CLASSES$ = [], {}\nclass Hook$:\n    __slots__, count = (), 0\n"
        "    def __init_subclass__(cls, **rest):\n        super().__init_subclass__(**rest)\n"
        "        NAMES$.append(cls.__name__)\n        Hook$.count += 1\n        CLASSES$[cls.__name__] = cls",
        bases="Hook$",
        questions=("NAMES$[:], Hook$.count, CLASSES$['C$'] is C$",),
        roots=("CLASSES$", "Hook$"),
    ),
    "keyword": Part(
        "class Shape$:\n    __slots__ = ()\n    def __init_subclass__(cls, corners=0, **rest):\n"
        "        super().__init_subclass__(**rest)\n        cls.corners = corners\n"
        "        if not corners: cls.is_round = True\n"
        "class Box$(Shape$, corners=4): __slots__ = ()",
        bases="Box$",
        keywords="corners=4",
        questions=("C$.corners, Box$.corners, hasattr(Box$, 'is_round')",),
    ),
    "required keyword": Part(
        "class Reader$:\n    __slots__ = ()\n    def __init_subclass__(cls, suffix, **rest):\n"
        "        super().__init_subclass__(**rest)\n        cls.suffix = suffix",
        bases="Reader$",
        keywords="suffix='.csv'",
        questions=("C$.suffix",),
    ),
    "metaclass": Part(
        "class Meta$(abc.ABCMeta):\n    made = []\n    def __new__(meta, name, bases, names, **rest):\n"
        "        meta.made.append(names['label'].__name__)\n"
        "        return super().__new__(meta, name, bases, names, **rest)\n"
        "    def title(cls): return cls.__name__.lower()",
        keywords="metaclass=Meta$",
        body=("def label(self): pass",),
        questions=("C$.title(), Meta$.made[:], isinstance(1, C$)",),
        roots=("Meta$",),
    ),
    "abstract": Part(
        "class Model$(abc.ABC):\n    __slots__ = ()\n    @abc.abstractmethod\n    def score(self, x: int): ...\n"
        "Model$.register(int)",
        bases="Model$",
        body=("@functools.lru_cache\ndef score(self, x: int) -> int: return x + 1",),
        questions=("make$(0).score(1), sorted(Model$.__abstractmethods__), isinstance(1, Model$)",),
    ),
    "override": Part(
        "class Low$: __slots__, level = (), 1\nclass High$(Low$): __slots__, level = (), 2\n"
        "class Again$(Low$): __slots__, level = (), 1",
        bases="Again$, High$",
        questions=("C$.level",),
    ),
    "generic": Part("T$ = typing.TypeVar('T$')", bases="typing.Generic[T$]", questions=("repr(C$[int])",)),
    "super": Part(body=("def size(self): return super().__sizeof__() > 0",), questions=("make$(0).size()",)),
    "methods": Part(
        body=(
            "@classmethod\ndef name_of(cls): return cls.__name__",
            "@staticmethod\ndef double(x: int = 2, *, by=2) -> int: return x * by",
            "@functools.singledispatchmethod\ndef kind(self, x): return 'any'\n"
            "@kind.register\ndef kind_of_int(self, x: int): return 'int'",
        ),
        questions=("C$.name_of(), C$.double(), C$.double.__annotations__, make$(0).kind(1), make$(0).kind('')",),
    ),
    "cached": Part(body=("@functools.cached_property\ndef gross(self): return 7",), questions=("make$(0).gross",)),
    "descriptor": Part(
        "class Named$(property):\n    def __set_name__(self, owner, name): self.title = name",
        body=("@Named$\ndef half(self): return 4",),
        questions=("make$(0).half, C$.half.title",),
    ),
    "nested": Part(body=("class Inner:\n    depth = 2",), questions=("C$.Inner.__qualname__, C$.Inner.depth",)),
    "shared variable": Part(
        "def pair$():\n    n = 0\n    def write(self, to):\n        nonlocal n\n        n = to\n"
        "    return write, lambda self: n",
        body=("write, read = pair$()",),
        questions=("[make$(0).write(5), make$(0).read(), make$(0).write(0)]",),
    ),
}


def outline(cls):
    """Describes what every class has. The names that are left out are Python's own, and most are added late."""
    late = ("__weakref__", "__slotnames__", "__annotations__", "__annotations_cache__", "__annotate_func__")
    members = {name: value for name, value in vars(cls).items() if name not in late}
    is_enum = isinstance(cls, enum.EnumMeta)
    if is_enum:
        members = {name: value for name, value in members.items() if not name.startswith("_")}
    ordered = [
        name for name, value in members.items() if name[0] != "_" and type(value) is not types.MemberDescriptorType
    ]
    return (
        [base.__qualname__ for base in (type(cls), *cls.__mro__)],
        {name: value if type(value) in (str, int) else type(value).__name__ for name, value in members.items()},
        sorted(ordered) if is_enum else ordered,
        {name: repr(value) for name, value in typing.get_type_hints(cls).items()},
        bool(cls.__dictoffset__),
    )


def draw(seed):
    """Returns source code that defines `ask$` and `roots$`."""
    rng = random.Random(seed)
    kind = KINDS[rng.choice(list(KINDS))]
    parts = [kind, *(part for name, part in TRAITS.items() if name not in kind.excludes and rng.random() < 0.4)]

    def all_of(field):
        return [getattr(part, field) for part in parts if getattr(part, field)]

    body, roots, questions = (
        [each for some in all_of(field) for each in some] for field in ("body", "roots", "questions")
    )
    roots += ["C$", "make$(1)", "ask$"]
    for each in (body, roots, questions):
        rng.shuffle(each)
    lines = [
        *all_of("before"),
        kind.decorator,
        f"class C$({', '.join(all_of('bases') + all_of('keywords'))}):",
        textwrap.indent("\n".join(body), "    "),
        f"def make$(n): return {kind.make}",
        *all_of("after"),
        f"def ask$(): return [{', '.join(f'({each})' for each in questions)}, *outline(C$)]",
        f"roots$ = [{', '.join(roots)}]",
    ]
    return "\n".join(lines).replace("$", str(seed))


@raygo.remote
def answer(roots, ask):
    return ask(), roots


def compare(seed):
    source = draw(seed)
    try:
        exec(source, globals())
        ask, roots = globals()[f"ask{seed}"], globals()[f"roots{seed}"]
        expected = ask()
        for arrival in ("first", "second"):
            answers, returned = raygo.get(answer.remote(roots, ask))
            for where, got in ((f"after the {arrival} arrival", answers), ("in the script", ask())):
                assert got == expected, (
                    where,
                    [pair for pair in zip(got, expected, strict=True) if pair[0] != pair[1]],
                )
            assert all(a is b for a, b in zip(roots, returned, strict=True) if isinstance(a, (type, enum.Enum)))
    except Exception:
        print(f"seed {seed}:\n{source}", file=sys.stderr)
        raise


if __name__ == "__main__":
    raygo.init("local", num_cpus=1)
    first, count = map(int, sys.argv[1:])
    for each_seed in range(first, first + count):
        compare(each_seed)
    print("all equal")
