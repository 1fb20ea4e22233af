"""Finds the texts among values that may name files."""

from __future__ import annotations

import contextlib
import itertools
import os
import re
import sys
from collections.abc import Callable
from typing import Any

from raygo._calls import _own_code
from raygo._objects import _values

_MAX_LENGTH = 1024
_MAX_VALUES = 100_000  # that one search looks at
_MAX_WORDS = 64  # texts without a slash or an extension that one search returns
_FEW_TEXTS, _ENTRIES_A_TEXT = 8, 4  # A listing pays from so many texts, up to so many entries for each.
_MANY, _SAMPLE = 128, 16  # items of a container
_LIKELY = re.compile(r"/|\.[A-Za-z]\w{0,11}$")
_NAME = re.compile(r"\w")


def is_possible(text: str) -> bool:
    """Say whether a text could be meant as a path. A separator such as "/" is not."""
    if len(text) > _MAX_LENGTH or "\0" in text or "\n" in text or "://" in text:
        return False
    return text in (".", "./", "..", "../") or bool(_NAME.search(text))


def is_likely(text: str) -> bool:
    """Say whether a text has a slash or an extension, as most paths have."""
    return is_possible(text) and bool(_LIKELY.search(text))


def named_in(
    whole: Any, parts_of: Callable[[Any], Any] | None = None, others: list[str] | None = None
) -> dict[str, bool]:
    """Return the possible paths in a value, and say of each whether it is surely meant as one.

    If there is a list of `others`, it gets those that may be mere words, and all beyond the first few, for
    `that_may_exist`.
    """
    found: dict[str, bool] = {}
    queue, seen, words = [whole], set(), 0
    path_class = getattr(sys.modules.get("pathlib"), "PurePath", ())
    for value in queue:
        kind = type(value)
        if issubclass(kind, str):
            if len(value) > _MAX_LENGTH:
                continue
            has_dot_or_slash = "." in value or "/" in value
            if has_dot_or_slash and others is not None and len(found) >= _MAX_WORDS:
                others.append(value)
            elif has_dot_or_slash and is_likely(value):
                found.setdefault(value, " " not in value and len(found) < _MAX_WORDS)
            elif words < _MAX_WORDS and is_possible(value):
                words += 1
                if others is None:
                    found.setdefault(value, False)
                else:
                    others.append(value)
        elif issubclass(kind, path_class):
            found[os.fspath(value)] = True
        elif kind not in _values.SCALARS and id(value) not in seen:
            seen.add(id(value))
            queue += itertools.islice((parts_of or _parts)(value), _MAX_VALUES - len(queue))
    return found


def that_may_exist(texts: list[str], folder: str) -> dict[str, bool]:
    """Leave out texts that name nothing in a folder, such as host names. One listing is cheaper than a stat of each."""
    if len(texts) >= _FEW_TEXTS:
        most = _ENTRIES_A_TEXT * len(texts)
        with contextlib.suppress(OSError), os.scandir(folder) as entries:
            names = [entry.name.lower() for entry in itertools.islice(entries, most)]  # A Mac ignores case.
            if len(names) < most:
                beginnings = {"", ".", "..", *names}
                texts = [text for text in texts if text.partition("/")[0].lower() in beginnings]
    return dict.fromkeys(filter(is_possible, texts), False)


def _may_list_files(container: Any) -> bool:
    """Tell from a sample whether a large container has paths, or is data such as a corpus."""
    if isinstance(container, (list, tuple)):
        sample = [*container[:: len(container) // _SAMPLE], container[-1]]
    else:
        sample = list(itertools.islice(container.items() if isinstance(container, dict) else container, _SAMPLE))
    texts = named_in(sample, lambda value: value if value is sample else _first_parts(value))
    # A file may be an output that does not exist yet. But "/" does, also for the paths of URLs.
    return any(os.path.exists(os.path.dirname(text).rstrip("/") or text) for text in texts)


def parts_if_few(value: Any) -> Any:
    """List the parts of a setting for `named_in`. Those of a large container are data."""
    parts = list(itertools.islice(_all_parts(value), 2 * _MANY + 1)) if not _is_array_of_texts(value) else []
    return parts if len(parts) <= (2 * _MANY if isinstance(value, dict) else _MANY) else ()


def _first_parts(value: Any) -> Any:
    return itertools.islice(_all_parts(value), _SAMPLE)


def _parts(value: Any) -> Any:
    if _is_array_of_texts(value) and len(value) > _MANY and not _may_list_files(_sample_of(value)):
        return ()
    is_large = issubclass(type(value), (dict, list, tuple, set, frozenset)) and len(value) > _MANY
    if is_large and not _may_list_files(value):
        return ()
    return _all_parts(value)


def _is_array_of_texts(value: Any) -> bool:
    """Say whether a value is an array of numpy, or a column of pandas, that can hold paths."""
    is_array = str(type(value).__module__).partition(".")[0] in ("numpy", "pandas") and hasattr(type(value), "tolist")
    return is_array and getattr(value, "ndim", 0) > 0 and value.dtype.kind in "OUT"


def _sample_of(array: Any) -> Any:
    return getattr(array, "iloc", array)[:: len(array) // _SAMPLE].tolist()


def _all_parts(value: Any) -> Any:
    kind = type(value)
    if issubclass(kind, dict):
        return itertools.chain(dict.values(value), dict.keys(value))
    if issubclass(kind, (list, tuple, set, frozenset)):
        return value
    if _is_array_of_texts(value):
        return value.tolist()
    if kind is getattr(sys.modules.get("pandas"), "DataFrame", None) and len(value) <= _MANY:
        return [column for _, column in itertools.islice(value.items(), _MANY)]
    if kind.__name__.endswith("Namespace") or _own_code.is_own(kind.__module__):
        return _own_code.fields_of(value).values()
    return ()
