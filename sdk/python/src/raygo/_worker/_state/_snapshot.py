"""Puts the parts of an actor's state together, and takes them apart at a restore.

Every checkpoint looks for changes outside the instance. An *audit* chooses the variables to save, and searches the
instance and the process for what would be lost. It follows the constructor, the first call of each method, and any
change of a variable or of the references to its value. Further ones get a fixed share of the time.
"""

from __future__ import annotations

import contextlib
import functools
import pickle
import time
from typing import Any

from raygo._objects._refs import ObjectRef
from raygo._objects._steps import Call
from raygo._protocol._dicts import DICTS
from raygo._worker._state import _manifest, _rebuild, _unsaved
from raygo._worker._state._activities import Activities
from raygo._worker._state._code import Code
from raygo._worker._state._pickler import Pickled, Pickler
from raygo._worker._state._rebuild import Parts
from raygo._worker._state._settings import Settings
from raygo._worker._state._unsaved import UnsavedError
from raygo._worker._state._upgrade import Upgrade
from raygo._worker._state._variables import Variables

_AUDIT_SHARE = 0.01  # of the time
_AUDIT_BURST = 0.02  # seconds of that share that can be saved up
_MAX_DEPTH = 8  # of the path to a value that cannot be pickled


class State:
    """The state of the actor in this process. It is made before the instance, to learn what the actor changes."""

    def __init__(self, cls: type, identity: bytes) -> None:
        """`identity` is the same in all incarnations that have the same code."""
        self._identity = identity
        self._code = Code(cls)
        self._settings = Settings(self._code)
        self._variables = Variables(self._code)
        self._activities = Activities(self._code)
        self._values = _unsaved.Values(self._code)
        self._pickler = Pickler(self._code, _manifest.Writer(self._code, identity))
        self._code.follow_imports(self._variables.watch_new)
        self._is_audit_needed = True
        # The time by monotonic() from which audits have not used more than their share.
        self._next_audit = 0.0

    def need_audit(self) -> None:
        """Have the next checkpoint look at everything."""
        self._is_audit_needed = True

    def restore(self, checkpoint: bytes, keywords: dict[str, Any]) -> Any:
        """Return the instance that a checkpoint has, and set its code and its process up as they were.

        `keywords` are those of `Upgrade`, if other code has saved the checkpoint.
        """
        _rebuild.code = self._code
        _rebuild.loads = functools.partial(self._loads, keywords)
        saved = _rebuild.loads(checkpoint, ())
        instance = self._restore_parts(saved) if type(saved) is Parts else saved
        self._variables.share_constants(instance)
        return instance

    def _loads(self, keywords: dict[str, Any], data: Any, buffers: Any) -> Any:
        manifest = _manifest.of_other_code(data, self._identity)
        upgrade = _rebuild.upgrade = Upgrade(self._code, manifest, keywords) if manifest else None
        try:
            return upgrade.load(data, buffers) if upgrade else pickle.loads(data, buffers=buffers)
        finally:
            _rebuild.upgrade = None
            _rebuild.spared.clear()

    def _restore_parts(self, parts: Parts) -> Any:
        self._settings.restore_before(parts.settings)
        _rebuild.arrays = parts.arrays
        try:
            instance = _rebuild.loads(parts.pickled, parts.buffers)
        finally:
            _rebuild.arrays = []
        self._settings.restore_after(parts.settings)
        return instance

    def save(self, instance: Any, is_last: bool = False) -> tuple[bytes | Parts, list[ObjectRef[Any]]]:
        """Return a pickle or the parts for one, and the refs in it. Raises TypeError if it would not be whole.

        An upgrade starts from the last checkpoint of an incarnation.
        """
        try:
            pickled = self._audit(instance, True) if is_last else self._pickle(instance)
        except Exception as error:
            self._is_audit_needed = True
            why = str(error) if isinstance(error, UnsavedError) else self._explain(instance, error)
            cause = None if isinstance(error, UnsavedError) else error
            raise TypeError(f"no checkpoint of {type(instance).__name__} can be saved: {why}") from cause
        if not (pickled.table or pickled.buffers or self._settings.changed):
            return pickled.data, pickled.refs
        arrays = pickled.table.rows() if pickled.table else []
        return Parts(pickle.PickleBuffer(pickled.data), pickled.buffers, arrays, self._settings.changed), pickled.refs

    def _pickle(self, instance: Any) -> Pickled:
        if self._is_audit_needed or time.monotonic() >= self._next_audit or not self._variables.seem_unchanged():
            return self._audit(instance)
        self._activities.check(thorough=False)
        try:
            pickled = self._pickle_with_variables(instance)
        except Exception:  # A variable may be the cause, and an audit names it.
            return self._audit(instance)
        if pickled.suspects:
            self._values.check(instance, pickled.suspects)
        self._settings.update(thorough=False)
        return pickled

    def _pickle_with_variables(self, instance: Any, is_last: bool = False, among: set[int] | None = None) -> Pickled:
        if not self._variables.kept:
            return self._pickler.pickle(instance, is_last, among)
        # They come first, since a __setstate__ may read them.
        variables = [Call(_rebuild.assign, each.label, each.read()) for each in self._variables.kept]
        return self._pickler.pickle(Call(_rebuild.last, variables, instance), is_last, among)

    def _pickle_with_shared(self, instance: Any) -> Pickled:
        """Add the variables of which the pickle has a part. Each may have a part of a further one."""
        while True:
            saved = self._variables.parts()
            pickled = self._pickle_with_variables(instance, among=saved)
            saved.update(map(id, pickled.table.owners.values()) if pickled.table else ())
            if not self._variables.keep_sharing(saved, self._pickler.can_pickle):
                return pickled

    def _audit(self, instance: Any, is_last: bool = False) -> Pickled:
        began = time.thread_time()
        self._activities.check(thorough=True)
        self._variables.audit(self._pickler.can_pickle)
        pickled = self._pickle_with_shared(instance)
        if is_last:
            with contextlib.suppress(Exception):  # A handover must not fail for what only upgrades need.
                pickled = self._pickle_with_variables(instance, is_last)
        self._variables.note_references()
        fields = _unsaved.fields(instance, self._code)
        self._values.audit(fields, pickled.suspects, pickled.table.owners.values() if pickled.table else ())
        self._settings.update(thorough=True)

        self._is_audit_needed = False
        earliest = time.monotonic() - _AUDIT_BURST / _AUDIT_SHARE
        self._next_audit = max(self._next_audit, earliest) + (time.thread_time() - began) / _AUDIT_SHARE
        return pickled

    def _explain(self, value: Any, error: Exception) -> str:
        """Name the part of an instance that cannot be pickled."""
        path = "self"
        seen = {id(value)}
        for _ in range(_MAX_DEPTH):
            unseen = (pair for pair in _parts(value) if id(pair[1]) not in seen)
            step, value = next((pair for pair in unseen if not self._pickler.can_pickle(pair[1])), ("", None))
            path += step
            seen.add(id(value))
        return f"{path} cannot be pickled ({error}). {_unsaved.REMAKE}"


def _parts(value: Any) -> list[tuple[str, Any]]:
    """List what is pickled of a value, each with the expression that selects it."""
    if isinstance(value, DICTS):
        return [(f"[{key!r}]", item) for key, item in value.items()]
    if isinstance(value, (list, tuple)):
        return [(f"[{index}]", item) for index, item in enumerate(value)]
    with contextlib.suppress(Exception):
        state = value.__getstate__() if hasattr(value, "__getstate__") else vars(value)
        return [(f".{name}", item) for name, item in state.items()]
    return []
