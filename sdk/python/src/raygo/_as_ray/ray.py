"""Makes `import ray` give raygo in the processes that a program under `python -m raygo` starts.

`_alias.install` puts this folder on their $PYTHONPATH.
"""

import sys

import raygo
from raygo._env import _alias

_alias.install()
sys.modules[__name__] = raygo
