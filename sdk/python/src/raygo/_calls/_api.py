"""get, put, wait and cancel."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from sys import getrefcount
from typing import Any, TypeVar, overload

from raygo._calls._readiness import Index, find_ready
from raygo._objects import _reach, _session, _store, _values
from raygo._objects._generators import ObjectRefGenerator
from raygo._objects._refs import ObjectRef, stale
from raygo._objects._session import Session
from raygo._protocol import _wire
from raygo.exceptions import GetTimeoutError, NodeDiedError, RayError

T = TypeVar("T")
Waitable = TypeVar("Waitable", bound=ObjectRef[Any] | ObjectRefGenerator[Any])
_Find = Callable[[int, bool], list[int]]  # `find_ready` for one list

_MAX_REPLICAS = 1024


def put(value: T, *, replicas: int = 1, _owner: object = None, _tensor_transport: None = None) -> ObjectRef[T]:
    """Store a value once, so that any number of tasks can read it.

    A value that was put cannot be computed again. With `replicas`, a value over 100 KiB is copied in the
    background until that many peers hold it, and again when one of them dies. `_owner` has no effect.

    Raises TypeError if the value is a ref or cannot be pickled, and ObjectStoreFullError or
    OutOfDiskError if there is no space for it.

    A slice of an Arrow table is sent with only its rows, but with whole dictionaries, unions and string views. A
    sparse matrix with unsorted indices is copied. A writable `numpy.memmap` arrives as a read-only copy,
    except through joblib: to write to the file, pass its path.
    """
    if isinstance(value, ObjectRef):
        raise TypeError("put() was given an ObjectRef: pass the ref as it is, or put a list that holds it")
    if _tensor_transport is not None:
        raise TypeError("put(): raygo has no _tensor_transport; values are passed through the object store")
    if not isinstance(replicas, int) or not 0 <= replicas <= _MAX_REPLICAS:
        raise ValueError(f"replicas must be a whole number up to {_MAX_REPLICAS}, got {replicas!r}")
    session = _session.current()
    ref = _store.put(session, _values.encode(value))
    ref._entry.is_put = True
    if replicas > 1 and (placed := ref._entry.value) and placed[0] == _wire.ELSEWHERE:
        session.tell_job(_wire.frame(_wire.REPLICATE, ref.binary() + _wire.U32.pack(replicas)))
    return ref


@overload
def get(object_refs: ObjectRef[T], *, timeout: float | None = None) -> T: ...
@overload
def get(object_refs: Sequence[ObjectRef[T]], *, timeout: float | None = None) -> list[T]: ...
@overload
def get(object_refs: ObjectRefGenerator[T], *, timeout: float | None = None) -> ObjectRefGenerator[T]: ...
def get(object_refs: Any, *, timeout: float | None = None) -> Any:
    """Wait for the value of a ref, or for the values of a list of refs.

    Arrays in a value are read-only, and large ones are not copied: they point into the object
    store. A task that waits here releases its CPU.

    Raises the error of a task that failed, without waiting for the others, or GetTimeoutError
    after `timeout` seconds.
    """
    if timeout is not None:
        _check_timeout(timeout)
    single = isinstance(object_refs, ObjectRef)
    refs = [object_refs] if single else object_refs
    if not isinstance(refs, (list, tuple)):
        if isinstance(refs, ObjectRefGenerator):
            return refs
        raise ValueError(f"get() takes an ObjectRef or a list of ObjectRefs, got {type(refs).__name__}")
    session = _session.active() or _begin(refs)
    for ref in refs:
        if not isinstance(ref, ObjectRef):
            raise TypeError(f"get() takes a list of ObjectRefs, but the list has a {type(ref).__name__}")
        if ref._entry.session is not session:
            if isinstance(ref._entry.session.error, NodeDiedError):
                ref._entry.session.check()
            raise stale(ref)
    try:
        if session.detached:
            values = _reach.repeating(session, timeout, lambda now, left: _store.get(now, refs, left))
        else:
            values = _store.get(session, refs, timeout)
    except RayError as error:
        error.__traceback__ = None  # The frames in here say nothing about it. A bare raise does not add this one.
        raise
    return values[0] if single else values


def _begin(refs: object) -> Session:
    """Begin a job for `get` or `wait`, unless this is a forked process and the refs are its parent's."""
    for ref in refs if isinstance(refs, (list, tuple)) else ():
        if isinstance(ref, ObjectRef) and ref._entry.session.forked:
            raise stale(ref)
    return _session.current()


class _Rest(list[Any]):
    """The list of refs that were not ready, as `wait` returns it. If it comes back unchanged, it needs no new check.

    Copying the list in every round would be most of such a loop's work. So a long list remembers the one that it was
    made from. If the caller has dropped that by the next round, `wait` fills it again, as `zip` does its tuple.
    """

    __slots__ = ("before", "lookup", "session", "taken")
    # The session that the items were checked for. It is None once the list has been changed, and with generators.
    session: Session | None
    # The list of the previous round, or None. It equals this one, except for one more item at index `taken`.
    before: _Rest | None
    taken: int
    # The index of a list with generators, which lacks the items that were appended since. The next round takes it over.
    lookup: Index | None

    def __reduce__(self) -> tuple[Any, ...]:
        return list, (self.copy(),)

    def take_index(self) -> Index | None:
        """Return the list's index, if it has one, and forget it."""
        try:
            index, self.lookup = self.lookup, None
        except AttributeError:
            return None
        return index


def _forgetting(change: Callable[..., Any], *, appends: bool) -> Callable[..., Any]:
    """Wrap a method that changes a list, so that a `_Rest` is checked anew after it."""

    def method(self: _Rest, *args: Any, **kwargs: Any) -> Any:
        self.session = self.before = None
        if not appends:
            self.lookup = None
        return change(self, *args, **kwargs)

    return method


for _name in "append extend __iadd__".split():
    setattr(_Rest, _name, _forgetting(getattr(list, _name), appends=True))
for _name in "insert pop remove clear sort reverse __setitem__ __delitem__ __imul__".split():
    setattr(_Rest, _name, _forgetting(getattr(list, _name), appends=False))


def _references_of_a_local() -> int:
    local = _Rest()
    return getrefcount(local)


_UNSHARED = min(_references_of_a_local(), 2)  # 1 from Python 3.14 on; a debugger may add one
_LONG = 64  # items from which a list is worth using again
_pop = list.pop  # does not count as a change


def wait(
    ray_waitables: list[Waitable], *, num_returns: int = 1, timeout: float | None = None, fetch_local: bool = True
) -> tuple[list[Waitable], list[Waitable]]:
    """Wait until `num_returns` of the refs are ready, or for `timeout` seconds.

    Returns at most `num_returns` ready refs, and all the others. Both lists keep the given order.
    A ref whose task failed is ready. A generator is ready when `next` would not wait.
    With `fetch_local`, a large value is brought to this machine, and is ready once it is here.

    Raises ValueError if a ref is there twice, or if there are fewer than `num_returns`.
    """
    session = _session.active() or _begin(ray_waitables)
    if not session.detached:
        return _wait(session, ray_waitables, num_returns, timeout, fetch_local)
    if timeout is not None:
        _check_timeout(timeout)
    try:
        return _reach.repeating(
            session, timeout, lambda now, left: _wait(now, ray_waitables, num_returns, left, fetch_local)
        )
    except GetTimeoutError:
        return [], list(ray_waitables)


def _wait(
    session: Session, ray_waitables: list[Waitable], num_returns: int, timeout: float | None, fetch_local: bool
) -> tuple[list[Waitable], list[Waitable]]:
    given = rest = None
    if type(ray_waitables) is _Rest and getattr(ray_waitables, "session", None) is session:
        given = ray_waitables
        rest, given.before = given.before, None
    elif not isinstance(ray_waitables, list):
        raise TypeError(f"wait() takes a list of ObjectRefs or generators, got {type(ray_waitables).__name__}")
    if timeout is not None:
        _check_timeout(timeout)
    if not (size := len(ray_waitables)):
        return [], []
    if num_returns != 1 and not 0 < num_returns <= size:
        raise ValueError(f"num_returns must be from 1 to the number of refs, {size}; got {num_returns}")
    if given is not None and rest is not None and rest.session is session and getrefcount(rest) == _UNSHARED:
        _pop(rest, given.taken)
    else:
        rest = _Rest(ray_waitables.copy())  # a plain list is much faster to read
        rest.session, rest.before = session, None
        if not given and (index := _check(session, ray_waitables, rest, num_returns, fetch_local)):
            found = _wait_for(session, rest, index, num_returns, timeout, fetch_local)
            index.remove(found)
            return _take(rest, found), rest
    first = rest[0]
    if num_returns == 1 and type(first) is ObjectRef and (value := first._entry.value) and value[1] < _wire.AWAY:
        at = 0
    else:
        found = _wait_for(session, rest, None, num_returns, timeout, fetch_local)
        if len(found) != 1:
            return _take(rest, found), rest
        at = found[0]
        first = rest[at]
        value = first._entry.value if type(first) is ObjectRef else None
    # `before` holds this ref for one more round, so its value must be small and without IDs of other objects.
    if size > _LONG and value and value[0] == _wire.INLINE and value[2].find(session.job_id) < 0:
        rest.before, rest.taken = given, at
    return [_pop(rest, at)], rest


def _check(session: Session, given: list[Any], rest: _Rest, count: int, fetch: bool) -> Index | None:
    """Check `rest`, the copy of a list that is new or was changed. Return its index if it has generators."""
    index = given.take_index() if type(given) is _Rest else None
    new = rest[len(index) :] if index else rest
    if index and index.session is session and _prepare(session, new, 0)[0] and not index.has_any(new):
        rest.session, rest.lookup = None, index
    else:
        new = rest
        is_current, has_generators = _prepare(session, rest, count)
        index = Index(session) if has_generators else None
        rest.session = session if is_current and not has_generators else None
        rest.lookup = index if is_current else None
    if index is not None:
        index.extend(new)
        new = [item for item in new if isinstance(item, ObjectRef)]
    if fetch:
        find_ready(new, len(new), fetch=True)  # sends for every value that is away, not only for the first
    return index


def _take(items: _Rest, found: list[int]) -> list[Any]:
    """Take the items at these positions out of the list."""
    if len(found) <= 1:
        return [_pop(items, i) for i in found]
    ready, taken = [items[i] for i in found], set(found)
    list.__setitem__(items, slice(None), [item for i, item in enumerate(items) if i not in taken])
    return ready


def _wait_for(
    session: Session, items: list[Any], index: Index | None, count: int, timeout: float | None, fetch: bool
) -> list[int]:
    """Wait for `count` ready items, and return their positions."""
    find: _Find = partial(find_ready, items) if index is None else index.find
    arrivals = session.arrivals
    found = find(count, fetch)
    if len(found) < count:
        if index is not None:
            index.ask_for_first_items(count - len(found))
        _await_ready(session, items, find, count, arrivals + count - len(found), timeout, fetch)
        found = find(count, fetch)
        if fetch and len(found) < count and find(count, False) != found:
            session.catch_up()  # bytes that a task has brought here meanwhile count, however short the timeout
            found = find(count, fetch)
    return found


def _prepare(session: Session, items: list[Any], count: int) -> tuple[bool, bool]:
    """Check items and ask the peer about them. Say whether all are of this session, and whether any is a generator."""
    entries = {item._entry for item in items if isinstance(item, ObjectRef)}
    generators = set()
    if len(entries) < len(items):
        generators = {item for item in items if isinstance(item, ObjectRefGenerator)}
    if len(entries) + len(generators) < len(items):
        for item in items:
            if not isinstance(item, (ObjectRef, ObjectRefGenerator)):
                raise TypeError(f"wait() takes a list of ObjectRefs or generators, found a {type(item).__name__}")
        raise ValueError("wait() was given the same ref twice: list(dict.fromkeys(refs)) has each once")
    odd = [entry for entry in entries if not entry.asked or entry.session is not session]
    old = [e.id for e in odd if e.session is not session] + [g._task for g in generators if g._session is not session]
    if len(items) - len(old) < count:
        raise stale(old[0].hex())
    if unasked := [entry for entry in odd if entry.session is session and entry.value is None]:
        session.ask(unasked)
        session.catch_up()
    return not old, bool(generators)


def _await_ready(
    session: Session, items: list[Any], find: _Find, count: int, due: int, timeout: float | None, fetch: bool
) -> None:
    """Wait for `count` ready items. There cannot be as many before the session has `due` arrivals."""

    def enough() -> bool:
        nonlocal due
        if session.arrivals >= due:
            due = session.arrivals + count - len(find(count, fetch))
        return session.arrivals >= due

    def needs() -> list[bytes]:
        ready = set(find(count, False))
        return [item.task_id().binary() for i, item in enumerate(items) if i not in ready]

    session.block(enough, timeout, _wire.IN_WAIT, needs if count == len(items) else None)


def _check_timeout(timeout: float) -> None:
    if not timeout >= 0:
        raise ValueError(f"timeout must be None or a non-negative number of seconds, got {timeout}")


def cancel(
    ray_waitable: ObjectRef[Any] | ObjectRefGenerator[Any], *, force: bool = False, recursive: bool = True
) -> None:
    """Cancel a task, and with `recursive` the tasks that it called. This does not wait.

    A task that runs gets a KeyboardInterrupt; with `force` its process is killed. It is not
    retried, and `get` raises TaskCancelledError. A task that has finished keeps its result.

    A call of an actor is dropped if it has not begun. An async method gets asyncio's cancellation; any other
    continues, and can check `get_runtime_context().is_canceled()`.

    Subprocesses that the task started before the cancel get SIGINT, and SIGKILL two seconds later. `force=True` ends
    later ones too. A running import gets five seconds to finish, and then the worker is replaced.
    """
    _session.check_may_begin()
    if not isinstance(ray_waitable, (ObjectRef, ObjectRefGenerator)):
        raise TypeError(f"cancel() takes an ObjectRef or a generator, got {type(ray_waitable).__name__}")
    session = ray_waitable._entry.session if isinstance(ray_waitable, ObjectRef) else ray_waitable._session
    if session.forked:
        session.check()
    if force and (ray_waitable._entry if isinstance(ray_waitable, ObjectRef) else ray_waitable._stream).of_method:
        raise ValueError("force=True would kill the actor that has this call: leave it out, or use kill()")
    session.tell_job(cancel_frame(ray_waitable.task_id(), force, recursive))


def cancel_frame(task: bytes, force: bool = False, recursive: bool = True) -> bytes:
    """Encode a request to cancel a task, whose answer nobody waits for."""
    flags = bytes([bool(force) | bool(recursive) << 1])
    return _wire.frame(_wire.CANCEL, _wire.U32.pack(0) + task + flags)
