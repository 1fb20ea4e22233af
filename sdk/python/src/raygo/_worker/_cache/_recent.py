"""Lets quick calls share one look at many files. Otherwise n calls over n files would take n * n steps."""

from __future__ import annotations

import time
from collections.abc import Callable, Hashable
from typing import Any, TypeVar, cast

from raygo._calls._fingerprint import IncomparableError

_T = TypeVar("_T")
_SECONDS = 1.0
_FACTOR = 5  # Slow looks hold for so many times their duration more, or a slow disk would leave no time for calls.


class Recent:
    """The outcomes of the latest looks. Their short life bounds them."""

    def __init__(self) -> None:
        self._outcomes: dict[Hashable, Any] = {}
        self._calls: set[bytes] = set()
        self._expiry = 0.0

    def begin_call(self, identity: bytes) -> None:
        """Forget what is too old. A program that repeats a call may just have edited its files, so that forgets too."""
        now = time.monotonic()
        if now > self._expiry or identity in self._calls:
            self._outcomes.clear()
            self._calls.clear()
            self._expiry = now + _SECONDS
        self._calls.add(identity)

    def forget(self, chosen: Callable[[Hashable], bool]) -> None:
        """Forget the looks with some keys."""
        for key in list(filter(chosen, self._outcomes)):
            del self._outcomes[key]

    def replace(self, chosen: Callable[[Hashable], bool], change: Callable[[Any], Any]) -> None:
        """Change the outcomes of the looks with some keys."""
        for key in filter(chosen, self._outcomes):
            if not isinstance(self._outcomes[key], IncomparableError):
                self._outcomes[key] = change(self._outcomes[key])

    def get(self, key: Hashable, look: Callable[[], tuple[_T, bool]]) -> _T:
        """Return the outcome of a look. `look` returns that, and whether it has covered many files."""
        began = time.monotonic()
        if key not in self._outcomes or began > self._expiry:
            try:
                outcome, is_large = look()
                if not is_large:
                    return outcome
                self._outcomes[key] = outcome
            except IncomparableError as error:
                self._outcomes[key] = error
            self._expiry += (time.monotonic() - began) * _FACTOR
        if isinstance(self._outcomes[key], IncomparableError):
            raise self._outcomes[key].with_traceback(None)
        return cast("_T", self._outcomes[key])
