"""Says, at the end of a checkpoint, which code has saved it and what its classes were like.

    the pickle · the pickle of a Manifest · its length (uint32) · the code's identity (8) · _MARK

Only other code reads the manifest.
"""

from __future__ import annotations

import pickle
import struct
from typing import Any, NamedTuple

from raygo._worker._state import _outline
from raygo._worker._state._code import Code
from raygo._worker._state._outline import Outline

_MARK = b"\xffM"  # a pickle ends with a full stop
_END = struct.Struct("<I8s2s")


class Manifest(NamedTuple):
    """Describes the classes that a checkpoint refers to without having them."""

    actor: Outline | None  # Only the last checkpoint of an incarnation has it.
    loaded: dict[str, Outline]  # by label
    importable: list[Outline]


class Writer:
    """Makes the ends of an actor's checkpoints."""

    def __init__(self, code: Code, identity: bytes) -> None:
        self._code = code
        self._identity = identity
        self._latest: tuple[Any, bytes] = None, b""

    def end(self, loaded: set[type], importable: set[type], is_last: bool) -> bytes:
        """Return what follows a pickle that refers to these classes."""
        if (loaded, importable, is_last) != self._latest[0]:
            actor = _outline.of_actor(self._code.cls) if is_last else None
            by_label = {self._code.loaded[id(cls)]: _outline.of(cls) for cls in loaded}
            manifest = Manifest(actor, by_label, list(map(_outline.of, importable)))
            data = pickle.dumps(manifest, 5) if any(manifest) else b""
            self._latest = (loaded, importable, is_last), data + _END.pack(len(data), self._identity, _MARK)
        return self._latest[1]


def of_other_code(checkpoint: Any, identity: bytes) -> Manifest | None:
    """Return the manifest of a checkpoint that other code has saved, and otherwise None."""
    data = memoryview(checkpoint)
    if data[-len(_MARK) :] != _MARK:
        return None
    length, saver, _ = _END.unpack(data[-_END.size :])
    if saver == identity:
        return None
    return pickle.loads(data[-_END.size - length :]) if length else Manifest(None, {}, [])
