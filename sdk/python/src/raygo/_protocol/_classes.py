"""The classes that a process has defined at its peer: functions with their options."""

from __future__ import annotations

import itertools
from collections import OrderedDict
from collections.abc import Callable

from raygo._protocol import _wire
from raygo._protocol._connection import Connection
from raygo.exceptions import RaySystemError

_KEPT = 256  # classes that stay defined although nothing refers to them
_MAX_UNFORGOTTEN = 131_072  # a peer that cannot forget classes hangs up on a process that defines more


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
    """Numbers the classes (a function with its options) of one connection. Equal classes get the same number."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        # Whether the peer can forget a class. If it cannot, every class stays in `_recent`.
        # The classes by key, least recently used first. Being listed here keeps a class defined.
        self._recent: OrderedDict[bytes, Number] = OrderedDict()
        self._numbers = itertools.count(1)
        # The numbers of forgotten classes, which are used again.
        self._unused: list[bytes] = []
        # The header of a Forget frame. It is made now, since `forget` may run when modules are gone.
        self._forget = _wire.HEADER.pack(1 + _wire.U32.size, _wire.FORGET)

    def __len__(self) -> int:
        return len(self._recent)

    def define(self, key: bytes, encode: Callable[[], bytes]) -> Number:
        """Return the number of the class with this key. If it is new, the peer gets what `encode` returns."""
        with self._connection.lock:
            if key in self._recent:
                self._recent.move_to_end(key)
                return self._recent[key]
            if len(self._recent) >= _KEPT:
                self._recent.popitem(last=False)
            if len(self._recent) >= _MAX_UNFORGOTTEN:
                raise RaySystemError(
                    f"this process has called {_MAX_UNFORGOTTEN} different pairs of function and options: "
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
