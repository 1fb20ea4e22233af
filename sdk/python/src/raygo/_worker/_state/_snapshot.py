"""Puts the parts of an actor's state together, and takes them apart at a restore.

Every checkpoint takes a quick look for changes outside the instance. An *audit* looks at everything. It follows the
constructor, the first call of each method, and whatever the quick look has noticed. Further ones get a fixed share of
the time.
"""

from __future__ import annotations

import contextlib
import functools
import pickle
import time
from typing import Any

from raygo._objects._refs import ObjectRef
from raygo._protocol._dicts import DICTS
from raygo._worker._state import _losses, _manifest, _rebuild
from raygo._worker._state._code import Code
from raygo._worker._state._losses import Loss, Losses
from raygo._worker._state._names import Names
from raygo._worker._state._pickler import Pickled, Pickler
from raygo._worker._state._rebuild import Call, Parts
from raygo._worker._state._settings import Settings
from raygo._worker._state._upgrade import Upgrade
from raygo._worker._state._variables import Variables

_AUDIT_SHARE = 0.01  # of the time
_AUDIT_BURST = 0.02  # seconds of that share that can be saved up
_MAX_DEPTH = 8  # of the path to a value that cannot be pickled


class State:
    """The state of the actor in this process. It is made before the instance, to learn what the actor changes."""

    def __init__(self, cls: type, identity: bytes, recipes: dict[str, bytes]) -> None:
        """`identity` is the same in all incarnations that have the same code. `recipes` are those of the script."""
        self._identity = identity
        self._code = Code(cls)
        self._code.add_imported()
        self._losses = Losses(self._code)
        self._variables = Variables(self._code, self._losses)
        self._settings = Settings(self._code, self._losses)
        self._names = Names(self._code, recipes)
        self._manifest = _manifest.Writer(self._names, identity)
        self._pickler = Pickler(self._code, self._manifest)
        self._suspected: set[Loss] = set()  # the kinds of loss that the pickler has noted so far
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
        self._losses.of_unassigned()
        return instance

    def _loads(self, keywords: dict[str, Any], data: Any, buffers: Any) -> Any:
        self._names.add_new()
        manifest = _manifest.of_other_code(data, self._identity)
        if manifest is None:
            return pickle.loads(data, buffers=buffers)
        upgrade = _rebuild.upgrade = Upgrade(self._names, manifest, keywords)
        try:
            loaded = upgrade.load(data, buffers)
        except _manifest.MismatchError as error:
            if not manifest.endangered:
                raise
            lost = ", ".join(sorted(manifest.endangered))
            raise _manifest.MismatchError(f"{error}. The restore of the old code may lose {lost}") from error
        finally:
            _rebuild.upgrade = None
            self._code.unassigned.clear()  # New code may do without them, and `Upgrade` has judged that.
        self._code.unassigned += upgrade.lost
        self._losses.of_unchecked(upgrade.unchecked)
        return loaded

    def _restore_parts(self, parts: Parts) -> Any:
        self._losses.told |= parts.told
        self._settings.restore(parts.settings, generators=False)
        for name in parts.late:
            self._code.add_late(name)
        self._variables.watch_new()
        _rebuild.arrays = parts.arrays
        try:
            instance = _rebuild.loads(parts.pickled, parts.buffers)
        finally:
            _rebuild.arrays = []
        self._settings.restore(parts.settings, generators=True)
        return instance

    def save(self, instance: Any, is_last: bool = False) -> tuple[bytes | Parts, list[ObjectRef[Any]]]:
        """Return a pickle or the parts for one, and the refs in it. Raises TypeError if there can be none."""
        self._manifest.is_last = is_last
        try:
            pickled = self._pickle(instance)
        except Exception as error:
            pickled = self._pickle_plainly(instance, error)
        extras = self._settings.changed, self._code.late, self._losses.told
        if not (pickled.table or pickled.buffers or any(extras)):
            return pickled.data, pickled.refs
        arrays = pickled.table.rows() if pickled.table else []
        return Parts(pickle.PickleBuffer(pickled.data), pickled.buffers, arrays, *extras), pickled.refs

    def _pickle(self, instance: Any) -> Pickled:
        if self._is_audit_needed or time.monotonic() >= self._next_audit or not self._variables.seem_unchanged():
            return self._audit(instance)
        try:
            pickled = self._pickle_with_variables(instance)
        except Exception:  # a variable may be the cause, which an audit leaves out
            return self._audit(instance)
        if self._pickler.unknown or not self._suspected.issuperset(pickled.suspects):
            return self._audit(instance)
        self._settings.update(thorough=False)
        self._losses.of_activities(thorough=False)
        return pickled

    def _pickle_with_variables(self, instance: Any) -> Pickled:
        if not self._variables.kept:
            return self._pickler.pickle(instance)
        labels = [each.label for each in self._variables.kept]
        # They come first, since a __setstate__ may read them.
        variables = [Call(_rebuild.assign, each.label, each.read()) for each in self._variables.kept]
        return self._pickler.pickle(Call(_rebuild.last, variables, instance), variables=labels)

    def _audit(self, instance: Any) -> Pickled:
        began = time.thread_time()
        self._code.add_new_names()
        self._code.add_imported()
        self._losses.of_lazy_imports()
        self._variables.watch_new(is_after_call=True)
        fields = _losses.fields(instance)
        shared = self._variables.mutable_values() & fields.keys()
        if shared:
            self._pickler.pickle(instance, among=shared)  # a __getstate__ may leave some out
        shared.update(id(value) for value in self._variables.sharing_parts(fields) if self._pickler.can_pickle(value))
        self._variables.audit(shared, self._pickler.can_pickle)

        pickled = self._pickle_with_variables(instance)
        self._suspected.update(pickled.suspects)
        self._losses.of_values(pickled.suspects, pickled.table.owners.values() if pickled.table else (), fields)
        self._losses.of_activities(thorough=True)
        self._settings.update(thorough=True)
        self._is_audit_needed = bool(self._pickler.unknown)
        while self._pickler.unknown:
            self._code.add_late(self._pickler.unknown.pop())
        self._variables.watch_new(is_after_call=True)
        self._names.add_new()

        earliest = time.monotonic() - _AUDIT_BURST / _AUDIT_SHARE
        self._next_audit = max(self._next_audit, earliest) + (time.thread_time() - began) / _AUDIT_SHARE
        return pickled

    def _pickle_plainly(self, instance: Any, why: Exception) -> Pickled:
        """Save what pickle alone would. The attempt to keep more must not fail a call."""
        try:
            pickled = self._pickler.pickle(instance, plain=True)
        except Exception as error:
            raise TypeError(
                f"the state of {type(instance).__name__} cannot be saved, because of "
                f"{self._culprit(instance, plain=True)}: {error}. "
                "Leave that out with __getstate__, and make it again in __setstate__"
            ) from error
        self._settings.update(thorough=False)
        if "plain" not in self._losses.told:
            self._losses.warn(
                "plain",
                f"{self._culprit(instance, plain=False)} cannot be saved whole ({why!r}), so a restore may lose "
                "shared memory, gradients, class attributes and globals. Save it yourself in __getstate__",
            )
        return pickled

    def _culprit(self, value: Any, plain: bool) -> str:
        """Return the path to the part of an instance that cannot be pickled."""
        path = "self"
        seen = {id(value)}
        for _ in range(_MAX_DEPTH):
            unseen = (pair for pair in _parts(value) if id(pair[1]) not in seen)
            step, value = next((pair for pair in unseen if not self._pickler.can_pickle(pair[1], plain)), ("", None))
            path += step
            seen.add(id(value))
        return path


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
