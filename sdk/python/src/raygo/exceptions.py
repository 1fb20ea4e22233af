"""The errors that raygo raises. They have the names that Ray gives them."""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Callable
from types import MemberDescriptorType
from typing import Any, cast

_State = tuple[tuple[Any, ...], dict[str, Any], dict[str, Any]]
_ARGS = vars(BaseException)["args"]  # a subclass may hide it behind a property


class RayError(Exception):
    """The base of all errors here."""


class RayTaskError(RayError):
    """A task raised an exception.

    The error that `get` raises is also an instance of the class that the task raised. `cause` is
    the task's own exception, and the text shows the task's traceback.

    Some exceptions arrive changed:

    - A field that cannot be pickled becomes a placeholder that prints like it.
    - Fields of more than 4 MiB after compression arrive only while the worker lives, for its last 32 such
      exceptions.
    - A field named `cause` is `error.cause.cause`.
    - A class that the caller cannot import becomes an `UnserializableException`.
    - `StopIteration` becomes a `RuntimeError`, so that it cannot end the caller's loop.
    - `KeyboardInterrupt` becomes a `TaskCancelledError`, and `SystemExit` a `WorkerCrashedError` after the retries.

    A detached job does not print the error of a task whose ref was dropped before it failed.
    """

    _actor_labels = ""  # which actor ran it, if it is a method
    _host = ""  # the machine that ran it

    def __init__(
        self, function_name: str, traceback_str: str, cause: BaseException, pid: int = 0, peer: str = ""
    ) -> None:
        super().__init__(function_name, traceback_str, cause, pid, peer)
        self.function_name = function_name
        self.traceback_str = traceback_str
        self.cause = cause
        self.pid = pid
        self.peer = peer
        self.ip: str | None = None  # `peer` says where the task ran

    def __str__(self) -> str:
        host = self._host and f"host={self._host}"
        where = ", ".join(filter(None, (f"pid={self.pid}", f"peer={self.peer[-8:]}", host, self._actor_labels)))
        return f"{self.function_name}() failed ({where})\n{self.traceback_str.rstrip()}"

    def __repr__(self) -> str:
        return f"RayTaskError({self.function_name}: {self.cause!r})"

    def as_instanceof_cause(self) -> RayTaskError:
        """Return this error as an instance of its cause's class too, or of the nearest base that can be subclassed.

        SystemExit and KeyboardInterrupt stay a plain RayTaskError.
        """
        return self if isinstance(self, type(self.cause)) else _combined(self, self.__str__)

    make_dual_exception_instance = as_instanceof_cause


def _combined(plain: RayTaskError, text: Callable[[], str]) -> RayTaskError:
    """Make an error that is `plain` and its cause at once. The cause's fields come first, except for `cause`."""
    cause = plain.cause
    if isinstance(cause, (SystemExit, KeyboardInterrupt)):
        return plain
    name = f"RayTaskError({type(cause).__name__})"
    members = {
        "__module__": __name__,
        "__init__": lambda *_: None,
        "__getattr__": lambda _, name: getattr(cause, name),
        "__setattr__": BaseException.__setattr__,  # the cause may be frozen
        "__bool__": lambda _: True,  # a future takes a false exception for none
        "__str__": lambda _: text(),
        "__repr__": lambda _: f"{name}({cause!r})",
        "__reduce__": lambda _: (RayTaskError.as_instanceof_cause, (plain,)),
        "cause": cause,
        "_plain": plain,
    }
    base = RuntimeError if isinstance(cause, (StopIteration, StopAsyncIteration)) else type(cause)
    group = _members(cause)
    if group:  # a group that is an Exception may hold nothing else
        wrapped = [e if isinstance(e, Exception) else RayTaskError(plain.function_name, repr(e), e) for e in group[1]]
        group = group[0], [e.as_instanceof_cause() if isinstance(e, RayTaskError) else e for e in wrapped]
    error = _subclass_instance(name, base, members, cause, group)
    if error is None:
        return plain
    args, slots, fields = _state(cause)
    own = {key: value for key, value in vars(plain).items() if not hasattr(type(cause), key)}
    _fill(error, (args, slots, own | fields | {"cause": cause}))
    if cause.__cause__ is not None:
        error.__cause__ = cause.__cause__
    return error


def _subclass_instance(
    name: str, base: type, members: dict[str, Any], cause: BaseException, group: tuple[Any, ...]
) -> RayTaskError | None:
    """Make a RayTaskError that is a `base` too, or else an instance of the nearest of its bases that allows that."""
    for each in base.__mro__:
        if not issubclass(each, BaseException):
            continue
        with contextlib.suppress(Exception):
            cls = type(name, (RayTaskError, each), members)
            try:
                error: RayTaskError = _blank(cls, group)
            except TypeError:  # It is written in C or Rust, and tells pickle how to make one.
                make, args, *_ = cast(Any, cause.__reduce__())
                error = each.__new__(cls, *args) if make is each else getattr(cls, make.__name__)(*args)
            if isinstance(error, cls):
                return error
        _warn_once(base.__name__)
    return None


def _members(error: BaseException) -> tuple[Any, ...]:
    """Return the message and the members of an exception group, and nothing for another exception."""
    return (error.message, list(error.exceptions)) if isinstance(error, BaseExceptionGroup) else ()


def _blank(cls: type[Any], members: tuple[Any, ...] = ()) -> Any:
    """Make an exception without calling its constructor, whose arguments nobody knows."""
    for base in cls.__mro__:
        if base.__module__ == "builtins":
            with contextlib.suppress(TypeError):  # another base has the instance's layout
                return base.__new__(cls, *members)
    raise TypeError(f"only its own constructor can make a {cls.__name__}")


def _slots(cls: type) -> dict[str, Any]:
    """Find the attributes that are not in an instance's dict, such as the errno of an OSError."""
    bases = [base for base in reversed(cls.__mro__) if base not in (BaseException, BaseExceptionGroup)]
    return {name: slot for base in bases for name, slot in vars(base).items() if isinstance(slot, MemberDescriptorType)}


def _state(error: BaseException) -> _State:
    """Return the arguments, slots and other fields of an exception."""
    slots = {}
    for name, slot in _slots(type(error)).items():
        with contextlib.suppress(AttributeError):  # it was never set
            # A built-in class prints a None that was set, and not one that it has by default.
            if slot.__get__(error) is not None or slot.__objclass__.__module__ != "builtins":
                slots[name] = slot.__get__(error)
    if isinstance(error, AttributeError):
        slots.pop("obj", None)  # whatever lacked the attribute: it may be a whole model
    return _ARGS.__get__(error), slots, dict(vars(error))


def _fill(error: BaseException, state: _State) -> None:
    """Undo `_state`."""
    args, slots, fields = state
    _ARGS.__set__(error, args)
    vars(error).update(fields)
    known = _slots(type(error))
    for name in slots.keys() & known.keys():
        with contextlib.suppress(AttributeError, TypeError):  # it is read-only
            known[name].__set__(error, slots[name])


@functools.lru_cache
def _warn_once(name: str) -> None:
    import logging

    logging.getLogger(__name__).warning(
        f"raygo: a task raised {name}, which cannot be subclassed, so `except {name}` will not catch it. "
        "Catch a base class or RayTaskError, and find the original in its `cause`."
    )


class TaskCancelledError(RayError):
    """The task was cancelled, or a task that it depends on was. `task_id` identifies the cancelled task."""

    task_id: Any = None


class GetTimeoutError(RayError, TimeoutError):
    """The timeout of `get` ran out. The task goes on."""


class TaskTimeoutError(RayError, TimeoutError):
    """An attempt ran for longer than the task's option `timeout`, and no retry is left."""


class WorkerCrashedError(RayError):
    """The process that ran the task died, and no retry is left."""


class NodeDiedError(RayError):
    """The peer that ran the task died and no retry is left, or this program's own peer died."""


class NotKnownYetError(NodeDiedError, ConnectionError):
    """A detached job could not be reached in time. It may still be running: attach again later."""


class OutOfMemoryError(RayError):
    """The task used more memory than it asked for, or than its machine had."""


class ObjectLostError(RayError):
    """The value of an object is gone. `object_ref_hex` is the ID of the ref that was read."""

    object_ref_hex = ""
    owner_address = None  # an object belongs to its job, and not to a worker
    call_site = ""


class ObjectFreedError(ObjectLostError):
    """Nobody held a ref to the object, so it was freed."""


class OwnerDiedError(ObjectLostError):
    """The peer that owned the object's job died."""


class ObjectReconstructionFailedError(ObjectLostError):
    """Every copy of the object is lost, and it cannot be computed again."""


class ObjectStoreFullError(RayError):
    """The object store is full, and no object can be spilled to disk."""


class OutOfDiskError(RayError):
    """The object store is full, and so is the disk that it spills to."""


class RuntimeEnvSetupError(RayError):
    """No worker could be started for the task."""

    @property
    def error_message(self) -> str:
        """The text of the error."""
        return str(self)


class TaskUnschedulableError(RayError):
    """No peer can run the task."""


class RaySystemError(RayError):
    """The peer refused a request, the job is over, or a value could not be read."""


class UnserializableException(RayError):
    """Replaces an exception whose class this process cannot import. It inherits from the importable base classes."""


class OufOfBandObjectRefSerializationException(RayError):
    """A ref was pickled by hand while $RAY_allow_out_of_band_object_ref_serialization is 0."""


class RayActorError(RayError):
    """The actor could not answer a call. The call may or may not have run.

    `actor_id` is the actor's ID as text. `actor_init_failed` says that its constructor raised, and then `cause`
    is that error. `preempted` says that it ended with a peer that was draining.
    """

    preempted = False

    def __init__(
        self,
        actor_id: str | None = None,
        error_msg: str = "the actor did not answer the call",
        actor_init_failed: bool = False,
    ) -> None:
        super().__init__(error_msg)
        self.actor_id = actor_id
        self.error_msg = error_msg
        self.actor_init_failed = actor_init_failed
        self.cause: BaseException | None = None

    def __str__(self) -> str:
        return self.error_msg


class ActorDiedError(RayActorError):
    """The actor is permanently dead. The message says why."""


class ActorUnschedulableError(ActorDiedError):
    """The actor is dead because no peer can ever run it."""

    def __init__(self, error_message: str = "no peer can run the actor", actor_id: str | None = None) -> None:
        super().__init__(actor_id, error_message)


class ActorUnavailableError(RayActorError):
    """The actor is restarting. A later call may succeed."""


class ActorAlreadyExistsError(ValueError, RayError):
    """A living actor has that name in that namespace."""


class AsyncioActorExit(RayError):
    """What `exit_actor` raises in an async actor."""


class PendingCallsLimitExceeded(RayError):
    """The handle has `max_pending_calls` unfinished calls, or an actor has called itself with its mailbox full."""


# The classes below are about parts of Ray that raygo does not have. Only TaskPlacementGroupRemoved is raised.


class ActorHandleNotFoundError(ValueError, RayError):
    """Never raised."""


class ActorPlacementGroupRemoved(RayError):
    """Never raised."""


class AuthenticationError(RayError):
    """Never raised."""


class CrossLanguageError(RayError):
    """Never raised."""


class LocalRayletDiedError(RayError):
    """Never raised."""


class PlasmaObjectNotAvailable(RayError):
    """Never raised."""


class RayDirectTransportError(RayError):
    """Never raised."""


class TaskPlacementGroupRemoved(RayError):
    """The placement group of the task was removed."""


class RpcError(RayError):
    """Never raised."""


class UserCodeException(RayError):
    """Never raised."""


class ObjectFetchTimedOutError(ObjectLostError):
    """Never raised."""


class ReferenceCountingAssertionError(ObjectLostError, AssertionError):
    """Never raised."""


class RayChannelError(RaySystemError):
    """Never raised."""


class RayChannelTimeoutError(RayChannelError, TimeoutError):
    """Never raised."""


class RayCgraphCapacityExceeded(RaySystemError):
    """Never raised."""
