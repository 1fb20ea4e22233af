"""One attempt of a task in a worker, from its Execute frame to its Result."""

from __future__ import annotations

import contextlib
import os
import pickle
import struct
import sys
import threading
import weakref
from collections.abc import Callable
from itertools import islice
from time import monotonic_ns
from typing import Any

from raygo._calls import _notices, _trace
from raygo._calls._results import LAZY, is_of_data, replying, results_of
from raygo._env import _imports, _runtime_env
from raygo._objects import _cached, _errors, _pieces, _store, _values
from raygo._objects._attempt import Attempt, Definition, Function
from raygo._objects._refs import ObjectRef
from raygo._objects._session import Session
from raygo._objects._unread import Call
from raygo._protocol import _failures, _wire
from raygo._protocol._wire import ARG_INLINE, INLINE, NO_IDS, OBJECT_ID, STORED, U32, Value
from raygo._worker import _digest, _garbage
from raygo._worker._baseline import Baseline
from raygo._worker._from_go import Caller
from raygo._worker._functions import Functions
from raygo._worker._window import Window
from raygo.exceptions import ObjectStoreFullError, RayError, TaskTimeoutError

# How an Execute frame begins: the task's ID, the attempt's number, the number of the award (the owner's grant of the
# task to this peer), and the number of the class.
_EXECUTE = struct.Struct("<20sI4sI")
RESULT = struct.Struct("<24sBQII")  # task and award, status, nanoseconds, items, outcomes
_INLINE = struct.Struct("<IBBI")  # an outcome's index, kind, format and length
_ONE_PICKLE = bytes([1, ARG_INLINE, _values.PICKLE])  # how the arguments of a call without refs begin
_MAX_INLINE = 4 << 20  # bytes of values in one Result
_MAX_CHECKED = 16  # refs of a memoized call
_UNSHARED_VIEWS = 1 / 8  # of the budget, for arguments given by value: no other process would share those views
_LEND_CPU_AFTER = 0.01  # seconds that a generator waits for its consumer before it lends its CPU


class Class(Definition):
    """A class of calls, which is a function with its options, and what a worker needs to run them."""

    def __init__(self, definition: dict[int, Any], replay: bool) -> None:
        super().__init__(definition)
        self.code: bytes = definition.get(_wire.CLASS_CODE, b"")
        # The task's num_returns.
        self.returns: int = self.options[_wire.NUM_RETURNS]
        # Whether the task is a generator whose items are sent as they are yielded.
        self.streams: bool = self.options.get(_wire.GENERATOR, False)
        # Whether the program has set the generator's backpressure itself. Only the default limit counts bytes.
        self.own_limit = self.options.get(_wire.AHEAD_BYTES) == _wire.UNBOUNDED
        self.cpus: float = self.options.get(_wire.CPU, 0) / _wire.UNIT
        # Whether the task is an actor's constructor.
        self.constructs = _wire.ACTOR in self.options
        # The concurrency group of a method. It is "" for the default group.
        self.group: str = self.options.get(_wire.METHOD, {}).get(_wire.METHOD_GROUP, "")
        self.encode: Callable[[Any], _values.Encoded] = _printable if replay else _values.encode
        # The MemoClass of internal/ipc, if the results are cached on disk.
        self.memo: dict[int, Any] | None = None if replay else definition.get(_wire.CLASS_MEMO)
        # Whether `_check_compared_refs` has seen one of its calls.
        self.checked_refs = False
        # How to convert arguments and results if the caller is Go code. It is None if the caller is Python.
        self.go: Caller | None = None
        if self.signature.startswith("go:"):
            self.go = Caller(self.function, self.signature[3:])
            self.encode = self.go.encode


def _sharing() -> contextlib.AbstractContextManager[None]:
    """Return the context for loading a function, after which the worker has its shared modules."""
    if not _runtime_env.current().get("shared_modules") or "RAYGO_SCRIPT" in os.environ:
        return contextlib.nullcontext()
    from raygo._worker._shared import _modules  # other workers start faster without it

    return _modules.loading_function()


def _printable(value: Any) -> _values.Encoded:
    """Encode a result for `raygo replay`, which cannot unpickle."""
    return _values.encode(value if type(value) in _values.SCALARS else repr(value))


class Task(Attempt):
    """One attempt of a task. The main thread runs it, and the reader sets `cancelled`, `credit` and `sent`."""

    cls: Class
    number = 0  # of its Execute frame among those of the connection, by which it is claimed
    # Whether an interrupt came during an import, and has to be raised again after it.
    interrupt_later = False
    # Whether a KeyboardInterrupt may be raised now, because `run` would catch it and put it into the Result.
    interruptible = False
    # The description of a call whose result will be cached on disk, and empty for any other: see `_calls/_memo`.
    _memo = b""
    # For such a call: the frame that precedes its Result, and its parsed arguments until they are loaded.
    _note = b""
    _parsed: tuple[list[Any], dict[bytes, Value]] | None = None
    begun = False  # the function was called
    is_constructed = False  # it is a constructor that has made its actor
    # Whether the attempt was cancelled because its timeout ran out.
    late = False
    unloadable: Exception | None = None  # why the function could not be loaded
    # The number of items that the generator has yielded in this attempt.
    items = 0
    # The number of items that earlier attempts have sent. This attempt yields them again, but does not send them.
    sent = 0
    # The number of items that the consumer has taken.
    credit = 0
    _window: Window
    # The digest of the generator's items so far. It is None if they are not compared.
    _digest: int | None = None

    def __init__(self, worker: Session, frame: bytes, classes: dict[int, Class], functions: Functions) -> None:
        id, self.attempt, award, number = _EXECUTE.unpack_from(frame)
        self.id = self.parent_id = id
        # The task's ID and the award's number, by which frames name this attempt.
        self.mark: bytes = id + award
        self.cls = classes[number]
        self._functions = functions
        self._worker = worker
        self.frame = frame
        # The encoded outcomes for the Result frame. Each is the index of a result, with its value or failure.
        self._outcomes: list[bytes] = []
        # The refs inside the outcomes. They must live until the Result is queued.
        self._refs: list[ObjectRef[Any]] = []
        # The arguments that lie in the arena, each with its object ID: see `_pin_survivors`.
        self._stored: list[tuple[bytes, weakref.ref[_wire.Extent]]] = []

    def run(self, baseline: Baseline, interrupt: Callable[[Task], None]) -> bytes:
        """Run the function, and return the Result frame. `interrupt` is called if its time runs out."""
        start, status = monotonic_ns(), _wire.STATUS_OK
        timer = self._start_timer(interrupt) if _wire.TIMEOUT in self.cls.options else None
        try:
            try:
                self.interruptible = True
                if self.cancelled:
                    raise KeyboardInterrupt
                self._call()
            finally:
                self.interruptible = False
                if timer:
                    timer.cancel()
                if not self._worker.forked:
                    baseline.restore(monotonic_ns() - start)
        except SystemExit:
            raise
        except BaseException as error:
            if self._worker.forked:
                raise
            status = self._fail(error)
        return self._note + self._result(status, start)

    def _result(self, status: int, start: int) -> bytes:
        if self._worker.loaded_bytes >= _garbage.CHECK_AFTER:
            self._worker.loaded_bytes = 0
            _garbage.collect_if_grown()
        if self._stored:
            self._pin_survivors()
        head = RESULT.pack(self.mark, status, monotonic_ns() - start, self.items, len(self._outcomes))
        if len(self._outcomes) > 1:  # they may have megabytes, which are copied once this way
            size = 1 + len(head) + sum(map(len, self._outcomes))
            if size <= _wire.MAX_FRAME:
                return b"".join((_wire.HEADER.pack(size, _wire.RESULT), head, *self._outcomes))
        return _wire.frame(_wire.RESULT, head + b"".join(self._outcomes))

    def _start_timer(self, interrupt: Callable[[Task], None]) -> threading.Timer:
        def expire() -> None:
            if not self.cancelled:
                self.late = True
                interrupt(self)

        timer = threading.Timer(self.cls.options[_wire.TIMEOUT] / 1e9, expire)
        timer.daemon = True
        timer.start()
        return timer

    def _call(self) -> None:
        if self.cls.memo is not None:
            self._call_cached(self.cls.memo)
            return
        function, args, kwargs = self._begin()
        self._return(function, function.call(*args, **kwargs))

    def _call_cached(self, memo_class: dict[int, Any]) -> None:
        from raygo._worker._cache._call import Call  # other workers start faster without it

        self._parsed = self._parse()
        call = Call(memo_class, self._memo, self._begin)
        if digest := call.confirm():
            self._parsed = None
            self._outcomes.append(_INLINE.pack(0, INLINE, _wire.FORMAT_MEMO, len(digest)) + digest + NO_IDS)
        else:
            self._note = _wire.frame(_wire.MEMO_NOTE, self.id + call.run(self._return))

    def _begin(self) -> tuple[Function, Any, Any]:
        """Return the function, its positional arguments and its keywords."""
        function = self.function = self._functions.by_signature.get(self.cls.signature)
        if function and self.frame.startswith(_ONE_PICKLE, _EXECUTE.size):
            args, kwargs, _ = _values.unpickled(self.frame[_EXECUTE.size + 7 :])  # pickle ignores what follows
        else:
            function, args, kwargs = self._prepare()
        if self.cancelled:  # while a module was imported
            raise KeyboardInterrupt
        self.begun = True
        return function, args, kwargs

    def _return(self, function: Function, result: Any) -> None:
        cls = self.cls
        if cls.streams:
            self._stream(result)
        elif cls.returns == 1 and not isinstance(result, LAZY):
            self._outcomes.append(self._outcome(0, result))
        else:
            self._return_each(function, result)
        if self._refs and 1 + RESULT.size + sum(map(len, self._outcomes)) > _wire.MAX_FRAME:
            self._drop_outcomes()
            raise ValueError(f"the result has {len(self._refs)} refs inside, too many for one message: return fewer")

    def _prepare(self) -> tuple[Function, Any, Any]:
        cls = self.cls
        given, values = self._parsed or self._parse()
        self._parsed = None
        function = self.function = self.function or self._import(given, values)
        if self._memo and not cls.go and not cls.checked_refs:
            self._check_compared_refs(values)
        if not cls.go:
            # Arrays that earlier calls have kept cannot be spilled. Once they take much of the store, calls get copies.
            kept = self._worker.arena.budget_used()
            args, kwargs, slots = self._load_by_value(given, values, in_place=kept < _UNSHARED_VIEWS)
            if slots:
                refs = given[1][: len(slots)]  # a memoized call also waits for the refs inside its arguments
                loaded = self._load(refs, values, in_place=kept < 1)
                for slot, value in zip(slots, loaded, strict=True):
                    (args if isinstance(slot, int) else kwargs)[slot] = value
        else:
            args, kwargs = self._load_from_go(cls.go, given, values), {}
        return function, args, kwargs

    def _check_compared_refs(self, values: dict[bytes, Value]) -> None:
        """Warn if the peer compares a ref by bytes that a later run may not give. The first such call is a sample."""
        compared = [value for id, value in islice(values.items(), _MAX_CHECKED) if id in self._memo]
        self.cls.checked_refs = bool(compared)
        if any(kind == INLINE and _cached.may_differ_between_runs(form, data) for kind, form, data in compared):
            _notices.warn(
                f"cached results of {self.cls.function} may not be found again: an argument comes from a task "
                "without a version, and has a set or a class of the script. Give that task a memoize version too"
            )

    def _parse(self) -> tuple[list[Any], dict[bytes, Value]]:
        """Return the arguments, each (format, bytes) or an ID or a list of IDs, and the IDs' values."""
        frame, at = self.frame, _EXECUTE.size + 1
        given: list[Any] = []
        for _ in range(frame[at - 1]):
            kind, start = frame[at], at
            if kind == ARG_INLINE:
                at += 6 + U32.unpack_from(frame, at + 2)[0]
                if frame[start + 1] == _wire.FORMAT_MEMO:
                    self._memo = frame[start + 6 : at]
                else:
                    given.append((frame[start + 1], frame[start + 6 : at]))
            elif kind == _wire.ARG_REF:
                at += 1 + OBJECT_ID
                given.append(frame[start + 1 : at])
            elif kind == _wire.ARG_GATHER:
                ids, at = _wire.read_ids(frame, at + 1)
                given.append(ids)
            elif kind == _wire.ARG_SPAN:
                at += _trace.LENGTH
                self.span = frame[start:at]
            else:
                raise TypeError("a Python task cannot take a stream as an argument")
        at += 8 + OBJECT_ID * U32.unpack_from(frame, at)[0]  # past the nested refs and the count of values
        values: dict[bytes, Value] = {}
        for _ in range(U32.unpack_from(frame, at - 4)[0]):
            id = frame[at : at + OBJECT_ID]
            values[id], at = _wire.read_value(frame, at + OBJECT_ID)
            if values[id][0] == STORED:
                self._stored.append((id, weakref.ref(values[id][2])))
        return given, values

    def _load(self, arg: Any, values: dict[bytes, Value], in_place: bool = True) -> Any:
        if isinstance(arg, tuple):
            return _values.decode(*arg)
        if isinstance(arg, list):
            return [self._load(id, values, in_place) for id in arg]
        return _store.load(self._worker, arg, values[arg], in_place=in_place)

    def _load_by_value(self, given: list[Any], values: dict[bytes, Value], in_place: bool) -> Any:
        """Decode the arguments that are no refs. `_call` describes where their pieces are."""
        earlier = given[3:]
        if not earlier:
            return self._load(given[0], values, in_place)
        pieces = [
            _pieces.open_piece(*arg)
            if isinstance(arg, tuple)
            else _store.load(self._worker, arg, values[arg], in_place=in_place, decode=_pieces.open_piece)
            for arg in (*earlier, given[0])
        ]
        return _pieces.decode(pieces)

    def _load_from_go(self, caller: Caller, given: list[Any], values: dict[bytes, Value]) -> list[Any]:
        args = []
        for arg, element in zip(given, caller.parameters, strict=True):
            if element and isinstance(arg, bytes) and values[arg][:2] == (STORED, _values.RAW):
                value = self._worker.arena.view(values[arg][2], None)
            else:
                value = self._load(arg, values)
            args.append(caller.array(value, element) if element else value)
        return args

    def _import(self, given: list[Any], values: dict[bytes, Value]) -> Function:
        """Unpickle or import the function, and cache it. Raises RuntimeError if that fails."""
        cls, functions = self.cls, self._functions
        if cls.signature == _wire.CODE_IN_ARGUMENT and given[2] in functions.redefined:
            return functions.redefined[given[2]][0]
        modules = len(sys.modules)
        if cls.constructs:
            _imports.begin_actor(self.id)
        try:
            with _sharing():
                if cls.go:
                    function = Function(cls.go.function, (), False)
                else:
                    function = Function(*(pickle.loads(cls.code) if cls.code else self._load(given[2], values)))
        except Exception as error:
            self.unloadable = error
            what = f"class {cls.function.partition('.')[0]}" if cls.constructs else f"function {cls.function}"
            raise RuntimeError(f"a worker could not load the {what}: {error!r}") from error
        if len(sys.modules) != modules:
            self._worker.keep_process_state()
        if cls.go:
            return function
        size = len(cls.code)
        if not cls.code:
            kind, _, payload = values[given[2]]
            size = payload.size if kind == STORED else len(payload)
        if cls.signature == _wire.CODE_IN_ARGUMENT:
            functions.add_redefined(given[2], function, size)
        else:
            functions.add(cls.signature, function, cls.function, size)
        return function

    def _outcome(self, index: int, value: Any, crowded: bool = False) -> bytes:
        """Encode a value as the result with this index. `crowded` sends even a small one through the store."""
        encode = self.cls.encode
        if self._memo and encode is _values.encode:
            encode = _cached.encode
        return self._place(index, encode(value), crowded)

    def _place(self, index: int, encoded: _values.Encoded, crowded: bool = False) -> bytes:
        form, parts, size, refs = encoded
        if size <= self._worker.inline and not refs and not crowded:  # most results need no more than this
            return b"".join((_INLINE.pack(index, INLINE, form, size), *parts, NO_IDS))
        self._refs += refs
        return U32.pack(index) + _store.place(self._worker, _wire.object_id(self.id, index), encoded, crowded)

    def _return_each(self, function: Function, result: Any) -> None:
        count, outcomes, size = self.cls.returns, self._outcomes, 0
        if count > 1:
            outcomes.append(struct.pack("<IBI", 0, _wire.COMPOSITE, count) + NO_IDS)
        for value in results_of(function.call, result, count):
            outcomes.append(self._outcome(len(outcomes), value, size > _MAX_INLINE))
            size += len(outcomes[-1])
            del value  # a generator makes the next one without this one in memory

    def _stream(self, result: Any) -> None:
        self._begin_stream()
        if is_of_data(result):  # Its items have timings.
            self._digest = None
        took = 0
        with contextlib.closing(replying(result, lambda: took / 1e9)) as items:
            for item in items:
                start = monotonic_ns()
                self._send_item(item)
                took = monotonic_ns() - start
                del item
                if not self._may_go_on() and not self._worker.until(self._may_go_on, _LEND_CPU_AFTER):
                    self._worker.pause(self._may_go_on, _wire.IN_ITEM if self.cls.own_limit else _wire.IN_AHEAD)
        self._end_stream()

    def _begin_stream(self) -> None:
        if _wire.CHANGED_ITEMS not in self.cls.options.get(_wire.RETRY_ON, ()):
            self._digest = 0
        self._window = Window(self.cls.options, self._worker.arena.budget)
        self._most = int(os.environ.get("RAY_max_num_generator_returns", -1))

    def _end_stream(self) -> None:
        if self.items < self.sent:
            self._send_skipped()

    def _skip_item(self, item: Any) -> None:
        if self._digest is not None:
            self._digest = _digest.extend(self._digest, item, self.cls.encode(item))
        self.items += 1
        if self.items == self.sent:
            self._send_skipped()

    def _send_skipped(self) -> None:
        """Give the job's owner the digest of the items that this attempt has skipped, for it to compare."""
        if self._digest is not None:
            empty = _INLINE.pack(self.sent - 1, INLINE, _values.RAW, 0) + NO_IDS
            self._worker.send(_wire.frame(_wire.YIELD, self.mark + empty + _digest.trailer(self._digest)))

    def _send_item(self, item: Any) -> None:
        if self.items < self.sent:
            self._skip_item(item)
            return
        if self.items == self._most:
            raise ValueError(f"the generator yields more than the {self._most} of RAY_max_num_generator_returns")
        encoded, trailer = self.cls.encode(item), b""
        outcome = self._place(self.items, encoded)
        if self._digest is not None:
            self._digest = _digest.extend(self._digest, item, encoded)
            trailer = _digest.trailer(self._digest)
        self._yield(outcome, trailer)
        self._window.add(_wire.PLACED.unpack_from(outcome, 4)[4] if outcome[4] == STORED else len(outcome))

    def _may_go_on(self) -> bool:
        """Say whether the generator's consumer is near enough for one more item."""
        return self._window.has_room(self.items - self.credit)

    def _yield(self, outcome: bytes, trailer: bytes = b"") -> None:
        self._worker.send(_wire.frame(_wire.YIELD, b"".join((self.mark, outcome, trailer))))
        self._refs.clear()
        self.items += 1
        _store.drain(self._worker)

    def _fail(self, error: BaseException) -> int:
        """Put a failure among the outcomes, and return the attempt's status."""
        worker, cls, outcomes, function = self._worker, self.cls, self._outcomes, self.function
        refusal = self._refusal(error)
        failure = _errors.encode(worker, error, cls.name, self.id, self.attempt, refusal) + NO_IDS
        retry = cls.options.get(_wire.RETRY_EXCEPTIONS) or (function and isinstance(error, function.retry_on))
        if self._stored and type(error) is ObjectStoreFullError:
            retry = True  # the arguments of running tasks fill the store: ending this attempt lets others finish
        if self.late:
            origin = _failures.Origin(cls.name, self.id, self.attempt, worker.peer, worker.pid)
            failure = _failures.encode_timeout(error, origin, cls.options[_wire.TIMEOUT] / 1e9) + NO_IDS
            retry = retry or (function and issubclass(TaskTimeoutError, function.retry_on))
        cancelled = self.cancelled and not self.late
        if not cancelled and (not retry or 0 <= cls.options[_wire.MAX_RETRIES] <= self.attempt):
            # This was the last attempt, so what it yielded before the error stays readable.
            if not (cls.returns or cls.streams or cls.constructs):  # nothing else will tell of it
                worker.unread.report(Call(0, failure[_wire.SIZED.size : -len(NO_IDS)]))
            if function and function.dynamic:
                self._yield(U32.pack(max(self.items, self.sent)) + failure)
                return _wire.STATUS_OK
            missing = range(len(outcomes), cls.returns + 1)
            if len(outcomes) > 1 and len(missing) * len(failure) < _MAX_INLINE:
                outcomes += [U32.pack(index) + failure for index in missing]
                return _wire.STATUS_OK
        self._drop_outcomes()
        outcomes.append(U32.pack(0) + failure)
        return _wire.STATUS_CANCELLED if cancelled else _wire.STATUS_RETRY if retry else _wire.STATUS_FAILED

    def _drop_outcomes(self) -> None:
        """Forget the results so far, and give their room in the store back."""
        stored = [_wire.object_id(self.id, i) for i, outcome in enumerate(self._outcomes) if outcome[4] == STORED]
        self._worker.send_later(_wire.id_frames(_wire.ABANDON, stored))
        self._outcomes.clear()

    def _refusal(self, error: BaseException) -> _failures.Refusal | None:
        """Return a Refusal if the error may be this peer's alone, such as a missing module. Otherwise return None."""
        if self.unloadable:
            return _failures.Refusal(self.unloadable)
        if not self.begun and isinstance(error, ImportError) and not isinstance(error, RayError):  # not another task's
            return _failures.Refusal(error)
        return None

    def _pin_survivors(self) -> None:
        """Pin the arguments that an array still points into. The peer's own pin ends with the Result."""
        for id, weak in self._stored:
            if extent := weak():
                ref: ObjectRef[Any] = ObjectRef(self._worker.borrow(id))
                (answer,) = self._worker.fetch([id])
                self._worker.until(answer.__len__)
                extent.pin = (ref, answer)
