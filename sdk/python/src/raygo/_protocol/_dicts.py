"""Python's two kinds of dict. `frozendict`, from Python 3.15 on, is no subclass of `dict`."""

from __future__ import annotations

import builtins
import sys
from typing import Any, cast

DICTS: tuple[type[dict[Any, Any]], ...] = (dict,)
if sys.version_info >= (3, 15):
    DICTS += (cast(Any, builtins.frozendict),)
