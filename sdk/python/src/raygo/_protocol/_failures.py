"""Turns an exception into the failure that travels (raygo.Failure in Go), and back."""

from __future__ import annotations

import linecache
import os
import pickle
import re
import traceback
from typing import Any, NamedTuple

from raygo import exceptions
from raygo._protocol import _cbor, _lacking, _reasons, _wire
from raygo._protocol._ids import TaskID
from raygo.exceptions import RayError, RaySystemError, RayTaskError, TaskCancelledError, UnserializableException

_CODE, _MESSAGE, _FUNCTION, _TASK, _PEER, _STACK, _ATTEMPT, _PID = range(1, 9)
_CAUSES, _CAUSE_NAME, _CAUSE_VALUE = 11, 1, 2
_ACTOR, _INNER, _REASON, _OBJECT, _HOST = range(12, 17)
_LACKS = 30  # see ipc.RefusalOf in Go
_MISSING = 33
_ACTOR_LABELS, _IMPORTABLE = 32, 34  # only Python reads them
_APP, _CANCELLED, _TIMEOUT = 1, 2, 3
ACTOR_DIED, ACTOR_UNAVAILABLE, NO_ACTOR, NAME_TAKEN = range(21, 25)
_CLASSES: dict[int, type[RayError]] = {
    _CANCELLED: TaskCancelledError,
    _TIMEOUT: exceptions.TaskTimeoutError,
    4: exceptions.TaskUnschedulableError,
    5: exceptions.WorkerCrashedError,
    6: exceptions.NodeDiedError,
    7: exceptions.OwnerDiedError,
    8: exceptions.ObjectReconstructionFailedError,
    9: exceptions.ObjectFreedError,
    10: exceptions.OutOfMemoryError,
    11: exceptions.ObjectStoreFullError,
    12: exceptions.OutOfDiskError,
    25: exceptions.TaskPlacementGroupRemoved,
    14: exceptions.RuntimeEnvSetupError,
    18: exceptions.TaskUnschedulableError,
    20: exceptions.NotKnownYetError,
    NAME_TAKEN: exceptions.ActorAlreadyExistsError,
}
_NO_PLACE = (_reasons.NO_PLACE, _reasons.AFFINITY)
_ALLOW_OTHERS = "Use soft=True to allow other peers, or a fallback_strategy if a label_selector names this one."
_PACKAGE = os.path.dirname(os.path.dirname(__file__))
_OWN_FILES = (f"{_PACKAGE}/_", f"{_PACKAGE}/remote_function.py", f"{_PACKAGE}/actor.py")  # not in tracebacks
_MAX_TEXT = 32 << 10
_MAX_REASON = 240  # characters, of up to four bytes

sources: set[str] = set()  # the files whose code this process has sent


class _KilledWithGroup(exceptions.TaskPlacementGroupRemoved, exceptions.WorkerCrashedError):
    """The task ran when its group was removed. Ray's programs expect a crash then."""


class Refusal(NamedTuple):
    """Says that a task could not begin for want of something that other peers may have."""

    error: BaseException


class Origin(NamedTuple):
    """The attempt that failed."""

    function: str
    task: bytes
    attempt: int
    peer: str
    pid: int
    actor: str = ""  # its ID and its repr, as the text of an error shows them


def encode(error: BaseException, origin: Origin, pickled: bytes, advice: list[str], refusal: Refusal | None) -> bytes:
    """Encode what a task raised as a FAILED value. `pickled` is its cause, and `advice` follows its traceback."""
    function, task, attempt, peer, pid, actor = origin
    cause = cause_of(error)
    code = _CANCELLED if isinstance(cause, (TaskCancelledError, KeyboardInterrupt)) else _APP
    failure = {_CODE: code, _FUNCTION: function, _TASK: task.hex(), _ATTEMPT: attempt, _PEER: peer, _PID: pid}
    failure[_MESSAGE] = text("".join(traceback.format_exception_only(cause)).strip())
    failure[_STACK] = text(traceback_of(error) + "".join(f"raygo: {line}\n" for line in advice))
    failure[_HOST] = text(os.uname().nodename)
    failure[_CAUSES] = [{_CAUSE_NAME: "python", _CAUSE_VALUE: pickled}]
    if isinstance(refusal.error if refusal else cause, ImportError):
        failure[_IMPORTABLE] = text(_lacking.importable())
    elif cause is error and (path := _lacking.missing_part(error)):
        failure[_MISSING] = text(path)
    if actor:
        failure[_ACTOR_LABELS] = text(actor)
    if refusal:
        failure[_LACKS] = text(traceback.format_exception_only(refusal.error)[0].strip(), _MAX_REASON)
    body = _cbor.dumps(failure)
    return _wire.SIZED.pack(_wire.FAILED, code, len(body)) + body


def encode_timeout(interrupt: BaseException, origin: Origin, seconds: float) -> bytes:
    """Encode that a task ran out of time, as a FAILED value. The interrupt that ended it shows where it was."""
    function, task, attempt, peer, pid, _ = origin
    failure = {_CODE: _TIMEOUT, _FUNCTION: function, _TASK: task.hex(), _ATTEMPT: attempt, _PEER: peer, _PID: pid}
    failure[_MESSAGE] = text(f"ran longer than its timeout of {seconds:g} s\n{traceback_of(interrupt).rstrip()}")
    body = _cbor.dumps(failure)
    return _wire.SIZED.pack(_wire.FAILED, _TIMEOUT, len(body)) + body


def encode_exit(why: str, actor: str = "") -> bytes:
    """Encode that an actor ends by its own will, as a FAILED value."""
    body = _cbor.dumps({_CODE: ACTOR_DIED, _MESSAGE: why, _ACTOR: actor})
    return _wire.SIZED.pack(_wire.FAILED, ACTOR_DIED, len(body)) + body


def cause_of(error: BaseException) -> BaseException:
    """Return the original exception, also if it has come through other tasks inside a RayTaskError."""
    return error.cause if isinstance(error, RayTaskError) else error


def text(words: str, limit: int = _MAX_TEXT) -> str:
    """Make words valid UTF-8, and cut their middle if they have more than `limit` characters."""
    if len(words) > limit:
        words = f"{words[: limit // 2]} ... {words[-limit // 2 :]}"
    return words.encode(errors="backslashreplace").decode()


def traceback_of(error: BaseException) -> str:
    """Format an exception without the frames of this package."""
    report = traceback.TracebackException.from_exception(error)
    report.stack[:] = [frame for frame in report.stack if not frame.filename.startswith(_OWN_FILES)]
    return "".join(report.format())


def _with_lines(stack: str) -> str:
    """Add the source lines that the worker could not read, such as those of a notebook's cells."""

    def complete(frame: re.Match[str]) -> str:
        line = linecache.getline(frame[1], int(frame[2])).strip() if frame[1] in sources else ""
        return f"{frame[0]}    {line}\n" if line else frame[0]

    return re.sub(r'(?m)^  File "(.+)", line (\d+), in .+\n(?!    )', complete, stack)


def decode(data: bytes) -> RayError:
    """Make the exception of an encoded failure."""
    return error_of(_cbor.loads(data))


def report_of(data: bytes) -> str:
    """Return the text of a failure without unpickling anything. It is empty if the task was stopped on purpose."""
    failure = _cbor.loads(data)
    if failure[_CODE] == _APP:
        return f"{failure.get(_FUNCTION)}() failed\n{failure.get(_STACK) or failure.get(_MESSAGE, '')}".rstrip()
    if failure[_CODE] == ACTOR_DIED:  # its peer tells of a crash, and its worker of a constructor's error
        untold = _reason(failure) in (_reasons.PEER_GONE, _reasons.DRAINED, *_NO_PLACE)
        return f"ActorDiedError: {failure[_MESSAGE]}" if untold else ""
    if failure[_CODE] == _CANCELLED or failure[_CODE] not in _CLASSES:
        return ""
    return f"{_CLASSES[failure[_CODE]].__name__}: {error_of(failure)}"


def dead_actor(value: _wire.Value | None) -> str | None:
    """Return the ID of the actor whose death a value reports, if it does."""
    if value is None or value[:2] != (_wire.FAILED, ACTOR_DIED):
        return None
    return str(_cbor.loads(value[2]).get(_ACTOR, ""))


def of_object(id: bytes, data: bytes) -> RayError:
    """Make the exception of a failed object. If what was lost is an argument, its task has failed."""
    failure = _cbor.loads(data)
    error = error_of(failure)
    if isinstance(error, exceptions.ObjectLostError):
        error.object_ref_hex = id.hex()
    lost = failure.get(_OBJECT) or failure.get(_MESSAGE, "")  # 0.2.0 names the object only there
    if type(error) is exceptions.ObjectReconstructionFailedError and id[: _wire.TASK_ID].hex() not in lost:
        return RayTaskError("task", f"An argument could not be computed: {error}", error, 0, "").as_instanceof_cause()
    return error


def _reason(failure: dict[int, Any]) -> int:
    return failure.get(_REASON) or _reasons.guess(failure.get(_MESSAGE, ""))


def _advised(failure: dict[int, Any]) -> str:
    """Return the peer's message, with what it means to a Python program."""
    message: str = failure.get(_MESSAGE, "")
    if _reason(failure) == _reasons.AFFINITY:
        return f"{message}. {_ALLOW_OTHERS}"
    if failure[_CODE] == _TIMEOUT and _reason(failure) == _reasons.KILLED:
        return f"{message}: it did not end at a KeyboardInterrupt, so its worker was killed"
    if failure[_CODE] == NAME_TAKEN:
        return f"{message}. Choose another, or look that one up; get_if_exists=True does so for an actor."
    return message


def _system_error(failure: dict[int, Any]) -> RayError:
    """Make the exception of a failure that the task did not raise."""
    cls, function = _CLASSES.get(failure[_CODE], RaySystemError), failure.get(_FUNCTION)
    if cls is exceptions.TaskPlacementGroupRemoved and _reason(failure) == _reasons.KILLED:
        cls = _KilledWithGroup
    error = cls(f"{function}: {_advised(failure)}" if function else _advised(failure))
    if isinstance(error, TaskCancelledError) and failure.get(_TASK):
        error.task_id = TaskID(bytes.fromhex(failure[_TASK]))
    return error


def error_of(failure: dict[int, Any]) -> RayError:
    """Make the exception of a failure."""
    message, function = failure.get(_MESSAGE, ""), failure.get(_FUNCTION, "")
    if failure[_CODE] in (ACTOR_DIED, ACTOR_UNAVAILABLE):
        death = _actor_error(failure)
        death.preempted = _reason(failure) == _reasons.DRAINED
        return death
    if failure[_CODE] == _CANCELLED and failure.get(_ACTOR):
        return _cancelled_in_actor(failure)
    if failure[_CODE] != _APP:
        return _system_error(failure)
    stack = _with_lines(failure.get(_STACK, ""))
    host = failure.get(_HOST) or failure.get(_PEER, "")
    stack += _lacking.advice_on_packages(stack, message, failure.get(_IMPORTABLE, ""), host)
    stack += _lacking.advice_on_file(failure.get(_MISSING, ""), host)
    pickles = [c.get(_CAUSE_VALUE, b"") for c in failure.get(_CAUSES, ()) if c[_CAUSE_NAME] == "python"]
    cause: BaseException
    if not pickles:  # the task is a Go function
        cause, stack = RuntimeError(message), f"{message}\n{stack}"
    else:
        try:
            cause = pickle.loads(pickles[0])
        except Exception:
            cause = UnserializableException(message)
    error = RayTaskError(function, stack, cause, failure.get(_PID, 0), failure.get(_PEER, ""))
    error._host = failure.get(_HOST, "")
    if _ACTOR_LABELS in failure:
        error._actor_labels = failure[_ACTOR_LABELS]
    return error.as_instanceof_cause()


def _cancelled_in_actor(failure: dict[int, Any]) -> RayError:
    """Make the error of a method that had begun. Ray's programs catch it as a RayTaskError too."""
    cause = _system_error(failure)
    pid, peer = failure.get(_PID, 0), failure.get(_PEER, "")
    return RayTaskError(
        failure.get(_FUNCTION, ""), f"TaskCancelledError: {cause}", cause, pid, peer
    ).as_instanceof_cause()


class _ActorSetupError(exceptions.ActorDiedError, exceptions.RuntimeEnvSetupError):
    """The actor is dead because no worker could be started for it. Ray's programs expect the second class."""


def _actor_error(failure: dict[int, Any]) -> exceptions.RayActorError:
    actor, message = failure.get(_ACTOR), failure.get(_MESSAGE, "")
    if failure[_CODE] == ACTOR_UNAVAILABLE:
        return exceptions.ActorUnavailableError(actor, message)
    if _reason(failure) in _NO_PLACE:
        return exceptions.ActorUnschedulableError(_advised(failure), actor)
    if _reason(failure) == _reasons.SETUP:
        return _ActorSetupError(actor, message)
    inner = _cbor.loads(failure[_INNER]) if failure.get(_INNER) else None
    if inner and inner[_CODE] != _APP:
        return exceptions.ActorDiedError(actor, f"{message}: {inner.get(_MESSAGE, '')}")
    cause = error_of(inner) if inner else None
    if not isinstance(cause, RayTaskError):
        return exceptions.ActorDiedError(actor, message)
    error = exceptions.ActorDiedError(actor, f"{message}: {cause}", actor_init_failed=True)
    error.cause = cause
    return error
