"""ObjectRef, and how refs are counted when they travel inside values."""

from __future__ import annotations

import _thread
import os
import signal
import threading
import time
import weakref
from collections.abc import Callable, Generator, Iterator
from typing import TYPE_CHECKING, Any, Generic, NoReturn, TypeVar, cast

from raygo._objects import _session
from raygo._objects._session import Completion, Entry, Session
from raygo._protocol import _wire
from raygo._protocol._connection import FORKED
from raygo._protocol._ids import JobID, TaskID
from raygo.exceptions import OufOfBandObjectRefSerializationException, RayError, RayTaskError

if TYPE_CHECKING:
    import asyncio
    from concurrent.futures import Future

T = TypeVar("T", covariant=True)

# The ID of the ref that names no object.
_NIL = b"\xff" * _wire.OBJECT_ID
_STREAM = b"\xff\xff\xff\xfe"  # the index that stands for a whole stream
_INTERRUPT_DELAY = 0.01  # seconds


class _Pickling(threading.local):
    # While this thread encodes a value, the refs found in it so far. It is None at other times.
    refs: list[ObjectRef[Any]] | None = None
    reads = False  # whether this thread decodes a value


pickling = _Pickling()


def _interrupt_again() -> None:
    """Repeat a Ctrl-C that has hit a finalizer, whose exceptions Python ignores. The finalizer must end first."""

    def interrupt() -> None:
        time.sleep(_INTERRUPT_DELAY)
        os.kill(os.getpid(), signal.SIGINT)

    _thread.start_new_thread(interrupt, ())  # `threading` takes locks that this thread may hold


class ID(bytes):
    """The ID of a task or a job, as stored pickles may have it."""

    def binary(self) -> bytes:
        """Return the ID's bytes."""
        return bytes(self)


class ObjectRef(Generic[T]):
    """A reference to a task's result or to a value from `put`. The value is kept while any ref to it exists.

    A ref that is an argument of a call arrives as its value. A ref inside a value arrives as a ref.
    `await ref` gives the value too.
    """

    __slots__ = ("__weakref__", "_entry")

    def __init__(self, id: bytes | Entry) -> None:
        """Make a ref from what `binary` returned. Another ref must have kept the object alive."""
        if not isinstance(id, Entry):
            if not isinstance(id, bytes) or len(id) != _wire.OBJECT_ID:
                raise ValueError(f"an object's ID has {_wire.OBJECT_ID} bytes, got {id!r}")
            session = _session.of_object(id)
            id = session.borrow(id if id.startswith(session.job_id) else _copy_of(id, session.job_id))
        self._entry: Entry = id

    def __del__(self) -> None:
        try:
            entry = self._entry
            entry.session.dropped.append(entry)
            entry.session.tick_soon()
        except AttributeError:  # __init__ raised
            return
        except KeyboardInterrupt:
            if signal.getsignal(signal.SIGINT) is not signal.default_int_handler:
                raise  # Another handler must not run twice for one signal.
            _interrupt_again()

    def binary(self) -> bytes:
        """Return the object's ID, 24 bytes."""
        return self._entry.id

    def hex(self) -> str:
        """Return the object's ID as text."""
        return self._entry.id.hex()

    @staticmethod
    def nil() -> ObjectRef[Any]:
        """Return the nil ref, which refers to no object."""
        return _Placeholder(_NIL)

    @staticmethod
    def from_random() -> ObjectRef[Any]:
        """Return a ref that names no object, and equals no other."""
        return _Placeholder(os.urandom(_wire.OBJECT_ID))

    @staticmethod
    def size() -> int:
        """Return the number of bytes of an ID."""
        return _wire.OBJECT_ID

    def is_nil(self) -> bool:
        """Return whether this is the nil ref, which refers to no object."""
        return self._entry.id == _NIL

    def call_site(self) -> str:
        """Return "", as Ray does by default."""
        return ""

    def task_id(self) -> TaskID:
        """Return the ID of the task that makes the object."""
        return TaskID(self._entry.id[: _wire.TASK_ID])

    def job_id(self) -> JobID:
        """Return the ID of the object's job."""
        return self.task_id().job_id()

    def future(self) -> Future[T]:
        """Return a `concurrent.futures.Future` of the value. Cancelling it leaves the task running.

        A task that waits for it releases its CPU, as in `get`.
        """
        return self._entry.session.future(self)

    def as_future(self) -> asyncio.Future[T]:
        """Return an `asyncio.Future` of the value."""
        import asyncio
        from concurrent.futures import Future

        def pass_on(done: Future[T]) -> None:
            if done.cancelled() or not awaited.set_running_or_notify_cancel():
                return
            error = done.exception()
            if isinstance(error, RayTaskError) and isinstance(error, (asyncio.CancelledError, GeneratorExit)):
                error = vars(type(error))["_plain"]  # or it would end the coroutine that waits, in silence
            if error is None:
                awaited.set_result(done.result())
            else:
                awaited.set_exception(error)

        def cancel(_: Future[T]) -> None:
            if pending := weak():
                pending.cancel()

        awaited: Future[T] = Future()
        future = self.future()
        weak = weakref.ref(future)  # in a cycle, the two would keep the value until the next collection
        awaited.add_done_callback(cancel)
        future.add_done_callback(pass_on)
        return asyncio.wrap_future(awaited)

    def _on_completed(self, callback: Callable[[Any], object]) -> ObjectRef[T]:
        """Call back with the value or the error, unless the program ends first. Libraries for Ray use this."""
        entry = self._entry

        def call_back(done: Future[T]) -> None:
            error, session = done.exception(), entry.session
            is_over = session.closing or (session.is_worker and session.error)
            if not (error and is_over):
                callback(error or done.result())

        self.future().add_done_callback(call_back)
        return self

    @property
    def add_done_callback(self) -> NoReturn:
        """Raise an error, because a ref is not a future. For `asyncio.wait`, use `as_future()`."""
        raise AttributeError("an ObjectRef is not a future: use ref.as_future() for asyncio, else ref.future()")

    _condition = add_done_callback  # what concurrent.futures.wait asks for

    def __await__(self) -> Generator[Any, None, T]:
        entry = self._entry
        try:
            if entry.value is not None and entry.value[0] == _wire.INLINE:  # no other thread has to fetch it
                yield  # other tasks get their turn, as at any await of a ref
                return cast(T, entry.session.value_of(self))
            future = self.as_future()
            if entry.value is not None:
                return (yield from future)
            with entry.session.blocked():
                return (yield from future)
        except RayError as error:
            error.__traceback__ = None  # as in `get`
            raise

    def __hash__(self) -> int:
        return hash(self._entry.id)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, ObjectRef) and self._entry.id == other._entry.id

    def __repr__(self) -> str:
        return f"ObjectRef({self.hex()})"

    def _repr_pretty_(self, printer: Any, _cycle: bool) -> None:
        """Show the state too, in IPython and Jupyter."""
        value = self._entry.value
        if value is None:
            state = ", pending" if self._entry.asked else ""
        else:
            state = ", failed" if value[0] == _wire.FAILED else ", ready"
        printer.text(f"ObjectRef({self.hex()}{state})")

    def __copy__(self) -> ObjectRef[T]:
        return self

    def __deepcopy__(self, _memo: object) -> ObjectRef[T]:
        return self

    def __reduce__(self) -> tuple[Any, ...]:
        entry = self._entry
        if pickling.refs is not None:
            pickling.refs.append(self)
        else:
            keep_for_ever(self)
        return type(self), (entry.id,)


def _copy_of(id: bytes, job: bytes) -> bytes:
    """Return the ID that a ref inside a value of another job has in this one, as `raygo.ObjectID.In` does in Go."""
    if not pickling.reads or id.endswith((_wire.HANDLE, _STREAM)):
        return id
    size = len(job)
    process = bytes(a ^ b ^ c for a, b, c in zip(job, id[:size], id[size : 2 * size], strict=True))
    return job + process + id[2 * size :]


class _NoSession:
    """Takes the place of a placeholder's session. `get`, `wait` and calls refuse the ref as one of another job."""

    error = None
    forked = False

    def __getattr__(self, name: str) -> NoReturn:
        raise ValueError("a ref from nil() or from_random() names no object")


class _Placeholder(ObjectRef[Any]):
    """A ref of no job, which needs none to be made or pickled."""

    __slots__ = ()

    def __init__(self, id: bytes) -> None:
        self._entry = Entry(cast(Session, _NoSession()), id, asked=False)

    def __del__(self) -> None:
        pass

    def __reduce__(self) -> tuple[Any, ...]:
        return _Placeholder, (self._entry.id,)


class CompletionRef(ObjectRef[None]):
    """The end of a generator. Its value is None."""

    __slots__ = ()


class DynamicObjectRefGenerator(Generic[T]):
    """The value of a task with `num_returns="dynamic"`: a ref for each item that it yielded."""

    def __init__(self, refs: list[ObjectRef[T]]) -> None:
        self._refs = refs

    def __iter__(self) -> Iterator[ObjectRef[T]]:
        return iter(self._refs)

    def __len__(self) -> int:
        return len(self._refs)


def keep_for_ever(ref: ObjectRef[Any]) -> None:
    """Never release an object, since nobody can tell when the bytes that name it will be read."""
    check_out_of_band(ref)
    entry = ref._entry
    entry.mark_read()
    if type(entry) is Completion:
        entry.hold()
    entry.session.borrow(entry.id)
    if entry.session.detached:
        entry.session.tell_job(_wire.id_frames(_wire.KEEP, [entry.id]))


def check_out_of_band(ref: ObjectRef[Any]) -> None:
    """Raise if the user has forbidden refs in places that keep their objects alive for long."""
    if ref._entry.id.endswith(_wire.HANDLE):  # the rule is for values, not for actors
        return
    if os.environ.get("RAY_allow_out_of_band_object_ref_serialization", "1").lower() in ("0", "false"):
        raise OufOfBandObjectRefSerializationException(
            f"{ref} is pickled by hand or captured by a remote function: pass it as an argument instead"
        )


def ids_in(session: Session, refs: list[ObjectRef[Any]]) -> list[bytes]:
    """Return the IDs of refs that are passed on. Raises ValueError if one is from another session.

    The receiver may read them, so their failures no longer count as unread here.
    """
    for ref in refs:
        if ref._entry.session is not session:
            raise stale(ref)
        ref._entry.mark_read()
        if type(ref._entry) is Completion:
            ref._entry.hold()
    return [ref._entry.id for ref in refs]


def stale(ref: object) -> ValueError:
    """Make the error for a ref that has outlived its session."""
    if isinstance(ref, ObjectRef) and ref._entry.session.forked:
        return ValueError(f"cannot use {ref}: {FORKED}")
    return ValueError(f"cannot use {ref}: it is from a session that has ended, so make the value again")
