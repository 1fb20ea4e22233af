"""Hashes the code that a process has on its disk. A driver and its workers compare these digests for the cache."""

from __future__ import annotations

import hashlib
import sys

from raygo._env import _versions


def short(data: bytes) -> str:
    """Return 64 bits of a hash, as text. That is enough to compare two versions of one thing."""
    return hashlib.sha256(data).hexdigest()[:16]


def of_source(file: str) -> str:
    """Hash a module's file, which may be in a zip file. Return "" if it cannot be read."""
    try:
        with open(file, "rb") as source:
            return short(source.read())
    except NotADirectoryError:
        return of_source(file.rpartition("/")[0])
    except OSError:
        return ""


def of_packages() -> str:
    """Hash the versions of Python and of the installed packages."""
    packages = sorted((name, package.version) for name, package in _versions.installed(list(sys.path)).items())
    return short(ascii((sys.implementation.cache_tag, sys.version_info[:3], packages)).encode())
