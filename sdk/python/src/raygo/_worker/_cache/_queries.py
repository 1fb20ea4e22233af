"""Finds the globals that pandas takes from its caller, as in `df.query("age > @LIMIT")`.

A call's key has those that the driver can tell from the texts that it sees. But a text may come from a file or from
another task. Pandas compiles each query, which causes an audit event, so the worker learns of the rest.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Container, Iterator
from types import FrameType, ModuleType
from typing import NamedTuple

from raygo._calls import _own_code
from raygo._calls._fingerprint import IncomparableError

_AT = re.compile(r"__pd_eval_local_(\w+)")  # what pandas has made of `@NAME` when it compiles the text


class Named(NamedTuple):
    """A name in a query, and the frame that has it as a global."""

    name: str
    frame: FrameType

    def to_compare(self, function: object, parts: Container[str]) -> str:
        """Return "module:name" for a worker to compare, or "" if the key has the global already.

        `parts` are the names of the parts of `function`'s key. Raises IncomparableError if neither is possible.
        """
        scope = self.frame.f_globals
        module, value = str(scope.get("__name__")), scope[self.name]
        uses = _own_code.uses(self.frame.f_code)
        is_spelled = uses.evaluates and any(self._is_in(constant) for constant in self.frame.f_code.co_consts)
        if _own_code.is_imported_scope(scope):
            return "" if is_spelled or f"{module}.{self.name}" in parts else f"{module}:{self.name}"
        # This global has come in a pickle. The key has it whole, unless the code reads only some of its attributes.
        if not hasattr(value, "__dict__") or (is_spelled and self.name in uses.globals):
            return ""
        if self.name in parts and scope is getattr(function, "__globals__", None):
            return ""
        if type(value) is ModuleType and sys.modules.get(value.__name__) is value:
            return f"{value.__name__}:" if _own_code.is_own(value.__name__) else ""
        raise IncomparableError(
            f"its query names the script's global @{self.name}, and the text is not written where the query runs: "
            "assign the value to a local variable, and name that"
        )

    def _is_in(self, constant: object) -> bool:
        return isinstance(constant, str) and self.name in re.findall(r"@(\w+)", constant)


def names_in(source: object) -> set[str]:
    """Return the names after `@` in what is being compiled, if that is a query."""
    text = source.decode(errors="replace") if isinstance(source, bytes) else source
    return set(_AT.findall(text)) if isinstance(text, str) else set()


def globals_among(names: set[str], frames: list[FrameType]) -> Iterator[Named]:
    """List the names that are globals of the innermost frame of the user's that has them. `level=1` skips one."""
    for frame in frames:
        if names and _own_code.is_own(frame.f_globals.get("__name__")):
            names = {name for name in names if name not in frame.f_locals}
            yield from (Named(name, frame) for name in names if name in frame.f_globals)
            names = {name for name in names if name not in frame.f_globals}
