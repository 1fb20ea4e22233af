"""Settles whether a worker or its peer has a task that was sent ahead. Package ipc of Go has the protocol.

The reader cannot answer a Recall while native code holds the GIL, so the peer takes tasks back through shared memory.
"""

from __future__ import annotations

import mmap
import os
import struct
from fcntl import LOCK_EX, LOCK_UN, lockf

from raygo._protocol._wire import TASK_ID

_NUMBER = struct.Struct("Q")
# Where the last number that each side has claimed is in the spool's file.
_WORKER = (64 << 10) + TASK_ID
_PEER = _WORKER + _NUMBER.size


class Claims:
    """The worker's side of the claims. It takes over the descriptor of the worker's spool."""

    def __init__(self, spool: int) -> None:
        os.set_inheritable(spool, False)
        self._spool = spool
        self._shared = mmap.mmap(spool, _PEER + _NUMBER.size)

    def claim(self, number: int) -> bool:
        """Claim the Execute of this number, unless the peer has. Only one thread at a time may call this."""
        lockf(self._spool, LOCK_EX)
        try:
            if number <= _NUMBER.unpack_from(self._shared, _PEER)[0]:
                return False
            _NUMBER.pack_into(self._shared, _WORKER, number)
            return True
        finally:
            lockf(self._spool, LOCK_UN)
