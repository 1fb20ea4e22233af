"""Actors: instances of a class that live in a process of their own, and whose methods are called like tasks."""

from __future__ import annotations

import functools
from collections.abc import AsyncIterator, Callable, Coroutine, Iterable, Iterator, Mapping, Sequence
from types import FunctionType, SimpleNamespace
from typing import TYPE_CHECKING, Any, Concatenate, Generic, NoReturn, ParamSpec, TypeVar, Unpack, overload

from raygo._calls import _actor_options, _actors, _interface
from raygo._calls._actors import Actor
from raygo._calls._source import Source, yields
from raygo._objects import _reducers, _session
from raygo._protocol._ids import ActorID

if TYPE_CHECKING:
    from raygo._calls._dag import ClassNode
    from raygo._calls._options import Returns
    from raygo._objects._generators import ObjectRefGenerator
    from raygo._objects._refs import ObjectRef
    from raygo._typed import ActorProxy as ActorProxy
    from raygo._typed import AnyResultMethodDecorator, MethodDecorator, TypedMethod

P = ParamSpec("P")
T = TypeVar("T")


class ActorMethod:
    """A method of an actor. Like the handle that it came from, it keeps the actor alive."""

    __slots__ = ("_method", "_target")

    def __init__(self, target: Actor, method: _actors.Method) -> None:
        self._target = target
        self._method = method

    def remote(self, /, *args: Any, **kwargs: Any) -> Any:
        """Call the method, and return the ref of its result without waiting.

        An argument that is a ref arrives as its value. Raises TypeError if the arguments do not fit the method or
        cannot be pickled. If the actor's mailbox is full, this blocks until there is space.
        """
        method = self._method
        if method.decorator:
            return method.decorator(lambda args, kwargs: method.call(self._target, tuple(args), kwargs))(args, kwargs)
        return method.call(self._target, args, kwargs)

    def options(self, **options: Unpack[_actor_options.MethodOptions]) -> ActorMethod:
        """Return the same method with some options changed. `raygo.method` lists them."""
        return ActorMethod(self._target, self._method.changed(options))

    def bind(self, /, *args: Any, **kwargs: Any) -> Any:
        """Describe a call without making it: see `raygo.dag`."""
        from raygo._calls._dag import bind_method  # workers start faster without it

        self._method.check(args, kwargs)
        return bind_method(self._actor, self._method.name, self._changed(), self._method.returns, args, kwargs)

    @property
    def _actor(self) -> ActorHandle[Any]:
        return ActorHandle(self._target)

    @property
    def _method_name(self) -> str:
        return self._method.name

    def _changed(self) -> dict[str, Any]:
        return {name: value for name, value in self._method.options.items() if name != _interface.DECORATOR}

    def _remote(
        self, args: Sequence[Any] | None = None, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> Any:
        return self.options(**options).remote(*(args or ()), **(kwargs or {}))

    def __call__(self, *_args: object, **_kwargs: object) -> NoReturn:
        raise TypeError(f"this method runs in its actor's process: call actor.{self._method.name}.remote()")

    def __repr__(self) -> str:
        return f"<method {self._method.name} of {self._actor!r}>"

    def __reduce__(self) -> tuple[Any, ...]:
        return _method_of, (self._target, self._method.name, self._changed())


def _method_of(target: Actor, name: str, options: dict[str, Any]) -> ActorMethod:
    return ActorMethod(target, _actors.method(target.meta, name).changed(options))


class ActorHandle(Generic[T]):
    """A reference to an actor. Its attributes are the actor's methods.

    A handle can be an argument, a result or part of any value. The actor ends when no handle and no call is left.
    """

    def __init__(self, target: Actor) -> None:
        self._ray_target = target

    def __getattr__(self, name: str) -> Any:
        target = vars(self).get("_ray_target")
        if target is None or name not in target.interface.methods or name in _OF_HANDLES:
            owner = f" The actor {target.interface.name} has no such method." if target else ""
            raise AttributeError(f"'ActorHandle' object has no attribute {name!r}.{owner}")
        method = vars(self)[name] = ActorMethod(target, _actors.method(target.meta, name))
        return method

    @property
    def _actor_id(self) -> ActorID:
        return ActorID(self._ray_target.id)

    _ray_actor_id = _actor_id

    @property
    def _ray_actor_creation_function_descriptor(self) -> SimpleNamespace:
        return SimpleNamespace(class_name=self._ray_target.interface.name, function_name="__init__")

    def __dir__(self) -> list[str]:
        return list(self._ray_target.interface.methods)

    def __repr__(self) -> str:
        return f"Actor({self._ray_target.interface.name}, {self._ray_target.id.hex()})"

    def __hash__(self) -> int:
        return hash(self._ray_target.id)

    def __eq__(self, other: object) -> bool:
        return self._ray_target.id == other._ray_target.id if isinstance(other, ActorHandle) else NotImplemented

    def __deepcopy__(self, _memo: object) -> ActorHandle[T]:
        return self

    def __reduce__(self) -> tuple[Any, ...]:
        return ActorHandle, (self._ray_target,)


if not TYPE_CHECKING:
    ActorProxy = ActorHandle  # for annotations: with it, type checkers see the methods that `method` has decorated

# Methods that a handle never forwards to its actor. Libraries look for these on any object, and call what they find.
_OF_HANDLES = frozenset({"__array__", "__getnewargs__", "__getnewargs_ex__", "__setstate__"})


class ActorClassInheritanceException(TypeError):
    """A class tried to inherit from a class that is decorated with `remote`."""


class _Template:
    """A class, and what its actors share whatever their options."""

    def __init__(self, cls: type) -> None:
        self.cls = cls
        self._twins: dict[str, tuple[FunctionType, FunctionType]] = {}  # each method with its twin, by name

    # Both are made late: while the class is unpickled, its methods may need this object before it has any.
    @functools.cached_property
    def source(self) -> Source:
        return Source(self.cls)

    @functools.cached_property
    def interface(self) -> _interface.Interface:
        return _interface.describe(self.cls)

    def attribute(self, name: str) -> Any:
        """Return an attribute of the class. If a module has decorated that, a method is given as an equal function.

        Such a class travels by value, since its name stands for the decorated one. If pickle found a method under that
        name, the method would get the imported module's globals, while `__init__` has a copy of them.
        """
        cls, value = self.cls, getattr(self.cls, name)
        if type(value) is not FunctionType or not value.__qualname__.startswith(f"{cls.__qualname__}."):
            return value
        if not _reducers.is_decorated(cls):
            return value
        if self._twins.get(name, (None,))[0] is not value:
            twin = FunctionType(value.__code__, value.__globals__, None, value.__defaults__, value.__closure__)
            for each in (*functools.WRAPPER_ASSIGNMENTS, "__kwdefaults__", "__dict__"):
                setattr(twin, each, getattr(value, each))
            self._twins[name] = value, twin
        return self._twins[name][1]

    def __reduce__(self) -> tuple[Any, ...]:
        return _Template, (self.cls,)


class ActorClass(Generic[T]):
    """A class decorated with `remote`. The attributes of the original class can be read and set through it.

    These are the options of `remote` and `options`, beside those that place a task (`num_cpus`, `num_gpus`,
    `memory`, `resources`, `label_selector`, `scheduling_strategy`, `runtime_env` and so on). An actor holds its
    resources until it dies. By default it holds none. Requesting a GPU or a custom resource also reserves a CPU.

    Args:
        name: Lets `get_actor` find it. It is unique in its namespace among living actors.
        namespace: The namespace of the name; by default the job's.
        get_if_exists: If a living actor has the name, return it, and ignore the arguments. If it has other code, the
            program says so once: see `upgrade`.
        lifetime: "detached" lets it live without a handle, until it is killed.
        max_concurrency: Calls that run at once: 1 by default, and more means threads. With an `async def` method the
            default is 1000, and all run in one event loop.
        concurrency_groups: Further limits by name, as in {"io": 2}. `method` assigns them. Only for `remote`.
        allow_out_of_order_execution: A call need not wait for the arguments of its caller's earlier calls.
        max_restarts: Restarts after the actor's process dies; 0 by default, -1 for no limit.
        checkpoint: True to save the instance with every call, or the seconds between saves. The actor then restarts
            with its state, for ever unless `max_restarts` is given, and interrupted calls are sent again.
        max_task_retries: Retries of a call that a restart interrupts; 0 by default, so it runs at most once.
        max_pending_calls: Unfinished calls of one handle, beyond which a call raises PendingCallsLimitExceeded.

    Details and limits:

    - The metaclass and `__new__` get the constructor's arguments. Context variables that the constructor sets hold
      in every method.
    - After `@ray.remote`, a class `Counter` still works in `isinstance` and for class variables. But it is no
      longer a class: write `super()` without arguments, and derive from `Counter.__ray_actor_class__`.
    - mypy checks the calls of methods that have `@ray.method`, if the actor's class is made as
      `ray.remote(Counter)`: it ignores class decorators. Annotate handles as
      `raygo.actor.ActorProxy[Counter]`.
    - `_actor_generator_backpressure_num_objects` limits each of the actor's generators on its own.
    - With `local_mode`, actors still run in processes of their own.
    - An actor that names no resource can enter a placement group's bundle that has no CPU.
    - An actor that waits without a timeout for a call that the same thread would have to run gets a `RuntimeError`.
    - A call with a large argument delays its caller's next call until the argument has reached the actor's peer.
    - If new actors take the CPU that a task has released in `get`, the task continues without a CPU.
    """

    def __init__(self, cls: type[T], options: Mapping[str, Any] | None = None) -> None:
        self._ray_template = _Template(cls)
        self._default_options = dict(options or {})
        _actor_options.check(self._default_options)
        self.__name__ = self.__qualname__ = f"ActorClass({cls.__name__})"
        self.__module__, self.__doc__ = cls.__module__, cls.__doc__
        self._ray_name_type()

    def _ray_name_type(self) -> None:
        base: Any = type(self)
        self.__class__ = _named(base, self.__name__)

    def __reduce__(self) -> tuple[Any, ...]:
        return object.__new__, (type(self).__base__,), vars(self)

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state)
        self._ray_name_type()

    def remote(self, *args: Any, **kwargs: Any) -> ActorProxy[T]:
        """Start an actor, and return its handle without waiting for the constructor.

        Raises TypeError if the arguments do not fit the constructor or cannot be pickled, and
        ActorAlreadyExistsError if the name is taken.
        """
        template, options = self._ray_template, self._default_options
        interface = template.interface._replace(options=_actor_options.of_calls(options))
        for group in template.interface.groups():
            _actor_options.check_group(interface, group)
        handle: Any = ActorHandle(_actors.create(template.source, interface, options, args, kwargs))
        return handle  # type: ignore[no-any-return]

    def options(self, **options: Unpack[_actor_options.ActorOptions]) -> ActorClass[T]:
        """Return the same class with some options changed."""
        if "concurrency_groups" in options:
            raise ValueError("concurrency_groups belong to the class: give them to remote(), not to options()")
        variant: ActorClass[T] = ActorClass(self._ray_template.cls, {**self._default_options, **options})
        variant._ray_template = self._ray_template
        return variant

    def bind(self, /, *args: Any, **kwargs: Any) -> ClassNode:
        """Describe an actor without starting it: see `raygo.dag`."""
        from raygo._calls._dag import ClassNode  # workers start faster without it

        return ClassNode(self, args, kwargs)

    def _remote(
        self, args: Sequence[Any] | None = None, kwargs: Mapping[str, Any] | None = None, **options: Any
    ) -> ActorProxy[T]:
        return self.options(**options).remote(*(args or ()), **(kwargs or {}))

    @property
    def __ray_actor_class__(self) -> type[T]:
        return self._ray_template.cls

    @property
    def __ray_metadata__(self) -> SimpleNamespace:
        cls = self._ray_template.cls
        options = dict.fromkeys(_actor_options.ActorOptions.__annotations__) | self._default_options
        return SimpleNamespace(modified_class=cls, class_name=cls.__name__, **options)

    def __getattr__(self, name: str) -> Any:
        if name == "_ray_template" or (name.startswith("__") and name.endswith("__")):
            raise AttributeError(f"'ActorClass' object has no attribute {name!r}")
        return self._ray_template.attribute(name)

    def __setattr__(self, name: str, value: Any) -> None:
        if self._is_class_variable(name):  # as in `Counter.made += 1`, which instances have to see
            setattr(self._ray_template.cls, name, value)
        else:
            super().__setattr__(name, value)

    def __delattr__(self, name: str) -> None:
        if self._is_class_variable(name):
            delattr(self._ray_template.cls, name)
        else:
            super().__delattr__(name)

    def _is_class_variable(self, name: str) -> bool:
        return not (name.startswith(("__", "_ray_", "_default_options")) or hasattr(type(self), name))

    def __instancecheck__(self, instance: object) -> bool:
        return isinstance(instance, self._ray_template.cls)

    def __subclasscheck__(self, other: type) -> bool:
        return issubclass(getattr(other, "__ray_actor_class__", other), self._ray_template.cls)

    def __dir__(self) -> list[str]:
        return list({*super().__dir__(), *dir(self._ray_template.cls)})

    def __call__(self, *_args: object, **_kwargs: object) -> NoReturn:
        name = self._ray_template.cls.__name__
        raise TypeError(f"{name}.remote() starts an actor, and {name}.__ray_actor_class__() makes a plain instance")

    def __mro_entries__(self, _bases: object) -> NoReturn:
        raise ActorClassInheritanceException(
            f"{self.__name__} cannot be a base class. Derive from the class that it "
            "was made of, its __ray_actor_class__, and decorate the new class with remote."
        )

    def __repr__(self) -> str:
        return f"<{self.__name__}>"


@functools.lru_cache(1024)
def _named(base: Any, name: str) -> Any:
    """Return a subclass that differs by its name alone. Libraries read the actor's class from the name of the type."""
    return type(name, (base,), {"__module__": base.__module__})


@overload
def method(  # type: ignore[overload-overlap]
    function: Callable[Concatenate[Any, P], NoReturn], /
) -> TypedMethod[ObjectRef[Any], Callable[P, Any]]: ...
@overload
def method(  # type: ignore[overload-overlap]
    function: Callable[Concatenate[Any, P], Iterator[T]], /
) -> TypedMethod[ObjectRefGenerator[T], Callable[P, Iterator[T]]]: ...
@overload
def method(  # type: ignore[overload-overlap]
    function: Callable[Concatenate[Any, P], AsyncIterator[T]], /
) -> TypedMethod[ObjectRefGenerator[T], Callable[P, AsyncIterator[T]]]: ...
@overload
def method(
    function: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]], /
) -> TypedMethod[ObjectRef[T], Callable[P, Coroutine[Any, Any, T]]]: ...
@overload
def method(function: Callable[Concatenate[Any, P], T], /) -> TypedMethod[ObjectRef[T], Callable[P, T]]: ...
@overload
def method(*, read_only: bool = False, **options: Unpack[_actor_options.SameResult]) -> MethodDecorator: ...
@overload
def method(
    *, num_returns: Returns, read_only: bool = False, **options: Unpack[_actor_options.SameResult]
) -> AnyResultMethodDecorator: ...
def method(function: Any = None, /, *, read_only: bool = False, **options: Any) -> Any:
    """Set the options of an actor's method. `actor.method.options(...)` changes them for one call.

    Args:
        num_returns, enable_task_events, allow_changed_items: As for `remote`.
        read_only: It does not change the actor, so no checkpoint is saved for it. Not for `options`.
        concurrency_group: One of the class's `concurrency_groups`.
        max_task_retries: Overrides the actor's.
        retry_exceptions: True, or a list of classes, to use those retries after such exceptions too.
        timeout: Seconds from the call until `get` raises TaskTimeoutError. The call is cancelled then.
        name: The call's name in logs and lists. Only for `options`.
        _generator_backpressure_num_objects: How many items a generator may run ahead; by default there is no limit.
    """

    def annotate(function: Callable[..., Any]) -> Callable[..., Any]:
        inner = getattr(function, "__func__", function)  # of a staticmethod or a classmethod
        _actor_options.check_method(options, yields(inner) or yields(getattr(inner, "__wrapped__", inner)))
        if read_only:
            setattr(inner, _interface.READ_ONLY, True)
        for name, attribute in _interface.ATTRIBUTES.items():
            if name in options:
                setattr(inner, attribute, options[name])
        return function

    if "name" in options:
        raise ValueError("name is an option of one call: use actor.method.options(name=...)")
    return annotate if function is None else annotate(function)


def get_actor(name: str, namespace: str | None = None) -> ActorHandle[Any]:
    """Return a handle of the living actor with this name. It does not keep the actor alive.

    Raises ValueError if there is none.
    """
    if not name:
        raise ValueError(f"get_actor() needs a name, got {name!r}")
    _actor_options.check_name("name", name)
    if namespace is not None:
        _actor_options.check_name("namespace", namespace)
    found = _actors.find(name, namespace)
    if found is None:
        raise ValueError(
            f"no living actor has the name {name!r}{f' in namespace {namespace!r}' if namespace else ''}. "
            "It was never created, has died or has lost its last handle, or it is in another namespace or of "
            "another user: `raygo list actors` shows all."
        )
    return ActorHandle(found)


def kill(actor: object, *, no_restart: bool = True) -> None:
    """Kill an actor's process at once: no exit handler runs, and its unfinished calls fail.

    With `no_restart=False` that counts as a crash, so the actor restarts if `max_restarts` allows.
    """
    if not isinstance(actor, ActorHandle):
        _session.check_may_begin()
        raise ValueError(f"kill() takes an actor's handle, got {type(actor).__name__}: cancel() stops a task")
    _actors.kill(actor._ray_target, may_restart=not no_restart)


def upgrade(actor: object, actor_class: Any, *, keep: Iterable[str] = (), drop: Iterable[str] = ()) -> ActorHandle[Any]:
    """Restart an actor that has checkpoints on a class of this program, and return a handle with its methods.

    The actor gets the `runtime_env` of `actor_class`. `keep` and `drop` name old code in the state, such as a lambda or
    a changed global, which would otherwise be refused. See docs/learn/checkpoints.md.

    Raises RaySystemError if the actor has no checkpoints, or the new code cannot load the state. The actor then
    continues with its old code.
    """
    if not isinstance(actor, ActorHandle):
        raise TypeError(f"upgrade() takes an actor's handle, got {type(actor).__name__}: get_actor(name) finds one")
    if not isinstance(actor_class, ActorClass):
        raise TypeError(f"upgrade() takes a class that is decorated with remote, got {actor_class!r}")
    kept, dropped = ([names] if isinstance(names, str) else list(names) for names in (keep, drop))
    if {type(name) for name in kept + dropped} - {str}:
        raise TypeError(f"keep and drop take names, such as ['STATS', 'self.rule'], got {keep!r} and {drop!r}")
    if both := {*kept} & {*dropped}:
        raise ValueError(f"{min(both)} is in both keep and drop: choose one")
    from raygo._calls import _upgrade  # workers start faster without it

    template, env = actor_class._ray_template, actor_class._default_options.get("runtime_env")
    return ActorHandle(_upgrade.upgrade(actor._ray_target, template.cls, template.interface, env or {}, kept, dropped))


def exit_actor() -> NoReturn:
    """Terminate the calling actor, without a restart.

    Calls that run beside this one get 30 seconds to finish, or 5 in an async actor, and all others fail.
    `__ray_shutdown__` and `atexit` handlers run. Raises TypeError outside an actor.
    """
    _interface.resident().exit()
