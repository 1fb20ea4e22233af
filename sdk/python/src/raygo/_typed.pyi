"""What type checkers see of a remote function, an actor class and a method. Nothing here exists when a program runs.

Any argument may be a ref in place of its value. Python's types cannot say that of a whole signature, so there is an
overload for each number of leading arguments. What follows them, keywords too, must be as the function declares it.
"""

from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from typing import Any, Concatenate, Generic, NoReturn, ParamSpec, Protocol, TypeAlias, TypeVar, Unpack, overload

from raygo._calls import _actor_options
from raygo._calls._options import Returns, SameResult
from raygo._objects._generators import ObjectRefGenerator
from raygo._objects._refs import ObjectRef
from raygo.actor import ActorClass, ActorHandle, ActorMethod
from raygo.remote_function import RemoteFunction

P = ParamSpec("P")
T = TypeVar("T")
H = TypeVar("H")  # what a call returns
Function = TypeVar("Function", covariant=True)
Instance = TypeVar("Instance", covariant=True)
A = TypeVar("A")
B = TypeVar("B")
C = TypeVar("C")
D = TypeVar("D")
E = TypeVar("E")
F = TypeVar("F")

class Calls(Generic[H, Function]):
    """Has a `remote` that takes the arguments of a function, and returns an H."""

    @overload
    def remote(self: Calls[H, Callable[P, Any]], /, *args: P.args, **kwargs: P.kwargs) -> H: ...
    @overload
    def remote(
        self: Calls[H, Callable[Concatenate[A, P], Any]], a: A | ObjectRef[A], /, *args: P.args, **kwargs: P.kwargs
    ) -> H: ...
    @overload
    def remote(
        self: Calls[H, Callable[Concatenate[A, B, P], Any]],
        a: A | ObjectRef[A],
        b: B | ObjectRef[B],
        /,
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> H: ...
    @overload
    def remote(
        self: Calls[H, Callable[Concatenate[A, B, C, P], Any]],
        a: A | ObjectRef[A],
        b: B | ObjectRef[B],
        c: C | ObjectRef[C],
        /,
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> H: ...
    @overload
    def remote(
        self: Calls[H, Callable[Concatenate[A, B, C, D, P], Any]],
        a: A | ObjectRef[A],
        b: B | ObjectRef[B],
        c: C | ObjectRef[C],
        d: D | ObjectRef[D],
        /,
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> H: ...
    @overload
    def remote(
        self: Calls[H, Callable[Concatenate[A, B, C, D, E, P], Any]],
        a: A | ObjectRef[A],
        b: B | ObjectRef[B],
        c: C | ObjectRef[C],
        d: D | ObjectRef[D],
        e: E | ObjectRef[E],
        /,
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> H: ...
    @overload
    def remote(
        self: Calls[H, Callable[Concatenate[A, B, C, D, E, F, P], Any]],
        a: A | ObjectRef[A],
        b: B | ObjectRef[B],
        c: C | ObjectRef[C],
        d: D | ObjectRef[D],
        e: E | ObjectRef[E],
        f: F | ObjectRef[F],
        /,
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> H: ...
    @overload  # a function that can take so many arguments has *args
    def remote(
        self: Calls[H, Callable[[A, B, C, D, D, D, D, D, D, D, D, D, D, D, D, D], Any]],
        a: A | ObjectRef[A] = ...,
        b: B | ObjectRef[B] = ...,
        c: C | ObjectRef[C] = ...,
        /,
        *args: D | ObjectRef[D],
        **kwargs: Any,
    ) -> H: ...

class Typed(Calls[H, Function], RemoteFunction[H], Generic[H, Function]):
    @overload  # type: ignore[override]
    def options(self, **options: Unpack[SameResult]) -> Typed[H, Function]: ...
    @overload
    def options(self, *, num_returns: Returns, **options: Unpack[SameResult]) -> Typed[Any, Function]: ...

class Decorator(Protocol):
    """What `remote` returns for options without num_returns."""

    @overload
    def __call__(self, cls: Class[P, T], /) -> TypedClass[T, Callable[P, Any]]: ...  # type: ignore[overload-overlap]
    @overload
    def __call__(self, function: Callable[P, NoReturn], /) -> Typed[ObjectRef[Any], Callable[P, Any]]: ...  # type: ignore[overload-overlap]
    @overload
    def __call__(  # type: ignore[overload-overlap]
        self, function: Callable[P, Iterator[T] | AsyncIterator[T]], /
    ) -> Typed[ObjectRefGenerator[T], Callable[P, Any]]: ...
    @overload
    def __call__(self, function: Callable[P, Coroutine[Any, Any, T]], /) -> Typed[ObjectRef[T], Callable[P, Any]]: ...
    @overload
    def __call__(self, function: Callable[P, T], /) -> Typed[ObjectRef[T], Callable[P, Any]]: ...

class AnyResultDecorator(Protocol):
    """What `remote` returns for options with num_returns."""

    def __call__(self, function: Callable[P, Any], /) -> Typed[Any, Callable[P, Any]]: ...

class Class(Protocol[P, Instance]):
    """A class, with the parameters of its constructor."""

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> Instance: ...
    @property
    def __mro__(self) -> Any: ...  # with a more exact type, pyright takes no class for one

class CheckedHandle(ActorHandle[T]):
    def __getattr__(self, name: str) -> NoReturn: ...  # so that the other half of ActorProxy decides

# A handle, whose attributes are those of its class.
ActorProxy: TypeAlias = CheckedHandle[T] | type[T]

class TypedClass(Calls[ActorProxy[T], Function], ActorClass[T], Generic[T, Function]):
    def options(self, **options: Unpack[_actor_options.ActorOptions]) -> TypedClass[T, Function]: ...

class ClassDecorator(Protocol):
    """What `remote` returns for options that only actors have."""

    def __call__(self, cls: Class[P, T], /) -> TypedClass[T, Callable[P, Any]]: ...

class TypedMethod(Calls[H, Function], ActorMethod, Generic[H, Function]):
    """A method that `method` has decorated. The actor's own code calls it as any other."""

    @overload
    def __get__(self, instance: None, owner: type) -> TypedMethod[H, Function]: ...
    @overload
    def __get__(self, instance: object, owner: type) -> Function: ...
    @overload  # type: ignore[override]
    def options(self, **options: Unpack[_actor_options.SameResult]) -> TypedMethod[H, Function]: ...
    @overload
    def options(
        self, *, num_returns: Returns, **options: Unpack[_actor_options.SameResult]
    ) -> TypedMethod[Any, Function]: ...

class MethodDecorator(Protocol):
    """What `method` returns for options without num_returns."""

    @overload
    def __call__(  # type: ignore[overload-overlap]
        self, function: Callable[Concatenate[Any, P], NoReturn], /
    ) -> TypedMethod[ObjectRef[Any], Callable[P, Any]]: ...
    @overload
    def __call__(  # type: ignore[overload-overlap]
        self, function: Callable[Concatenate[Any, P], Iterator[T]], /
    ) -> TypedMethod[ObjectRefGenerator[T], Callable[P, Iterator[T]]]: ...
    @overload
    def __call__(  # type: ignore[overload-overlap]
        self, function: Callable[Concatenate[Any, P], AsyncIterator[T]], /
    ) -> TypedMethod[ObjectRefGenerator[T], Callable[P, AsyncIterator[T]]]: ...
    @overload
    def __call__(
        self, function: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]], /
    ) -> TypedMethod[ObjectRef[T], Callable[P, Coroutine[Any, Any, T]]]: ...
    @overload
    def __call__(self, function: Callable[Concatenate[Any, P], T], /) -> TypedMethod[ObjectRef[T], Callable[P, T]]: ...

class AnyResultMethodDecorator(Protocol):
    """What `method` returns for options with num_returns."""

    def __call__(self, function: Callable[Concatenate[Any, P], T], /) -> TypedMethod[Any, Callable[P, T]]: ...
