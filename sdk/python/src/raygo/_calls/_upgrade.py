"""Moves an actor with checkpoints to a class of this program. internal/ipc/upgrade.go has the protocol."""

from __future__ import annotations

import contextlib
import hashlib
import sys
import zlib
from collections.abc import Mapping
from typing import Any

from raygo._calls import _call, _identity, _interface
from raygo._calls._actors import Actor
from raygo._calls._interface import DROP, KEEP, SCRIPT_CLASSES, Interface
from raygo._env import _guest, _runtime_env
from raygo._objects import _session, _values
from raygo._protocol import _wire

_QUERY_FIELD = 33
_CLASS, _ARGS = 1, 2  # of an Upgrade
_MAX_CODE = 4 << 20  # bytes of the pickled class, which goes into the job's log


def upgrade(
    actor: Actor, cls: type, interface: Interface, env: Mapping[str, Any], keep: list[str], drop: list[str]
) -> Actor:
    """Move an actor to `cls` in the runtime_env `env`, and return it with its new interface."""
    session, old = _session.current(), actor.interface
    if interface.is_async != old.is_async:
        raise ValueError(
            f"{interface.name} must have async methods if and only if the actor's class has: "
            "an upgrade does not change how many calls run at once"
        )
    if unknown := interface.groups() - {None, *old.options.get("concurrency_groups", ())}:
        raise ValueError(f"an upgrade cannot add concurrency groups, and the actor lacks {sorted(map(str, unknown))}")
    meta = interface._replace(options=old.options, code=_identity.of_class(cls)).encode()
    code = _pickled(cls)
    of_guest, _ = _guest.runtime_env(env)
    definition = {
        _wire.CLASS_FUNCTION: f"{interface.name}.__init__",
        _wire.CLASS_SIGNATURE: hashlib.sha256(code).hexdigest(),
        _wire.CLASS_OPTIONS: {
            _wire.ENV: _runtime_env.of_class(of_guest),
            _wire.ACTOR: {_wire.ACTOR_CLASS: interface.name, _wire.META: meta},
        },
        _wire.CLASS_CODE: code,
    }
    keywords = {SCRIPT_CLASSES: _classes_of_script(session.inline * 3 // 4), KEEP: keep, DROP: drop}
    arguments, _ = _call.pack(session, (), keywords, None)
    session.query("upgrade", actor.id.hex(), fields={_QUERY_FIELD: {_CLASS: definition, _ARGS: arguments}})
    return Actor(actor.id, meta, actor.ref)


def _classes_of_script(room: int) -> tuple[list[str], bytes]:
    """Pickle the script's classes that fit. The state may have instances of one that only the actor's callers name.

    Return the names of all classes, and a compressed pickle of a dict. In one pickle they share their globals.
    """
    members = vars(sys.modules["__main__"]).copy().items()
    classes = {name: cls for name, cls in members if issubclass(type(cls), type) and cls.__module__ == "__main__"}
    sizes = {}
    for name, cls in classes.items():
        with contextlib.suppress(Exception):  # then no caller can send it either
            data, refs = _values.pickled(cls)
            if not refs and len(data) <= _MAX_CODE:
                sizes[name] = len(zlib.compress(data))
    chosen = sorted((name for name in sizes if sizes[name] <= room), key=sizes.__getitem__)
    while True:
        packed = zlib.compress(_values.pickled({name: classes[name] for name in chosen})[0])
        if len(packed) <= room or not chosen:
            return list(classes), packed
        del chosen[len(chosen) * 7 // 8 :]


class _RulesCheck:
    """Is unpickled as `()`, but only by a raygo with our rules for upgrades.

    Only the actor's worker knows which raygo it has: a new program may have created the actor in a job of an old one.
    """

    def __reduce__(self) -> tuple[Any, ...]:
        def check(module: str, rules: int) -> tuple[()]:  # It is local so that it travels by value.
            if getattr(sys.modules.get(module), "UPGRADE_RULES", None) != rules:
                raise RuntimeError(
                    "the actor's job keeps a raygo before 0.8.0, whose upgrades can keep old code unnoticed. Read the "
                    "actor's state, as with actor.__ray_call__.remote(vars), and give that to an actor in a new job"
                )
            return ()

        return check, (_interface.__name__, _interface.UPGRADE_RULES)


def _pickled(cls: type) -> bytes:
    """Pickle a class as `Source` does. It must stand alone, since the actor's job outlives this program's objects."""
    code, refs = _values.pickled((cls, _RulesCheck(), False))
    if refs:
        raise ValueError(
            f"{cls.__name__} uses a ref or a handle through a global or a closure, which cannot move to the actor's "
            "job: pass it to a method instead"
        )
    if len(code) > _MAX_CODE:
        raise ValueError(
            f"{cls.__name__} takes {len(code):,} bytes with the globals that it uses, and the limit of an upgrade is "
            f"{_MAX_CODE:,}: pass large values to a method instead"
        )
    return code
