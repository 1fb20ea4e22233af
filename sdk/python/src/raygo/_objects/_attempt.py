"""Describes the running task and actor, for the code that a task calls, such as `get_runtime_context`."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple, NoReturn, Protocol

from raygo._protocol import _wire


class Function(NamedTuple):
    """A function as its caller pickled it."""

    call: Callable[..., Any]
    # The exceptions after which the task is tried again, from a list in `retry_exceptions`.
    retry_on: tuple[type[BaseException], ...]
    # Whether the function has num_returns="dynamic".
    dynamic: bool


class Definition:
    """A function and the options of its calls, as a Class frame gives them."""

    def __init__(self, fields: dict[int, Any]) -> None:
        self.function: str = fields[_wire.CLASS_FUNCTION]
        self.signature: str = fields[_wire.CLASS_SIGNATURE]
        self.options: dict[int, Any] = fields[_wire.CLASS_OPTIONS]
        self.name: str = self.options.get(_wire.NAME) or self.function


class Attempt:
    """One execution of a task."""

    id: bytes  # of the task
    # The ID of the task that becomes the parent of the calls that this one makes.
    parent_id: bytes
    # The number of this attempt, which is 0 for the first.
    attempt: int
    # The task's function and options, which the protocol calls its class.
    cls: Definition
    function: Function | None = None  # None until it is unpickled
    span = b""  # its trace context; empty if it is not traced
    cancelled = False
    # Whether the attempt has ended: its Result frame is sent or about to be.
    over = False

    @property
    def host(self) -> Attempt:
        """The task that holds the resources: for a call of a method, that of the actor's constructor."""
        return self

    @property
    def function_name(self) -> str:
        """The function's name with its module."""
        if self.function and self.cls.signature:
            return f"{self.function.call.__module__}.{self.cls.function}"
        return self.cls.function


class Resident(Protocol):
    """The actor that lives in this process."""

    is_async: bool
    restored: bool  # its instance comes from a checkpoint

    @property
    def constructor(self) -> Attempt:
        """The task that lasts as long as the actor. Its ID is the actor's, and its attempt counts the restarts."""

    def method(self, name: str) -> Callable[..., Any]:
        """Return a method, bound to the instance."""

    def labels(self) -> str:
        """Return what tells this actor from the others of its class in the text of an error."""

    def exit(self) -> NoReturn:
        """Begin the actor's orderly end, and leave the calling code by an exception."""
