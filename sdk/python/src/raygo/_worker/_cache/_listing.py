"""Tells which of many texts may name a file or a folder. Most are words or URLs, and a stat of each is slow."""

from __future__ import annotations

import functools
import itertools
import os
from collections.abc import Collection

from raygo._calls._paths import is_possible
from raygo._worker._cache._folders import is_settled

_FEW_TEXTS = 8  # Fewer are not worth a listing.
_ENTRIES_A_TEXT = 4  # Listing so many takes about as long as looking for one text.
_MAX_ENTRIES = 100_000  # A larger folder is not listed.


def that_may_exist(texts: Collection[str], folder: str) -> list[str]:
    """Leave out the texts that surely name nothing, if they are taken as paths from a folder."""
    found = _in_folder([text for text in texts if not text.startswith("/")], folder)
    found += _in_folder([text for text in texts if text.startswith("/")], "/")
    return list(filter(is_possible, found))


def _in_folder(texts: list[str], folder: str) -> list[str]:
    """Keep the paths whose first part may be an entry of a folder."""
    names = _listing_of(folder).names(len(texts)) if len(texts) >= _FEW_TEXTS else None
    if names is None:
        prefix = os.path.join(folder, "")
        return [text for text in texts if _exists(prefix + _first_part(text))]
    return [text for text in texts if _first_part(text).lower() in names]


def _first_part(path: str) -> str:
    return path.lstrip("/").partition("/")[0]


def _exists(path: str) -> bool:
    """This is `os.path.exists` without the cost of an exception for each word."""
    try:
        return os.access(path, os.F_OK)
    except ValueError:
        return False


class _Listing:
    """The entries of one folder. It is listed again only once the lack of a listing has cost as much."""

    def __init__(self, folder: str) -> None:
        self._folder = folder
        self._names: set[str] = set()
        self._version: tuple[int, int, int] | None = None  # only if any change would give the folder another
        self._spent = self._price = 0  # in entries

    def names(self, texts: int) -> set[str] | None:
        """Return all that a path can begin with, in lower case since a Mac ignores that. None means unknown."""
        try:
            info = os.stat(self._folder)
            version = info.st_ino, info.st_mtime_ns, info.st_ctime_ns
            if version == self._version:
                return self._names
            self._spent += texts * _ENTRIES_A_TEXT
            if self._spent < self._price:
                return None
            self._version = None
            will_hold = is_settled(info.st_ctime_ns)
            most = min(2 * self._spent, _MAX_ENTRIES)
            with os.scandir(self._folder) as entries:
                names = [entry.name.lower() for entry in itertools.islice(entries, most)]
        except OSError:
            return None
        if len(names) == most:
            self._price = 2 * self._spent
            return None
        self._names, self._spent, self._price = {"", ".", "..", *names}, 0, len(names)
        self._version = version if will_hold else None
        return self._names


_listing_of = functools.lru_cache(2)(_Listing)  # the working directory and the root
