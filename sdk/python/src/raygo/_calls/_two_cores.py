"""Warns a program that imports raygo, and also one of Ray's libraries on Ray's own core."""

from __future__ import annotations

import sys

from raygo._calls import _notices

_LIBRARIES = ("ray.rllib", "ray.serve", "ray.tune", "ray.train", "ray.data")


class _Watch:
    """A finder that finds nothing, and only looks at what is imported."""

    has_warned = False

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        if name not in _LIBRARIES or self.has_warned:
            return
        if str(getattr(sys.modules.get("ray._raylet"), "__file__", "")).endswith(".so"):
            self.has_warned = True
            _notices.warn(
                f"{name} will run on Ray itself, not on raygo. To run it on raygo, start the program with "
                "`python -m raygo PROGRAM`, or start Jupyter with `python -m raygo -m jupyter lab`"
            )


def watch() -> None:
    """Warn now if such a library has been imported, or else when one is."""
    finder = _Watch()
    for name in _LIBRARIES:
        if name in sys.modules:
            finder.find_spec(name)
    sys.meta_path.insert(0, finder)
