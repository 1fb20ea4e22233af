"""Makes `import ray` give raygo in the processes that a program under `python -m raygo` starts.

`_ray_name.hand_down` puts this folder on their $PYTHONPATH.
"""

import functools
import importlib
import os
import sys
from importlib.machinery import ModuleSpec, PathFinder

if sys.version_info < (3, 11):  # noqa: UP036, since no installer has checked this Python
    raise ImportError(f"`import ray` gives raygo here, which needs Python 3.11 or later: {sys.executable} is older")


class _Beside:
    """Finds raygo for a Python that lacks it, such as that of a project which depends on Ray."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        folder = os.path.normpath(os.path.join(__file__, "../../.."))
        return PathFinder.find_spec(name, [folder]) if name in ("raygo", "cloudpickle", "pathspec") else None


sys.meta_path.append(_Beside())
if importlib.import_module("cloudpickle").__version__.startswith(("0.", "1.", "2.")):
    raise ImportError(f"`import ray` gives raygo here, which needs cloudpickle 3 or later: upgrade it in {sys.prefix}")
raygo = importlib.import_module("raygo")
importlib.import_module("raygo._libraries._importer").install()
if getattr(sys.modules[__name__].__spec__, "loader_state", None):
    # A LazyLoader has handed this module out already, and allows no other in its place.
    __path__ = raygo.__path__
    __getattr__ = functools.partial(getattr, raygo)
    __dir__ = functools.partial(dir, raygo)
else:
    sys.modules[__name__] = raygo
