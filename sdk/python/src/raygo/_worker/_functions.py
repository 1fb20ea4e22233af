"""The functions that a worker keeps unpickled, with the globals that they have changed."""

from __future__ import annotations

from raygo._objects._attempt import Function

_MAX_FUNCTIONS = 1024
_MAX_REDEFINED = 64
_MAX_REDEFINED_BYTES = 64 << 20  # of their pickles; the last two stay whatever their size


class Functions:
    """A cache of unpickled functions, which drops the oldest first. Only the main thread uses it."""

    def __init__(self) -> None:
        self.by_signature: dict[str, Function] = {}
        # The functions that came as an argument of their call, by the ID of their object, each with the size of its
        # pickle. Most are called once.
        self.redefined: dict[bytes, tuple[Function, int]] = {}

    def add(self, signature: str, function: Function) -> None:
        """Keep the function of a class."""
        if len(self.by_signature) >= _MAX_FUNCTIONS:
            del self.by_signature[next(iter(self.by_signature))]
        self.by_signature[signature] = function

    def add_redefined(self, id: bytes, function: Function, size: int) -> None:
        """Keep a function that has no class of its own, for a while."""
        kept = self.redefined
        kept[id] = function, size
        while len(kept) > _MAX_REDEFINED or (
            len(kept) > 2 and sum(size for _, size in kept.values()) > _MAX_REDEFINED_BYTES
        ):
            del kept[next(iter(kept))]
