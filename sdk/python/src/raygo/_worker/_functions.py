"""The functions that a worker keeps unpickled, with the globals that they have changed."""

from __future__ import annotations

from raygo._objects._attempt import Function

_MAX_FUNCTIONS = 1024
_LARGE = 8 << 20  # bytes of a pickle that has captured something like a model
_MAX_REDEFINED = 64
_MAX_REDEFINED_BYTES = 64 << 20  # of their pickles; the last two stay whatever their size


class Functions:
    """A cache of unpickled functions, which drops the oldest first. Only the main thread uses it."""

    def __init__(self) -> None:
        self.by_signature: dict[str, Function] = {}
        # The functions that came as an argument of their call, by the ID of their object, each with the size of its
        # pickle. Most are called once.
        self.redefined: dict[bytes, tuple[Function, int]] = {}
        # The signature of the latest large function of each name, and those that a namesake has replaced. Once they
        # have _MAX_FUNCTIONS entries together, nothing more is replaced.
        self._large: dict[str, str] = {}
        self._replaced: set[str] = set()

    def add(self, signature: str, function: Function, name: str, size: int) -> None:
        """Keep the function of a class.

        A large one replaces its earlier version, as after an edit in a notebook. A version that comes back is in use
        beside the other, and stays.
        """
        has_room = len(self._large) + len(self._replaced) < _MAX_FUNCTIONS
        if size >= _LARGE and signature not in self._replaced and has_room:
            if earlier := self._large.get(name):
                self.by_signature.pop(earlier, None)
                self._replaced.add(earlier)
            self._large[name] = signature
        if len(self.by_signature) >= _MAX_FUNCTIONS:
            del self.by_signature[next(iter(self.by_signature))]
        self.by_signature[signature] = function

    def clear(self) -> None:
        """Drop all functions, and with them their globals."""
        self.by_signature.clear()
        self.redefined.clear()

    def add_redefined(self, id: bytes, function: Function, size: int) -> None:
        """Keep a function that has no class of its own, for a while."""
        kept = self.redefined
        kept[id] = function, size
        while len(kept) > _MAX_REDEFINED or (
            len(kept) > 2 and sum(size for _, size in kept.values()) > _MAX_REDEFINED_BYTES
        ):
            del kept[next(iter(kept))]
