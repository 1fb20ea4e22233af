"""What type checkers see of a remote function. Nothing here exists when a program runs.

Any argument may be a ref in place of its value. Python's types cannot say that of a whole signature, so there is an
overload for each number of leading arguments. What follows them, keywords too, must be as the function declares it.
"""

from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from typing import Any, Concatenate, Generic, NoReturn, ParamSpec, Protocol, TypeVar, overload

from typing_extensions import Unpack

from raygo._calls._options import Returns, SameResult
from raygo._objects._generators import ObjectRefGenerator
from raygo._objects._refs import ObjectRef
from raygo.remote_function import RemoteFunction

P = ParamSpec("P")
T = TypeVar("T")
H = TypeVar("H")  # what a call returns
Function = TypeVar("Function", covariant=True)
A = TypeVar("A")
B = TypeVar("B")
C = TypeVar("C")
D = TypeVar("D")
E = TypeVar("E")
F = TypeVar("F")

class Typed(RemoteFunction[H], Generic[H, Function]):
    @overload
    def remote(self: Typed[H, Callable[P, Any]], /, *args: P.args, **kwargs: P.kwargs) -> H: ...
    @overload
    def remote(
        self: Typed[H, Callable[Concatenate[A, P], Any]], a: A | ObjectRef[A], /, *args: P.args, **kwargs: P.kwargs
    ) -> H: ...
    @overload
    def remote(
        self: Typed[H, Callable[Concatenate[A, B, P], Any]],
        a: A | ObjectRef[A],
        b: B | ObjectRef[B],
        /,
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> H: ...
    @overload
    def remote(
        self: Typed[H, Callable[Concatenate[A, B, C, P], Any]],
        a: A | ObjectRef[A],
        b: B | ObjectRef[B],
        c: C | ObjectRef[C],
        /,
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> H: ...
    @overload
    def remote(
        self: Typed[H, Callable[Concatenate[A, B, C, D, P], Any]],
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
        self: Typed[H, Callable[Concatenate[A, B, C, D, E, P], Any]],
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
        self: Typed[H, Callable[Concatenate[A, B, C, D, E, F, P], Any]],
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
        self: Typed[H, Callable[[A, B, C, D, D, D, D, D, D, D, D, D, D, D, D, D], Any]],
        a: A | ObjectRef[A] = ...,
        b: B | ObjectRef[B] = ...,
        c: C | ObjectRef[C] = ...,
        /,
        *args: D | ObjectRef[D],
        **kwargs: Any,
    ) -> H: ...
    @overload  # type: ignore[override]
    def options(self, **options: Unpack[SameResult]) -> Typed[H, Function]: ...
    @overload
    def options(self, *, num_returns: Returns, **options: Unpack[SameResult]) -> Typed[Any, Function]: ...

class Decorator(Protocol):
    """What `remote` returns for options without num_returns."""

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
