"""The state of a process in a job: which objects it holds, and what its peer has reported about them."""

from __future__ import annotations

import abc
import contextlib
import itertools
import os
import socket
import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from raygo._objects import _class_names, _logs
from raygo._objects._attempt import Attempt, Resident
from raygo._objects._deaths import Deaths
from raygo._objects._stalls import Stalls
from raygo._objects._stream_log import StreamLog
from raygo._objects._unread import Call, Reporter
from raygo._protocol import _cbor, _journal, _queries, _wire
from raygo._protocol._arena import Arena, Overflow
from raygo._protocol._classes import Classes
from raygo._protocol._connection import Condition, Connection, handshake
from raygo._protocol._wire import ELSEWHERE, FAILED, OBJECT_ID, STORED, TASK_ID, U32, Value
from raygo.exceptions import RaySystemError

if TYPE_CHECKING:
    from concurrent.futures import Future

ROUND_TRIP = 1.0  # seconds that the peer gets to say what is ready already, whatever a timeout says
STORE_ABOVE = "RAY_max_direct_call_object_size"
_NO_ITEMS: Value = (_wire.INLINE, 0, _cbor.dumps([]))

Needs = Callable[[], list[bytes]]  # returns the tasks without which a wait cannot end


class Entry:
    """What this process knows of an object. It stands for one hold on the object at the peer."""

    __slots__ = (
        "asked",
        "call",
        "callbacks",
        "coming",
        "id",
        "is_put",
        "of_method",
        "refs",
        "session",
        "unread",
        "value",
    )

    def __init__(self, session: Session, id: bytes, asked: bool) -> None:
        self.session = session
        self.id = id
        # Whether the object's outcome will arrive without a further request.
        self.asked = asked
        # The number of refs that share this entry. It is 0 while the entry is kept only to learn whether its call
        # fails.
        self.refs = 1
        # These two track whether the failure of a call that this process made still has to be shown. `unread` does so
        # for a call with one ref. The refs of a call with several share a `Call`.
        self.unread = False
        self.call: Call | None = None
        self.of_method = False  # it is the result of a call of an actor
        self.is_put = False  # this process has made it with `put`
        self.coming = False  # the peer was asked to bring its bytes to this machine
        # The object's value or failure, or None until it is ready. A value in the store is recorded as ELSEWHERE, with
        # its size, because a STORED one would pin the bytes.
        self.value: Value | None = None
        # These are called once, with the lock held, when the object is ready or the session ends.
        self.callbacks: tuple[Callable[[], object], ...] = ()

    def mark_read(self) -> None:
        """Note that the failure of its call, if there is one, need not be shown."""
        self.unread = False
        if self.call:
            self.call.read = True


class Completion(Entry):
    """The end of a generator, which its consumer learns from the stream.

    The peer's object is the list of all items, so a hold on it ends the generator's backpressure. That hold
    is taken only when it is needed. The peer ignores the release of one that was never taken.
    """

    __slots__ = ("held",)

    def __init__(self, session: Session, task: bytes, asked: bool) -> None:
        super().__init__(session, task + _wire.COMPLETED, asked)
        # Whether this process has taken the hold at the peer.
        self.held = False

    def hold(self) -> None:
        """Take the hold at the peer and ask for the object, which lifts the backpressure. A finalizer may call this."""
        if not self.held:
            self.held = True
            self.session.send_later(_wire.id_frames(_wire.BORROW, [self.id]))
            self.session.ask([self])


class Stream:
    """The consumer's record of a generator task: how many items it has yielded and how many were taken."""

    def __init__(self, session: Session) -> None:
        # The session that has the stream. It changes when a driver attaches to its detached job again.
        self.session = session
        # Whether the stream was begun in an earlier session.
        self.resumed = False
        self.of_method = False  # whether the task is a call of an actor's method
        self.produced = 0
        self.taken = 0
        self.ended = False
        # Whether the generator object was dropped while its producer, an actor's method, runs on.
        self.unwanted = False
        self.failure: Value | None = None
        # The values of the items that have arrived and are not yet taken, by object ID.
        self.items: dict[bytes, Value] = {}
        self.reader = threading.get_ident()  # the thread that last took an item

    def outcome(self) -> Value:
        """Return the value of its `Completion`, once it has ended."""
        return self.failure or _NO_ITEMS


class _Pin:
    """Keeps an object's bytes in place in the arena until it is collected."""

    def __init__(self, session: Session, id: bytes) -> None:
        self._session = session
        self._unpin = _wire.id_frames(_wire.UNPIN, [id])

    def __del__(self) -> None:
        self._session.send_later(self._unpin)


class Session(Connection, abc.ABC):
    """The connection of a driver or a worker, with the state that both have."""

    is_worker = False
    is_attached = False  # whether this is a driver that has attached to a job that was there already
    head_address = ""  # the HOST:PORT of a private peer that other machines can join
    is_of_task = False  # whether this is a driver that a task has started, and that has joined the task's job

    def __init__(self, sock: socket.socket, hello: dict[int, Any]) -> None:
        # The numbers below are those of the fields of ipc.Welcome in Go, which describes each.
        welcome, self.descriptors = handshake(sock, hello)
        super().__init__(sock)
        self.job_id: bytes = welcome[2]  # begins the ID of each task and object
        self.job: str = self.job_id.hex()
        # The prefix of the IDs of this process's calls and puts.
        self.process: bytes = welcome[2] + welcome[3].to_bytes(8, "big")
        self._process_id: int = welcome[3]
        self.peer: str = welcome[4]
        self.address: str = "unix://" + welcome.get(5, "")
        # The largest value, in bytes, that may travel in a frame instead of through the store.
        self.inline_limit: int = welcome[7]
        self.gpu_ids: list[str] = welcome.get(8, [])
        # The IDs of its other devices, with a key for each resource that stands for devices.
        self.accelerator_ids: dict[str, list[str] | None] = welcome.get(75, {})
        self.pid: int = welcome.get(9, os.getpid())
        overflow = Overflow(self.descriptors.pop(1), base=welcome[6]) if welcome.get(60) else None
        self.arena = Arena(self.descriptors[0] if self.descriptors else -1, welcome.get(10, 0), overflow)
        self._sequence: Iterator[int] = itertools.count(welcome.get(11, 0) + 1)
        self.detached: bool = welcome.get(12, False)
        self.job_predates_0_3 = not welcome.get(45)  # Every SDK since then sets MapsRefs.
        self.cleanup: float = max(welcome.get(13, 1.5e9), 0) / 1e9  # seconds for tasks when the job ends
        self.traced: bool = welcome.get(16, False)
        self.sampled: float = welcome.get(17, 0.0)
        resends = self.detached and not self.is_worker
        # What was sent and may have to be sent again. Only the driver of a detached job has a journal.
        self.journal = _journal.Journal(self, self.job_id, self._process_id) if resends else None

        self.namespace: str = welcome.get(19, "")
        # The lifetime of actors whose options give none.
        self.actor_lifetime = "non_detached"
        self.made_detached_actor = False
        # The process number that this driver had in its first session of the job. It is 0 during that first session.
        self.first_process = 0
        self.actor: Resident | None = None  # if this process is one
        # Whether this process has made something that holds resources while idle. If so, `stalls` watches its waits.
        self.may_stall = False
        # Whether the program has asked to end the session.
        self.closing = False
        self.stalls = Stalls()
        self.local_mode = False
        self.epoch = object()  # a token that is replaced when all functions are to be pickled anew
        # The future of the session that follows this one, once `_reach.in_background` has begun to attach again.
        self.successor: Future[Session] | None = None
        self.unread = Reporter()
        self.variants: dict[object, set[str]] = {}  # digests of pickled functions, by where they were written
        # The entry of each ref that was collected. Finalizers append without the lock, and `tidy` counts them off.
        self.dropped: deque[Entry] = deque()

        # Guarded by the lock.
        # The objects that this process holds, by object ID.
        self.entries: dict[bytes, Entry] = {}
        # The generators that it consumes, by task ID.
        self.streams: dict[bytes, Stream] = {}
        self.stream_log = StreamLog()
        self.classes = Classes(self)
        self.carried: frozenset[bytes] = frozenset()  # the objects that an earlier session held
        # The pending requests for room in the store, by object ID. The peer's answer is appended to the list.
        self.rooms: dict[bytes, list[Value]] = {}
        self.granted: set[bytes] = set()  # those of them that have room, for which the peer is making pages
        # The pending requests for the bytes of objects, which are answered in the same way.
        self._fetches: dict[bytes, list[Value]] = {}
        # What to call with the answer to such a request, by object ID.
        self._on_fetch: dict[bytes, Callable[[Value], object]] = {}
        # The outcomes of the requests to cancel for which a thread waits, by request number.
        self.cancels: dict[bytes, list[int]] = {}
        # The last medium values that this process has put. Only these keep their bytes in their entries.
        self.recent_puts: deque[Entry] = deque()
        # The parts of the answers to pending queries, by request number.
        self._answers: dict[bytes, list[_queries.Part]] = {}
        # The first counts updates to objects and streams, and the second those that were failures. A waiting thread
        # compares them with what it saw last, and skips its scan if nothing has changed.
        self.arrivals = 0
        self.has_graph = False  # whether some call has had a ref as an argument
        self.failures = 0
        self.deaths = Deaths()
        # Counts the notices of medium values: those that fit a frame, and come only when they are asked for.
        self.medium_notices = 0
        self.loaded_bytes = 0  # of large values, since a worker has last looked for garbage
        self.read_medium = False  # the last `get` had such a value
        self.halted = False  # the peer has asked for no more calls for now
        self.full: frozenset[bytes] = frozenset()  # actors that take no more calls of this process for now
        # The size in bytes above which values should go to the store now. The peer and the user may set it below
        # `inline_limit`.
        self.inline = _lowered(self.inline_limit)

        self.handlers |= {
            _wire.READY: self._on_ready,
            _wire.GRANTED: lambda payload: self.granted.add(payload[-OBJECT_ID:]),
            _wire.ALLOCED: self._on_alloced,
            _wire.STREAM_STATE: self._on_stream_state,
            _wire.CANCELLED: lambda payload: self.cancels.get(payload[:4], []).append(payload[4]),
            _wire.LIMITS: self._on_limits,
            _wire.ANSWER: self._on_answer,
            _wire.LOG: lambda payload: _logs.show(_cbor.loads(payload)),
        }
        # The condition never holds, so `_on_end` runs when the connection ends.
        self.when(lambda: False, self._on_end)

    @property
    def task(self) -> Attempt | None:
        """The task that the calling code is part of. It is None in a driver."""
        return None

    @abc.abstractmethod
    def future(self, ref: Any) -> Future[Any]:
        """Make a future that gets the value or error of an ObjectRef."""

    @abc.abstractmethod
    def value_of(self, ref: Any) -> Any:
        """Wait for the value of an ObjectRef."""

    def mark(self) -> object:
        """Return something that changes when this process makes a call."""
        return repr(self._sequence)

    def new_task_id(self) -> bytes:
        """Make the ID of a call or a put."""
        number = next(self._sequence)
        if number < _wire.SEQ_LIMIT:
            return self.process + number.to_bytes(4, "big")
        return _wire.task_id(self.job_id, self._process_id, number)

    def new_request(self) -> bytes:
        """Make the number by which the peer names its answer to a request."""
        return U32.pack(next(self._sequence) % (1 << 32))

    def tell_job(self, frame: bytes) -> None:
        """Send a frame now, and journal it if there is a journal. It must do no harm if it arrives twice."""
        if self.journal:
            self.journal.send(_journal.Record(frame))
            self.flush()
        else:
            self.send(frame)

    def continue_after(self, earlier: Session) -> None:
        """Number this session's calls after those of `earlier`, so that actors run them in the order they were made."""
        self.first_process = earlier.first_process or earlier._process_id
        self._sequence = itertools.count(max(next(self._sequence), next(earlier._sequence)))

    def own(self, id: bytes) -> Entry:
        """Count the first ref to an object that this process is about to submit or put."""
        entry = self.entries[id] = Entry(self, id, True)
        return entry

    def borrow(self, id: bytes) -> Entry:
        """Count one more ref to an object, and take a hold on it if this process has none.

        Something else must keep the object alive at this moment.
        """
        with self.lock:
            entry = self.entries.get(id)
            if entry is None:
                self.send_later(_wire.frame(_wire.BORROW, _wire.id_list([id])))
                entry = self.entries[id] = Entry(self, id, False)
            else:
                entry.refs += 1
            return entry

    def borrow_new(self, ids: Sequence[bytes]) -> list[Entry]:
        """Do as `borrow`, in one request, for objects to which this process has no ref yet."""
        entries = [Entry(self, id, False) for id in ids]
        with self.lock:
            self.send_later(_wire.id_frames(_wire.BORROW, ids))
            self.entries.update(zip(ids, entries, strict=True))
        return entries

    def tidy(self) -> None:
        """Release the objects whose last ref was collected."""
        if self.dropped:
            with self.lock:
                self._release_dropped()

    def _release_dropped(self) -> None:
        dropped, released = self.dropped, []
        while dropped:
            entry = dropped.popleft()
            entry.refs -= 1
            if entry.refs:
                continue
            call, value = entry.call, entry.value
            if value is None:
                # The peer tells only holders how a call ended. A detached job would keep what a driver holds.
                if (entry.unread or (call and not call.read)) and entry.asked and not self.detached:
                    continue
            elif value[0] == FAILED and entry.unread:
                self.unread.report(Call(0, value[2]))
            if call:
                call.refs -= 1
                if call.failure and not call.refs:
                    self.unread.report(call)
            del self.entries[entry.id]
            released.append(entry.id)
        self.unsent += _wire.id_frames(_wire.RELEASE, released)

    def report_unread(self) -> None:
        """At the end of the session, show the failures that nobody has read."""
        with self.lock:
            for entry in list(self.entries.values()):
                if entry.call:
                    self.unread.report(entry.call)
                elif entry.unread and entry.value and entry.value[0] == FAILED:
                    entry.unread = False
                    self.unread.report(Call(0, entry.value[2]))
            self.unread.finish()

    def keep_process_state(self) -> None:
        """Let later tasks of a worker find its directory and its streams as they are now."""

    def ask(self, entries: Sequence[Entry]) -> None:
        """Have the peer say when these objects are ready."""
        for entry in entries:
            entry.asked = True
            if type(entry) is Completion:
                entry.hold()
        self.send_later(_wire.id_frames(_wire.WANT, [entry.id for entry in entries], _wire.WANT_EXISTS))

    def bring(self, entry: Entry) -> None:
        """Have the peer bring the bytes of a ready object to this machine, and say when it has."""
        with self.lock:
            if not entry.coming and entry.id not in self._fetches:
                self.send_later(_wire.id_frames(_wire.WANT, [entry.id], _wire.WANT_LOCAL))
                entry.coming = True

    def catch_up(self, timeout: float | None = ROUND_TRIP) -> bool:
        """Wait until the job's owner has answered all that it can answer now. Return False after `timeout`."""
        # The job's owner answers in order, and answers at once for an object that does not exist.
        (answer,) = self.fetch([self.new_task_id() + _wire.FIRST])
        return self.until(answer.__len__, timeout)

    def fetch(self, ids: Sequence[bytes]) -> list[list[Value]]:
        """Ask for the bytes of objects. Return a list for each, to which its value will be added."""
        with self.lock:
            answers = [self._fetches.setdefault(id, []) for id in ids]
            self.send_later(_wire.id_frames(_wire.WANT, ids, _wire.WANT_VALUE))
        return answers

    def fetch_then(self, id: bytes, action: Callable[[Value], object]) -> None:
        """Ask for the bytes of an object. `action` gets its value with the lock held. An object has one at a time."""
        with self.lock:
            self._on_fetch[id] = action
            self.fetch([id])

    def block(
        self, condition: Condition, timeout: float | None = None, why: int = _wire.IN_GET, needs: Needs | None = None
    ) -> bool:
        """Wait as `until` does. A task lends its CPU to others meanwhile.

        `why` tells the peer what kind of wait it is. `needs` lists the tasks waited for, so that deadlocks are found.
        """
        if self.task is None or timeout == 0:
            return self._wait(condition, timeout)
        if self.until(condition, 0):
            return True
        with self.blocked(why):
            return self._wait(condition, timeout, needs)

    def _wait(self, condition: Condition, timeout: float | None, needs: Needs | None = None) -> bool:
        return self.stalls.until(self, condition, timeout) if self.may_stall else self.until(condition, timeout)

    def pause(self, consumer_is_near: Condition, why: int) -> None:
        """Hold a generator up until its consumer is near."""
        self.block(consumer_is_near, why=why)

    def blocked(self, why: int = _wire.IN_GET) -> contextlib.AbstractContextManager[None]:
        """Lend the task's CPU to others while it waits for them. A driver has none to lend."""
        return contextlib.nullcontext()

    def query(
        self,
        op: str,
        id: str = "",
        filters: Iterable[str] = (),
        limit: int = 0,
        detail: bool = False,
        page: str = "",
        timeout: float | None = None,
        fields: dict[int, Any] | None = None,
    ) -> Any:
        """Ask about the cluster's state. The answer's fields have the numbers that internal/ipc gives them.

        Raises TimeoutError after `timeout` seconds.
        """
        request = self.new_request()
        answers = self._answers[request] = []
        self.send(_queries.frame(request, op, id, filters, limit, detail, page, fields))
        if not self.until(lambda: _queries.is_whole(answers), timeout):
            raise TimeoutError(f"the peer did not answer within {timeout} s")
        return _queries.joined(answers)

    def progress(self, done: int, total: int) -> None:
        """Say how far the running task is. Lists of tasks and the dashboard show it."""
        if task := self.task:
            self.send_soon(_wire.frame(_wire.NOTE, _cbor.dumps({1: task.id, 2: task.attempt, 6: done, 7: total})))

    def fail_early(self, entry: Entry, actor: bytes) -> None:
        """Give the result of a call the failure that the peer will report, if its actor is known to be dead."""
        with self.lock:
            if actor in self.deaths:
                self._arrive(entry.id, self.deaths[actor])

    def _on_ready(self, payload: bytes) -> None:
        id = payload[:OBJECT_ID]
        value, _ = _wire.read_value(payload, OBJECT_ID)
        kind = value[0]
        if kind == FAILED and value[1] == _wire.OBJECT_FREED and id in self.carried:
            value = _journal.lost_while_away(id)
        elif self.journal and id == self.journal.receipt:
            self.journal.on_receipt()
        if self._fetches and kind != ELSEWHERE and id in self._fetches:
            self._fetches.pop(id).append(value)
            if action := self._on_fetch.pop(id, None):
                action(value)
        if kind == STORED:
            value[2].pin = _Pin(self, id)
            value = (ELSEWHERE, value[1], value[2].size)
        elif kind == ELSEWHERE and value[2] <= self.inline_limit:
            self.medium_notices += 1
        self._arrive(id, value)

    def _arrive(self, id: bytes, value: Value) -> None:
        """Record an object's value in its entry, or else in its stream, and run the entry's callbacks."""
        entry = self.entries.get(id)
        if entry is None:
            if (stream := self.streams.get(id[:TASK_ID])) and not stream.unwanted:
                stream.items[id] = value
        elif entry.value is None:
            entry.value = value
            self.arrivals += 1
            if value[0] == FAILED:
                self.failures += 1
                self.deaths.note(value, self.job_id)
                if entry.call:
                    entry.call.failure = value[2]
            if not entry.refs:
                entry.refs = 1
                self.dropped.append(entry)
                self.tick_soon()
            if entry.callbacks:
                _call_back(entry)
        elif _wire.is_away(entry.value) and not _wire.is_away(value):
            entry.value = (ELSEWHERE, 0, entry.value[2])  # after a failure too: `get` asks again
            self.arrivals += 1

    def _on_alloced(self, payload: bytes) -> None:
        id = payload[:OBJECT_ID]
        value, _ = _wire.read_value(payload, OBJECT_ID)
        if id in self.rooms:
            self.rooms.pop(id).append(value)
        elif value[0] == STORED:
            self.send_later(_wire.id_frames(_wire.ABANDON, [id]))
        self.granted.discard(id)

    def _on_stream_state(self, payload: bytes) -> None:
        if stream := self.streams.get(payload[:TASK_ID]):
            ending = payload[TASK_ID + 4]
            stream.produced = max(stream.produced, U32.unpack_from(payload, TASK_ID)[0])
            if ending == 2 and not stream.ended:
                stream.failure, _ = _wire.read_value(payload, TASK_ID + 5)
                if stream.resumed and stream.failure[1] == _wire.OBJECT_FREED:
                    stream.failure = _journal.lost_while_away(payload[:TASK_ID] + _wire.STREAM)
            stream.ended |= ending > 0
            self.stream_log.add(payload[:TASK_ID])
            self.arrivals += 1
            end = payload[:TASK_ID] + _wire.COMPLETED
            if stream.ended and type(self.entries.get(end)) is Completion:
                self._arrive(end, stream.outcome())
            if stream.unwanted:
                self.skip_items(payload[:TASK_ID], stream)

    def skip_items(self, task: bytes, stream: Stream) -> None:
        """Free what an unwanted stream has so far, and close it at its end. A finalizer may call this."""
        if not stream.ended:
            self.send_later(_wire.frame(_wire.STREAM_TAKEN, task + U32.pack(stream.produced)))
        elif self.close_stream(task) and stream.failure:
            self.unread.report(Call(0, stream.failure[2]))

    def close_stream(self, task: bytes) -> bool:
        """Let go of a stream, which stops its producer. Return False if it was closed before."""
        stream = self.streams.pop(task, None)
        self.send_later(_wire.frame(_wire.STREAM_CLOSE, task + U32.pack(0)))
        if stream and stream.resumed:  # the job has kept what its first driver held
            self.send_later(_wire.id_frames(_wire.LET_GO, [task + _wire.STREAM]))
        return stream is not None

    def _on_limits(self, payload: bytes) -> None:
        """Apply the peer's backpressure: whether to stop calling, the inline size, and which actors are full."""
        self.halted = bool(payload[0] & 1)
        self.inline = _lowered(U32.unpack_from(payload, 1)[0] or self.inline_limit)
        self.full = frozenset(payload[at : at + TASK_ID] for at in range(9, len(payload), TASK_ID))

    def _on_answer(self, payload: bytes) -> None:
        parts = self._answers.get(payload[:4], [])
        parts.append(_cbor.loads(payload[4:]))
        if _queries.is_whole(parts):
            self._answers.pop(payload[:4], None)

    def _on_end(self) -> None:
        for entry in self.entries.copy().values():
            _call_back(entry)


def _call_back(entry: Entry) -> None:
    callbacks, entry.callbacks = entry.callbacks, ()
    for callback in callbacks:
        callback()


_active: Session | None = None
_begin: Callable[[], Session] = NotImplemented  # importing raygo sets it
# The sessions that this process inherited through forks, by job ID. None of them is usable here.
_parents: dict[bytes, Session] = {}
# The arena that each thread has prepared for its fork, by the thread's ID.
_forking: dict[int, Arena] = {}


def begin_with(begin: Callable[[], Session]) -> Callable[[], Session]:
    """Set the function that `current` calls when there is no working session. Return the previous one."""
    global _begin
    earlier, _begin = _begin, begin
    return earlier


def active() -> Session | None:
    """Return this process's session, if it has one."""
    return _active


def activate(session: Session | None) -> None:
    """Make a session the one that calls use."""
    global _active
    _active = session
    _class_names.job = session.job if session else ""


def current() -> Session:
    """Return this process's session. A driver that has none, or whose peer died, gets a new one."""
    session = _active
    if session is None or session.error:
        return _begin()
    return session


def check_may_begin() -> None:
    """Raise if there is no job, and the user has forbidden that calls begin one."""
    if _active is None and (os.environ.get("RAY_ENABLE_AUTO_CONNECT") or "1").lower() not in ("1", "true"):
        raise RaySystemError("there is no job, and RAY_ENABLE_AUTO_CONNECT=0 prevents starting one: call init()")


def of_object(id: bytes) -> Session:
    """Return the session in which an ID has a meaning. In a forked child that may be its parent's."""
    job = id[:8]
    return _parents[job] if job in _parents and not (_active and _active.job_id == job) else current()


def _before_fork() -> None:
    if _active:
        _forking[threading.get_ident()] = _active.arena
        _active.arena.before_fork()


def _after_fork_in_parent() -> None:
    if arena := _forking.pop(threading.get_ident(), None):
        arena.after_fork()


def _after_fork() -> None:
    _forking.clear()
    if _active:
        _parents[_active.job_id] = _active
        _active.disown()
        _active.arena.disown()
        activate(None)


os.register_at_fork(before=_before_fork, after_in_parent=_after_fork_in_parent, after_in_child=_after_fork)


def _lowered(limit: int) -> int:
    """Apply the user's own limit for the bytes of a value that travels in a frame."""
    text = os.environ.get(STORE_ABOVE, "")
    return min(int(text), limit) if text.isdecimal() else limit
