"""The classes that a process has defined at its peer: functions with their options."""

from __future__ import annotations

import itertools
from collections import OrderedDict
from collections.abc import Callable

from raygo._protocol import _wire
from raygo._protocol._connection import Connection
from raygo.exceptions import RaySystemError

_KEPT = 256  # classes that stay defined although nothing refers to them
_MOST_FOR_GOOD = 131_072  # a peer that cannot forget classes hangs up on a process that defines more


class Number(bytes):
    """The encoded number of a class. The peer knows the class for as long as this lives."""

    key: bytes
    definition: bytes
    table: Classes | None = None

    def __reduce__(self) -> tuple[type[bytes], tuple[bytes]]:
        return bytes, (bytes(self),)

    def __del__(self) -> None:
        if self.table is not None:
            self.table.forget(bytes(self))


class Classes:
    """Gives equal classes one number."""

    def __init__(self, connection: Connection, forgets: bool) -> None:
        self._connection = connection
        self._forgets = forgets
        self._recent: OrderedDict[bytes, Number] = OrderedDict()
        self._numbers = itertools.count(1)
        self._unused: list[bytes] = []
        self._forget = _wire.HEADER.pack(1 + _wire.U32.size, _wire.FORGET)

    def __len__(self) -> int:
        return len(self._recent)

    def define(self, key: bytes, encode: Callable[[], bytes]) -> Number:
        """Return the number of the class with this key. If it is new, the peer gets what `encode` returns."""
        with self._connection.lock:
            if key in self._recent:
                self._recent.move_to_end(key)
                return self._recent[key]
            if self._forgets and len(self._recent) >= _KEPT:
                self._recent.popitem(last=False)
            if len(self._recent) >= _MOST_FOR_GOOD:
                raise RaySystemError(
                    f"this process has called {_MOST_FOR_GOOD} different pairs of function and options: "
                    "upgrade raygo-peer, or pass what changes from call to call as an argument"
                )
            number = Number(self._unused.pop() if self._unused else _wire.U32.pack(next(self._numbers)))
            number.key, number.definition, number.table = key, encode(), self
            self._connection.send_later(_wire.frame(_wire.CLASS, number + number.definition))
            self._recent[key] = number
            return number

    def forget(self, number: bytes) -> None:
        """Free a number. Finalizers call this, also when the interpreter has begun to end."""
        if not self._connection.error:
            self._connection.send_later(self._forget + number)
            self._unused.append(number)
