"""Creates actors, finds them, calls them and kills them. `raygo.actor` has the public classes around this."""

from __future__ import annotations

import functools
import pickle
import struct
from collections.abc import Callable, Mapping
from typing import Any

from raygo._calls import _actor_options, _call, _interface, _notices
from raygo._calls._interface import Interface
from raygo._calls._source import Source
from raygo._env import _late
from raygo._objects import _repeatable, _session, _store
from raygo._objects._generators import ObjectRefGenerator
from raygo._objects._refs import ObjectRef
from raygo._objects._session import Session
from raygo._protocol import _failures, _wire
from raygo._protocol._wire import HANDLE, TASK_ID
from raygo.exceptions import PendingCallsLimitExceeded, RaySystemError

_FIND, _KILL, _RESTART, _NAMED = range(1, 5)  # raygo.Op
_OP, _NAME, _NAMESPACE = range(1, 4)  # fields of raygo.Request
_MAX_SHAPES = 256
_MAX_VARIANTS = 64  # of a method's options that are kept
_LENGTH = struct.Struct("<H")

# The names of the classes whose callers see all that the actor's job prints. `_libraries` adds to it.
showing_all_output: set[str] = set()


class Actor:
    """An actor as one handle knows it. It keeps the actor alive if it has a `ref`."""

    __slots__ = ("handle", "id", "meta", "pending", "ref")

    def __init__(self, id: bytes, meta: bytes, ref: ObjectRef[Any] | None) -> None:
        self.id = id
        # The ID of the object whose holders keep the actor alive.
        self.handle = id + HANDLE
        # The encoded `Interface` of its class.
        self.meta = meta
        # This handle's ref to the object `handle`. It is None if the handle does not keep the actor alive.
        self.ref = ref
        self.pending: set[object] = set()  # its unfinished calls, if it has max_pending_calls

    def __reduce__(self) -> tuple[Any, ...]:
        ref = self.ref  # a detached actor outlives the session that counted the handle
        return Actor, (self.id, self.meta, ref if ref and not ref._entry.session.error else None)

    @property
    def interface(self) -> Interface:
        """The methods of the actor's class, and the options that hold for their calls."""
        return _interface.parse(self.meta)


class Method:
    """A method with the options of its calls. All handles with the same interface share it."""

    def __init__(self, interface: Interface, name: str, source: Source, options: Mapping[str, Any]) -> None:
        self.name = name
        self.options = options
        self.decorator: Callable[..., Any] | None = options.get(_interface.DECORATOR)
        self._interface = interface
        self._declared = interface.methods[name]
        self._source = source
        returns = options.get("num_returns")
        self.returns: int | str = returns if returns is not None else "streaming" if self._declared.yields else 1
        self._most_pending: int = interface.options.get("max_pending_calls", -1)
        # What `changed` has returned, by the options that it was given.
        self._variants: dict[object, Method] = {}
        # What `_define` last returned: the session's epoch and the added modules for which it is good, the number
        # by which the peer knows the method with its options, and the ref of its code if that travels as an object.
        self._class: tuple[object, bytes, bytes, ObjectRef[Any] | None] = (None, b"", b"", None)

    def changed(self, options: Mapping[str, Any]) -> Method:
        """Return the same method with some options changed."""
        try:
            key: object = tuple((name, type(value), value) for name, value in options.items())
            if known := self._variants.get(key):
                return known
        except TypeError:  # a list of exceptions
            key = None
        _actor_options.check_method(options, self._declared.yields)
        _actor_options.check_group(self._interface, options.get("concurrency_group"))
        given = {name: value for name, value in options.items() if value is not None}
        variant = Method(self._interface, self.name, self._source, {**self.options, **given})
        if key is not None and len(self._variants) < _MAX_VARIANTS:
            self._variants[key] = variant
        return variant

    def check(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> None:
        """Raise TypeError if the arguments do not fit."""
        _interface.check(self._source.name, self._declared.parameters, args, kwargs)
        if len(self._source.shapes) < _MAX_SHAPES:
            self._source.shapes.add((len(args), *kwargs) if kwargs else len(args))

    def call(self, actor: Actor, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        """Send a call, and return what stands for its results."""
        if ((len(args), *kwargs) if kwargs else len(args)) not in self._source.shapes:
            self.check(args, kwargs)
        session = _session.active()
        if session is None or session.error:
            session = _session.of_object(actor.id)
            session.check()  # in a forked child
        epoch, additions, number, code = self._class
        if epoch is not session.epoch or additions is not _late.additions():
            epoch, additions, number, code = self._class = self._define(session)
        if 0 < self._most_pending <= len(actor.pending):
            raise PendingCallsLimitExceeded(
                f"{self._source.name}() was not called: this handle has max_pending_calls={self._most_pending} "
                "calls that have not finished. Wait for one of them first."
            )
        if session.full:
            self._await_room(session, actor)
        arguments = _call.pack(session, args, kwargs, code, actor.handle, self._source.cutter)
        result = _call.submit(session, number, self.returns, arguments)
        if type(result) is ObjectRef:
            result._entry.of_method = True
            if actor.id in session.deaths:
                session.fail_early(result._entry, actor.id)
        elif type(result) is ObjectRefGenerator:
            result._stream.of_method = True
        else:
            for part in result or ():
                part._entry.of_method = True
        if self._most_pending > 0 and result is not None:
            _count_pending(session, actor.pending, result[0] if isinstance(result, list) else result)
        return result

    def _await_room(self, session: Session, actor: Actor) -> None:
        if actor.id not in session.full:
            return
        if session.actor and session.actor.constructor.id == actor.id:
            raise PendingCallsLimitExceeded(
                f"{self._source.name}() was not called: this actor's mailbox is full of its own calls, "
                "and it would wait for itself"
            )
        session.block(lambda: actor.id not in session.full, why=_wire.IN_CALL)

    def _define(self, session: Session) -> tuple[object, bytes, bytes, ObjectRef[Any] | None]:
        retry = self.options.get("retry_exceptions")
        code = self._source.code(
            session, tuple(retry) if isinstance(retry, (list, tuple)) else (), self.returns == "dynamic"
        )
        options = _actor_options.encode_method(session, self.options, self.returns)
        if archives := _late.variables(code.additions):
            options[_wire.ENV] = archives
        if self._interface.name in showing_all_output:
            options[_wire.METHOD][_wire.ALL_OUTPUT] = True
        definition = {
            _wire.CLASS_FUNCTION: self._source.name,
            _wire.CLASS_SIGNATURE: code.digest,
            _wire.CLASS_OPTIONS: options,
            _wire.CLASS_CODE: code.data,
        }
        return code.epoch, code.additions, _call.define(session, definition), code.ref


def _count_pending(session: Session, pending: set[object], result: ObjectRef[Any] | ObjectRefGenerator[Any]) -> None:
    """Keep a call in a set until it has ended. The peer tells that only to who holds its result."""
    pending.add(result)
    if isinstance(result, ObjectRefGenerator):
        session.when(lambda: result._stream.ended, lambda: pending.discard(result))
        return
    with session.lock:
        if result._entry.value is not None:
            pending.discard(result)
            return
        result._entry.callbacks += (lambda: pending.discard(result),)
    if not result._entry.asked:
        session.ask([result._entry])


@functools.lru_cache(1024)
def method(meta: bytes, name: str) -> Method:
    """Return a method with the options that its class and its actor give it. Raises KeyError if there is none."""
    interface = _interface.parse(meta)
    declared = interface.methods[name]
    options: dict[str, Any] = {
        key: interface.options[key] for key in ("max_task_retries", "enable_task_events") if key in interface.options
    }
    ahead = interface.options.get("_actor_generator_backpressure_num_objects")
    if ahead and declared.yields:
        options["_generator_backpressure_num_objects"] = ahead
    if declared.options:
        options |= pickle.loads(declared.options)
    return Method(interface, name, Source(_interface.Named(interface.name, name)), options)


def create(
    source: Source, interface: Interface, options: Mapping[str, Any], args: tuple[Any, ...], kwargs: dict[str, Any]
) -> Actor:
    """Start an actor of the class in `source`. This waits only if the actor has a name, to learn whether it is free."""
    session, name = _session.current(), options.get("name")
    if name:
        session.tidy()  # the last handle of an actor with that name may have just gone
        interface = interface._replace(code=source.class_code)
    if options.get("get_if_exists"):
        living = find(options["name"], options.get("namespace"), keep=True)
        if living:
            _tell_of_other_code(living, interface, options)
            return living
    _interface.check(f"{interface.name}.__init__", interface.methods["__init__"].parameters, args, kwargs)
    if draws := source.draws:
        source.draws = draws.note((*args, *kwargs.values()))
    meta = interface.encode()
    code = source.code(session, (), False)
    encoded = _actor_options.encode(session, options, interface, meta, source.function.__qualname__)
    encoded[_wire.ENV] |= code.variables | source.variables | _late.variables(code.additions)
    if options.get("checkpoint"):  # a state may depend on hash(), as the shards of a table do
        encoded[_wire.ENV].setdefault("PYTHONHASHSEED", _repeatable.hash_seed(session.job))
    written = getattr(source.function.__init__, "__code__", None)
    definition = {
        _wire.CLASS_FUNCTION: f"{interface.name}.__init__",
        _wire.CLASS_SIGNATURE: code.digest,
        _wire.CLASS_OPTIONS: encoded,
        _wire.CLASS_CALLER: f"{written.co_filename}:{written.co_firstlineno}" if written else "",
        _wire.CLASS_CODE: code.data,
    }
    number, arguments = (
        _call.define(session, definition),
        _call.pack(session, args, kwargs, code.ref, cutter=source.cutter),
    )
    id, session.may_stall = session.new_task_id(), True
    answer = _call.submit(session, number, 1 if name else 0, arguments, id)
    actor = Actor(id, meta, ObjectRef(session.own(id + HANDLE)))
    if name:
        found = _found(session, answer, keep=True)
        if found.id != id:
            _tell_of_other_code(found, interface, options)
            return found
    return actor


def _tell_of_other_code(found: Actor, asked: Interface, options: Mapping[str, Any]) -> None:
    """Warn if the actor that `get_if_exists` has found is not of the class that was asked for."""
    if found.meta.startswith(b"go:"):
        return
    theirs = found.interface
    if theirs.code and len(theirs.code) == len(asked.code):  # 0.6.0 has a shorter one, made by other rules
        is_same = theirs.code == asked.code
    else:
        is_same = theirs.methods.keys() == asked.methods.keys()
    if is_same:
        return
    if options.get("checkpoint"):
        remedy = f"ray.upgrade(handle, {asked.name}) moves it to this code, with its state"
    else:
        remedy = "To run this code, end the actor with ray.kill(handle), which discards its state"
    _notices.warn(f"actor {options['name']!r} exists already, and runs other code than this {asked.name}. {remedy}.")


def _found(session: Session, answer: ObjectRef[bytes], keep: bool) -> Actor:
    """Wait for an answer that names an actor, and return that actor.

    With `keep`, the result keeps the actor alive if it is of this job. Until then the answer does.
    """
    (found,) = _store.get(session, [answer], None)
    id = found[:TASK_ID]
    counted = keep and id.startswith(session.job_id)
    return Actor(id, found[TASK_ID:], ObjectRef(session.borrow(id + HANDLE)) if counted else None)


def _request(session: Session, request: dict[int, Any], returns: int, nested: list[bytes]) -> Any:
    options = {_wire.NUM_RETURNS: returns, _wire.NO_EVENTS: True, _wire.REQUEST: request}
    number = _call.define(session, {_wire.CLASS_FUNCTION: "request", _wire.CLASS_OPTIONS: options})
    return _call.submit(session, number, returns, (b"\0" + _wire.id_list(nested), ()))


def find(name: str, namespace: str | None, keep: bool = False) -> Actor | None:
    """Return the living actor of this name, if there is one. With `keep`, the result keeps it alive."""
    session = _session.current()
    session.tidy()
    request = {_OP: _FIND, _NAME: name, _NAMESPACE: _actor_options.namespace_of(session, namespace)}
    answer = _request(session, request, 1, [])
    try:
        return _found(session, answer, keep)
    except RaySystemError:
        if answer._entry.value and answer._entry.value[:2] == (_wire.FAILED, _failures.NO_ACTOR):
            return None
        raise


def kill(actor: Actor, may_restart: bool) -> None:
    """Kill an actor's process. Finalizers call this, so it waits for the answer only where that is safe."""
    if _session.active() is None and actor.ref:
        return  # the job has ended
    session = _session.current()
    if may_restart and session.may_wait():
        session.tidy()  # a restart spares the unsaved actors whose handles this process still holds
    answer = _request(session, {_OP: _RESTART if may_restart else _KILL}, 1, [actor.handle])
    if session.may_wait():
        _store.get(session, [answer], None)


def names() -> list[tuple[str, str]]:
    """Return the namespace and the name of each living actor that has one."""
    session = _session.current()
    (answer,) = _store.get(session, [_request(session, {_OP: _NAMED}, 1, [])], None)
    texts, at = [], 0
    while at < len(answer):
        start = at + _LENGTH.size
        at = start + _LENGTH.unpack_from(answer, at)[0]
        texts.append(answer[start:at].decode())
    return [(namespace or session.job, name) for namespace, name in zip(texts[::2], texts[1::2], strict=True)]
