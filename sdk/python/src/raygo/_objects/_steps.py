"""What reducers build pickles from."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any


class Call:
    """Is unpickled as the result of a call."""

    def __init__(self, function: Callable[..., Any], *args: Any) -> None:
        self._reduced = function, args

    def __reduce__(self) -> tuple[Any, ...]:
        return self._reduced
