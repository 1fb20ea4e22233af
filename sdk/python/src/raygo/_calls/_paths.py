"""Finds the texts among values that may name files."""

from __future__ import annotations

import itertools
import os
import re
import sys
from collections.abc import Callable, Iterator
from typing import Any

from raygo._calls import _own_code
from raygo._objects import _values
from raygo._protocol import _dicts

_MAX_LENGTH = 1024
_MAX_VALUES = 100_000  # that one search looks at
_FEW = 64  # texts of a value that are taken as sure paths, or that `named_in` returns as possible ones
_MAX_WORDS = 256  # texts without a dot or a slash. Later ones do not count, since a corpus has the name of any folder.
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
    return ("." in text or "/" in text) and is_possible(text) and bool(_LIKELY.search(text))


def named_in(whole: Any, parts_of: Callable[[Any], Any] | None = None) -> list[str]:
    """Return the likely paths in a value, and its first few other texts that could be paths."""
    found, words = [], 0
    for name in _names(whole, parts_of or _parts):
        if not isinstance(name, str) or is_likely(name):
            found.append(os.fspath(name))
        elif words < _FEW and is_possible(name):
            words += 1
            found.append(name)
    return list(dict.fromkeys(found))


def sure_and_others(whole: Any) -> tuple[set[str], set[str]]:
    """Return the texts in a value that are surely meant as paths, and those that count only if they name something."""
    paths: set[str] = set()
    sure: set[str] = set()
    others: set[str] = set()
    words: set[str] = set()
    for name in _names(whole, _parts):
        if not isinstance(name, str):
            paths.add(os.fspath(name))
        elif "." not in name and "/" not in name:
            if len(words) < _MAX_WORDS:
                words.add(name)
        elif len(sure) < _FEW and " " not in name and is_likely(name):
            sure.add(name)
        else:
            others.add(name)
    return paths | sure, others | words


def _names(whole: Any, parts_of: Callable[[Any], Any]) -> Iterator[str | os.PathLike[str]]:
    """List the short texts and the `Path`s in a value."""
    queue, seen = [whole], set()
    path_class = getattr(sys.modules.get("pathlib"), "PurePath", ())
    for value in queue:
        kind = type(value)
        if issubclass(kind, str):
            if str.__len__(value) <= _MAX_LENGTH:
                yield str.__str__(value)  # A subclass may give its operators another meaning.
        elif issubclass(kind, path_class):
            yield value
        elif kind not in _values.SCALARS and id(value) not in seen:
            seen.add(id(value))
            queue += itertools.islice(parts_of(value), _MAX_VALUES - len(queue))


def _may_list_files(container: Any) -> bool:
    """Tell from a sample whether a large container has paths, or is data such as a corpus."""
    if isinstance(container, (list, tuple)):
        sample = [*container[:: len(container) // _SAMPLE], container[-1]]
    else:
        items = container.items() if isinstance(container, _dicts.DICTS) else container
        sample = list(itertools.islice(items, _SAMPLE))
    texts = named_in(sample, lambda value: value if value is sample else _first_parts(value))
    # A file may be an output that does not exist yet. But "/" does, also for the paths of URLs.
    return any(os.path.exists(os.path.dirname(text).rstrip("/") or text) for text in texts)


def parts_if_few(value: Any) -> Any:
    """List the parts of a setting for `named_in`. Those of a large container are data."""
    parts = list(itertools.islice(_all_parts(value), 2 * _MANY + 1)) if not _is_array_of_texts(value) else []
    return parts if len(parts) <= (2 * _MANY if isinstance(value, _dicts.DICTS) else _MANY) else ()


def _first_parts(value: Any) -> Any:
    return itertools.islice(_all_parts(value), _SAMPLE)


def _parts(value: Any) -> Any:
    if _is_array_of_texts(value) and len(value) > _MANY and not _may_list_files(_sample_of(value)):
        return ()
    is_large = issubclass(type(value), (*_dicts.DICTS, list, tuple, set, frozenset)) and len(value) > _MANY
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
    base = _dicts.base_of(value)
    if base:
        return itertools.chain(base.values(value), base.keys(value))
    if issubclass(kind, (list, tuple, set, frozenset)):
        return value
    if _is_array_of_texts(value):
        return value.tolist()
    if kind is getattr(sys.modules.get("pandas"), "DataFrame", None) and len(value) <= _MANY:
        return [column for _, column in itertools.islice(value.items(), _MANY)]
    if kind.__name__.endswith("Namespace") or _own_code.is_own(kind.__module__):
        return _own_code.fields_of(value).values()
    return ()
