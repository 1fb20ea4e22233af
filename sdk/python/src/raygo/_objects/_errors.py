"""Pickles what a task raised, so that as much of it arrives as can.

Each field is a pickle of its own. One that cannot be written here, or read there, is replaced by an
`Unsent`, and the exception keeps its class and its other fields.
"""

from __future__ import annotations

import pickle
import reprlib
import zlib
from collections import deque
from typing import Any, NoReturn

from raygo._objects import _reducers, _store, _values
from raygo._objects._refs import ObjectRef, keep_for_ever
from raygo._objects._session import Session
from raygo._objects._steps import Call
from raygo._protocol import _failures
from raygo.exceptions import UnserializableException, _blank, _fill, _members, _State, _state

_MAX_INLINE = 4 << 20  # bytes of fields in a failure; the others go to the store
_COMPRESS_ABOVE = 64 << 10
_MAX_DEPTH = 20  # of causes and groups
_NO_TYPE = "the name of a remote class is not a type: write super().method(), or Name.__ray_actor_class__"
_ADVICE = {
    "read-only": "arrays reach a task read-only, since they are shared. Change a copy: array.copy()",
    "on __main__": "a spawned process cannot import the script: use get_context('fork'), raygo.Pool or a module",
    "as __main__.": "a spawned process cannot import the script: use get_context('fork'), raygo.Pool or a module",
}

# A failure holds no refs, so the process that raised it keeps the latest of its stored fields alive.
_stored: deque[ObjectRef[Any]] = deque(maxlen=32)


class Unsent:
    """Stands for a field of an exception that did not travel. It prints as the field did."""

    def __init__(self, text: str, why: str) -> None:
        self._text, self._why = text, why

    def __repr__(self) -> str:
        return self._text

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("__"):
            raise AttributeError(name)
        raise AttributeError(f"{self._text} did not come with the task's exception, so it has no {name}: {self._why}")


def encode(
    session: Session,
    error: BaseException,
    function: str,
    task: bytes,
    attempt: int,
    refusal: _failures.Refusal | None = None,
) -> bytes:
    """Encode what a task raised as a FAILED value."""
    cause, packer = _failures.cause_of(error), Packer(session)
    if cause is not error and "__notes__" in vars(error):  # they may have been added on the way
        vars(cause)["__notes__"] = vars(error)["__notes__"]
    try:
        data = pickle.dumps(packer.exception(cause), 5)
    except Exception:
        data = b""
    if len(data) > 2 * _MAX_INLINE:  # it has countless small fields
        data = pickle.dumps(Call(_rebuild, packer.classes(cause), _short(cause), (), ((), {}, {})), 5)
        packer.lost.append("this exception's fields are too large to send")
    if cause is error and isinstance(error, (ValueError, pickle.PicklingError)):
        packer.lost += [advice for sign, advice in _ADVICE.items() if sign in str(error.args[:1])]
    if cause is error and type(error) is TypeError and "ActorClass" in str(error.args[:1]):
        packer.lost.append(_NO_TYPE)
    actor = session.actor.labels() if session.actor else ""
    origin = _failures.Origin(function, task, attempt, session.peer, session.pid, actor)
    return _failures.encode(error, origin, data, packer.lost[:10], refusal)


class Packer:
    """Takes one exception apart into fields that are pickled separately.

    Its methods return placeholders. Unpickling a placeholder gives the exception, or the field, that it was made from.
    """

    def __init__(self, session: Session | None = None) -> None:
        """With a session, fields that a failure has no room for go to its store."""
        # A sentence for each part that could not be sent, with the reason. They are added to the traceback.
        self.lost: list[str] = []
        self._session = session
        # The bytes of fields that the failure can still carry itself. It may become negative.
        self._room = _MAX_INLINE
        # Each value that was packed, by id(), and its placeholder. Keeping the value keeps its id() unique.
        self._packed: dict[int, tuple[object, object]] = {}
        self._depth = 0

    def exception(self, error: BaseException) -> object:
        """Pack an exception, with those that it has as causes, members or fields."""
        if id(error) in self._packed:
            return self._packed[id(error)][1]
        self._packed[id(error)] = error, Call(UnserializableException, _short(error))  # if it leads to itself
        if self._depth < _MAX_DEPTH:
            self._depth += 1
            links = [None if link is None else self.exception(link) for link in (error.__cause__, error.__context__)]
            packed = Call(_link, self._by_its_own_rule(error) or self._by_fields(error), *links)
            self._packed[id(error)] = error, packed
            self._depth -= 1
        return self._packed[id(error)][1]

    def classes(self, error: BaseException) -> list[object]:
        """Pack an exception's class and its bases."""
        return [self._field("its class", cls) for cls in type(error).__mro__ if issubclass(cls, BaseException)]

    def _by_its_own_rule(self, error: BaseException) -> object:
        """Pack an exception that defines its own pickling. Return None if it does not, or if that fails."""
        if not _reducers.has_own_rule(error):
            return None
        try:
            data = _pickled(error)
            if not isinstance(pickle.loads(data), BaseException):
                return None
            notes = self._field("__notes__", vars(error).get("__notes__"))
            return Call(_or_stand_in, self._loaded(data, error), self.classes(error), _short(error), notes)
        except Exception:
            return None

    def _by_fields(self, error: BaseException) -> object:
        """Pack an exception as its class, its args and its attributes, so that no constructor has to run."""
        args, slots, fields = _state(error)
        if members := _members(error):
            members = members[0], [self.exception(member) for member in members[1]]
        state = (
            members or tuple(self._field(f"args[{i}]", arg) for i, arg in enumerate(args)),
            {name: self._field(name, value) for name, value in slots.items()},
            {name: self._field(name, value) for name, value in fields.items()},
        )
        return Call(_rebuild, self.classes(error), _short(error), members, state)

    def _field(self, name: str, value: object) -> object:
        """Pack one field. If it cannot be pickled, it becomes an `Unsent`, and `name` is noted in `lost`."""
        if isinstance(value, BaseException):
            return self.exception(value)
        if value is None or type(value) in (bool, int, float):
            return value
        if id(value) not in self._packed:
            try:
                packed: object = self._loaded(_pickled(value), value)
            except Exception as why:
                packed = Call(Unsent, _short(value), str(why))
                self.lost.append(f"{name} of this exception could not be sent: {why}")
            self._packed[id(value)] = value, packed
        return self._packed[id(value)][1]

    def _loaded(self, data: bytes, value: object) -> Call:
        """Return the placeholder for `data`, the pickle of `value`. A large one is compressed, and may be stored."""
        if compressed := len(data) > _COMPRESS_ABOVE:
            data = zlib.compress(data, 1)
        if self._session and compressed and len(data) > self._room:
            _stored.append(_store.put(self._session, _values.encode(data)))
            return Call(_load_stored, _stored[-1].binary(), _short(value))
        self._room -= len(data)
        return Call(_load, data, compressed, _short(value))


def _pickled(value: object) -> bytes:
    data, refs = _values.pickled(value)
    for ref in refs:
        keep_for_ever(ref)
    return data


def _short(value: object) -> str:
    """Return a short text for a value, which is shown if the value itself does not arrive."""
    if isinstance(value, (str, bytes, bytearray)):
        value = value[:200]
    try:
        if isinstance(value, BaseException):
            return _failures.text(f"{type(value).__name__}: {value}", 1000)
        return _failures.text(reprlib.repr(value) if isinstance(value, (list, tuple, dict, set)) else repr(value), 200)
    except Exception:
        return f"<{type(value).__name__}>"


def _load(data: bytes, compressed: bool, text: str) -> object:
    try:
        return pickle.loads(zlib.decompress(data) if compressed else data)
    except Exception as why:
        return Unsent(text, f"this process cannot unpickle it: {why!r}")


def _load_stored(id: bytes, text: str) -> object:
    try:
        ref: ObjectRef[bytes] = ObjectRef(id)
        return _load(_store.get(ref._entry.session, [ref], None)[0], True, text)
    except Exception as why:
        return Unsent(text, f"it was large, and its worker has not kept it: {why}")


def _rebuild(classes: list[Any], text: str, members: tuple[Any, ...], state: _State) -> BaseException:
    """Make an exception of the first of `classes`, or else of a substitute derived from a later one, a base."""
    for cls in classes:
        try:
            if cls is not classes[0]:
                bases = () if cls in (Exception, BaseException) else (cls,)
                cls = type(
                    text.partition(":")[0],
                    (UnserializableException, *bases),
                    {"__module__": "raygo.exceptions", "__str__": lambda _: text},
                )
            error: BaseException = _blank(cls, members)
        except Exception:  # this process lacks the class, or cannot make one
            continue
        _fill(error, state)
        return error
    return UnserializableException(text)


def _or_stand_in(error: object, classes: list[Any], text: str, notes: object) -> BaseException:
    """Return `error` with its notes. If it could not be unpickled, return a substitute instead."""
    if not isinstance(error, BaseException):
        error = _rebuild([None, *classes], text, (), ((text,), {}, {}))
    if isinstance(notes, list):
        vars(error)["__notes__"] = notes
    return error


def _link(error: BaseException, cause: BaseException | None, context: BaseException | None) -> BaseException:
    for name, link in (("__cause__", cause), ("__context__", context)):
        if link is not None:
            BaseException.__setattr__(error, name, link)  # it may be frozen
    return error
