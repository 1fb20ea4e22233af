"""raygo has no actors. These names let a library that defines some be imported for its tasks."""

from __future__ import annotations

from collections.abc import Callable
from typing import NoReturn, TypeVar

from raygo._calls._notices import NO_ACTORS

T = TypeVar("T")


def _refuse(what: str) -> NoReturn:
    raise NotImplementedError(f"{what}: {NO_ACTORS}")


class ActorHandle:
    """For annotations only: nothing returns one."""

    def __class_getitem__(cls, _item: object) -> type[ActorHandle]:
        return cls


class ActorClassInheritanceException(TypeError):
    """Never raised."""


class ActorMethod:
    """For annotations only: nothing returns one."""


class ActorClass:
    """What `remote` makes of a class."""

    def __init__(self, cls: type) -> None:
        self.__name__ = cls.__name__

    def options(self, **_options: object) -> ActorClass:
        """Return this class."""
        return self

    def remote(self, *_args: object, **_kwargs: object) -> NoReturn:
        """Raise NotImplementedError."""
        _refuse(f"{self.__name__}.remote()")


def method(**_options: object) -> Callable[[T], T]:
    """Leave a method as it is."""
    return lambda function: function


def get_actor(name: str, namespace: str | None = None) -> NoReturn:
    """Raise NotImplementedError."""
    _refuse(f"get_actor({name!r})")


def kill(actor: object, *, no_restart: bool = True) -> NoReturn:
    """Raise NotImplementedError. `cancel` stops a task."""
    _refuse("kill()")


def exit_actor() -> NoReturn:
    """Raise NotImplementedError."""
    _refuse("exit_actor()")
