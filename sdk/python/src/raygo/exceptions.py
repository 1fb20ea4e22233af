"""The errors that raygo raises. They have the names that Ray gives them."""

from __future__ import annotations

import contextlib
import functools
from typing import Any


class RayError(Exception):
    """The base of all errors here."""


class RayTaskError(RayError):
    """A task raised an exception.

    The error that `get` raises is also an instance of the class that the task raised. `cause` is
    the task's own exception, and the text shows the task's traceback.

    >>> @raygo.remote
    ... def parse(text):
    ...     return int(text)
    >>> try:
    ...     raygo.get(parse.remote("x"))
    ... except ValueError as error:
    ...     print(error.cause)
    invalid literal for int() with base 10: 'x'
    """

    def __init__(
        self, function_name: str, traceback_str: str, cause: BaseException, pid: int = 0, peer: str = ""
    ) -> None:
        super().__init__(function_name, traceback_str, cause, pid, peer)
        self.function_name = function_name
        self.traceback_str = traceback_str
        self.cause = cause
        self.pid = pid
        self.peer = peer

    def __str__(self) -> str:
        return f"{self.function_name}() failed (pid={self.pid}, peer={self.peer[-8:]})\n{self.traceback_str.rstrip()}"

    def __repr__(self) -> str:
        return f"RayTaskError({self.function_name}: {self.cause!r})"

    def as_instanceof_cause(self) -> RayTaskError:
        """Return this error as an instance of its cause's class too, if that can be subclassed."""
        cause = self.cause
        # A task's SystemExit or KeyboardInterrupt must not end the program that asks for its result.
        if isinstance(self, type(cause)) or isinstance(cause, (SystemExit, KeyboardInterrupt)):
            return self
        members = {
            "__new__": next(base for base in type(cause).__mro__ if base.__module__ == "builtins").__new__,
            "__init__": lambda *_: None,
            "__getattr__": lambda _, name: getattr(cause, name),
            "__setattr__": BaseException.__setattr__,  # the cause may be frozen
            "__reduce__": lambda _: (RayTaskError.as_instanceof_cause, (self,)),
        }
        try:
            both: Any = type(f"RayTaskError({type(cause).__name__})", (RayTaskError, type(cause)), members)
            error: RayTaskError = both(*cause.args)
        except Exception:
            _warn_once(type(cause).__name__)
            return self
        vars(error).update(vars(cause) | vars(self))
        for name in ("args", *_slots(type(cause))):
            with contextlib.suppress(AttributeError, TypeError):
                setattr(error, name, getattr(cause, name))
        return error


@functools.lru_cache
def _warn_once(name: str) -> None:
    import logging

    logging.getLogger(__name__).warning(
        f"raygo: a task raised {name}, which cannot be subclassed, so `except {name}` will not catch it. "
        "This exception is raised as RayTaskError only. "
        "You can use `ray_task_error.cause` to access the user exception."
    )


def _slots(cls: type) -> list[str]:
    """List the attributes that are not in an instance's dict, such as the errno of an OSError."""
    slot = type(vars(OSError)["errno"])
    return [name for base in cls.__mro__ for name, member in vars(base).items() if isinstance(member, slot)]


class TaskCancelledError(RayError):
    """The task was cancelled, or a task that it depends on was."""


class GetTimeoutError(RayError, TimeoutError):
    """The timeout of `get` ran out. The task goes on."""


class WorkerCrashedError(RayError):
    """The process that ran the task died, and no retry is left."""


class NodeDiedError(RayError):
    """The peer that ran the task died and no retry is left, or this program's own peer died."""


class OutOfMemoryError(RayError):
    """The task used more memory than it asked for, or than its machine had."""


class ObjectLostError(RayError):
    """The value of an object is gone."""


class ObjectFreedError(ObjectLostError):
    """Nobody held a ref to the object, so it was freed."""


class OwnerDiedError(ObjectLostError):
    """The peer that owned the object's job died."""


class ObjectReconstructionFailedError(ObjectLostError):
    """Every copy of the object is lost, and it cannot be computed again."""


class ObjectStoreFullError(RayError):
    """The object store has no room, and nothing in it can move to disk."""


class OutOfDiskError(RayError):
    """The object store is full, and so is the disk that it spills to."""


class RuntimeEnvSetupError(RayError):
    """No worker could be started for the task."""


class TaskUnschedulableError(RayError):
    """No peer can run the task."""


class RaySystemError(RayError):
    """The peer refused a request, the job is over, or a value could not be read."""


class UnserializableException(RayError):
    """Stands for an exception of a task that could not be pickled or unpickled."""


class OufOfBandObjectRefSerializationException(RayError):
    """A ref was pickled by hand while $RAY_allow_out_of_band_object_ref_serialization is 0."""


class RayActorError(RayError):
    """Never raised, as there are no actors. Programs may name it in an except clause."""
