"""Hashes the function and the arguments of a cached call, as they are sent."""

from __future__ import annotations

import hashlib
import weakref
from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from raygo._calls._definitions import Definitions
from raygo._calls._fingerprint import IncomparableError
from raygo._objects import _class_names, _reducers, _store, _values
from raygo._objects._cached import is_of_script
from raygo._objects._refs import ObjectRef
from raygo._objects._session import Session

_T = TypeVar("_T")
_MAX_CLASSES = 1024  # in `_classes`. A full table is emptied.

# The digests of the values that this process has put.
_puts: weakref.WeakKeyDictionary[ObjectRef[Any], bytes] = weakref.WeakKeyDictionary()
# The digests of the script's classes among arguments, by the hash of their pickles. Walking one takes far longer.
_classes: dict[bytes, bytes] = {}


class Key(Definitions):
    """A walk for the key of a call."""

    def __init__(self, session: Session) -> None:
        super().__init__()
        self._session = session
        self._members_sent: dict[type, dict[str, Any]] = {}

    def unpickle(self, load: Callable[[], _T]) -> _T:
        """Load a value to walk over. The script's classes count as its pickle has them, even if they have changed."""
        token = _reducers.members_sent.set(self._members_sent)
        try:
            return load()
        finally:
            _reducers.members_sent.reset(token)

    def _members(self, cls: type) -> Mapping[str, Any]:
        return self._members_sent.get(cls, vars(cls))

    def _class(self, cls: type) -> Any:
        """A call can see the order of a class's attributes."""
        members = self._members(cls).items()
        names = [name for name, value in members if name[:1] != "_" and _reducers.is_constant(value)]
        return super()._class(cls), names

    def _of_compound(self, value: Any) -> bytes:
        if issubclass(type(value), ObjectRef) and value._entry.is_put:  # The peer compares other refs.
            return _of_put(self._session, value)
        return super()._of_compound(value)

    def _of_class(self, cls: type) -> bytes:
        """A result has the names of the classes that travel by value, so the key needs them too."""
        digest = super()._of_class(cls)
        name = _class_names.for_key(cls) if is_of_script(cls) else ""
        return self._ordered("named", [digest, name.encode(errors="backslashreplace")]) if name else digest


class Arguments(Key):
    """A walk over the arguments of one call."""

    def _of_class(self, cls: type) -> bytes:
        if not is_of_script(cls):
            return super()._of_class(cls)
        pickled, refs = _values.pickled(cls)
        if refs:
            return super()._of_class(cls)
        state = hashlib.sha256(pickled).digest()
        digest = _classes.get(state)
        if digest is None:
            if len(_classes) >= _MAX_CLASSES:
                _classes.clear()
            digest = _classes[state] = Key(self._session).whole(cls)
        return digest


def _of_put(session: Session, ref: ObjectRef[Any]) -> bytes:
    if ref not in _puts:
        walk = Key(session)
        digest = walk.whole(["put", *walk.unpickle(lambda: _store.get(session, [ref], None))])
        if walk.refs:
            raise IncomparableError("a value that was put has the ref of a task inside it, or one that was dropped")
        _puts[ref] = digest
    return _puts[ref]
