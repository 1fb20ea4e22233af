"""A reentrant lock that a KeyboardInterrupt cannot leave locked.

Code that can be interrupted must not have a loop directly inside `with lock`. Python 3.13.0 skips
__exit__ for an interrupt at the end of such a loop. Put the loop in a function.
"""

import _thread
import sys
import threading
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    RLock = threading.RLock
elif sys.version_info < (3, 14):
    RLock = _thread.RLock  # gevent changes what `threading.RLock` makes
else:

    class RLock(_thread.RLock):
        # Python 3.14 handles signals after each call of a C function. For the __enter__ of a lock
        # that is before `with` protects anything. It does not handle them after a step of a loop.
        def __enter__(self) -> bool:
            for locked in iter(self.acquire, None):
                return locked
