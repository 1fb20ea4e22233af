"""Remembers what rules have kept out of a bundle, so that peers can explain errors: LeftBehind of internal/ipc."""

from __future__ import annotations

import posixpath
from typing import Any

_RULE, _PATHS = 1, 2
_MAX_ALIKE = 10  # files of one folder, suffix and rule; more become one pattern
_MAX_BYTES = 16 << 10  # the shallowest paths are kept


class LeftBehind:
    """Paths with their rules. They are not in the bundle, whose hash must not change with ignored files."""

    def __init__(self) -> None:
        self._alike: dict[tuple[str, str], list[str]] = {}  # by pattern and rule

    def add(self, path: str, rule: str) -> None:
        """Note a path, relative to the working_dir or to the folder of py_modules."""
        suffix = posixpath.splitext(path)[1]
        pattern = posixpath.join(posixpath.dirname(path), f"*{suffix}") if suffix else path
        paths = self._alike.setdefault((pattern, rule), [])
        if len(paths) <= _MAX_ALIKE:
            paths.append(path)

    def encode(self) -> list[dict[int, Any]]:
        """Return them as the peer takes them."""
        by_rule: dict[str, list[str]] = {}
        size = 0
        for (pattern, rule), alike in sorted(self._alike.items(), key=lambda item: item[0][0].count("/")):
            paths = alike if len(alike) <= _MAX_ALIKE else [pattern]
            size += sum(map(len, paths)) + (0 if rule in by_rule else len(rule))
            if size > _MAX_BYTES:
                break
            by_rule.setdefault(rule, []).extend(paths)
        return [{_RULE: rule, _PATHS: paths} for rule, paths in by_rule.items()]
