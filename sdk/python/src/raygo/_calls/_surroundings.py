"""Finds what the code of a cached call reads from its process, such as environment variables."""

from __future__ import annotations

import contextlib
import hashlib
import os
import re
import sys
from collections.abc import Mapping
from typing import Any, NamedTuple

from raygo._calls._definitions import Reach
from raygo._calls._fingerprint import IncomparableError
from raygo._env import _edits
from raygo._objects._cached import UNSTEADY_VARIABLES

READS_VARIABLES = ("environ", "getenv", "expandvars")
LISTS_SUBCLASSES = "__subclasses__"
_VARIABLE_IN_TEXT = re.compile(r"\$\{?(\w+)")
_FEW_SETS = 8  # of `at_names`. Each call looks into each, so more are joined.


class Reads(NamedTuple):
    """What the code of one walk finds by a text, and the texts that it has. Another walk may have the other half."""

    words: set[str]
    texts: set[str]
    at_names: dict[int, frozenset[str]]
    evaluating: dict[int, Mapping[str, Any]]
    script_globals: set[tuple[int, str]]
    sent_globals: set[tuple[int, str]]

    @classmethod
    def of(cls, walk: Reach) -> Reads:
        variables = _VARIABLE_IN_TEXT.findall(" ".join(walk.texts))
        texts = walk.texts.intersection(os.environ).union(f"${name}" for name in variables)
        named = [*walk.others_at_names.values(), walk.at_names()]
        if len(named) > _FEW_SETS:
            named = [frozenset().union(*named)]
        at_names = {id(names): names for names in named if names}
        words = walk.words.intersection((*READS_VARIABLES, LISTS_SUBCLASSES, "pandas"))
        return cls(words, texts, at_names, walk.evaluating, walk.script_globals, walk.sent_globals)

    def add_to(self, walk: Reach) -> None:
        walk.words |= self.words
        walk.texts |= self.texts
        walk.others_at_names |= self.at_names
        walk.evaluating |= self.evaluating
        walk.script_globals |= self.script_globals
        walk.sent_globals |= self.sent_globals


def with_surroundings(walk: Reach, value: Any, variables: tuple[str, ...]) -> bytes:
    whole = walk.whole(value)
    around = surroundings(walk, variables)
    return hashlib.sha256(whole + walk.digest(around) if around else whole).digest()


def surroundings(walk: Reach, variables: tuple[str, ...]) -> dict[str, Any]:
    """Return what the code of a walk may read from its process. Workers inherit that, and have `variables` too."""
    found: dict[str, Any] = {}
    if variables and _edits.names_any(walk.modules.values(), variables):  # Such results depend on all modules.
        found["whether its modules name env_vars"] = True
    found |= variables_read(walk, os.environ)
    if not walk.words.isdisjoint(("argv", "parse_args", "parse_known_args")):
        found["the command line"] = sys.argv[1:]
    if not walk.words.isdisjoint(("getcwd", "cwd")):
        found["the working directory"] = os.getcwd()
    return found | _edited_modules(walk.modules)


def variables_read(walk: Reach, environment: Mapping[str, str]) -> dict[str, str]:
    """Return the environment variables that the code of a walk may read by their names."""
    if walk.words.isdisjoint(READS_VARIABLES):
        return {}
    spelled = walk.texts.union(*(_VARIABLE_IN_TEXT.findall(text) for text in walk.texts if "$" in text))
    names = sorted(spelled.intersection(environment))
    return {f"${name}": environment[name] for name in names if not name.startswith(UNSTEADY_VARIABLES)}


def _edited_modules(files: Mapping[str, str]) -> dict[str, bytes]:
    """Hash the modules that are newer than this program. It may have imported one version, and its workers another.

    Raises IncomparableError for one that is newer than the job, since its workers may differ among themselves.
    """
    if complaint := _edits.complaint(files.values()):
        raise IncomparableError(complaint)
    found = {}
    for name, file in sorted(files.items()):
        if _edits.may_be_outdated(file):
            with contextlib.suppress(OSError), open(file, "rb") as source:
                found[f"the file of {name}, edited during a run"] = hashlib.sha256(source.read()).digest()
    return found
