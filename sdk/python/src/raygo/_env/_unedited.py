"""Has an actor run the code with which its job began, also where it imports the driver's original files.

Otherwise it would pick up an edit when it restarts on the driver's machine, and lose it when it restarts elsewhere.
The job of a private peer has no copies of its modules. There the actor makes its own when it first imports them.
"""

from __future__ import annotations

import contextlib
import os
from collections.abc import Mapping, Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import CodeType

from raygo._env import _search

# This variable is set for the workers of such actors.
VARIABLE = "RAYGO_KEEPS_CODE"


class Finder:
    """Loads a module from its copy in the bundle. Its `__file__` stays the original, which has data files beside it."""

    def __init__(self, own: str, origins: Mapping[str, str]) -> None:
        """`origins` has the originals of the files in the folder `own`, and may grow."""
        self._own = own
        self._origins = origins

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        """Find a module of the driver. A reload gets the original, since it asks for the edit."""
        stem = name.replace(".", "/")
        for place in (f"{stem}/__init__.py", f"{stem}.py"):
            if place in self._origins and target is None:
                spec = PathFinder.find_spec(name, path)
                if spec and spec.origin == self._origins[place]:
                    spec.loader = Loader(name, spec.origin, os.path.join(self._own, place))
                    return spec
        return None


class Copier:
    """Copies each of the user's modules into a folder at its first import, and loads it from there afterwards."""

    def __init__(self, folder: str) -> None:
        self._folder = folder

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        """Find a module as Python does. A reload gets the original."""
        spec = PathFinder.find_spec(name, path)
        if not spec or type(spec.loader) is not SourceFileLoader or target is not None:
            return spec
        origin = spec.loader.path
        if not _search.is_installed(origin) and not origin.startswith(f"{_search.PACKAGE}/"):
            copy = self._folder + os.path.abspath(origin)
            with contextlib.suppress(OSError):  # a full disk must not fail the import
                if not os.path.exists(copy):
                    os.makedirs(os.path.dirname(copy), exist_ok=True)
                    with open(f"{copy}.{os.getpid()}", "wb") as draft:
                        draft.write(spec.loader.get_data(origin))
                    os.replace(draft.name, copy)
                spec.loader = Loader(name, origin, copy)
        return spec


class Loader(SourceFileLoader):
    """Loads the file at `path` as it was when `copy` was made."""

    def __init__(self, name: str, path: str, copy: str) -> None:
        super().__init__(name, path)
        self._copy = copy

    def get_code(self, fullname: str) -> CodeType | None:
        """Return the code of the copy if the two differ, so that tracebacks show the lines that ran."""
        if self.get_data(self.path) == self.get_data(self._copy):
            return super().get_code(fullname)
        return SourceFileLoader(fullname, self._copy).get_code(fullname)
