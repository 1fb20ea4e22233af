"""raygo has no actors. These names let a library be imported for its tasks."""

from raygo._calls._notices import NO_ACTORS, refusing


class ActorPool:
    """Cannot be made. `raygo.Executor` with an initializer does most of its work."""

    __init__ = refusing("ActorPool", NO_ACTORS)


def list_named_actors(all_namespaces: bool = False) -> list[str]:
    """Return an empty list."""
    return []
