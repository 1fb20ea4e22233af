"""Several actors of one class, whose methods are called on all at once. Ray has deprecated this."""

from __future__ import annotations

import warnings
from collections.abc import Collection, Mapping, Sequence
from typing import Any, NamedTuple, NoReturn

import raygo
from raygo.actor import ActorClass, ActorHandle


class ActorWrapper(NamedTuple):
    """A member of a group, and what its method `get_actor_metadata` returned, if it has one."""

    actor: ActorHandle[Any]
    metadata: Any


class ActorGroupMethod:
    """A method of all members."""

    def __init__(self, group: ActorGroup, name: str) -> None:
        self._group = group
        self._name = name

    def remote(self, /, *args: Any, **kwargs: Any) -> list[Any]:
        """Call it on each member, and return the refs of the results."""
        return [getattr(member.actor, self._name).remote(*args, **kwargs) for member in self._group.actors]

    def __call__(self, *_args: object, **_kwargs: object) -> NoReturn:
        raise TypeError(f"this method runs in the group's actors: call group.{self._name}.remote()")


class ActorGroup:
    """Starts `num_actors` actors of a plain class. Its other attributes are their methods."""

    def __init__(
        self,
        actor_cls: type,
        num_actors: int = 1,
        num_cpus_per_actor: float = 1,
        num_gpus_per_actor: float = 0,
        resources_per_actor: Mapping[str, float] | None = None,
        init_args: Sequence[Any] | None = None,
        init_kwargs: Mapping[str, Any] | None = None,
    ) -> None:
        warnings.warn(
            "Ray has deprecated ActorGroup: use ray.util.multiprocessing or ray.util.ActorPool",
            DeprecationWarning,
            stacklevel=2,
        )
        if num_actors < 1:
            raise ValueError(f"num_actors must be at least 1, got {num_actors}")
        self.actors: list[ActorWrapper] = []
        self.num_actors = num_actors
        needs = {"num_cpus": num_cpus_per_actor, "num_gpus": num_gpus_per_actor, "resources": resources_per_actor}
        self._class: ActorClass[Any] = ActorClass(actor_cls, needs)
        self._args = init_args or ()
        self._kwargs = init_kwargs or {}
        self.start()

    @property
    def actor_metadata(self) -> list[Any]:
        """The metadata of each member."""
        return [member.metadata for member in self.actors]

    def start(self) -> None:
        """Start the actors again after `shutdown`."""
        if self.actors:
            raise RuntimeError("this ActorGroup is running: call shutdown() before start()")
        self.add_actors(self.num_actors)

    def add_actors(self, num_actors: int) -> None:
        """Start more members."""
        handles: list[Any] = [self._class.remote(*self._args, **self._kwargs) for _ in range(num_actors)]
        metadata: list[Any] = [None] * num_actors
        if hasattr(self._class, "get_actor_metadata"):
            metadata = raygo.get([handle.get_actor_metadata.remote() for handle in handles])
        self.actors += map(ActorWrapper, handles, metadata)

    def remove_actors(self, actor_indexes: Collection[int]) -> None:
        """Drop the handles of some members."""
        self.actors = [member for index, member in enumerate(self.actors) if index not in actor_indexes]

    def shutdown(self, patience_s: float = 5) -> None:
        """End all members, and kill those whose calls take longer than `patience_s` seconds."""
        handles, self.actors = [member.actor for member in self.actors], []
        if handles and patience_s > 0:
            ends = [handle.__ray_terminate__.remote() for handle in handles]
            raygo.wait(ends, num_returns=len(ends), timeout=patience_s)
        for handle in handles:
            raygo.kill(handle)

    def __getattr__(self, name: str) -> ActorGroupMethod:
        if name == "actors" or name.startswith("__"):
            raise AttributeError(f"'ActorGroup' object has no attribute {name!r}")
        if not self.actors:
            raise RuntimeError("this ActorGroup was shut down: call start() first")
        return ActorGroupMethod(self, name)

    def __len__(self) -> int:
        return len(self.actors)

    def __getitem__(self, index: int) -> ActorWrapper:
        return self.actors[index]
