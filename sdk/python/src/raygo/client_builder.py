"""raygo has no Ray Client. `init` takes the address of a peer on another machine."""

from raygo._calls._notices import refusing

_WHY = "raygo has no Ray Client. Give init() the multiaddr of a peer, as in /ip4/192.0.2.1/tcp/4001/p2p/12D3..."

client = refusing("client", _WHY)
connect = refusing("connect", _WHY)
disconnect = refusing("disconnect", _WHY)


class ClientBuilder:
    """For annotations and base classes only."""

    __init__ = refusing("ClientBuilder", _WHY)
