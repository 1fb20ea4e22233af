"""Has an actor run the code with which its job began, also where it imports the driver's original files.

Otherwise it would pick up an edit when it restarts on the driver's machine, and lose it when it restarts elsewhere.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import CodeType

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
