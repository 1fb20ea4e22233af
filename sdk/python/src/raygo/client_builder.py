"""raygo has no Ray Client. `init` takes the address of a peer on another machine."""

from raygo._calls._notices import refusing

_WHY = "raygo has no Ray Client. Call init('ray://HOST'), which connects with raygo's own protocol."

client = refusing("client", _WHY)
connect = refusing("connect", _WHY)
disconnect = refusing("disconnect", _WHY)


class ClientBuilder:
    """For annotations and base classes only."""

    __init__ = refusing("ClientBuilder", _WHY)
