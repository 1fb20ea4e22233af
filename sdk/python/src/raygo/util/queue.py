"""Ray's Queue is an actor, and raygo has none. A generator streams items from a task."""

from queue import Empty, Full

from raygo._calls._notices import NO_ACTORS, refusing

__all__ = ["Empty", "Full", "Queue"]


class Queue:
    """Cannot be made."""

    __init__ = refusing("Queue", NO_ACTORS)
