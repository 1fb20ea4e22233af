"""The classes of IDs. `hex()` gives the text that the command line and `raygo.util.state` take."""

from __future__ import annotations

import os
from typing import ClassVar, Self

from raygo._protocol import _wire


class UniqueID(bytes):
    """An ID of a fixed number of bytes."""

    _SIZE: ClassVar[int] = 28

    def __new__(cls, id: bytes) -> Self:
        if not isinstance(id, bytes) or len(id) != cls._SIZE:
            raise ValueError(f"a {cls.__name__} has {cls._SIZE} bytes, got {id!r}")
        return super().__new__(cls, id)

    @classmethod
    def from_binary(cls, id: bytes) -> Self:
        """Create an ID from the result of `binary`."""
        return cls(id)

    @classmethod
    def from_hex(cls, text: str) -> Self:
        """Create an ID from the result of `hex`."""
        return cls(bytes.fromhex(text))

    @classmethod
    def from_random(cls) -> Self:
        """Return a random, unused ID."""
        return cls(os.urandom(cls._SIZE))

    @classmethod
    def nil(cls) -> Self:
        """Return the nil ID."""
        return cls(b"\xff" * cls._SIZE)

    @classmethod
    def size(cls) -> int:
        """Return the number of bytes."""
        return cls._SIZE

    def is_nil(self) -> bool:
        """Return whether this is the nil ID."""
        return self == self.nil()

    def binary(self) -> bytes:
        """Return the ID's bytes."""
        return bytes(self)

    def __repr__(self) -> str:
        return self.hex()

    __str__ = __repr__


class JobID(UniqueID):
    """The ID of a job."""

    _SIZE = 8


class TaskID(UniqueID):
    """The ID of a task. It begins with the ID of its job."""

    _SIZE = _wire.TASK_ID

    def job_id(self) -> JobID:
        """Return the ID of the task's job."""
        return JobID(self[: JobID.size()])


class WorkerID(UniqueID):
    """The ID of a worker or a driver."""

    _SIZE = 8


class NodeID(UniqueID):
    """The ID of a peer. It is text in base 58, which `hex` returns."""

    _SIZE = 52

    @classmethod
    def from_hex(cls, text: str) -> Self:
        """Create an ID from the result of `hex`."""
        return cls(text.encode("latin-1"))

    @classmethod
    def from_random(cls) -> Self:
        """Return an ID that no peer has."""
        return cls(os.urandom(cls._SIZE // 2).hex().encode())

    def hex(self, *_args: object, **_kwargs: object) -> str:
        """Return the ID as `raygo.nodes` shows it."""
        return self.decode("latin-1")


class ActorID(UniqueID):
    """The ID of an actor."""

    _SIZE = _wire.TASK_ID

    @property
    def job_id(self) -> JobID:
        """The ID of the actor's job."""
        return JobID(self[: JobID.size()])


class PlacementGroupID(UniqueID):
    """The ID of a placement group."""

    _SIZE = _wire.TASK_ID


class ActorClassID(UniqueID):
    """Exists for compatibility only."""


class FunctionID(UniqueID):
    """Exists for compatibility only."""


class ClusterID(UniqueID):
    """Exists for compatibility only."""
