"""The decorator `remote`, and the functions that it makes."""

from __future__ import annotations

import functools
import inspect
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Generic, NoReturn, ParamSpec, TypeVar, Unpack, overload

from raygo._calls import _call, _captured, _groups, _options
from raygo._calls._source import Source
from raygo._env import _late, _runtime_env, _threads
from raygo._objects import _class_names, _session, _values
from raygo._objects._generators import ObjectRefGenerator
from raygo._objects._refs import ObjectRef
from raygo._objects._session import Session
from raygo._protocol import _wire
from raygo.actor import ActorClass

if TYPE_CHECKING:
    from raygo._calls._actor_options import ActorOptions
    from raygo._calls._dag import FunctionNode
    from raygo._calls._memo import Memo
    from raygo._typed import AnyResultDecorator, Class, ClassDecorator, Decorator, Typed, TypedClass

P = ParamSpec("P")
T = TypeVar("T")
Handle = TypeVar("Handle")


class RemoteFunction(Generic[Handle]):
    """A function whose calls run as tasks. `remote` makes one."""

    def __init__(self, source: Source, options: Mapping[str, Any]) -> None:
        returns = options.get("num_returns")
        _options.check(options, source.yields or (source.wraps_generator and returns is not None))
        functools.update_wrapper(self, source.function, updated=())
        self._returns: int | str = returns if returns is not None else "streaming" if source.yields else 1
        self._function = source.function
        self._source = source
        self._options = options
        # A memoized call is known by the bytes of its arguments, so those must not depend on earlier calls.
        self._cutter = None if options.get("memoize") else source.cutter
        if isinstance(options.get("memoize"), str):
            _class_names.digest = _digest_of
        # The arguments and the result of the last call of `options` that could be cached.
        self._variant: tuple[object, RemoteFunction[Any]] | None = None
        # The peer knows the function with its options by a number: see `_call.define`. This caches the session's
        # epoch for which that is good, the number, and the ref of the pickled function if it travels as an object.
        self._class: tuple[object, bytes, ObjectRef[Any] | None] = (None, b"", None)
        self._memo: Memo | None = None  # only if its results are cached on disk
        self._additions = b""  # the modules that were pickled with the function: see `_late`

    def remote(self, /, *args: Any, **kwargs: Any) -> Handle:
        """Start a task, and return the ref of its result without waiting.

        An argument that is a ref arrives as its value. Raises TypeError if the arguments do not
        fit the function or cannot be pickled.
        """
        if decorator := self._source.decorator:
            handle: Handle = decorator(self._submit)(args, kwargs)
            return handle
        return self._submit(args, kwargs)

    def _submit(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Handle:
        shape = (len(args), *kwargs) if kwargs else len(args)
        if shape not in self._source.shapes:
            self._source.check(shape, args, kwargs)
        if draws := self._source.draws:
            self._source.draws = draws.note((*args, *kwargs.values()))
        session = _session.current()
        epoch, number, code = self._class
        handle: Handle
        if session.task and _groups.current(session):  # the call may join the group, so its class is not kept
            _, number, code = self._define(session)
            self._class = (None, number, code)
        elif epoch is not session.epoch or self._additions is not _late.additions():
            if session.local_mode:
                from raygo._calls import _local

                handle = _local.call(session, self._function, self._returns, args, kwargs)
                return handle
            epoch, number, code = self._class = self._define(session)
        memo = self._memo.describe(session, args, kwargs) if self._memo else None
        if self._memo and not memo:
            return self._uncached._submit(args, kwargs)  # type: ignore[no-any-return]
        arguments = _call.pack(session, args, kwargs, code, cutter=self._cutter, memo=memo)
        handle = _call.submit(session, number, self._returns, arguments)
        if type(handle) is ObjectRefGenerator and self._options.get("_generator_backpressure_num_objects"):
            handle._own_limit = session.may_stall = True
        return handle

    def options(self, **options: Unpack[_options.Options]) -> RemoteFunction[Any]:
        """Return the same function with some options changed. `raygo.remote` lists them."""
        # Programs call this for every task, so the last answer is kept if nothing in it can change.
        key = [(name, type(value), value) for name, value in options.items()]
        last = self._variant
        if last is None or last[0] != key:
            merged = {**self._options, **options}
            if "num_gpus" in options and merged.get("max_calls") is None:  # as in Ray, only the decorator sets it
                merged["max_calls"] = 1 if self._options.get("num_gpus") else 0
            last = key, RemoteFunction(self._source, merged)
            if _values.SCALARS.issuperset(map(type, options.values())):
                self._variant = last
        return last[1]

    def bind(self, /, *args: Any, **kwargs: Any) -> FunctionNode:
        """Describe a call without making it: see `raygo.dag`."""
        from raygo._calls._dag import FunctionNode  # workers start faster without it

        return FunctionNode(self, args, kwargs)

    @functools.cached_property
    def _uncached(self) -> RemoteFunction[Any]:
        return RemoteFunction(self._source, {**self._options, "memoize": False})

    @functools.cached_property
    def _function_name(self) -> str:
        """Frameworks read this, and some set it. The option `name` is what names a task."""
        return f"{self._function.__module__}.{self._source.name}"

    @property
    def _default_options(self) -> dict[str, Any]:
        return dict(self._options)

    def _remote(
        self, args: Sequence[Any] | None = None, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> Any:
        return self.options(**options).remote(*(args or ()), **(kwargs or {}))

    def _define(self, session: Session) -> tuple[object, bytes, ObjectRef[Any] | None]:
        """Define the function with its options at the peer, and return what `_class` caches."""
        retry = self._options.get("retry_exceptions")
        retry_on = tuple(retry) if isinstance(retry, (list, tuple)) else ()
        code = self._source.code(session, retry_on, self._returns == "dynamic", bool(self._options.get("memoize")))
        self._additions = code.additions
        is_described = self._memo and self._memo.pickled is code.pickled[0]
        if isinstance(self._options.get("memoize"), str) and not is_described:
            from raygo._calls._memo import Memo  # workers start faster without it

            self._memo = Memo(session, self._source, code, self._options)
        env = _runtime_env.of_class(self._options.get("runtime_env")) | _threads.of_class(self._options.get("num_cpus"))
        env |= code.variables | _late.variables(code.additions) | (self._memo.variables if self._memo else {})
        written = getattr(self._function, "__code__", None)
        options = _options.encode(self._options, self._returns, env | self._source.variables)
        options[_wire.ORIGIN] = self._source.origin
        if _wire.MAX_CONCURRENT in options:
            options[_wire.LIMIT_OF] = self._source.identity
        definition = {
            _wire.CLASS_FUNCTION: self._source.name,
            _wire.CLASS_SIGNATURE: code.digest,
            _wire.CLASS_OPTIONS: options,
            _wire.CLASS_CALLER: f"{written.co_filename}:{written.co_firstlineno}" if written else "",
            _wire.CLASS_CODE: code.data,
        }
        if self._memo:
            definition[_wire.CLASS_MEMO] = self._memo.definition
        return code.epoch, _call.define(session, definition), code.ref

    def __call__(self, *_args: object, **_kwargs: object) -> NoReturn:
        raise TypeError(f"this function runs as a task: call {self._source.name}.remote()")

    def __repr__(self) -> str:
        return f"<remote function {self._source.name}>"

    def __getstate__(self) -> tuple[Any, ...]:
        # The copy shares the limit, even if captured values change.
        identity = (self._source.identity,) if self._options.get("max_concurrent_calls") else ()
        if not self._source.tag or self._options.get("memoize"):
            return self._function, self._options, *identity
        return self._function, self._options, *(identity or ("",)), self._source.tag

    def __setstate__(self, state: tuple[Any, ...]) -> None:
        function, options, *rest = state
        identity, tag, *_ = *rest, "", ""
        RemoteFunction.__init__(self, Source(function, tag, is_copy=True), options)
        if identity:
            self._source.identity = identity


@overload
def remote(function: Class[P, T], /) -> TypedClass[T, Callable[P, Any]]: ...  # type: ignore[overload-overlap]
@overload  # also for a result of type Any, which would else count as a generator
def remote(function: Callable[P, NoReturn], /) -> Typed[ObjectRef[Any], Callable[P, Any]]: ...  # type: ignore[overload-overlap]
@overload
def remote(  # type: ignore[overload-overlap]
    function: Callable[P, Iterator[T] | AsyncIterator[T]], /
) -> Typed[ObjectRefGenerator[T], Callable[P, Any]]: ...
@overload
def remote(function: Callable[P, Coroutine[Any, Any, T]], /) -> Typed[ObjectRef[T], Callable[P, Any]]: ...
@overload
def remote(function: Callable[P, T], /) -> Typed[ObjectRef[T], Callable[P, Any]]: ...
@overload
def remote(**options: Unpack[_options.SameResult]) -> Decorator: ...
@overload
def remote(*, num_returns: _options.Returns, **options: Unpack[_options.SameResult]) -> AnyResultDecorator: ...
@overload
def remote(**options: Unpack[ActorOptions]) -> ClassDecorator: ...
def remote(function: Any = None, /, **options: Any) -> Any:
    """Make a function callable as a task, with `function.remote(...)`. A class becomes an `ActorClass`.

    >>> @raygo.remote(num_cpus=0.5)
    ... def square(x):
    ...     return x * x
    >>> raygo.get(square.remote(square.remote(3)))
    81

    The function and the globals that it uses are pickled at its first call. In IPython and
    Jupyter that is done again in each cell. A worker has one copy of them for each `remote`.

    - A `functools.cache` in a script starts empty for each remote function, and for each call of an `Executor`.
      One in a module is filled once in each worker.
    - A task can use the script's functions in a forked `multiprocessing.Pool`. For "spawn" and "forkserver", which
      is the default from Python 3.14 on, move them to a module or use `ray.Pool`.

    Args:
        num_cpus: CPUs to reserve for the task; 1 by default. Fractions and 0 are allowed.
        num_gpus: GPUs to reserve. The task finds them in $CUDA_VISIBLE_DEVICES.
        memory: Bytes of memory to reserve. On a peer with cgroups, a task that uses more is killed.
        resources: Amounts of other resources that peers offer, by name.
        num_returns: 1 by default. With n, the function returns or yields n values and a call gives
            n refs; with 0 it gives None. For a generator the default is "streaming": a call gives an
            ObjectRefGenerator. With "dynamic" it gives one ref, whose value lists the items' refs.
        max_retries: Retries after the task's worker or peer dies; 3 by default, -1 for no limit.
        retry_exceptions: True, or a list of classes, to retry after such exceptions too.
        max_calls: Calls after which a worker is replaced. It is 1 with GPUs in the decorator, else 0 for never.
        max_concurrent_calls: The most calls of the function that run at once in the job; 0 for no limit.
        timeout: Seconds that one attempt may run. Then it is stopped as by `cancel`, and `get` raises
            TaskTimeoutError.
        priority: Among the job's waiting tasks, a higher priority starts first; 0 by default.
        memoize: The function is pure, so a call may get the result of an earlier one with equal arguments. With True,
            results are kept in memory for this job. With a version such as "v1", they are cached on disk.
        inputs: The files, folders and globs that a function with a version reads, or a function of the call's
            arguments that returns them. With it, later jobs reuse a result while the arguments, the code and those
            files are unchanged. [] declares that there are none.
        name: The task's name in logs and lists.
        enable_task_events: False keeps the task out of lists and timelines.
        scheduling_strategy: "DEFAULT", "SPREAD", or one of `raygo.util.scheduling_strategies`.
        label_selector: Labels that its peer must have, as in {"zone": "in(a,b)", "disk": "!hdd"}.
        fallback_strategy: A list of {"label_selector": ...} to try if no peer meets the first.
        accelerator_type: The value that the peer's label ray.io/accelerator-type must have.
        runtime_env: Variables, files and packages of its worker: see `raygo.runtime_env`.
        allow_changed_items: True lets a generator yield other items when it runs again. By default it fails.
        _generator_backpressure_num_objects: How many items a generator may run ahead; -1 for no limit.

    Raises:
        ValueError, TypeError: An option is unknown or has a bad value.
    """
    if function is None:
        return functools.partial(remote, **options)
    if inspect.isclass(function):
        return ActorClass(function, options)
    if not callable(function) or isinstance(function, RemoteFunction):
        raise TypeError(f"remote() takes a plain function or a class, or options as keywords; got {function!r}")
    return RemoteFunction(Source(function, _captured.new_tag(function)), options)


def _digest_of(cls: type) -> str:
    from raygo._calls._definitions import digest_of  # programs without a cache start faster without it

    return digest_of(cls)
