"""Makes `import ray` give raygo in the processes that a program under `python -m raygo` starts.

`_alias.install` puts this folder on their $PYTHONPATH.
"""

import functools
import sys

import raygo
from raygo._env import _alias

_alias.install()
if getattr(sys.modules[__name__].__spec__, "loader_state", None):
    # A LazyLoader has handed this module out already, and allows no other in its place.
    __path__ = raygo.__path__
    __getattr__ = functools.partial(getattr, raygo)
    __dir__ = functools.partial(dir, raygo)
else:
    sys.modules[__name__] = raygo
